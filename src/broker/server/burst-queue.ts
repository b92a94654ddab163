import type { Clock } from '../../env/env.ts'
import { STEP_MS, TickQueue } from '../../env/tick-queue.ts'
import type { Usage } from '../quota/usage.ts'

/**
 * Handles requests that thousands of clients send at the same moment. All members of a group join
 * when it starts, for example, and each join costs more the more members there are. The event loop
 * reads all sockets before it does anything else, so other clients would wait for the last of them.
 * A few are handled at once, and the rest take turns with other requests.
 */
export class BurstQueue {
  readonly #clock: Clock
  readonly #steps: TickQueue
  #waiting = 0
  /** The time spent on handlers that ran at once in this turn of the event loop. */
  #workedMs = 0

  constructor(clock: Clock) {
    this.#clock = clock
    this.#steps = new TickQueue(clock)
  }

  /**
   * Runs a handler, now or later. `usage` is charged for work that is done later; undefined if the
   * client has no quota.
   */
  run<Result>(
    work: () => Result | Promise<Result>,
    usage: Usage | undefined,
  ): Result | Promise<Result> {
    if (this.#waiting === 0 && this.#workedMs < STEP_MS) return this.#runNow(work)
    this.#waiting++
    return new Promise((resolve, reject) => {
      this.#steps.add(() => {
        this.#waiting--
        const startMs = this.#clock.monotonicMs()
        try {
          resolve(work())
        } catch (error) {
          reject(error)
        }
        usage?.worked(this.#clock.monotonicMs() - startMs)
      })
    })
  }

  #runNow<Result>(work: () => Result): Result {
    const startMs = this.#clock.monotonicMs()
    const result = work()
    if (this.#workedMs === 0) this.#clock.endOfTick(this.#endTurn)
    this.#workedMs += this.#clock.monotonicMs() - startMs
    return result
  }

  readonly #endTurn = (): void => {
    this.#workedMs = 0
  }
}
