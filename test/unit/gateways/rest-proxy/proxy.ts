import { Kafka, type KafkaMessage, logLevel, type Message, Partitioners } from 'kafkajs'
import { expect } from 'vitest'
import { type Answer, type Call, callAt } from '../gateway.ts'

export interface ProxyRecord {
  readonly topic: string
  readonly partition: number
  readonly offset: number
  readonly key: unknown
  readonly value: unknown
}

export const typeOf = (format: string) => `application/vnd.kafka.${format}.v2+json`

export function produce(url: string, topic: string, format: string, body: unknown, user?: string) {
  const headers = { 'content-type': typeOf(format) }
  return callAt(url, 'POST', `/topics/${topic}`, { body, headers, ...(user && { user }) })
}

/** The code and the message of an error, whose status must fit the code. */
export function refusal({ status, json }: Answer): string {
  const { error_code: code, message } = json as { error_code: number; message: string }
  expect(String(code).slice(0, 3)).toBe(String(status))
  return `${code} ${message}`
}

let groups = 0

/** Creates a consumer instance that begins at the earliest offset, by default in a new group. */
export async function instanceAt(
  url: string,
  settings: object = {},
  { group = `group-${++groups}`, user }: { group?: string; user?: string } = {},
) {
  const login = user === undefined ? {} : { user }
  const body = { format: 'json', 'auto.offset.reset': 'earliest', ...settings }
  const created = await callAt(url, 'POST', `/consumers/${group}`, { body, ...login })
  expect(created.status, created.text).toBe(200)
  const { base_uri: uri } = created.json as { base_uri: string }
  const call = (method: string, path = '', more: Call = {}) =>
    callAt(uri, method, path, { ...login, ...more })
  const post = async (path: string, sent?: unknown) => {
    const { status, text } = await call('POST', path, { body: sent })
    expect(status, text).toBeLessThan(300)
  }
  const poll = async (query = 'timeout=10000') => {
    const { status, text, json } = await call('GET', `/records?${query}`)
    expect(status, text).toBe(200)
    return json as ProxyRecord[]
  }
  return {
    group,
    uri,
    call,
    post,
    poll,
    subscribe: (...topics: string[]) => post('/subscription', { topics }),
    values: async (query?: string) => (await poll(query)).map(({ value }) => value),
    assigned: async () =>
      ((await call('GET', '/assignments')).json as { partitions: unknown[] }).partitions,
  }
}

export function kafkaOf(brokers: readonly string[]) {
  const kafka = new Kafka({ brokers: [...brokers], logLevel: logLevel.NOTHING })
  return {
    kafka,
    async send(topic: string, messages: Message[]): Promise<void> {
      const producer = kafka.producer({ createPartitioner: Partitioners.DefaultPartitioner })
      await producer.connect()
      await producer.send({ topic, messages }).finally(() => producer.disconnect())
    },
    async read(topic: string, count: number): Promise<KafkaMessage[]> {
      const consumer = kafka.consumer({ groupId: `reader-${++groups}`, maxWaitTimeInMs: 10 })
      const messages: KafkaMessage[] = []
      await consumer.subscribe({ topic, fromBeginning: true })
      await consumer.run({ eachMessage: async ({ message }) => void messages.push(message) })
      await expect.poll(() => messages.length, { interval: 5, timeout: 20_000 }).toBe(count)
      await consumer.disconnect()
      return messages
    },
  }
}
