import type { Clock } from '../../../env/env.ts'
import { endOfTurn } from '../../../env/pause.ts'
import { TimeBudget } from '../../../env/time-budget.ts'

/** Runs short pieces of work in turn, and lets the event loop do other work in between. */
export class Turns {
  readonly #clock: Clock
  readonly #waiting = new Set<() => void>()
  #isRunning = false

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** Runs the work soon, and only once, however often it is added until then. */
  add(work: () => void): void {
    this.#waiting.add(work)
    if (!this.#isRunning) void this.#run()
  }

  async #run(): Promise<void> {
    this.#isRunning = true
    await endOfTurn(this.#clock)
    const budget = new TimeBudget(this.#clock)
    for (const work of this.#waiting) {
      this.#waiting.delete(work)
      work()
      if (budget.isOver(true)) await budget.pause()
    }
    this.#isRunning = false
  }
}
