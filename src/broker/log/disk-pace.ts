import { Backoff } from '../../base/backoff.ts'
import type { Clock, Disk } from '../../env/env.ts'

/** A call that takes longer than this has reached the device, or the process was preempted. */
const SLOW_WRITE_MS = 20
const SLOW_READ_MS = 5
/** This many slow calls within `SLOW_CALLS_WITHIN_MS` mean a slow device, not preemption. */
const SLOW_CALLS = 3
const SLOW_CALLS_WITHIN_MS = 5_000
/** A single call that takes this long shows that the device is slow. */
const VERY_SLOW_MS = 500

type PacedDisk = Pick<Disk, 'isSlow' | 'whenWritable'>

/**
 * Decides between synchronous and asynchronous calls. Synchronous ones are faster while the page
 * cache serves them. After several slow ones, all calls are asynchronous for a while. If the first
 * synchronous call after that is slow too, the time doubles. They are also asynchronous while the
 * disk is slow on other threads.
 */
class Pace {
  readonly #clock: Clock
  readonly #disk: PacedDisk
  readonly #slowMs: number
  readonly #slowCallsMs: number[] = []
  #asyncUntilMs = Number.NEGATIVE_INFINITY
  readonly #backoff = new Backoff({ firstMs: 1_000, longestMs: 32_000 })
  #onTrial = false

  constructor(clock: Clock, disk: PacedDisk, slowMs: number) {
    this.#disk = disk
    this.#clock = clock
    this.#slowMs = slowMs
  }

  get allowsSync(): boolean {
    if (this.#disk.isSlow?.()) return false
    return (
      this.#asyncUntilMs === Number.NEGATIVE_INFINITY ||
      this.#clock.monotonicMs() >= this.#asyncUntilMs
    )
  }

  /** Records the duration of a synchronous call that started at `startMs`. */
  observe(startMs: number): void {
    const nowMs = this.#clock.monotonicMs()
    this.#onTrial ||= nowMs - startMs > VERY_SLOW_MS
    if (nowMs - startMs > this.#slowMs) this.#observeSlow(nowMs)
    else if (this.#onTrial) this.#acquit()
  }

  #acquit(): void {
    this.#onTrial = false
    this.#asyncUntilMs = Number.NEGATIVE_INFINITY
    this.#backoff.reset()
  }

  #observeSlow(nowMs: number): void {
    this.#slowCallsMs.push(nowMs)
    while (this.#slowCallsMs.length > SLOW_CALLS) this.#slowCallsMs.shift()
    const first = this.#slowCallsMs[0] ?? nowMs
    const isMany = this.#slowCallsMs.length === SLOW_CALLS && nowMs - first <= SLOW_CALLS_WITHIN_MS
    if (!isMany && !this.#onTrial) return
    this.#onTrial = true
    this.#slowCallsMs.length = 0
    this.#asyncUntilMs = nowMs + this.#backoff.next()
  }
}

export class DiskPace {
  readonly writes: Pace
  readonly reads: Pace
  readonly #disk: PacedDisk

  constructor(clock: Clock, disk: PacedDisk) {
    this.#disk = disk
    this.writes = new Pace(clock, disk, SLOW_WRITE_MS)
    this.reads = new Pace(clock, disk, SLOW_READ_MS)
  }

  /**
   * To be awaited before a file in the directory is created, renamed or truncated, since these
   * calls are synchronous. Returns undefined unless the disk is slow.
   */
  whenWritable(directory: string): Promise<void> | undefined {
    return this.writes.allowsSync ? undefined : this.#disk.whenWritable?.(directory)
  }
}
