/** This many runs of similar size become one, so an entry is written log8(n) times. */
const MERGED_AT_ONCE = 8
/** A run is similar in size to the largest run unless that is this many times as large. */
const SIMILAR = 5
/** Runs with fewer entries than this all count as equal in size. */
const MIN_COUNT = 1024

interface Candidate {
  readonly count: number
  readonly isBusy: boolean
}

/**
 * Chooses neighbouring runs to merge; undefined if there are none. Runs form levels of falling
 * size, oldest first. Small ones between two large ones belong to their level, so that none is left
 * over.
 */
export function runsToMerge<Run extends Candidate>(runs: readonly Run[]): Run[] | undefined {
  for (let start = 0; runs.length - start >= MERGED_AT_ONCE; ) {
    const sizes = runs.slice(start).map(({ count }) => Math.max(count, MIN_COUNT))
    const largest = sizes.reduce((a, b) => Math.max(a, b))
    const end = start + sizes.findLastIndex((size) => size * SIMILAR > largest) + 1
    for (let from = start; from + MERGED_AT_ONCE <= end; from += MERGED_AT_ONCE) {
      const chosen = runs.slice(from, from + MERGED_AT_ONCE)
      if (!chosen.some(({ isBusy }) => isBusy)) return chosen
    }
    start = end
  }
  return undefined
}
