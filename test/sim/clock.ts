import type { Clock, Timer } from '../../src/env/env.ts'
import { LoopScheduler } from '../../src/env/scheduler.ts'
import type { World } from './world.ts'

/** Initial wall clock time: 2026-11-01. */
export const EPOCH_MS = 1_793_491_200_000

/** The clock of one process. After `stop`, none of its timers fire. */
export class SimClock implements Clock {
  /** Offset of the wall clock; the monotonic clock is unaffected. */
  wallOffsetMs: number
  readonly scheduler = new LoopScheduler(this)
  readonly #world: World
  readonly #timerLabel: string
  readonly #turnLabel: string
  readonly #pending = new Set<Timer>()
  #alive = true
  #asleepSinceMs: number | undefined
  #sleptMs = 0

  constructor(world: World, name: string, wallOffsetMs = 0) {
    this.#world = world
    this.#timerLabel = `${name} timer`
    this.#turnLabel = `${name} end of tick`
    this.wallOffsetMs = wallOffsetMs
  }

  now(): number {
    return EPOCH_MS + Math.floor(this.#asleepSinceMs ?? this.#world.nowMs) + this.wallOffsetMs
  }

  monotonicMs(): number {
    return (this.#asleepSinceMs ?? this.#world.nowMs) - this.#sleptMs
  }

  /** Stops the time until the returned function is called. Only the wall clock then catches up. */
  sleep(): () => void {
    const sinceMs = this.#world.nowMs
    this.#asleepSinceMs = sinceMs
    return () => {
      this.#asleepSinceMs = undefined
      this.#sleptMs += this.#world.nowMs - sinceMs
    }
  }

  after(delayMs: number, run: () => void): Timer {
    const timer = this.#world.schedule(delayMs, this.#timerLabel, () => {
      this.#pending.delete(timer)
      if (this.#alive) run()
    })
    this.#pending.add(timer)
    return {
      cancel: () => {
        this.#pending.delete(timer)
        timer.cancel()
      },
    }
  }

  /** Number of active timers. */
  get pendingTimers(): number {
    return this.#pending.size
  }

  endOfTick(run: () => void): void {
    this.#world.schedule(0, this.#turnLabel, () => this.#alive && run())
  }

  stop(): void {
    this.#alive = false
  }
}
