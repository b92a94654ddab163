import { performance } from 'node:perf_hooks'
import timers from 'node:timers'
import type { Clock, Scheduler, Timer } from '../env.ts'
import { LoopScheduler } from '../scheduler.ts'
import { acceptBursts } from './net/accept-bursts.ts'

/**
 * The timer functions are captured when the module loads, because test frameworks replace them
 * (`vi.useFakeTimers()`), which would stop a broker in the process.
 */
const { clearTimeout, setImmediate, setTimeout } = timers
const monotonicMs = performance.now.bind(performance)
/** Maximum delay of setTimeout. Longer delays are split. */
const MAX_TIMEOUT_MS = 2 ** 31 - 1

/** Returns the machine's time, even if a test has faked `Date`. It misses the time of a sleep. */
export function machineNow(): number {
  return Math.round(performance.timeOrigin + monotonicMs())
}

/**
 * The system clock. All `endOfTick` callbacks of a turn share two setImmediate calls. In the first
 * one, logs write and the fetches that this wakes read. Both produce responses through promises,
 * whose callbacks run between the two calls, and in the second one these responses are sent in the
 * same turn. Callbacks added later run in the next turn, so work that yields through `endOfTick`
 * lets I/O run in between. All of them wait for a burst of new connections (accept-bursts.ts).
 */
export class NodeClock implements Clock {
  #runs: (() => void)[] = []
  #spare: (() => void)[] = []
  #scheduled = false
  #isPostponed = false

  now(): number {
    return Date.now()
  }

  monotonicMs(): number {
    return monotonicMs()
  }

  after(delayMs: number, run: () => void): Timer {
    return new NodeTimer(delayMs, run)
  }

  get scheduler(): Scheduler {
    return scheduler
  }

  endOfTick(run: () => void): void {
    this.#runs.push(run)
    if (this.#scheduled) return
    this.#scheduled = true
    this.#beginTurn()
  }

  #beginTurn(): void {
    setImmediate(this.#turnUnlessPostponed)
    setImmediate(this.#restOfTurn)
  }

  readonly #turnUnlessPostponed = (): void => {
    this.#isPostponed = acceptBursts.postpones(this.#beginPostponedTurn)
    if (!this.#isPostponed) this.#turn()
  }

  /** This turn runs even if the next burst has begun by then. */
  readonly #beginPostponedTurn = (): void => {
    setImmediate(this.#turn)
    setImmediate(this.#restOfTurn)
  }

  readonly #turn = (): void => {
    this.#isPostponed = false
    this.#runAll()
    this.#runAll()
  }

  readonly #restOfTurn = (): void => {
    if (this.#isPostponed) return
    this.#runAll()
    this.#scheduled = this.#runs.length > 0
    if (this.#scheduled) this.#beginTurn()
  }

  #runAll(): void {
    const runs = this.#runs
    this.#runs = this.#spare
    for (let index = 0; index < runs.length; index++) runs[index]?.()
    runs.length = 0
    this.#spare = runs
  }
}

/** There is one instance, because all brokers of a thread share its event loop. */
export const scheduler: Scheduler = new LoopScheduler(new NodeClock())

class NodeTimer implements Timer {
  #timeout: NodeJS.Timeout

  constructor(delayMs: number, run: () => void) {
    this.#timeout = this.#start(delayMs, run)
  }

  #start(delayMs: number, run: () => void): NodeJS.Timeout {
    const next =
      delayMs <= MAX_TIMEOUT_MS
        ? run
        : () => {
            this.#timeout = this.#start(delayMs - MAX_TIMEOUT_MS, run)
          }
    // Listeners keep the process alive while the broker runs. Timers must not.
    return setTimeout(next, Math.min(delayMs, MAX_TIMEOUT_MS)).unref()
  }

  cancel(): void {
    clearTimeout(this.#timeout)
  }
}
