import type { Clock } from './env.ts'

/** How long the queue runs at a time. It may run thrice between two polls (env/node/clock.ts). */
export const STEP_MS = 10

/**
 * Runs functions at the end of a turn of the event loop, in the order in which they were added.
 * Thousands of them at once would block everything else, so what exceeds the time limit continues
 * in later turns.
 */
export class TickQueue {
  readonly #clock: Clock
  #due: (() => void)[] = []

  constructor(clock: Clock) {
    this.#clock = clock
  }

  add(run: () => void): void {
    this.#due.push(run)
    if (this.#due.length === 1) this.#clock.endOfTick(this.#step)
  }

  readonly #step = (): void => {
    const due = this.#due
    this.#due = []
    const startMs = this.#clock.monotonicMs()
    let done = 0
    do due[done++]?.()
    while (done < due.length && this.#clock.monotonicMs() - startMs < STEP_MS)
    if (done === due.length) return
    const isScheduled = this.#due.length > 0
    // Functions added in the meantime come last.
    this.#due = [...due.slice(done), ...this.#due]
    if (!isScheduled) this.#clock.endOfTick(this.#step)
  }
}
