import type { KafkaClient } from '../../../../client/kafka-client.ts'
import { listOffsets, OffsetTime } from '../../../../client/offsets.ts'
import type { RecordToSend } from '../../../../client/producer.ts'
import type { ReceivedRecord } from '../../../../client/received-records.ts'
import { ensureStateTopic } from '../../../state/topics.ts'
import { QueryError, resourcesOf } from '../contract.ts'
import { Batch } from '../input/batch.ts'
import { Feed } from '../input/feed.ts'
import { untilEnd } from '../input/fetcher.ts'
import { CHECKPOINT_KEY, type Checkpoint, decodeCheckpoint } from './checkpoint.ts'

const MIB = 1024 * 1024

/** The compacted topic with the checkpoint of a query, and with the rows that it stores. */
export class StateTopic {
  readonly #client: KafkaClient
  readonly #topic: string
  /** The offsets of the records with rows that are not replaced or deleted. */
  readonly #live = new Map<string, number>()

  constructor(client: KafkaClient, name: string) {
    this.#client = client
    this.#topic = resourcesOf(name).stateTopic
  }

  /** Creates the topic if it is missing. Earlier runs must be fenced. */
  async readCheckpoint(): Promise<Checkpoint | undefined> {
    const [client, topic] = [this.#client, this.#topic]
    await ensureStateTopic(client, topic)
    // The high watermark, since the markers of the last transaction may still be on their way.
    const [end] = await listOffsets(client, [{ topic, partition: 0, time: OffsetTime.latest }])
    let latest: Buffer | null = null
    for await (const { key, value, offset } of this.#records(0, end?.offset ?? 0)) {
      const name = String(key)
      if (name === CHECKPOINT_KEY) latest = value
      else if (value === null) this.#live.delete(name)
      else this.#live.set(name, offset)
    }
    return latest === null ? undefined : decodeCheckpoint(latest, topic)
  }

  /** Yields the other records that `readCheckpoint` has found. */
  async *liveRecords(): AsyncGenerator<{ key: string; value: Buffer }> {
    const offsets = [...this.#live.values()].sort((left, right) => left - right)
    const records = this.#records(offsets[0] ?? 0, (offsets.at(-1) ?? -1) + 1)
    for await (const { key, value, offset } of records) {
      if (value !== null && this.#live.get(String(key)) === offset)
        yield { key: String(key), value }
    }
    this.#live.clear()
  }

  record(key: string, value: Buffer | null): RecordToSend {
    return { topic: this.#topic, partition: 0, key: Buffer.from(key), value }
  }

  async *#records(offset: number, endOffset: number): AsyncGenerator<ReceivedRecord> {
    const feeds = [new Feed({ topic: this.#topic, partition: 0 }, offset, endOffset)]
    for await (const _ of untilEnd(this.#client, feeds, { maxBytes: 4 * MIB })) {
      const { records, problems } = new Batch(feeds, 4 * MIB, true)
      const [problem] = problems.values()
      if (problem)
        throw new QueryError(`a record of the state in ${this.#topic} is lost: ${problem}`)
      yield* records
    }
  }
}
