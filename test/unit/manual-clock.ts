import type { Clock, Timer } from '../../src/env/env.ts'
import { LoopScheduler } from '../../src/env/scheduler.ts'

/** Wall-clock time at which a `ManualClock` starts. */
export const NOW_MS = 1_700_000_000_000

interface DueTimer {
  readonly dueMs: number
  readonly run: () => void
}

/** A clock that only advances with `advance`. Turns of the event loop are real. */
export class ManualClock implements Clock {
  /** How far the wall clock was set forward. Timers do not notice. */
  wallClockShiftMs = 0
  scheduler = new LoopScheduler(this)
  #monotonicMs = 0
  #timers: DueTimer[] = []
  /** Changes with `kill`, so that callbacks of earlier turns are dropped. */
  #life = 0
  #waitingForTurn = 0

  now(): number {
    return NOW_MS + this.#monotonicMs + this.wallClockShiftMs
  }

  monotonicMs(): number {
    return this.#monotonicMs
  }

  after(delayMs: number, run: () => void): Timer {
    const timer = { dueMs: this.#monotonicMs + delayMs, run }
    const later = this.#timers.findIndex(({ dueMs }) => dueMs > timer.dueMs)
    this.#timers.splice(later === -1 ? this.#timers.length : later, 0, timer)
    return { cancel: () => this.#remove(timer) }
  }

  endOfTick(run: () => void): void {
    const life = this.#life
    this.#waitingForTurn++
    setImmediate(() => {
      this.#waitingForTurn--
      if (life === this.#life) run()
    })
  }

  get timerCount(): number {
    return this.#timers.length
  }

  /** Runs all timers that are due within `ms`, in order. */
  advance(ms: number): void {
    const endMs = this.#monotonicMs + ms
    while (this.runNext(endMs)) {}
  }

  /**
   * Moves to the next timer that is due by `endMs` and runs it. If there is none, moves to `endMs`
   * and returns false.
   */
  protected runNext(endMs: number): boolean {
    const [next] = this.#timers
    const isDue = next !== undefined && next.dueMs <= endMs
    this.#monotonicMs = Math.max(this.#monotonicMs, isDue ? next.dueMs : endMs)
    if (!isDue) return false
    this.#remove(next)
    next.run()
    return true
  }

  #remove(timer: DueTimer): void {
    this.#timers = this.#timers.filter((other) => other !== timer)
  }

  /**
   * Simulates a pause of the process: all timers that became due run in one turn of the event loop.
   */
  pause(ms: number): void {
    this.#monotonicMs += ms
    this.advance(0)
  }

  /** Drops all timers and callbacks, as the end of the process does. */
  kill(): void {
    this.#life++
    this.scheduler = new LoopScheduler(this)
    this.#timers = []
  }

  /** Waits until no callback is left for the end of a turn. */
  async settle(): Promise<void> {
    do await turns()
    while (this.#waitingForTurn > 0)
  }
}

/** A manual clock whose `advance` also waits for the effects of each timer. */
export class SettlingClock extends ManualClock {
  override async advance(ms: number): Promise<void> {
    const endMs = this.monotonicMs() + ms
    await this.settle()
    while (this.runNext(endMs)) await this.settle()
  }
}

/** Lets several turns of the event loop pass: enough for a write, a sync and their responses. */
export async function turns(count = 6): Promise<void> {
  for (let turn = 0; turn < count; turn++) await new Promise((resolve) => setImmediate(resolve))
}
