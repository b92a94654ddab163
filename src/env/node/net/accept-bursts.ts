import { performance } from 'node:perf_hooks'
import timers from 'node:timers'

/** These are captured here, because test frameworks may replace them later. */
const { setImmediate } = timers
const monotonicMs = performance.now.bind(performance)

/** The least time for all other work between two bursts. */
const MIN_BETWEEN_MS = 10
const MAX_BURST_MS = 50

/**
 * Keeps the turns of the event loop short while connections wait to be accepted. libuv accepts one
 * for each port and turn, and a turn grows with the clients that are in, so a fleet that returns
 * would wait for the square of its size.
 *
 * A burst lasts while each turn accepts a connection. The work at the end of a turn waits for it.
 * That includes sending responses, so the clients that are in fall silent, and further turns do
 * little but accept. A burst lasts no longer than the time since the one before it, so that a flood
 * of connections gets at most half of the time.
 */
export class AcceptBursts {
  readonly #nowMs: () => number
  /** What waits for the current burst; undefined if there is none. */
  #waiting: (() => void)[] | undefined
  #hasAccepted = false
  #endedMs = Number.NEGATIVE_INFINITY

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs
  }

  /** To be called for each accepted connection. */
  accepted(): void {
    this.#hasAccepted = true
    if (this.#waiting !== undefined || this.#nowMs() - this.#endedMs < MIN_BETWEEN_MS) return
    this.#waiting = []
    // The first turn is still a long one, and does not count as part of the burst.
    setImmediate(() => {
      const startMs = this.#nowMs()
      this.#goOnUntil(startMs + Math.min(startMs - this.#endedMs, MAX_BURST_MS))
    })
  }

  /** During a burst, returns true and calls `run` when it has ended. */
  postpones(run: () => void): boolean {
    return this.#waiting?.push(run) !== undefined
  }

  #goOnUntil(endMs: number): void {
    if (this.#hasAccepted && this.#nowMs() < endMs) {
      this.#hasAccepted = false
      setImmediate(() => this.#goOnUntil(endMs))
      return
    }
    const waiting = this.#waiting ?? []
    this.#waiting = undefined
    this.#endedMs = this.#nowMs()
    for (const run of waiting) run()
  }
}

/** There is one instance, because all ports of a thread share its event loop. */
export const acceptBursts = new AcceptBursts(monotonicMs)
