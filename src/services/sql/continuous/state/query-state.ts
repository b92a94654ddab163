import type { KafkaClient } from '../../../../client/kafka-client.ts'
import type { RecordToSend } from '../../../../client/producer.ts'
import type { ReceivedRecord } from '../../../../client/received-records.ts'
import { MIB } from '../../../../config/keys/row.ts'
import { type OffsetRange, rangeOf, readState } from '../../../state/read-state.ts'
import { ensureStateTopic } from '../../../state/topics.ts'
import { QueryError, resourcesOf } from '../contract.ts'
import { CHECKPOINT_KEY, type Checkpoint, decodeCheckpoint } from './checkpoint.ts'

interface StateUse {
  /** Whether windows or operators of the query keep their rows in this topic. */
  readonly storesRows: boolean
  readonly failsOnDataLoss: boolean
}

/** The compacted topic with the checkpoint of a query, and with the rows that it stores. */
export class QueryState {
  readonly #client: KafkaClient
  readonly #topic: string
  /** The offsets of the records with rows that are not replaced or deleted. */
  readonly #live = new Map<string, number>()

  constructor(client: KafkaClient, name: string) {
    this.#client = client
    this.#topic = resourcesOf(name).stateTopic
  }

  /**
   * Creates the topic if it is missing. Earlier runs must be fenced. Rejects with `QueryError` if
   * records were deleted that the query may need.
   */
  async readCheckpoint({ storesRows, failsOnDataLoss }: StateUse): Promise<Checkpoint | undefined> {
    const [client, topic] = [this.#client, this.#topic]
    await ensureStateTopic(client, topic)
    // Up to the high watermark, since the markers of the last transaction may still be on their way.
    const range = await rangeOf(client, topic)
    let latest: Buffer | null = null
    for await (const { key, value, offset } of this.#records(range)) {
      const name = String(key)
      if (name === CHECKPOINT_KEY) latest = value
      else if (value === null) this.#live.delete(name)
      else this.#live.set(name, offset)
    }
    // A checkpoint does not tell which records have its rows.
    if (range.start > 0 && (latest === null || storesRows) && failsOnDataLoss) {
      const reason = `the records of ${topic} before offset ${range.start} were deleted`
      const loss = latest === null ? 'its checkpoint' : 'rows of its open windows'
      const advice = "SET 'ottla.fail-on-data-loss' = 'false' to go on, or reset the query"
      throw new QueryError(`${reason}, so the query may have lost ${loss}. ${advice}`)
    }
    return latest === null ? undefined : decodeCheckpoint(latest, topic)
  }

  /** Yields the other records that `readCheckpoint` has found. */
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

  async *#records(range: OffsetRange): AsyncGenerator<ReceivedRecord> {
    for await (const records of readState(this.#client, this.#topic, range, 4 * MIB)) yield* records
  }
}
