import {
  type FetchedPartition,
  fetchedBatches,
  recordsOfBatch,
} from '../../client/fetched-batches.ts'
import type { Fetcher } from '../../client/fetcher.ts'
import type { ReceivedRecord } from '../../client/received-records.ts'
import type { TimeBudget } from '../../env/time-budget.ts'
import { lastOffsetOf } from '../../records/batch.ts'
import { recordBytes } from '../../records/build.ts'
import type { OffsetRange } from './strata.ts'

export interface Amount {
  readonly records: number
  readonly bytes: number
}

export interface SampledBatch {
  /** The batch as it is stored, possibly compressed. */
  readonly batch: Buffer
  /** The records of the batch that belong to the sample. */
  readonly records: readonly ReceivedRecord[]
}

/** Returns a record's uncompressed size, including the log's own fields around its data. */
export function bytesOf(record: ReceivedRecord): number {
  return recordBytes(record, 0, 0)
}

/**
 * Reads the first committed records of a stratum, one of the slices of a topic that are sampled.
 */
export class StratumReader {
  records = 0
  bytes = 0
  /** How many offsets this reader has read or skipped. */
  offsets = 0
  unreadableBatches = 0
  readonly #fetcher: Fetcher
  readonly #topic: string
  readonly #quota: Amount
  readonly #budget: TimeBudget

  constructor(fetcher: Fetcher, topic: string, quota: Amount, budget: TimeBudget) {
    this.#fetcher = fetcher
    this.#topic = topic
    this.#quota = quota
    this.#budget = budget
  }

  /** Yields the sampled batches, and undefined after each fetch, so the caller can always stop. */
  async *batchesIn(stratum: readonly OffsetRange[]): AsyncGenerator<SampledBatch | undefined> {
    for (const { partition, start, end } of stratum) {
      let offset = start
      while (offset < end && !this.#isFull) {
        const { batches, nextOffset } = await this.#fetch(partition, offset)
        if (batches.length === 0) offset = nextOffset
        for (const fetched of batches) {
          if (offset >= end || this.#isFull) break
          const records: ReceivedRecord[] = []
          offset = await this.#take(fetched, { partition, start: offset, end }, records)
          const [batch] = fetched.records ?? []
          if (batch !== undefined && records.length > 0) yield { batch, records }
        }
        yield undefined
      }
      this.offsets += Math.min(offset, end) - start
    }
  }

  get #isFull(): boolean {
    return this.records >= this.#quota.records || this.bytes >= this.#quota.bytes
  }

  /** Fetches once. If there are no batches, `nextOffset` may be a new start of the log. */
  async #fetch(partition: number, offset: number) {
    let batches: readonly FetchedPartition[] = []
    const [moved] = await this.#fetcher.next([{ topic: this.#topic, partition, offset }], (all) => {
      batches = [...fetchedBatches(all)]
      const [last] = batches.at(-1)?.records ?? []
      return last === undefined ? offset : lastOffsetOf(last, 0) + 1
    })
    return { batches, nextOffset: moved?.offset ?? offset }
  }

  /** Adds a batch's records to `taken`. Resolves to the offset of the first one not taken. */
  async #take(fetched: FetchedPartition, { start, end }: OffsetRange, taken: ReceivedRecord[]) {
    const records = recordsOfBatch(this.#topic, fetched, start, ({ offset }) => {
      // An unreadable batch that reaches into several strata is counted only in the first.
      if (offset >= start) this.unreadableBatches++
    })
    for (;;) {
      const { done, value } = records.next()
      if (this.#budget.isOver(taken.length === 0)) await this.#budget.pause()
      if (done) return Math.max(start, value)
      if (value.offset >= end || this.#isFull) return value.offset
      taken.push(value)
      this.records++
      this.bytes += bytesOf(value)
    }
  }
}
