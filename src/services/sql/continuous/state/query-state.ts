import type { KafkaClient } from '../../../../client/kafka-client.ts'
import { listOffsets, OffsetTime } from '../../../../client/offsets.ts'
import type { RecordToSend } from '../../../../client/producer.ts'
import type { ReceivedRecord } from '../../../../client/received-records.ts'
import { MIB } from '../../../../config/keys/row.ts'
import { type OffsetRange, rangeOf, readState } from '../../../state/read-state.ts'
import { ensureStateTopic } from '../../../state/topics.ts'
import { resourcesOf, StateError } from '../contract.ts'
import { offsetsAt, topicMetadata } from '../input/topic-offsets.ts'
import { CHECKPOINT_KEY, type Checkpoint, decodeCheckpoint } from './checkpoint.ts'

interface StateUse {
  /** Whether windows or operators of the query keep their rows in this topic. */
  readonly storesRows: boolean
  readonly failsOnDataLoss: boolean
}

/** Reads the last checkpoint of a query that may be running, and changes nothing. */
export async function lastCheckpoint(client: KafkaClient, name: string) {
  const topic = resourcesOf(name).stateTopic
  if ((await topicMetadata(client, topic)) === undefined) return undefined
  const [[first = 0], [end = 0]] = [
    await offsetsAt(client, topic, 1, { mode: 'earliest-offset' }),
    await offsetsAt(client, topic, 1, { mode: 'latest-offset' }),
  ]
  // Each transaction ends with a checkpoint, but the last ones may be aborted.
  for (let [start, count] = [end, 4]; start > first; count *= 8) {
    start = Math.max(first, end - count)
    let latest: Buffer | null = null
    for await (const records of readState(client, topic, { start, end }))
      latest = records.findLast(({ key }) => String(key) === CHECKPOINT_KEY)?.value ?? latest
    if (latest !== null) return decodeCheckpoint(latest, topic)
  }
  return undefined
}

/** The compacted topic with the checkpoint of a query, and with the rows that it stores. */
export class QueryState {
  /** The topic has all of the state from this offset on. Earlier records may be deleted. */
  wholeFrom = 0
  /** Says what `readCheckpoint` has found to be lost, if the script accepts a loss of data. */
  loss: string | undefined
  #topicId: string | undefined
  readonly #client: KafkaClient
  readonly #topic: string
  /** For each key with rows or lines, the offset of its latest record, unless that deletes it. */
  readonly #live = new Map<string, number>()

  constructor(client: KafkaClient, name: string) {
    this.#client = client
    this.#topic = resourcesOf(name).stateTopic
  }

  /**
   * Reads the last checkpoint, and creates the topic if it is missing. Earlier runs must be fenced.
   * Rejects with `QueryError` if records were deleted that the query may need.
   */
  async readCheckpoint({ storesRows, failsOnDataLoss }: StateUse): Promise<Checkpoint | undefined> {
    const [client, topic] = [this.#client, this.#topic]
    await this.#ensureTopic()
    // Read to the high watermark, since the markers of the last transaction may still be coming.
    const range = await rangeOf(client, topic)
    let latest: Buffer | null = null
    for await (const { key, value, offset } of this.#records(range)) {
      const name = String(key)
      if (name === CHECKPOINT_KEY) latest = value
      else if (value === null) this.#live.delete(name)
      else this.#live.set(name, offset)
    }
    const checkpoint = latest === null ? undefined : decodeCheckpoint(latest, topic)
    this.wholeFrom = checkpoint?.wholeFrom ?? 0
    if (range.start > this.wholeFrom && (checkpoint === undefined || storesRows)) {
      const reason = `the records of ${topic} before offset ${range.start} were deleted`
      const lost = checkpoint === undefined ? 'its checkpoint' : 'stored rows and totals'
      this.loss = `${reason}, so the query may have lost ${lost}`
      const advice = "SET 'ottla.fail-on-data-loss' = 'false' to go on, or reset the query"
      if (failsOnDataLoss) throw new StateError(`${this.loss}. ${advice}`)
    }
    return checkpoint
  }

  /** Resolves to true if the topic, or a part of the state in it, was deleted. */
  async isDeleted(): Promise<boolean> {
    const metadata = await topicMetadata(this.#client, this.#topic)
    if (metadata?.topicId !== this.#topicId) return true
    const question = { topic: this.#topic, partition: 0, time: OffsetTime.earliest }
    const [start] = await listOffsets(this.#client, [question])
    return (start?.offset ?? 0) > this.wholeFrom
  }

  /** Prepares the topic for a transaction that stores all of the state again. */
  async renew(): Promise<void> {
    await this.#ensureTopic()
    this.wholeFrom = (await rangeOf(this.#client, this.#topic)).end
  }

  /** Yields the latest record of each key but the checkpoint. `readCheckpoint` must come first. */
  async *liveRecords(): AsyncGenerator<{ key: string; value: Buffer }> {
    const offsets = [...this.#live.values()].sort((left, right) => left - right)
    const records = this.#records({ start: offsets[0] ?? 0, end: (offsets.at(-1) ?? -1) + 1 })
    for await (const { key, value, offset } of records) {
      if (value !== null && this.#live.get(String(key)) === offset)
        yield { key: String(key), value }
    }
    this.#live.clear()
  }

  record(key: string, value: Buffer | null): RecordToSend {
    return { topic: this.#topic, partition: 0, key: Buffer.from(key), value }
  }

  async #ensureTopic(): Promise<void> {
    await ensureStateTopic(this.#client, this.#topic)
    this.#topicId = (await topicMetadata(this.#client, this.#topic))?.topicId
  }

  async *#records(range: OffsetRange): AsyncGenerator<ReceivedRecord> {
    const options = { partitionMaxBytes: 4 * MIB }
    for await (const records of readState(this.#client, this.#topic, range, options)) yield* records
  }
}
