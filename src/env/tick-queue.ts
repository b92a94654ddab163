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
  #stepEndMs = 0

  constructor(clock: Clock) {
    this.#clock = clock
  }

  add(run: () => void): void {
    this.#due.push(run)
    if (this.#due.length === 1) this.#clock.endOfTick(this.#step)
  }

  /** Like `add`, and settles as `work` does. */
  run<Result>(work: () => Result | Promise<Result>): Promise<Result> {
    return new Promise((resolve, reject) => {
      this.add(() => {
        try {
          resolve(work())
        } catch (error) {
          reject(error)
        }
      })
    })
  }

  /** For a running function: counts time that its work will take later in this turn. */
  charge(ms: number): void {
    this.#stepEndMs -= ms
  }

  readonly #step = (): void => {
    const due = this.#due
    this.#due = []
    this.#stepEndMs = this.#clock.monotonicMs() + STEP_MS
    let done = 0
    do due[done++]?.()
    while (done < due.length && this.#clock.monotonicMs() < this.#stepEndMs)
    if (done === due.length) return
    const isScheduled = this.#due.length > 0
    // Functions added in the meantime come last.
    this.#due = [...due.slice(done), ...this.#due]
    if (!isScheduled) this.#clock.endOfTick(this.#step)
  }
}
