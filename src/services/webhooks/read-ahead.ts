/** Records are leased for this much work, so that no request waits for the broker. */
const AHEAD_MS = 200
const MAX_AHEAD = 2_000
/** The weight of the newest value in a moving average. */
const WEIGHT = 0.1
/** What a leased record takes besides its bytes. */
const OVERHEAD_BYTES = 500

/** Decides how many records a subscription leases: many for a fast receiver, few for a slow one. */
export class ReadAhead {
  #count = 0
  #bytes = 0
  #meanMs = AHEAD_MS
  /** Unknown before the first record. */
  #meanBytes: number | undefined

  /** Of the records that are leased and not settled. */
  get count(): number {
    return this.#count
  }

  add(bytes: number): void {
    this.#count++
    this.#bytes += bytes + OVERHEAD_BYTES
    // Rises at once, and falls slowly.
    this.#meanBytes = Math.max(bytes, mixed(this.#meanBytes ?? bytes, bytes))
  }

  /** `durationMs` is how long the record took one of the concurrent requests. */
  remove(bytes: number, durationMs: number): void {
    this.#count--
    this.#bytes -= bytes + OVERHEAD_BYTES
    this.#meanMs = mixed(this.#meanMs, durationMs)
  }

  /** Returns how many records to ask for. 0 until a request is worth its cost. */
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
