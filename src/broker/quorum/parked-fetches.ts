import { coalescedMs } from '../../env/coalescing.ts'
import type { Clock, Timer } from '../../env/env.ts'

/** The fetch of a replica that has the whole log and waits for more. */
export interface ParkedFetch {
  readonly offset: number
  /** High watermark known to the replica. */
  readonly highWatermark: number
  readonly maxWaitMs: number
  readonly respond: () => void
  /** Called when this node stops leading. */
  readonly refuse: () => void
}

/**
 * Each replica waits for one response at a time. Beyond this limit the oldest fetch is answered.
 */
const MAX_PARKED_FETCHES = 1_000

export class ParkedFetches {
  readonly #clock: Clock
  readonly #parked = new Map<ParkedFetch, Timer>()

  constructor(clock: Clock) {
    this.#clock = clock
  }

  add(fetch: ParkedFetch): void {
    const waitMs = coalescedMs(this.#clock, fetch.maxWaitMs)
    const timer = this.#clock.after(waitMs, () => this.#end(fetch, fetch.respond))
    this.#parked.set(fetch, timer)
    if (this.#parked.size <= MAX_PARKED_FETCHES) return
    for (const oldest of this.#parked.keys()) {
      this.#end(oldest, oldest.respond)
      break
    }
  }

  respondWithNews(endOffset: number, highWatermark: number): void {
    for (const fetch of [...this.#parked.keys()]) {
      if (endOffset > fetch.offset || highWatermark > fetch.highWatermark) {
        this.#end(fetch, fetch.respond)
      }
    }
  }

  refuseAll(): void {
    for (const fetch of [...this.#parked.keys()]) this.#end(fetch, fetch.refuse)
  }

  close(): void {
    for (const timer of this.#parked.values()) timer.cancel()
    this.#parked.clear()
  }

  #end(fetch: ParkedFetch, tell: () => void): void {
    this.#parked.get(fetch)?.cancel()
    if (this.#parked.delete(fetch)) tell()
  }
}
