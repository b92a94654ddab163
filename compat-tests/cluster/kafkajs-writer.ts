import { Kafka, logLevel, type Producer } from 'kafkajs'
import { timeoutMs, until } from '../servers/until.ts'
import { END, PARTITIONS, type Writer } from './writer.ts'

/**
 * Writes transactions to three partitions until it is stopped, then checks the committed records.
 */
export class KafkajsWriter implements Writer {
  readonly topic: string
  readonly committed: string[] = []
  readonly aborted = new Set<string>()
  finalRead: string[][] = []
  readonly #kafka: Kafka
  #isEnding = false

  constructor(bootstrap: string, topic: string) {
    this.topic = topic
    this.#kafka = new Kafka({
      brokers: bootstrap.split(','),
      logLevel: logLevel.NOTHING,
      connectionTimeout: 15_000,
      requestTimeout: 15_000,
      retry: { retries: 60, initialRetryTime: 50, maxRetryTime: 500 },
    })
  }

  end(): void {
    this.#isEnding = true
  }

  async run(): Promise<void> {
    const admin = this.#kafka.admin()
    await admin.connect()
    const numPartitions = PARTITIONS.length
    await admin.createTopics({
      waitForLeaders: true,
      timeout: timeoutMs,
      topics: [{ topic: this.topic, numPartitions, replicationFactor: 3 }],
    })
    await admin.disconnect()
    let producer = await this.#newProducer()
    for (let number = 0; !this.#isEnding; number++) {
      const value = `v${number}`
      const outcome = await this.#transact(producer, value, number % 5 !== 4)
      if (outcome === 'committed') this.committed.push(value)
      if (outcome === 'aborted') this.aborted.add(value)
      if (outcome !== undefined) continue
      await producer.disconnect()
      producer = await this.#newProducer()
    }
    await producer.disconnect()
    await until('the last transaction', async () => {
      producer = await this.#newProducer()
      const outcome = await this.#transact(producer, END, true)
      await producer.disconnect()
      return outcome === 'committed'
    })
  }

  /**
   * Retries, because kafkajs (2.2) gives up immediately when the node that should assign the
   * producer id has just died.
   */
  #newProducer(): Promise<Producer> {
    const identity = { transactionalId: 'kafkajs-writer', idempotent: true }
    return until('a new producer', async () => {
      const producer = this.#kafka.producer({ ...identity, maxInFlightRequests: 1 })
      try {
        await producer.connect()
        return producer
      } catch (error) {
        console.error('no producer', String(error))
        await producer.disconnect()
        return undefined
      }
    })
  }

  /** Returns undefined if the outcome is unknown. */
  async #transact(producer: Producer, value: string, wanted: boolean) {
    try {
      const transaction = await producer.transaction()
      // One partition per request: when a leader moves, kafkajs resends the whole request,
      // including the partitions that have succeeded.
      for (const partition of PARTITIONS) {
        await transaction.send({ topic: this.topic, messages: [{ partition, value }] })
      }
      await (wanted ? transaction.commit() : transaction.abort())
      return wanted ? 'committed' : 'aborted'
    } catch (error) {
      console.error(value, String(error))
      return undefined
    }
  }

  /**
   * Throws if a transaction is lost, duplicated or incomplete, if an aborted one is visible, or if
   * an open one blocks the consumer.
   */
  async verify(): Promise<void> {
    const read = PARTITIONS.map((): string[] => [])
    const consumer = this.#kafka.consumer({ groupId: `${this.topic}-readers` })
    await consumer.connect()
    await consumer.subscribe({ topic: this.topic, fromBeginning: true })
    await consumer.run({
      eachMessage: async ({ partition, message }) => {
        // A consumer may get a record again after a rebalance; only a different offset means a
        // duplicate.
        read[partition]![Number(message.offset)] = message.value?.toString() ?? ''
      },
    })
    await until('every partition is read to its end', () =>
      read.every((values) => values.includes(END)),
    )
    await consumer.disconnect()
    this.finalRead = read.map((byOffset) => Object.values(byOffset))
    const [first = []] = read
    for (const values of read) {
      const inPart = values.filter((value) => !first.includes(value))
      inPart.push(...first.filter((value) => !values.includes(value)))
      if (inPart.length > 0) throw new Error(`transactions are there in part: ${inPart}`)
      // The end marker is written again if its outcome is unknown.
      const twice = values.filter((value, at) => value !== END && values.indexOf(value) !== at)
      if (twice.length > 0) throw new Error(`transactions are there twice: ${twice}`)
    }
    const seen = new Set(first)
    const lost = this.committed.filter((value) => !seen.has(value))
    if (lost.length > 0) throw new Error(`committed transactions are lost: ${lost}`)
    const visible = [...this.aborted].filter((value) => seen.has(value))
    if (visible.length > 0) throw new Error(`aborted transactions are there: ${visible}`)
  }
}
