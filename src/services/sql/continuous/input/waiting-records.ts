import { NO_WATERMARK } from '../plan/window-spec.ts'
import type { Batch } from './batch.ts'
import {
  type Arrival,
  followsGap,
  type Past,
  type Tolerance,
  VOTING_MS,
  voteOn,
} from './early-records.ts'
import type { Feed } from './feed.ts'

/** What decides at one moment whether a record of a stream may be processed. */
export interface Admission extends Tolerance {
  readonly nowMs: number
  readonly monotonicMs: number
  /** A later time is refused by `ottla.max-future`, and waits for nothing. */
  readonly latestMs: number
  /** Returns the topic of a joined table that has not reached a record yet. */
  awaitedTable(time: number, timestampMs: number): string | undefined
}

/** The record at which a partition stands still. */
export interface Wait {
  readonly offset: number
  readonly time: number
  readonly sinceMs: number
  /** The topic of the table that it waits for. Otherwise it waits for a vote on its time. */
  readonly table: string | undefined
  /** Whether it waits for that vote because it is ahead of the clock. */
  readonly isInFuture: boolean
}

/**
 * Holds a partition at a record that waits, by the limit of its feed. The records stay in the feed
 * and in the topic, so no checkpoint has them. Their times are kept, to parse none again and again.
 */
export class WaitingRecords {
  wait: Wait | undefined
  /** The offset of the first record whose time has not been looked at. */
  seenTo = 0
  /** The records that are not admitted yet, each with when it was first seen. */
  #records: (Arrival & { readonly seenMs: number })[] = []
  /** The event time after the admitted records. */
  #past: Past
  /** The offsets of admitted records that are to be set apart. */
  readonly #early = new Set<number>()

  constructor(past: Past) {
    this.#past = past
  }

  /** Looks at the entries of a parsed batch from `first` to `end`, which come from `feed`. */
  see(feed: Feed, batch: Batch, times: Float64Array, [first, end]: Span, rules: Admission): void {
    const { offsets, timestamps, problems, weights } = batch
    for (let index = first; index < end; index++) {
      const offset = offsets[index]!
      if (offset < this.seenTo) continue
      const isSkipped = weights[index] === 0 || (problems.size > 0 && problems.has(index))
      const time = isSkipped || times[index]! > rules.latestMs ? Number.NaN : times[index]!
      const timestampMs = timestamps[index]! < 0 ? time : timestamps[index]!
      const passes =
        this.#records.length === 0 &&
        !followsGap(time, this.#past.time, rules) &&
        rules.awaitedTable(time, timestampMs) === undefined
      if (passes) this.#pass(time, timestampMs)
      else {
        const sizeBytes = batch.ends[index]! - batch.starts[index]!
        this.#records.push({ offset, time, timestampMs, sizeBytes, seenMs: rules.monotonicMs })
      }
    }
    this.seenTo = Math.max(this.seenTo, feed.offset)
  }

  /** Admits the records that need not wait any longer, and sets the limit of the feed. */
  admit(feed: Feed, rules: Admission): void {
    const records = this.#records
    const before = this.wait
    let at = 0
    this.wait = undefined
    feed.isLookedAhead = false
    for (; at < records.length; at++) {
      const { offset, time, timestampMs } = records[at]!
      const verdict = this.#verdictOn(at, feed, rules)
      const table = verdict === 'real' ? rules.awaitedTable(time, timestampMs) : undefined
      if (verdict === 'open' || verdict === 'future' || table !== undefined) {
        const sinceMs = before?.offset === offset ? before.sinceMs : rules.monotonicMs
        this.wait = { offset, time, sinceMs, table, isInFuture: verdict === 'future' }
        feed.isLookedAhead = table === undefined && this.seenTo >= feed.fetchOffset
        break
      }
      if (verdict === 'early') this.#early.add(offset)
      else this.#pass(time, timestampMs)
    }
    if (at > 0) this.#records = records.slice(at)
    feed.limit = this.wait?.offset ?? Infinity
  }

  /** Whether an admitted record is to be set apart. It is asked once for each. */
  isEarly(offset: number): boolean {
    return this.#early.size > 0 && this.#early.delete(offset)
  }

  #pass(time: number, timestampMs: number): void {
    if (time > this.#past.time) this.#past = { time, leadMs: time - timestampMs }
  }

  #verdictOn(at: number, feed: Feed, rules: Admission): 'real' | 'early' | 'open' | 'future' {
    const { time, seenMs } = this.#records[at]!
    if (!followsGap(time, this.#past.time, rules)) return 'real'
    const { isEarly, openUntilMs } = voteOn(this.#records, at, this.#past, rules)
    if (openUntilMs !== undefined && this.seenTo < feed.endOffset) {
      if (this.seenTo < (feed.stableOffset ?? Infinity)) return 'open'
      const isOrdinaryStart =
        this.#past.time === NO_WATERMARK && time <= rules.nowMs + rules.maxAheadMs
      if (!isOrdinaryStart && rules.monotonicMs < seenMs + VOTING_MS) return 'open'
      if (rules.nowMs < openUntilMs) return 'future'
    }
    return isEarly ? 'early' : 'real'
  }
}

type Span = readonly [first: number, end: number]
