import type { Clock, Timer } from '../../../env/env.ts'

export interface Cached {
  readonly costBytes: number
  /** Called when the cache drops the range. */
  readonly evicted: () => void
}

interface Use {
  /** The range is not evicted before this time, unless it has been read to its end. */
  keptUntilMs: number
  usedMs: number
}

/** A newly loaded range is safe from eviction for this long, so its reader can take it. */
const KEPT_MS = 2_000
const AHEAD_SHARE = 0.75
const IDLE_MS = 60_000
/** Interval in which loads that wait for room look for ranges that are no longer kept. */
const ROOM_CHECK_MS = 250

/**
 * Limits the memory of all ranges, also of those that are being loaded. If there is no room, a load
 * waits for its turn. It does not push out what another reader is about to take: with more readers
 * than room, each would otherwise lose its range before it had read it.
 */
export class RangeCache {
  readonly #clock: Clock
  readonly #limitBytes: () => number
  /** Both maps are ordered by last use. Ranges that were read to their end are evicted first. */
  readonly #unfinished = new Map<Cached, Use>()
  readonly #finished = new Map<Cached, Use>()
  readonly #waiting: { readonly range: Cached; readonly admit: () => void }[] = []
  #usedBytes = 0
  #timer: Timer | undefined
  #isTimerForRoom = false

  constructor(clock: Clock, limitBytes: () => number) {
    this.#clock = clock
    this.#limitBytes = limitBytes
  }

  get usedBytes(): number {
    return this.#usedBytes
  }

  get unfinishedCount(): number {
    return this.#unfinished.size
  }

  /** Resolves when the range has its memory. One above the limit waits until it is alone. */
  reserve(range: Cached): Promise<void> {
    return new Promise((admit) => {
      this.#waiting.push({ range, admit })
      this.#admitWaiting()
    })
  }

  /** Reserves memory for reading ahead. Returns false unless that leaves room for other readers. */
  tryReserve(range: Cached): boolean {
    const nowMs = this.#clock.monotonicMs()
    let keptBytes = range.costBytes
    for (const [{ costBytes }, { keptUntilMs }] of this.#unfinished) {
      if (keptUntilMs > nowMs) keptBytes += costBytes
    }
    const isSpare = this.#waiting.length === 0 && keptBytes <= AHEAD_SHARE * this.#limitBytes()
    return isSpare && this.#admit(range)
  }

  loaded(range: Cached): void {
    const use = this.#unfinished.get(range)
    if (use === undefined) return
    use.usedMs = this.#clock.monotonicMs()
    use.keptUntilMs = use.usedMs + KEPT_MS
    this.#setTimer()
  }

  used(range: Cached, isToItsEnd: boolean): void {
    const use = this.#forget(range)
    if (use === undefined) return
    use.usedMs = this.#clock.monotonicMs()
    if (isToItsEnd) {
      use.keptUntilMs = Number.NEGATIVE_INFINITY
      this.#finished.set(range, use)
      this.#admitWaiting()
    } else this.#unfinished.set(range, use)
  }

  remove(range: Cached): void {
    this.#evict(range)
    this.#admitWaiting()
  }

  close(): void {
    this.#timer?.cancel()
    for (const range of [...this.#unfinished.keys(), ...this.#finished.keys()]) this.#evict(range)
    for (const { admit } of this.#waiting.splice(0)) admit()
  }

  #forget(range: Cached): Use | undefined {
    const use = this.#unfinished.get(range) ?? this.#finished.get(range)
    this.#unfinished.delete(range)
    this.#finished.delete(range)
    return use
  }

  #evict(range: Cached): void {
    if (this.#forget(range) === undefined) return
    this.#usedBytes -= range.costBytes
    range.evicted()
  }

  #admit(range: Cached): boolean {
    const nowMs = this.#clock.monotonicMs()
    const mostBytes = Math.max(0, this.#limitBytes() - range.costBytes)
    for (const ranges of [this.#finished, this.#unfinished]) {
      for (const [other, { keptUntilMs }] of ranges) {
        if (this.#usedBytes <= mostBytes) break
        if (keptUntilMs <= nowMs) this.#evict(other)
      }
    }
    if (this.#usedBytes > mostBytes) return false
    this.#usedBytes += range.costBytes
    this.#unfinished.set(range, { keptUntilMs: Number.POSITIVE_INFINITY, usedMs: nowMs })
    return true
  }

  #admitWaiting(): void {
    while (this.#waiting[0] !== undefined && this.#admit(this.#waiting[0].range)) {
      this.#waiting.shift()?.admit()
    }
    this.#setTimer()
  }

  #setTimer(): void {
    const isForRoom = this.#waiting.length > 0
    if (this.#timer !== undefined && (this.#isTimerForRoom || !isForRoom)) return
    this.#timer?.cancel()
    this.#isTimerForRoom = isForRoom
    const delayMs = isForRoom ? ROOM_CHECK_MS : IDLE_MS
    this.#timer = this.#usedBytes > 0 ? this.#clock.after(delayMs, () => this.#sweep()) : undefined
  }

  #sweep(): void {
    this.#timer = undefined
    const nowMs = this.#clock.monotonicMs()
    for (const [range, { keptUntilMs, usedMs }] of [...this.#finished, ...this.#unfinished]) {
      if (keptUntilMs <= nowMs && nowMs - usedMs >= IDLE_MS) this.#evict(range)
    }
    this.#admitWaiting()
  }
}
