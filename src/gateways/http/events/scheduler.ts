import type { Clock } from '../../../env/env.ts'
import { endOfTurn, othersTurn } from '../../../env/pause.ts'

/** How long each queue may run in one turn of the event loop, so that none starves another. */
const MS_PER_TURN = { live: 3, costly: 1, behind: 2 } as const

export interface Task {
  readonly queue: keyof typeof MS_PER_TURN
  /** Does a little work, and never throws. */
  run(): void
}

/** Runs the work for all subscribers in the order of its arrival, a few milliseconds at a time. */
export class Scheduler {
  readonly #clock: Clock
  readonly #queues = { live: new Set<Task>(), costly: new Set<Task>(), behind: new Set<Task>() }
  #isRunning = false

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** Queues a task. A task that is already queued keeps its place. */
  add(task: Task): void {
    this.#queues[task.queue].add(task)
    if (!this.#isRunning) void this.#run()
  }

  /** Resolves when the tasks that are in the queue now have run. */
  turnIn(queue: Task['queue']): Promise<void> {
    return new Promise((run) => this.add({ queue, run }))
  }

  async #run(): Promise<void> {
    const { live, costly, behind } = this.#queues
    this.#isRunning = true
    await endOfTurn(this.#clock)
    for (;;) {
      this.#work(live, MS_PER_TURN.live)
      this.#work(costly, MS_PER_TURN.costly)
      this.#work(behind, MS_PER_TURN.behind)
      if (live.size + costly.size + behind.size === 0) break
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
