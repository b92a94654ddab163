import type { Clock } from '../../env/env.ts'
import { pause } from '../../env/pause.ts'

/** The longest time before a changed limit takes effect. */
const LIMIT_CHECK_MS = 1_000

/** Throttles bulk work to a number of bytes per second, and to the turns of the `Scheduler`. */
export class Throttler {
  readonly #clock: Clock
  readonly #bytesPerSecond: () => number
  #bytes = 0
  #startMs: number

  constructor(clock: Clock, bytesPerSecond: () => number) {
    this.#clock = clock
    this.#bytesPerSecond = bytesPerSecond
    this.#startMs = clock.monotonicMs()
  }

  /** Waits until the next step may start. `bytes` were read and written since the last call. */
  async pause(bytes: number): Promise<void> {
    this.#bytes += bytes
    for (let waitMs = this.#waitMs(); waitMs > 0; waitMs = this.#waitMs()) {
      await pause(this.#clock, Math.min(waitMs, LIMIT_CHECK_MS))
    }
    // Unused bandwidth does not accumulate, and a new limit applies only to the bytes that follow.
    const nowMs = this.#clock.monotonicMs()
    const dueMs = this.#dueMs()
    this.#startMs = nowMs - dueMs < 1_000 ? dueMs : nowMs
    this.#bytes = 0
    await this.#clock.scheduler.turn(bytes)
  }

  #waitMs(): number {
    return Math.max(0, Math.floor(this.#dueMs() - this.#clock.monotonicMs()))
  }

  #dueMs(): number {
    return this.#startMs + (this.#bytes / this.#bytesPerSecond()) * 1_000
  }
}
