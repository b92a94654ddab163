// Decides which times move the watermark of a partition. It looks only at the records so far, and
// at no clock, so a replay decides the same. See "Wrong clocks" in docs/guides/continuous-queries.md.
import { NO_WATERMARK } from '../plan/window-spec.ts'
import type { StoredTime } from './stream-checkpoint.ts'

export interface Tolerance {
  readonly delayMs: number
  /** The setting `ottla.max-ahead`. With Infinity, no time is suspect. */
  readonly maxAheadMs: number
  /** The shortest window over the stream, or 0. A record that far behind the watermark is late. */
  readonly windowMs: number
}

/** This many suspect times are no outliers, and this many late records no stragglers. */
const MANY = 100

export class EventTime {
  /** The largest time so far that was not suspect. */
  time: number
  readonly #tolerance: Tolerance
  #leadMs: number | undefined
  #suspects: number
  #jumpedFrom: number | undefined
  #lateInRow: number

  constructor(stored: StoredTime, tolerance: Tolerance) {
    this.time = stored.time
    this.#tolerance = tolerance
    this.#leadMs = stored.leadMs
    this.#suspects = stored.suspects ?? 0
    this.#jumpedFrom = stored.jumpedFrom
    this.#lateInRow = stored.lateInRow ?? 0
  }

  get stored(): StoredTime {
    return {
      time: this.time,
      leadMs: this.#leadMs,
      suspects: this.#suspects || undefined,
      jumpedFrom: this.#jumpedFrom,
      lateInRow: this.#lateInRow || undefined,
    }
  }

  /** Takes the next record. Returns false if its time is suspect, and so has moved nothing. */
  advance(time: number, timestampMs: number): boolean {
    const { delayMs, maxAheadMs, windowMs } = this.#tolerance
    if (this.#lateInRow < MANY) {
      const isLate = time < this.time - delayMs - windowMs && time > (this.#jumpedFrom ?? Infinity)
      this.#lateInRow = isLate ? this.#lateInRow + 1 : 0
    }
    if (time <= this.time) return true
    if (time > this.time + maxAheadMs && this.time !== NO_WATERMARK) {
      if (this.#isSuspect(time, timestampMs) && ++this.#suspects < MANY) return false
      this.#jumpedFrom = this.time
    }
    this.time = time
    this.#leadMs = time - timestampMs
    this.#suspects = 0
    return true
  }

  #isSuspect(time: number, timestampMs: number): boolean {
    const { delayMs, maxAheadMs } = this.#tolerance
    // After a pause any time may follow: that of a daily sensor, or one in another zone.
    if (this.#leadMs === undefined || timestampMs > this.time - this.#leadMs + maxAheadMs)
      return false
    return this.#lateInRow >= MANY || time > Math.max(this.time, timestampMs) + maxAheadMs + delayMs
  }
}
