import type { Clock, Timer } from '../../../../env/env.ts'
import type { Outcome } from '../../../../services/push/post.ts'

/** With fewer concurrent requests, a few messages that hang the endpoint would block all others. */
const MIN_WINDOW = 8
const MAX_WINDOW = 256
const FIRST_PAUSE_MS = 100
const MAX_PAUSE_MS = 60_000
/** The pause takes ten minutes to reach its limit, since a few bad messages may cause it. */
const PAUSE_FACTOR = 1.1

/** Paces the requests to one endpoint: a slow start, and a pause after failures. */
export class PushWindow {
  readonly #clock: Clock
  readonly #resume: () => void
  #size = MIN_WINDOW
  #pauseMs = FIRST_PAUSE_MS
  #pause: Timer | undefined

  constructor(clock: Clock, resume: () => void) {
    this.#clock = clock
    this.#resume = resume
  }

  /** How many requests may run at once. It grows by one with each success. */
  get size(): number {
    return this.#pause === undefined ? this.#size : 0
  }

  record({ kind, endMs }: Outcome): void {
    if (kind === 'cancelled') return
    if (kind === 'delivered') {
      this.#size = Math.min(MAX_WINDOW, this.#size + 1)
      this.#endPause()
      return
    }
    // Requests that were sent together fail together, and count once.
    if (this.#pause !== undefined) return
    this.#size = Math.max(MIN_WINDOW, Math.ceil(this.#size / 2))
    const waitMs = endMs + this.#pauseMs - this.#clock.now()
    this.#pauseMs = Math.min(MAX_PAUSE_MS, this.#pauseMs * PAUSE_FACTOR)
    if (waitMs <= 0) return
    this.#pause = this.#clock.after(waitMs, () => {
      this.#pause = undefined
      this.#resume()
    })
  }

  reset(): void {
    this.#size = MIN_WINDOW
    this.#endPause()
  }

  #endPause(): void {
    this.#pauseMs = FIRST_PAUSE_MS
    this.#pause?.cancel()
    this.#pause = undefined
  }
}
