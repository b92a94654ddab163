import { setTimeout as sleep } from 'node:timers/promises'
import {
  type Consumer,
  type ConsumerConfig,
  Kafka,
  logLevel,
  Partitioners,
  type Producer,
  type ProducerConfig,
} from 'kafkajs'
import { until } from '../../servers/until.ts'

/** One run of a test. Its clients have the stock settings, except that producers are idempotent. */
export class Test {
  readonly mended: boolean
  private readonly kafka: Kafka
  private readonly clients: (Producer | Consumer)[] = []

  constructor(clientId: string, brokers: string, mended: boolean) {
    this.kafka = new Kafka({ clientId, brokers: brokers.split(','), logLevel: logLevel.NOTHING })
    this.mended = mended
  }

  async producer(config: ProducerConfig = {}): Promise<Producer> {
    const createPartitioner = Partitioners.DefaultPartitioner
    const usual = { createPartitioner, idempotent: true, maxInFlightRequests: 1 }
    const producer = this.kafka.producer({ ...usual, ...config })
    this.clients.push(producer)
    await producer.connect()
    return producer
  }

  async consumer(topic: string, config: ConsumerConfig): Promise<Consumer> {
    const consumer = this.kafka.consumer(config)
    this.clients.push(consumer)
    await consumer.connect()
    await consumer.subscribe({ topics: [topic], fromBeginning: true })
    return consumer
  }

  /** Sends a record for each key, as the traffic of a service arrives: one after the other. */
  async send(topic: string, keys: readonly string[], value: string): Promise<void> {
    const producer = await this.producer()
    for (const key of keys) {
      await producer.send({ topic, messages: [{ key, value }] })
      await sleep(20)
    }
  }

  /** Waits for `count` different values in a topic, and returns them sorted. */
  async read(topic: string, count: number): Promise<string[]> {
    const values = new Set<string>()
    const consumer = await this.consumer(topic, { groupId: `test-${topic}` })
    await consumer.run({ eachMessage: async ({ message }) => void values.add(`${message.value}`) })
    await this.until(`${topic} has ${count} values`, () => values.size >= count)
    return [...values].sort()
  }

  async until(what: string, condition: () => boolean): Promise<void> {
    await until(what, condition, 30_000)
  }

  async close(): Promise<void> {
    await Promise.all(this.clients.map((client) => client.disconnect()))
  }
}

/** Returns names such as `order-00`, in their sorted order. */
export function names(prefix: string, count: number): string[] {
  return Array.from({ length: count }, (_, index) => `${prefix}-${`${index}`.padStart(2, '0')}`)
}
