import type { Clock, Timer } from './env.ts'

/** Interval at which the time is checked. */
const LOOK_MS = 50
/** If more time passes between two checks, the process was suspended for the rest of it. */
const MAX_STEP_MS = 100
/** Node's timers may fire this much too early. */
const EARLY_MS = 1

/**
 * A clock whose monotonic time stops while the process is suspended by a busy machine or a
 * debugger. It is meant for several nodes in one process: they are suspended together, and must not
 * take each other for dead. Time is tracked while a timer is pending.
 */
export class PauseAwareClock implements Clock {
  readonly #inner: Clock
  readonly #pending = new Set<object>()
  #look: Timer | undefined
  #seenMs: number
  #lostMs = 0

  constructor(inner: Clock) {
    this.#inner = inner
    this.#seenMs = inner.monotonicMs()
  }

  now(): number {
    return this.#inner.now()
  }

  monotonicMs(): number {
    const nowMs = this.#inner.monotonicMs()
    this.#lostMs += Math.max(0, nowMs - this.#seenMs - MAX_STEP_MS)
    this.#seenMs = nowMs
    return nowMs - this.#lostMs
  }

  after(delayMs: number, run: () => void): Timer {
    const dueMs = this.monotonicMs() + delayMs
    const end = () => {
      this.#pending.delete(timer)
      if (this.#pending.size > 0) return
      this.#look?.cancel()
      this.#look = undefined
    }
    const ring = () => {
      const leftMs = dueMs - this.monotonicMs()
      if (leftMs > EARLY_MS) {
        inner = this.#inner.after(leftMs, ring)
        return
      }
      end()
      run()
    }
    let inner = this.#inner.after(delayMs, ring)
    const timer = {
      cancel: () => {
        inner.cancel()
        end()
      },
    }
    this.#pending.add(timer)
    this.#look ??= this.#inner.after(LOOK_MS, this.#lookOn)
    return timer
  }

  endOfTick(run: () => void): void {
    this.#inner.endOfTick(run)
  }

  readonly #lookOn = () => {
    this.monotonicMs()
    this.#look = this.#inner.after(LOOK_MS, this.#lookOn)
  }
}
