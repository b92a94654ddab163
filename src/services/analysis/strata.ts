/** The offsets of a partition from `start` up to, but not including, `end`. */
export interface OffsetRange {
  readonly partition: number
  readonly start: number
  readonly end: number
}

/** Shifts the cuts by multiples of the golden ratio, so that they follow no period of the keys. */
const JITTER = 0.618_033_988_75
const RUNS = 3

export function offsetsIn(ranges: readonly OffsetRange[]): number {
  return ranges.reduce((sum, { start, end }) => sum + Math.max(0, end - start), 0)
}

/**
 * Lays the ranges end to end, and cuts them into at most `count` strata of about the same length.
 * A sample takes the first records of each.
 */
export function strataOf(
  ranges: readonly OffsetRange[],
  count: number,
): readonly (readonly OffsetRange[])[] {
  const total = offsetsIn(ranges)
  const cutAfter = (index: number) =>
    index >= count - 1
      ? total
      : Math.round((total * (index + 1 + ((((index + 1) * JITTER) % 1) - 0.5) / 2)) / count)
  const strata: OffsetRange[][] = Array.from({ length: count }, () => [])
  let [index, passed] = [0, 0]
  for (const { partition, start: first, end: last } of ranges) {
    for (let start = first; start < last;) {
      while (cutAfter(index) <= passed) index++
      const end = Math.min(last, start + cutAfter(index) - passed)
      strata[index]?.push({ partition, start, end })
      passed += end - start
      start = end
    }
  }
  return strata.filter(({ length }) => length > 0)
}

/**
 * Splits a stratum that spans partitions into `RUNS` strata that all begin in its first partition.
 * A key stays in its partition, so only several runs from one partition show whether keys recur.
 */
export function runsOf(stratum: readonly OffsetRange[]): readonly (readonly OffsetRange[])[] {
  const [first, rest] = [strataOf(stratum.slice(0, 1), RUNS), strataOf(stratum.slice(1), RUNS)]
  return Array.from({ length: Math.max(first.length, rest.length) }, (_, index) => [
    ...(first[index] ?? []),
    ...(rest[index] ?? []),
  ])
}
