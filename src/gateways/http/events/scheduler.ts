import type { Clock } from '../../../env/env.ts'
import { endOfTurn, othersTurn } from '../../../env/pause.ts'

export interface Task {
  /** Such tasks never hold up the others. */
  readonly isBackground: boolean
  /** Does a little work, and never throws. */
  run(): void
}

/** Time in each turn of the event loop. */
const FOREGROUND_MS = 3
const BACKGROUND_MS = 2

/** Runs the work for all subscribers in the order of its arrival, a few milliseconds at a time. */
export class Scheduler {
  readonly #clock: Clock
  readonly #foreground = new Set<Task>()
  readonly #background = new Set<Task>()
  #isRunning = false

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** A task that waits already keeps its place. */
  add(task: Task): void {
    const queue = task.isBackground ? this.#background : this.#foreground
    queue.add(task)
    if (!this.#isRunning) void this.#run()
  }

  /** Resolves after the background tasks that wait now. */
  afterBackground(): Promise<void> {
    return new Promise((run) => this.add({ isBackground: true, run }))
  }

  async #run(): Promise<void> {
    this.#isRunning = true
    await endOfTurn(this.#clock)
    for (;;) {
      this.#work(this.#foreground, FOREGROUND_MS)
      this.#work(this.#background, BACKGROUND_MS)
      if (this.#foreground.size + this.#background.size === 0) break
      await othersTurn(this.#clock)
    }
    this.#isRunning = false
  }

  #work(queue: Set<Task>, durationMs: number): void {
    const endMs = this.#clock.monotonicMs() + durationMs
    for (const task of queue) {
      queue.delete(task)
      task.run()
      if (this.#clock.monotonicMs() > endMs) return
    }
  }
}
