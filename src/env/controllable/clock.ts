import type { Clock, Scheduler, Timer } from '../env.ts'
import { endOfTurn } from '../pause.ts'

/** Limit on the number of steps in which `advance` moves the time. */
const MAX_LEAPS = 100
/** Turns of the event loop after each step, in which I/O started by due timers can complete. */
const TURNS_PER_LEAP = 2
const LAST_TURNS = 8
/** Tolerance for rounding errors in sums of fractional milliseconds. */
const ROUNDING_MS = 1e-3
/** The time of day may differ this much from the monotonic time without being faked. */
const DRIFT_MS = 60_000

interface SetTimer {
  readonly dueMs: number
  readonly order: number
  readonly run: () => void
}

/** What a clock in another process needs to tell the same time. */
export interface ClockState {
  /** The clock's wall-clock time if it is stopped, or undefined while it runs. */
  readonly frozenAtMs: number | undefined
  readonly leadMs: number
  /** The sum of all steps of `advance`. */
  readonly advancedMs: number
}

/** Calls `follow` of another clock. Resolves to the delay of that clock's next timer. */
type Follower = (state: ClockState) => Promise<number>

/**
 * A clock that can be stopped and moved forward, based on one that runs by itself. Wall-clock and
 * monotonic time move together. Timers that become due in the same step run in the order of their
 * due times.
 */
export class ControllableClock implements Clock {
  readonly #inner: Clock
  readonly #realNow: () => number
  /** The pending timers, sorted by due time, then by creation. */
  readonly #timers: SetTimer[] = []
  #order = 0
  /** Difference to the inner clock, in ms. */
  #aheadMs = 0
  /** The part of `#aheadMs` that `reset` took off the wall clock. Monotonic time cannot go back. */
  #setBackMs = 0
  /** Times of the inner clock at which this clock was stopped; undefined while it runs. */
  #frozen: { readonly wallMs: number; readonly monotonicMs: number } | undefined
  /** Timer of the inner clock for the earliest timer of this one. */
  #alarm: Timer | undefined
  #alarmMs = Number.POSITIVE_INFINITY
  #moving: Promise<void> = Promise.resolve()
  #advances = 0
  #advancedMs = 0
  readonly #followers = new Set<Follower>()

  /** `realNow` tells the time even if a test has faked the date of `inner`. */
  constructor(inner: Clock, realNow = () => inner.now()) {
    this.#realNow = realNow
    this.#inner = inner
  }

