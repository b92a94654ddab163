import type { Clock } from '../../env/env.ts'

/** A completion is held for this many times as long as its markers took. */
const HOLD_FACTOR = 4
const MAX_HOLD_MS = 100
/** If the markers took less, a sync is too short to be in anybody's way. */
const MIN_MARKERS_MS = 1

/**
 * Holds back the record that completes a transaction, so that it shares a sync with the first record
 * of the producer's next one. That record would otherwise wait for a sync which no guarantee needs.
 */
export class HeldCompletions {
  readonly #clock: Clock
  readonly #releases = new Map<string, () => void>()

  constructor(clock: Clock) {
    this.#clock = clock
  }

  hold(transactionalId: string, markersMs: number, complete: () => void): void {
    this.release(transactionalId)
    if (markersMs < MIN_MARKERS_MS) {
      complete()
      return
    }
    const release = () => {
      timer.cancel()
      this.#releases.delete(transactionalId)
      complete()
    }
    const timer = this.#clock.after(Math.min(HOLD_FACTOR * markersMs, MAX_HOLD_MS), release)
    this.#releases.set(transactionalId, release)
  }

  /** Must precede each look at the transaction, so that no client notices the delay. */
  release(transactionalId: string): void {
    this.#releases.get(transactionalId)?.()
  }

  releaseAll(): void {
    for (const release of this.#releases.values()) release()
  }
}
