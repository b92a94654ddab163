import type { IndexedLog } from './indexed-log.ts'
import { SAMPLE_KEYS } from './key-sample.ts'
import type { Tables } from './tables.ts'

/** Within this many keys of the limit, each record's key is looked up instead of estimated. */
const NEAR_KEYS = 64 * 1024
/** A large index at its limit is counted this often, to notice that keys are gone. */
const RECOUNT_MS = 1_000

/** Keeps the number of keys within `ottla.key.index.max.keys`, at no cost while it is far below. */
export class KeyLimit {
  readonly #log: IndexedLog
  readonly #tables: Tables
  /** The last count, plus the keys that look-ups have shown to be new since. */
  #known = 0
  /** The value of `Tables.addedCount` that `#known` covers. Any later entry may be a new key. */
  #accounted: number
  #counted = { to: -1, logStartOffset: -1, count: 0, atMs: Number.NEGATIVE_INFINITY }

  constructor(log: IndexedLog, tables: Tables) {
    this.#log = log
    this.#tables = tables
    this.#accounted = -tables.runs.reduce((sum, { summary }) => sum + summary.keyCount, 0)
  }

  get maxKeys(): number {
    return this.#log.config['ottla.key.index.max.keys']
  }

  /** Like `count`, but reuses the last count of a large index that has changed by under 1%. */
  estimate(nowMs: number): number {
    const { to, logStartOffset, count } = this.#counted
    const changes = this.#tables.to - to + this.#log.logStartOffset - logStartOffset
    return count > SAMPLE_KEYS && changes < count / 100 ? count : this.count(nowMs)
  }

  count(nowMs: number): number {
    const { to, addedCount } = this.#tables
    const { logStartOffset } = this.#log
    if (to !== this.#counted.to || logStartOffset !== this.#counted.logStartOffset) {
      this.#counted = { to, logStartOffset, count: this.#tables.countKeys(), atMs: nowMs }
      this.#known = this.#counted.count
      this.#accounted = addedCount
    }
    return this.#counted.count
  }

  /** Reports whether the new keys of a batch must be found, and passed to `room` and `admitted`. */
  isNear(recordCount: number, nowMs: number): boolean {
    const unknown = this.#tables.addedCount - this.#accounted
    if (unknown > 0) {
      if (this.#known + unknown + recordCount <= this.maxKeys) return false
      this.count(nowMs)
    }
    return this.#known + recordCount + NEAR_KEYS > this.maxKeys
  }

  /** Returns how many new keys fit, of the `wanted` ones. */
  room(wanted: number, nowMs: number): number {
    const isDue = this.#known <= SAMPLE_KEYS || nowMs - this.#counted.atMs >= RECOUNT_MS
    if (wanted > 0 && this.#known + wanted > this.maxKeys && isDue) this.count(nowMs)
    return Math.max(0, Math.min(wanted, this.maxKeys - this.#known))
  }

  admitted(recordCount: number, newKeyCount: number): void {
    this.#accounted += recordCount
    this.#known += newKeyCount
  }
}
