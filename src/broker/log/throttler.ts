import type { Clock } from '../../env/env.ts'
import { pause } from '../../env/pause.ts'

/** The time that work runs between pauses: long enough to be efficient, and too short to notice. */
const SLICE_MS = 4
/** The longest time before a changed limit takes effect. */
const LIMIT_CHECK_MS = 1_000

/**
 * Throttles long work to a number of bytes per second, and divides it into slices of a few
 * milliseconds, between which the event loop runs other tasks.
 */
export class Throttler {
  readonly #clock: Clock
  readonly #bytesPerSecond: () => number
  #sliceStartMs: number
  #bytes = 0
  #startMs: number
  readonly #sliceMs: number

  constructor(clock: Clock, bytesPerSecond: () => number, sliceMs = SLICE_MS) {
    this.#clock = clock
    this.#sliceMs = sliceMs
    this.#bytesPerSecond = bytesPerSecond
    this.#startMs = clock.monotonicMs()
    this.#sliceStartMs = this.#startMs
  }

  /** Waits as the limit demands. `bytes` were read and written since the last call. */
  async pause(bytes: number): Promise<void> {
    this.#bytes += bytes
    const nowMs = this.#clock.monotonicMs()
    let waitMs = this.#waitMs()
    if (waitMs === 0 && nowMs - this.#sliceStartMs < this.#sliceMs) return
    do {
      await pause(this.#clock, Math.min(waitMs, LIMIT_CHECK_MS))
      waitMs = this.#waitMs()
    } while (waitMs > 0)
    this.#sliceStartMs = this.#clock.monotonicMs()
    // Unused bandwidth does not accumulate, and a new limit applies only to the bytes that follow.
    const dueMs = this.#dueMs()
    this.#startMs = this.#sliceStartMs - dueMs < 1_000 ? dueMs : this.#sliceStartMs
    this.#bytes = 0
  }

  #waitMs(): number {
    return Math.max(0, Math.floor(this.#dueMs() - this.#clock.monotonicMs()))
  }

  #dueMs(): number {
    return this.#startMs + (this.#bytes / this.#bytesPerSecond()) * 1_000
  }
}
