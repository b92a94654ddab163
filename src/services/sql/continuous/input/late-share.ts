/** Late records are a loss, and no stragglers, from this share and this number on. */
const LARGE_SHARE = 0.1
const LEAST_LATE = 10
/** A period lasts until it has both this length and this many records. */
const PERIOD_MS = 60_000
const PERIOD_RECORDS = 200

/** The share of late records in the last two periods of a stream, which no long past dilutes. */
export class LateShare {
  /** Whether the share has been large in this run. */
  wasLarge = false
  #former = { read: 0, late: 0 }
  #present = { read: 0, late: 0 }
  #sinceMs: number | undefined

  add(read: number, late: number, monotonicMs: number): void {
    const [former, present] = [this.#former, this.#present]
    present.read += read
    present.late += late
    const least = Math.max(LEAST_LATE, LARGE_SHARE * (former.read + present.read))
    this.wasLarge ||= former.late + present.late >= least
    this.#sinceMs ??= monotonicMs
    if (present.read < PERIOD_RECORDS || monotonicMs - this.#sinceMs < PERIOD_MS) return
    ;[this.#former, this.#present, this.#sinceMs] = [present, { read: 0, late: 0 }, monotonicMs]
  }
}