  now(): number {
    const innerMs = this.#frozen?.wallMs ?? this.#inner.now()
    return Math.round(innerMs + this.#aheadMs - this.#setBackMs)
  }

  fakedBackMs(): number {
    const behindMs = this.#realNow() - this.#inner.now()
    return behindMs > DRIFT_MS ? behindMs : 0
  }

  /** How far the wall-clock time is ahead of that of the inner clock. */
  get leadMs(): number {
    return this.#frozen === undefined
      ? Math.round(this.#aheadMs - this.#setBackMs)
      : this.now() - this.#inner.now()
  }

  monotonicMs(): number {
    return (this.#frozen?.monotonicMs ?? this.#inner.monotonicMs()) + this.#aheadMs
  }

  after(delayMs: number, run: () => void): Timer {
    const timer: SetTimer = {
      dueMs: this.monotonicMs() + Math.max(0, delayMs),
      order: this.#order++,
      run,
    }
    this.#timers.splice(this.#placeOf(timer), 0, timer)
    this.#setAlarm()
    return { cancel: () => this.#cancel(timer) }
  }

  get scheduler(): Scheduler {
    return this.#inner.scheduler
  }

  endOfTick(run: () => void): void {
    this.#inner.endOfTick(run)
  }

  freeze(): void {
    if (this.#frozen !== undefined) return
    this.#frozen = { wallMs: this.#inner.now(), monotonicMs: this.#inner.monotonicMs() }
    this.#clearAlarm()
    void this.#tellFollowers()
  }

  resume(): void {
    if (this.#frozen === undefined) return
    const stoppedAtMs = this.now()
    this.#aheadMs -= this.#inner.monotonicMs() - this.#frozen.monotonicMs
    this.#frozen = undefined
    // The inner clock's two times may have moved apart, as at a breakpoint.
    this.#setBackMs += this.now() - stoppedAtMs
    this.#setAlarm()
    void this.#tellFollowers()
  }

  /**
   * Moves the time forward. Calls that overlap run one after the other. Resolves when the work that
   * became due has had its turns.
   */
  advance(durationMs: number): Promise<void> {
    this.#advances++
    const move = this.#moving.then(() => this.#move(durationMs)).finally(() => this.#advances--)
    this.#moving = move
    return move
  }

  /** Settles when the current calls of `advance` have ended. Undefined if there is none. */
  get advancing(): Promise<void> | undefined {
    return this.#advances > 0 ? this.#moving : undefined
  }

  /** Resumes the clock at the inner clock's wall-clock time. Timers keep their delays. */
  reset(): Promise<void> {
    this.#moving = this.#moving.then(async () => {
      this.resume()
      this.#setBackMs = this.#aheadMs
      await this.#tellFollowers()
    })
    return this.#moving
  }

  get state(): ClockState {
    const frozenAtMs = this.#frozen && this.now()
    return { frozenAtMs, leadMs: this.leadMs, advancedMs: this.#advancedMs }
  }

  /** Adds a follower, which each step of this clock waits for. Returns a function to remove it. */
  lead(follower: Follower): () => void {
    this.#followers.add(follower)
    return () => this.#followers.delete(follower)
  }

  /** Takes the time of a clock that leads this one. Resolves to the delay of the next timer. */
  async follow({ frozenAtMs, leadMs, advancedMs }: ClockState): Promise<number> {
    if (frozenAtMs === undefined) this.resume()
    else this.freeze()
    this.#aheadMs += advancedMs - this.#advancedMs
    this.#advancedMs = advancedMs
    this.#setBackMs += frozenAtMs === undefined ? this.leadMs - leadMs : this.now() - frozenAtMs
    this.#runDue()
    return this.#turns(1)
  }

  async #move(durationMs: number): Promise<void> {
    let leftMs = durationMs
    const leapMs = durationMs / MAX_LEAPS
    let nextMs = this.#followers.size === 0 ? this.#nextMs() : await this.#turns(1)
    while (leftMs > 0) {
      // Moves directly to the next timer if it is more than a step away: nothing happens in
      // between.
      const stepMs = Math.min(leftMs, Math.max(leapMs, nextMs))
      this.#aheadMs += stepMs
      this.#advancedMs += stepMs
      leftMs -= stepMs
      this.#runDue()
      nextMs = await this.#turns(TURNS_PER_LEAP)
    }
    await this.#turns(LAST_TURNS)
  }

  /** Resolves to the delay of the next timer, of this clock or of a follower. */
  async #turns(count: number): Promise<number> {
    let ofFollowersMs = Number.POSITIVE_INFINITY
    for (let turn = 0; turn < count; turn++) {
      if (this.#followers.size > 0) ofFollowersMs = await this.#tellFollowers()
      await endOfTurn(this.#inner)
    }
    return Math.min(this.#nextMs(), ofFollowersMs)
  }

  #nextMs(): number {
    return (this.#timers[0]?.dueMs ?? Number.POSITIVE_INFINITY) - this.monotonicMs()
  }

  async #tellFollowers(): Promise<number> {
    return Math.min(...(await Promise.all([...this.#followers].map((tell) => tell(this.state)))))
  }

  /**
   * Runs the due timers. Timers created in the meantime run next time, even those without delay.
   */
  #runDue(): void {
    const nowMs = this.monotonicMs()
    const last = this.#order
    for (let timer = this.#timers[0]; timer !== undefined; timer = this.#timers[0]) {
      if (timer.dueMs > nowMs + ROUNDING_MS || timer.order >= last) break
      this.#timers.shift()
      timer.run()
    }
    this.#setAlarm()
  }

  #cancel(timer: SetTimer): void {
    const place = this.#placeOf(timer)
    if (this.#timers[place] !== timer) return
    this.#timers.splice(place, 1)
    if (this.#timers.length === 0) this.#clearAlarm()
  }

  /** Returns the index of the first timer that is not before this one. */
  #placeOf({ dueMs, order }: SetTimer): number {
    let low = 0
    let high = this.#timers.length
    while (low < high) {
      const middle = (low + high) >>> 1
      const other = this.#timers[middle]!
      const isBefore = other.dueMs < dueMs || (other.dueMs === dueMs && other.order < order)
      if (isBefore) low = middle + 1
      else high = middle
    }
    return low
  }

  /** Schedules the next check. An alarm that comes too early does no harm. */
  #setAlarm(): void {
    const first = this.#timers[0]
    if (first === undefined || this.#frozen !== undefined) return
    const alarmMs = first.dueMs - this.#aheadMs
    if (this.#alarm !== undefined && this.#alarmMs <= alarmMs) return
    this.#alarm?.cancel()
    this.#alarmMs = alarmMs
    this.#alarm = this.#inner.after(Math.max(0, alarmMs - this.#inner.monotonicMs()), () => {
      this.#clearAlarm()
      this.#runDue()
    })
  }

  #clearAlarm(): void {
    this.#alarm?.cancel()
    this.#alarm = undefined
    this.#alarmMs = Number.POSITIVE_INFINITY
  }
}
