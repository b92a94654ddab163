import { deepEqual, equal, match } from 'node:assert/strict'
import { Kafka, logLevel } from 'kafkajs'
import { run } from '../runner/command.ts'
import { until, within } from '../servers/until.ts'

export async function docker(...parameters: readonly string[]): Promise<string> {
  const { stdout, stderr } = await run('docker', parameters)
  // `docker logs` prints both streams separately.
  return `${stdout}${stderr}`.trim()
}

/** Runs a container for one check, and removes it afterwards. */
export async function withContainer<T>(
  parameters: readonly string[],
  use: (container: Container) => Promise<T>,
): Promise<T> {
  const container = new Container(await docker('run', '--detach', ...parameters))
  try {
    return await use(container)
  } catch (error) {
    const log = await docker('logs', '--tail', '20', container.id)
    throw new Error(
      `${error instanceof Error ? error.message : error}\nthe container said:\n${log}`,
    )
  } finally {
    await docker('rm', '--force', '--volumes', container.id)
  }
}

/** Runs several containers for one check. They start one right after the other. */
export function withContainers<T>(
  [first, ...rest]: readonly (readonly string[])[],
  use: (containers: readonly Container[]) => Promise<T>,
): Promise<T> {
  if (first === undefined) return use([])
  return withContainer(first, (one) => withContainers(rest, (others) => use([one, ...others])))
}

export class Container {
  readonly id: string

  constructor(id: string) {
    this.id = id
  }

  /** Returns the host address of a container port. */
  async address(port = 9092): Promise<string> {
    const [first = ''] = (await docker('port', this.id, String(port))).split('\n')
    return `localhost:${first.split(':').at(-1)}`
  }

  execute(...command: readonly string[]): Promise<string> {
    return docker('exec', this.id, ...command)
  }

  async says(text: string): Promise<void> {
    await until(`"${text}" in its log`, async () => (await docker('logs', this.id)).includes(text))
  }
}

/** Retries for long enough that a cluster can detect a dead node, which takes ten seconds. */
export function clientOf(broker: string): Kafka {
  const retry = { initialRetryTime: 100, maxRetryTime: 1_000, retries: 60 }
  return new Kafka({ brokers: [broker], logLevel: logLevel.NOTHING, retry })
}

/** Writes a record, and reads it with a consumer group. */
export async function writeAndRead(broker: string, topic = 'orders'): Promise<void> {
  const kafka = clientOf(broker)
  const producer = kafka.producer()
  await producer.connect()
  await producer.send({ topic, messages: [{ value: 'hello' }] })
  await producer.disconnect()
  await read(broker, topic)
}

export async function read(broker: string, topic: string): Promise<void> {
  const kafka = clientOf(broker)
  const consumer = kafka.consumer({ groupId: `billing-${performance.now()}` })
  await consumer.connect()
  await consumer.subscribe({ topic, fromBeginning: true })
  const arrival = new Promise<void>((resolve) => {
    consumer.run({ eachMessage: async () => resolve() })
  })
  await within(`a record of ${topic}`, arrival).finally(() => consumer.disconnect())
}

/** Writes a record through a REST Proxy, and reads it with an instance at its `base_uri`. */
export async function useRestProxy(proxy: string): Promise<void> {
  const post = async (url: string, body: object) => {
    const headers = { 'content-type': 'application/vnd.kafka.json.v2+json' }
    const response = await fetch(url, { method: 'POST', headers, body: JSON.stringify(body) })
    const text = await response.text()
    equal(response.ok, true, text)
    return text
  }
  await post(`${proxy}/topics/clicks`, { records: [{ value: 'hello' }] })
  const settings = { format: 'json', 'auto.offset.reset': 'earliest' }
  const { base_uri: instance } = JSON.parse(await post(`${proxy}/consumers/web`, settings))
  await post(`${instance}/subscription`, { topics: ['clicks'] })
  const records = await (await fetch(`${instance}/records?timeout=20000`)).json()
  deepEqual(records, [{ topic: 'clicks', key: null, value: 'hello', partition: 0, offset: 0 }])
}

/** Registers a schema, the first one, for the topic `orders`. */
export async function registerSchema(registry: string): Promise<void> {
  const body = JSON.stringify({ schema: '"string"' })
  const { origin, username, password } = new URL(registry)
  const response = await fetch(`${origin}/subjects/orders-value/versions`, {
    method: 'POST',
    headers: { authorization: `Basic ${btoa(`${username}:${password}`)}` },
    body,
  })
  match(await response.text(), /^\{"id":1,/)
}
