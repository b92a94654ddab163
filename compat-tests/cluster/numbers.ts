import { Kafka, logLevel } from 'kafkajs'
import { until } from '../servers/until.ts'

const PARTITIONS = [0, 1, 2]

/**
 * Writes numbers with an idempotent kafkajs producer until it is stopped, then checks that each is
 * stored once and in order.
 */
export class KafkajsNumbers {
  acknowledged = 0
  readonly #kafka: Kafka
  readonly #topic: string
  #isEnding = false

  constructor(bootstrap: string, topic: string) {
    this.#topic = topic
    this.#kafka = new Kafka({
      brokers: bootstrap.split(','),
      logLevel: logLevel.NOTHING,
      connectionTimeout: 3_000,
      requestTimeout: 15_000,
      retry: { retries: 200, initialRetryTime: 50, maxRetryTime: 500 },
    })
  }

  end(): void {
    this.#isEnding = true
  }

  async run(): Promise<void> {
    const producer = this.#kafka.producer({ idempotent: true, maxInFlightRequests: 1 })
    await producer.connect()
    while (!this.#isEnding) {
      const value = String(this.acknowledged)
      for (const partition of PARTITIONS) {
        await producer.send({ topic: this.#topic, acks: -1, messages: [{ partition, value }] })
      }
      this.acknowledged++
    }
    await producer.disconnect()
  }

  /** Throws if a number is lost, duplicated or out of order. */
  async verify(): Promise<void> {
    const read = PARTITIONS.map((): number[] => [])
    const consumer = this.#kafka.consumer({ groupId: `${this.#topic}-readers` })
    await consumer.connect()
    await consumer.subscribe({ topic: this.#topic, fromBeginning: true })
    await consumer.run({
      eachMessage: async ({ partition, message }) => {
        // A consumer may get a record again after a rebalance; only a different offset means a
        // duplicate.
        read[partition]![Number(message.offset)] = Number(message.value)
      },
    })
    await until('every partition is read to its end', () =>
      read.every((numbers) => numbers.includes(this.acknowledged - 1)),
    )
    await consumer.disconnect()
    for (const [partition, numbers] of read.entries()) {
      const at = numbers.findIndex((number, index) => number !== index)
      if (at === -1 && numbers.length === this.acknowledged) continue
      throw new Error(`partition ${partition} has ${numbers.slice(Math.max(at - 3, 0), at + 3)}`)
    }
  }
}
