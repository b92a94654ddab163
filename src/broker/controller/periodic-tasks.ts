import { ErrorCode, KafkaError } from '#protocol'
import type { Clock, Logger, Timer } from '../../env/env.ts'

export interface ControllerTasks {
  readonly sessionMs: () => number
  readonly balanceMs: () => number
  /** Reports whether leaders are to be balanced now, although the first interval has not passed. */
  balancesEarly(): boolean
  fenceSilentBrokers(): Promise<void>
  balanceLeaders(): Promise<void>
  /** Called after the process was suspended for this long. */
  paused(pausedMs: number): void
}

/** Number of checks per broker session timeout. */
const LOOKS_PER_SESSION = 10

/** Runs the periodic tasks of the active controller in a cluster of several brokers. */
export class PeriodicTasks {
  readonly #clock: Clock
  readonly #logger: Logger
  readonly #work: ControllerTasks
  #timer: Timer | undefined
  #nextBalanceMs = 0
  #isFirstInterval = true
  /** A counter of the calls of `begin` and `end`, so that an outdated step schedules no other. */
  #shift = 0

  constructor(clock: Clock, logger: Logger, work: ControllerTasks) {
    this.#clock = clock
    this.#logger = logger
    this.#work = work
  }

  begin(): void {
    if (this.#timer !== undefined) return
    this.#shift++
    this.#nextBalanceMs = this.#clock.monotonicMs() + this.#work.balanceMs()
    this.#isFirstInterval = true
    this.#later()
  }

  end(): void {
    this.#shift++
    this.#timer?.cancel()
    this.#timer = undefined
  }

  #later(lookedMs = this.#clock.monotonicMs()): void {
    const pauseMs = Math.max(1, Math.floor(this.#work.sessionMs() / LOOKS_PER_SESSION))
    const dueMs = lookedMs + pauseMs
    const shift = this.#shift
    this.#timer = this.#clock.after(pauseMs, () => {
      // After a stall, heartbeats of that time are still unread. They must be processed before any
      // broker counts as silent.
      const nowMs = this.#clock.monotonicMs()
      const lateMs = nowMs - dueMs
      if (lateMs > pauseMs) this.#work.paused(lateMs)
      void this.#step().finally(() => {
        if (shift === this.#shift) this.#later(nowMs)
      })
    })
  }

  async #step(): Promise<void> {
    try {
      await this.#work.fenceSilentBrokers()
      if (this.#clock.monotonicMs() >= this.#nextBalanceMs) {
        this.#nextBalanceMs = this.#clock.monotonicMs() + this.#work.balanceMs()
        this.#isFirstInterval = false
      } else if (!this.#isFirstInterval || !this.#work.balancesEarly()) return
      await this.#work.balanceLeaders()
    } catch (error) {
      if (!(error instanceof KafkaError)) throw error
      if (error.code !== ErrorCode.NOT_CONTROLLER) {
        this.#logger.warn({ err: error }, 'a periodic task of the controller failed')
      }
    }
  }
}
