import type { Scheduler } from './env.ts'
import { othersTurn } from './pause.ts'
import { type LoopClock, TimeBudget } from './time-budget.ts'

const KIB = 1024
const MIB = 1024 * KIB

/** A write, a read or a backlog above this size is bulk work. */
export const BULK_BYTES = 256 * KIB
/** Live traffic counts as present for this long after its last write. */
const LIVE_FOR_MS = 1_000
/** What bulk work may do in a turn while it is alone. Any request may arrive meanwhile. */
const TURN_BYTES_ALONE = 4 * MIB
const TURN_BYTES_BESIDE_LIVE = 128 * KIB
/**
 * For each byte of live writes, each waiting job gets this many more, up to `MAX_SHARE_BYTES` in a
 * turn. A replay counts twice, to read and to send, so it is still faster than the producers.
 */
export const BULK_SHARE = 4
const MAX_SHARE_BYTES = MIB
/** A live sync waits for all that the device has been given before. */
const DEVICE_BYTES_BESIDE_LIVE = 1.5 * MIB

interface Step {
  readonly sizeBytes: number
  readonly start: () => void
}

/**
 * Gives live traffic its turn before bulk work (docs/internals/produce-and-fetch.md). Live traffic
 * never waits here. Bulk work asks before each step, and steps start in the order of asking. All
 * of them share one budget, which is small while there is live traffic. A step may exceed what is
 * left of the budget, so that none starves.
 */
export class LoopScheduler implements Scheduler {
  readonly #clock: LoopClock
  readonly #waiting = new Set<Step>()
  /** The time of the current turn; undefined if no step has started in it. */
  #time: TimeBudget | undefined
  #leftBytes = 0
  /** The size of the live writes since the current turn began. */
  #liveBytes = 0
  #liveUntilMs = Number.NEGATIVE_INFINITY

  constructor(clock: LoopClock) {
    this.#clock = clock
  }

  noteWrite(sizeBytes: number): void {
    if (sizeBytes > BULK_BYTES) return
    this.#liveBytes += sizeBytes
    this.#liveUntilMs = this.#clock.monotonicMs() + LIVE_FOR_MS
  }

  get hasLiveTraffic(): boolean {
    return this.#clock.monotonicMs() < this.#liveUntilMs
  }

  get deviceBytes(): number {
    return this.hasLiveTraffic ? DEVICE_BYTES_BESIDE_LIVE : Number.POSITIVE_INFINITY
  }

  turn(sizeBytes: number): Promise<void> | undefined {
    if (this.#time === undefined) void this.#runTurns()
    else if (this.#leftBytes <= 0 || this.#waiting.size > 0 || this.#time.isOver(true)) {
      return new Promise((start) => this.#waiting.add({ sizeBytes, start }))
    }
    this.#leftBytes -= sizeBytes
    return undefined
  }

  async #runTurns(): Promise<void> {
    do {
      this.#beginTurn()
      // Requests that arrive during the steps are read in one turn, and answered by the next.
      await othersTurn(this.#clock)
      await othersTurn(this.#clock)
    } while (this.#waiting.size > 0)
    this.#time = undefined
  }

  #beginTurn(): void {
    const shareBytes = this.#waiting.size * Math.min(BULK_SHARE * this.#liveBytes, MAX_SHARE_BYTES)
    this.#leftBytes = this.hasLiveTraffic ? TURN_BYTES_BESIDE_LIVE + shareBytes : TURN_BYTES_ALONE
    this.#liveBytes = 0
    this.#time = new TimeBudget(this.#clock)
    for (const step of this.#waiting) {
      if (this.#leftBytes <= 0) return
      this.#waiting.delete(step)
      this.#leftBytes -= step.sizeBytes
      step.start()
    }
  }
}

/** Divides a job with pieces of any size into steps. A job of up to `BULK_BYTES` never waits. */
export class ByteBudget {
  readonly #scheduler: Scheduler
  #leftBytes = BULK_BYTES

  constructor(scheduler: Scheduler) {
    this.#scheduler = scheduler
  }

  /** Must precede the work on a piece. Returns undefined if that may start at once. */
  take(sizeBytes: number): Promise<void> | undefined {
    this.#leftBytes -= sizeBytes
    if (this.#leftBytes >= 0) return undefined
    const stepBytes = Math.max(sizeBytes, BULK_BYTES)
    this.#leftBytes = stepBytes - sizeBytes
    return this.#scheduler.turn(stepBytes)
  }
}
