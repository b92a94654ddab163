import type { Batch } from './batch.ts'
import type { Feed } from './feed.ts'

/** What decides at one moment whether a record of a stream may be processed. */
export interface Admission {
  readonly monotonicMs: number
  /** Returns the topic of a joined table that has not reached a record yet. */
  awaitedTable(time: number, timestampMs: number): string | undefined
}

/** The record at which a partition stands still. */
export interface Wait {
  readonly offset: number
  readonly time: number
  readonly sinceMs: number
  /** The topic of the table that it waits for. */
  readonly table: string
}

/**
 * Holds a partition at a record that waits, by the limit of its feed. The records stay in the feed
 * and in the topic, so no checkpoint has them. Their times are kept, to parse none again and again.
 */
export class WaitingRecords {
  wait: Wait | undefined
  /** The offset of the first record whose time has not been looked at. */
  #seenTo = 0
  /** The records that are not admitted yet. They are from one batch. */
  #records: { offset: number; time: number; timestampMs: number }[] = []

  /** Looks at the entries of a parsed batch from `first` to `end`, and puts back those that wait. */
  hold(feed: Feed, batch: Batch, times: Float64Array, [first, end]: Span, rules: Admission): void {
    const { offsets, timestamps, problems, weights } = batch
    let heldFrom = end
    for (let index = first; index < end; index++) {
      const offset = offsets[index]!
      const isSkipped = weights[index] === 0 || (problems.size > 0 && problems.has(index))
      if (offset < this.#seenTo || isSkipped) continue
      const time = times[index]!
      const timestampMs = timestamps[index]! < 0 ? time : timestamps[index]!
      if (heldFrom === end && rules.awaitedTable(time, timestampMs) !== undefined) heldFrom = index
      if (heldFrom < end) this.#records.push({ offset, time, timestampMs })
    }
    this.#seenTo = Math.max(this.#seenTo, feed.offset)
    if (heldFrom === end) return
    batch.putBack(feed, heldFrom, end)
    this.admit(feed, rules)
  }

  /** Admits the records that need not wait any longer, and sets the limit of the feed. */
  admit(feed: Feed, rules: Admission): void {
    const before = this.wait
    let admitted = 0
    this.wait = undefined
    for (const { offset, time, timestampMs } of this.#records) {
      const table = rules.awaitedTable(time, timestampMs)
      if (table !== undefined) {
        const sinceMs = before?.offset === offset ? before.sinceMs : rules.monotonicMs
        this.wait = { offset, time, sinceMs, table }
        break
      }
      admitted++
    }
    this.#records.splice(0, admitted)
    feed.limit = this.wait?.offset ?? Infinity
  }
}

type Span = readonly [first: number, end: number]
