import { COALESCING_MS, coalescedMs } from './coalescing.ts'
import type { Clock, Scheduler, Timer } from './env.ts'

/** Interval at which the time is checked on a busy machine. */
const LOOK_MS = 50
/** If a check is later than this, the process was suspended for the rest of the time. */
const LATE_MS = 50
/** After this long without a suspension, the time is checked only with other periodic timers. */
const CALM_MS = 10_000
/** Node's timers may fire this much too early. */
const EARLY_MS = 1

/**
 * A clock whose monotonic time stops while the process is suspended by a busy machine or a
 * debugger. It is meant for timeouts that blame another node, which may have answered long ago.
 * Time is tracked while a timer is pending.
 */
export class PauseAwareClock implements Clock {
  readonly #inner: Clock
  readonly #onPause: (ms: number) => void
  readonly #pending = new Set<object>()
  #look: Timer | undefined
  #seenMs: number
  #lostMs = 0
  #lookMs = LOOK_MS
  #calmSinceMs: number

  /** `onPause` is called with the time that was lost. */
  constructor(inner: Clock, onPause: (ms: number) => void = () => undefined) {
    this.#inner = inner
    this.#onPause = onPause
    this.#seenMs = inner.monotonicMs()
    this.#calmSinceMs = this.#seenMs
  }

  now(): number {
    return this.#inner.now()
  }

  monotonicMs(): number {
    const nowMs = this.#inner.monotonicMs()
    const lostMs = nowMs - this.#seenMs - this.#lookMs - LATE_MS
    this.#seenMs = nowMs
    if (lostMs > 0) {
      this.#lostMs += lostMs
      this.#calmSinceMs = nowMs
      this.#onPause(lostMs)
    }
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
    if (this.#look === undefined) this.#lookLater()
    return timer
  }

  get scheduler(): Scheduler {
    return this.#inner.scheduler
  }

  endOfTick(run: () => void): void {
    this.#inner.endOfTick(run)
  }

  #lookLater(): void {
    const isCalm = this.#seenMs - this.#calmSinceMs >= CALM_MS
    this.#lookMs = isCalm ? coalescedMs(this.#inner, COALESCING_MS) : LOOK_MS
    this.#look = this.#inner.after(this.#lookMs, () => {
      this.monotonicMs()
      this.#lookLater()
    })
  }
}
