import type { Clock, Timer } from '../../env/env.ts'

/** Longer waits are made in steps, so that a wall clock that is set meanwhile is followed. */
const MAX_WAIT_MS = 3_600_000

/** One timer for the earliest of many times. `ring` does what is due, and returns the next time. */
export class Alarm {
  readonly #clock: Pick<Clock, 'after'>
  readonly #nowMs: () => number
  readonly #ring: (nowMs: number) => number
  #timer: Timer | undefined
  #atMs = Number.POSITIVE_INFINITY

  constructor(clock: Pick<Clock, 'after'>, nowMs: () => number, ring: (nowMs: number) => number) {
    this.#clock = clock
    this.#nowMs = nowMs
    this.#ring = ring
  }

  /** Sets the alarm to ring at `atMs`, unless it is already set for an earlier time. */
  set(atMs: number): void {
    if (atMs >= this.#atMs) return
    this.#timer?.cancel()
    this.#atMs = atMs
    const waitMs = Math.min(Math.max(0, atMs - this.#nowMs()), MAX_WAIT_MS)
    this.#timer = this.#clock.after(waitMs, () => {
      this.#atMs = Number.POSITIVE_INFINITY
      this.set(this.#ring(this.#nowMs()))
    })
  }

  /** Stops the alarm for good: later calls of `set` do nothing. */
  stop(): void {
    this.#timer?.cancel()
    this.#atMs = Number.NEGATIVE_INFINITY
  }
}
