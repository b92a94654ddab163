/**
 * The time for which written batches are taken to be in the page cache, unchanged. Later they may
 * have been evicted, and be read again from the device.
 */
const RECENT_MS = 1_000

/** The batches from `offset` on were appended at `atMs` or later. */
interface Mark {
  readonly offset: number
  readonly atMs: number
}

const NO_MARK: Mark = { offset: Number.POSITIVE_INFINITY, atMs: Number.NEGATIVE_INFINITY }

/** Tells which batches of a log were appended moments ago. All times are monotonic. */
export class RecentAppends {
  #older = NO_MARK
  #newer = NO_MARK

  add(offset: number, nowMs: number): void {
    if (nowMs - this.#newer.atMs < RECENT_MS / 2) return
    this.#older = this.#newer
    this.#newer = { offset, atMs: nowMs }
  }

  /** Reports whether all batches from `offset` on are recent. */
  has(offset: number, nowMs: number): boolean {
    const mark = offset >= this.#newer.offset ? this.#newer : this.#older
    return offset >= mark.offset && nowMs - mark.atMs <= RECENT_MS
  }

  /** Forgets all appends. Must be called after a truncation, since offsets are then reused. */
  forget(): void {
    this.#older = NO_MARK
    this.#newer = NO_MARK
  }
}
