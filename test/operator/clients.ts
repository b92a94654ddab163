import assert from 'node:assert/strict'
import { setTimeout as pause } from 'node:timers/promises'
import { type Consumer, Kafka, type KafkaConfig, logLevel } from 'kafkajs'
import { type Cluster, eventually } from './cluster.ts'
import { PASSWORD } from './node.ts'

export const PARTITIONS = [0, 1, 2, 3]
/** Each partition of both topics begins with this many records that are a month old. */
export const OLD_RECORDS = 50
const MONTH_MS = 30 * 24 * 3_600_000
const WRITE_INTERVAL_MS = 100
const SHOP = { sasl: { mechanism: 'scram-sha-512', username: 'shop', password: PASSWORD } } as const
const RETRY = { retries: 5, initialRetryTime: 50, maxRetryTime: 100 }
/**
 * A consumer of kafkajs does not start again if its group has no coordinator for as long as it
 * retries, or if a node stops in the middle of a login with SCRAM.
 */
const NOT_RETRIED = [
  /^Failed to find group coordinator$/,
  /authentication failed: (Not connected|Closed connection|Connection (error|closed))/,
]

/**
 * An application that writes, reads and commits `orders` with kafkajs, as the user `shop`. Each
 * value is the offset that its record must get, so a loss or a duplicate shows in all that follow.
 */
export class Clients {
  /** By partition, the offsets below which writes and commits are acknowledged. */
  readonly written: number[]
  readonly #committed: number[]
  readonly #read: number[]
  readonly #isFirst: boolean
  readonly #faults: string[]
  readonly #kafka: Kafka
  readonly #consumer: Consumer
  #writers: Promise<void>[] = []
  #longestPauseMs = 0
  #lastError = 'none'
  #isEnding = false

  /** With `before`, these clients go on where those have stopped. */
  constructor(
    cluster: Pick<Cluster, 'addresses'>,
    access: Partial<KafkaConfig> = SHOP,
    before?: Clients,
  ) {
    this.#isFirst = before === undefined
    this.written = before?.written ?? PARTITIONS.map(() => OLD_RECORDS)
    this.#committed = before ? before.#committed : PARTITIONS.map(() => 0)
    this.#read = before ? before.#read : PARTITIONS.map(() => 0)
    this.#faults = before ? before.#faults : []
    this.#kafka = new Kafka({
      brokers: () => cluster.addresses,
      ...access,
      logLevel: logLevel.NOTHING,
      connectionTimeout: 10_000,
      retry: RETRY,
    })
    const retry = { ...RETRY, restartOnFailure: async () => !this.#isEnding }
    // After a change of leaders, kafkajs may join twice at once, and wait for its own second member
    // to expire. That can repeat several times.
    const times = { maxWaitTimeInMs: 200, sessionTimeout: 6_000, heartbeatInterval: 1_500 }
    this.#consumer = this.#kafka.consumer({ groupId: 'shop', retry, ...times })
  }

  async start(): Promise<void> {
    this.#writers = PARTITIONS.map((partition) => this.#write(partition))
    const consumer = this.#consumer
    consumer.on('consumer.crash', ({ payload: { error, restart } }) => {
      this.#note(error)
      if (restart || this.#isEnding) return
      if (NOT_RETRIED.some((pattern) => pattern.test(error.message))) void this.#consume()
      else this.#faults.push(`the consumer has ended: ${error}`)
    })
    consumer.on('consumer.commit_offsets', ({ payload }) => {
      for (const { partition, offset } of payload.topics.flatMap((topic) => topic.partitions)) {
        this.#committed[Number(partition)] = Number(offset)
      }
    })
    await eventually(() => consumer.connect())
    await eventually(() => consumer.subscribe({ topic: 'orders', fromBeginning: true }))
    await this.#consume()
  }

  #consume(): Promise<void> {
    const read = this.#read
    return this.#consumer.run({
      eachMessage: async ({ partition, message: { offset, value } }) => {
        const [least, most] = [this.#committed[partition]!, read[partition]!]
        if (String(value) !== offset || Number(offset) < least || Number(offset) > most) {
          this.#faults.push(`orders-${partition}: ${value} at ${offset}, not ${least} to ${most}`)
        }
        read[partition] = Math.max(most, Number(offset) + 1)
      },
    })
  }

  /** Each partition has its own producer, so that a pause of one does not hide that of another. */
  async #write(partition: number): Promise<void> {
    const producer = this.#kafka.producer({ idempotent: true, retry: RETRY })
    const send = (topic: string, values: number[], timeMs: number) => {
      const timestamp = String(timeMs)
      const messages = values.map((value) => ({ partition, timestamp, value: String(value) }))
      return this.#retry(() => producer.send({ topic, messages }))
    }
    await this.#retry(() => producer.connect())
    for (const topic of this.#isFirst ? ['history', 'orders'] : []) {
      await send(topic, [...Array(OLD_RECORDS).keys()], Date.now() - MONTH_MS)
    }
    while (!this.#isEnding) {
      const startMs = performance.now()
      await send('orders', [this.written[partition]!], Date.now())
      this.written[partition]!++
      this.#longestPauseMs = Math.max(this.#longestPauseMs, performance.now() - startMs)
      await pause(WRITE_INTERVAL_MS)
    }
    await producer.disconnect()
  }

  /** kafkajs gives the repetition of a failed `send` the same sequence number. */
  async #retry(call: () => Promise<unknown>): Promise<void> {
    while (!this.#isEnding) {
      try {
        await call()
        return
      } catch (error) {
        this.#note(error)
        await pause(RETRY.maxRetryTime)
      }
    }
  }

  #note(error: unknown): void {
    this.#lastError = String(error)
    if (/not authorized/i.test(this.#lastError)) this.#faults.push(this.#lastError)
  }

  /** Resolves when a further record of each partition is written, read and committed. */
  async checkProgress(): Promise<void> {
    const before = [...this.written]
    await eventually(() => {
      const hasGoneOn = before.every((offset, at) => this.#committed[at]! > offset + 1)
      const state = `written ${this.written}, committed ${this.#committed}`
      assert(hasGoneOn || this.#faults.length > 0, `${state}, last error: ${this.#lastError}`)
    })
    assert.deepEqual(this.#faults.slice(0, 5), [])
  }

  /** Runs work whose pauses do not count. */
  async unmeasured(work: () => Promise<void>): Promise<void> {
    await this.checkProgress()
    const pauseMs = this.#longestPauseMs
    await work()
    await this.checkProgress()
    this.#longestPauseMs = pauseMs
  }

  /** Returns the longest wait for an acknowledgement since the last call. */
  takeLongestPauseMs(): number {
    const pauseMs = this.#longestPauseMs
    this.#longestPauseMs = 0
    return Math.round(pauseMs)
  }

  async stop(): Promise<void> {
    this.#isEnding = true
    await Promise.all([...this.#writers, this.#consumer.disconnect()])
  }
}
