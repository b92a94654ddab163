/** A device that takes longer than this does not make the event loop wait. */
const QUICK_MS = 1.5
const QUICK_IN_A_ROW = 8
/** More entries mean many producers, whose next requests can be handled during the sync. */
const MAX_ENTRIES = 16

/**
 * Decides which thread syncs a frame. With a fast device, waking another thread and being woken by
 * it costs half as much again as the sync, and a producer with five requests in flight waits for
 * all of that. So the event loop syncs small frames itself, as long as recent syncs were quick.
 */
export class SyncPace {
  #quickSyncs = 0

  allowsSync(entries: number): boolean {
    return this.#quickSyncs >= QUICK_IN_A_ROW && entries <= MAX_ENTRIES
  }

  /** Records the duration of a sync on either thread. */
  observe(durationMs: number): void {
    this.#quickSyncs = durationMs <= QUICK_MS ? this.#quickSyncs + 1 : 0
  }
}
