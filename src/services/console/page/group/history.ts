import type { GroupDetails, Point, ProgressData } from '../../data.ts'

export interface History {
  readonly lag: readonly Point[]
  readonly rate: readonly Point[]
  readonly last?: GroupDetails
}

const KEPT_MS = 30 * 60_000
/** The least time over which a rate is measured. Consumers commit only every five seconds. */
const RATE_MS = 10_000

/** Adds a group's current figures to its charts. The cluster keeps no history, so the page does. */
export function extendHistory(history: History, group: GroupDetails): History {
  const { timeMs, lagSeconds } = group
  const { last } = history
  const recent = (points: readonly Point[]) =>
    points.filter((each) => timeMs - each.timeMs < KEPT_MS)
  const lag = [
    ...recent(history.lag),
    ...(lagSeconds === undefined ? [] : [{ timeMs, value: lagSeconds }]),
  ]
  if (last === undefined) return { lag, rate: history.rate, last: group }
  const passedMs = timeMs - last.timeMs
  // The first two points do not wait for `RATE_MS`, so that the chart soon has a line.
  if (passedMs < (history.rate.length < 2 ? 1 : RATE_MS)) return { ...history, lag }
  const value = (committedBetween(last, group) * 1_000) / passedMs
  return { lag, rate: [...recent(history.rate), { timeMs, value }], last: group }
}

/** Counts the records committed between two looks at a group. A reset backwards counts as 0. */
function committedBetween(earlier: GroupDetails, later: GroupDetails): number {
  const keyOf = ({ topic, partition }: ProgressData) => `${topic} ${partition}`
  const before = new Map(earlier.partitions.map((each) => [keyOf(each), each.committedOffset]))
  return later.partitions.reduce((sum, each) => {
    const offset = each.committedOffset ?? 0
    return sum + Math.max(0, offset - (before.get(keyOf(each)) ?? offset))
  }, 0)
}
