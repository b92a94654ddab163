import { countWithNoun } from '../../../base/plural.ts'
import type { KafkaClient } from '../../../client/kafka-client.ts'
import { Leaders } from '../../../client/leaders.ts'
import { Producer, type ProducerOptions, type RecordToSend } from '../../../client/producer.ts'
import type { InputRecord } from '../../../services/input/input-records.ts'
import { type Placement, partitionOf } from '../../../services/input/record-options.ts'

export type SenderOptions = Placement & Pick<ProducerOptions, 'acks' | 'codec' | 'onHeld'>

/** A waiting record takes far more memory than its bytes, so the producer's default is too much. */
const BUFFER_BYTES = 2 * 1024 * 1024
/** A record of this size is waited for, so that none is sent after one that is too large. */
const LARGE_BYTES = 512 * 1024
const NO_HEADERS: NonNullable<InputRecord['headers']> = []

/** Sends the records of an input to a topic, and keeps account of them. */
export class Sender {
  count = 0
  /** The failed record that comes first in the input. */
  failure: { readonly line: number; readonly error: unknown } | undefined
  readonly #client: KafkaClient
  readonly #options: SenderOptions
  readonly #producer: Producer
  #partitionCount: number | undefined
  #failedCount = 0
  #lastSentLine = 0

  constructor(client: KafkaClient, options: SenderOptions) {
    const { acks, codec, onHeld } = options
    this.#client = client
    this.#options = options
    this.#producer = new Producer(client, { acks, codec, onHeld, bufferBytes: BUFFER_BYTES })
  }

  /** Rejects with `UnreadableInput` if one of the records cannot go to the partition it names. */
  async check(records: readonly InputRecord[]): Promise<void> {
    const { topic, repartitions, partitioner } = this.#options
    const namesNone = repartitions || records.every(({ partition }) => partition === undefined)
    if (records.length === 0 || (namesNone && partitioner === undefined)) return
    const client = this.#client
    this.#partitionCount ??= await client.withRetries(
      async () => (await Leaders.of(client, [topic], { creating: true })).partitions.length,
    )
    for (const record of records) partitionOf(record, this.#options, this.#partitionCount)
  }

  /**
   * Sends a checked record. Returns a promise if there is no room for more until it resolves. A
   * fault sets `failure`.
   */
  send(record: InputRecord): Promise<void> | undefined {
    const { line, key, value, headers = NO_HEADERS, timestampMs } = record
    const { topic } = this.#options
    const partition = partitionOf(record, this.#options, this.#partitionCount ?? 0)
    const delivered = () => {
      this.count++
      this.#lastSentLine = Math.max(this.#lastSentLine, line)
    }
    const failed = (error: unknown) => {
      this.#failedCount++
      if (this.failure === undefined || line < this.failure.line) this.failure = { line, error }
    }
    const isLarge = (key?.length ?? 0) + (value?.length ?? 0) > LARGE_BYTES
    const plain = { topic, partition, key, value, headers }
    const whole: RecordToSend = timestampMs === undefined ? plain : { ...plain, timestampMs }
    if (!isLarge && this.#producer.trySend(whole, delivered, failed)) return undefined
    return this.#producer.send(whole).then(({ delivery }) => {
      delivery.then(delivered, failed)
      return isLarge ? this.flush() : undefined
    })
  }

  flush(): Promise<void> {
    return this.#producer.flush()
  }

  /** A line for the user that says how many records have reached the topic. */
  get summary(): string {
    const sent = `sent ${countWithNoun(this.count, 'record')} to ${this.#options.topic}`
    if (this.failure === undefined) return sent
    const isMixed = this.#lastSentLine > this.failure.line
    const last = isMixed ? `, the last from line ${this.#lastSentLine}` : ''
    return `${sent}${last}${isMixed || this.#failedCount > 1 ? `; ${this.#failedCount} failed` : ''}`
  }
}
