import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { Kafka, logLevel, Partitioners, type Producer } from 'kafkajs'
import { Command } from '../runner/command.ts'
import { clientJars, kafkaVersion, python } from '../runner/toolchains.ts'

export interface Write {
  /**
   * Names the producer, and is its client id. With `plain` in it, the producer is not idempotent.
   * With `commit` or `abort`, it ends a transaction in that way after each write. With `crc32`, it
   * has librdkafka's default partitioner.
   */
  readonly producer: string
  readonly topic: string
  readonly partition?: number
  readonly key: string | null
  readonly expected: string
  readonly value: string
}

/** What the client has told its caller. A `duplicate` was stored by an earlier attempt. */
export type Outcome =
  | { readonly kind: 'stored'; readonly offset: number }
  | { readonly kind: 'refused' | 'aborted' | 'duplicate' | 'unknown'; readonly message: string }

export interface Sender {
  send(write: Write): Promise<Outcome>
  close(): Promise<void>
}

export function javaSender(address: string): Sender {
  const cheap = ['-Xmx256m', '-XX:+UseSerialGC', '-XX:TieredStopAtLevel=1']
  const path = ['-cp', join(clientJars(kafkaVersion), '*')]
  return programSender('java', [
    ...cheap,
    ...path,
    join(import.meta.dirname, 'Sender.java'),
    address,
  ])
}

export function librdkafkaSender(address: string): Sender {
  return programSender(python(), ['-u', join(import.meta.dirname, 'sender.py'), address])
}

/**
 * The program reads a write from each line, and prints its number, the kind of its outcome, and the
 * offset or message. Tabs separate the fields.
 */
function programSender(program: string, words: readonly string[]): Sender {
  const command = new Command(program, words, { keepsInput: true })
  const { stdin, stdout } = command.child
  if (stdin === null || stdout === null) throw new Error(`${program} has no pipes`)
  const waiting = new Map<string, { resolve(outcome: Outcome): void; reject(error: Error): void }>()
  let count = 0
  createInterface({ input: stdout }).on('line', (line) => {
    const [number = '', kind, message = ''] = line.split('\t')
    const other =
      (['refused', 'aborted', 'duplicate'] as const).find((each) => each === kind) ?? 'unknown'
    waiting
      .get(number)
      ?.resolve(kind === 'stored' ? { kind, offset: Number(message) } : { kind: other, message })
    waiting.delete(number)
  })
  command.child.on('close', () => {
    const error = new Error(`${program} has ended: ${command.complaints.slice(-2_000)}`)
    for (const { reject } of waiting.values()) reject(error)
  })
  return {
    send: ({ producer, topic, partition = -1, key, expected, value }) =>
      new Promise((resolve, reject) => {
        waiting.set(String(++count), { resolve, reject })
        const fields = [count, producer, topic, partition, key ?? '', expected, value]
        stdin.write(`${fields.join('\t')}\n`)
      }),
    close: () => command.end('SIGKILL'),
  }
}

/** kafkajs mixes up the sequence numbers of concurrent calls, so writers must not share a name. */
export function kafkajsSender(address: string): Sender {
  const producers = new Map<string, Producer>()
  const connected = async (name: string) => {
    const known = producers.get(name)
    if (known !== undefined) return known
    const retry = { retries: 100, initialRetryTime: 20, maxRetryTime: 300 }
    const patient = { connectionTimeout: 15_000, logLevel: logLevel.NOTHING, retry }
    const producer = new Kafka({
      brokers: address.split(','),
      clientId: name,
      ...patient,
    }).producer({
      idempotent: !name.includes('plain'),
      maxInFlightRequests: 1,
      // It would keep trying a node that is dead.
      metadataMaxAge: 1_000,
      createPartitioner: Partitioners.DefaultPartitioner,
      retry,
    })
    producers.set(name, producer)
    await producer.connect()
    return producer
  }
  return {
    async send({ producer: name, topic, partition, key, expected, value }) {
      const headers = { 'ottla-expected-offset': expected }
      const message = { key, value, headers, ...(partition === undefined ? {} : { partition }) }
      try {
        const [stored] = await (await connected(name)).send({ topic, messages: [message] })
        return { kind: 'stored', offset: Number(stored?.baseOffset) }
      } catch (error) {
        const type = Reflect.get(Object(error), 'type')
        if (type === 'INVALID_RECORD') return { kind: 'refused', message: `${type}: ${error}` }
        await producers.get(name)?.disconnect()
        producers.delete(name)
        return { kind: 'unknown', message: String(error) }
      }
    },
    async close() {
      await Promise.all([...producers.values()].map((producer) => producer.disconnect()))
    },
  }
}
