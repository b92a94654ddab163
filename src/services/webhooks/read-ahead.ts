/** Records are leased for this many ms of work ahead, so that no request waits for the broker. */
const AHEAD_MS = 200
const MAX_AHEAD = 2_000
/** The weight of the newest value in a moving average. */
const WEIGHT = 0.1
/** The memory overhead of a leased record. */
const OVERHEAD_BYTES = 500

/** Decides how many records a subscription leases: many for a fast receiver, few for a slow one. */
export class ReadAhead {
  #count = 0
  #bytes = 0
  #meanMs = AHEAD_MS
  /** The average size of a record. It is undefined before the first one. */
  #meanBytes: number | undefined

  /** The number of records that are leased and not settled. */
  get count(): number {
    return this.#count
  }

  add(bytes: number): void {
    this.#count++
    this.#bytes += bytes + OVERHEAD_BYTES
    // The average rises at once for a large record, and falls slowly.
    this.#meanBytes = Math.max(bytes, mixed(this.#meanBytes ?? bytes, bytes))
  }

  /** Counts a settled record. `durationMs` is how long it occupied a request. */
  remove(bytes: number, durationMs: number): void {
    this.#count--
    this.#bytes -= bytes + OVERHEAD_BYTES
    this.#meanMs = mixed(this.#meanMs, durationMs)
  }

  /**
   * Returns how many records to ask for. That is 0 until enough are missing to justify a request.
   */
  room(concurrency: number, maxBytes: number): number {
    const perRequest = Math.max(1, AHEAD_MS / this.#meanMs)
    const wanted = concurrency + Math.min(MAX_AHEAD, Math.floor(concurrency * perRequest))
    const byCount = wanted - this.#count
    if (byCount < (wanted - concurrency) / 2 || this.#bytes >= maxBytes) return 0
    if (this.#meanBytes === undefined) return 1
    const byBytes = Math.ceil((maxBytes - this.#bytes) / (this.#meanBytes + OVERHEAD_BYTES))
    return Math.min(byCount, byBytes)
  }
}

function mixed(mean: number, value: number): number {
  return mean + (value - mean) * WEIGHT
}
