const MAX_ENTRIES = 1_024
/** Thinning keeps entries that are this share of their age apart, which leaves under 800. */
const RESOLUTION = 1 / 32

/**
 * Remembers when this broker stored the batches of clients. The log itself has only the producers'
 * timestamps, which may be far older. The times are kept in memory, less exactly as they age.
 */
export class StoreTimes {
  #entries: { readonly timeMs: number; readonly offset: number }[] = []

  add(offset: number, timeMs: number): void {
    // The clock may have been set back.
    while ((this.#entries.at(-1)?.timeMs ?? timeMs) > timeMs) this.#entries.pop()
    if (this.#entries.at(-1)?.timeMs === timeMs) return
    if (this.#entries.push({ timeMs, offset }) < MAX_ENTRIES) return
    let keptMs = Number.NEGATIVE_INFINITY
    this.#entries = this.#entries.filter((entry) => {
      const isKept = entry.timeMs - keptMs >= (timeMs - entry.timeMs) * RESOLUTION
      if (isKept) keptMs = entry.timeMs
      return isKept
    })
  }

  /** Returns the first offset that is known to have been stored at this time or later, or -1. */
  firstOffsetFrom(timeMs: number): number {
    return this.#entries.find((entry) => entry.timeMs >= timeMs)?.offset ?? -1
  }
}
