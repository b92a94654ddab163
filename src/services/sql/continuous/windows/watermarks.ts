import type { StreamPartition } from '../input/stream-partition.ts'
import { LAST_WATERMARK, NO_WATERMARK } from '../plan/window-spec.ts'
import type { Progress } from '../state/checkpoint.ts'

export const NO_PROGRESS: Progress = { watermark: NO_WATERMARK, turn: 0 }
/** A value of `Progress.turn` that is above all slots. */
export const LAST_TURN = 2 ** 31 - 1

/**
 * Returns the smallest watermark of the active partitions, with the first slot that has it. If all
 * are idle, their largest watermark counts, and after their ends `LAST_WATERMARK`. Progress never
 * goes back.
 */
export function progressOf(partitions: readonly StreamPartition[], before: Progress): Progress {
  if (partitions.every(({ feed }) => feed.isAtEnd))
    return { watermark: LAST_WATERMARK, turn: LAST_TURN }
  const first = slowest(partitions)
  const [watermark, turn] = [
    first?.sharedWatermark ?? latestOf(partitions),
    first?.slot ?? LAST_TURN,
  ]
  const isAhead =
    watermark > before.watermark || (watermark === before.watermark && turn > before.turn)
  return isAhead ? { watermark, turn } : before
}

export function latestOf(partitions: readonly StreamPartition[]): number {
  return partitions.reduce((most, each) => Math.max(most, each.sharedWatermark), NO_WATERMARK)
}

/**
 * Keeps the partitions of a stream whose times are in the future from closing windows for the
 * others while those are idle. A partition with a single fast clock has no record that disputes it.
 */
export function limitFastPartitions(
  partitions: readonly StreamPartition[],
  nowMs: number,
  maxAheadMs: number,
): void {
  const isFast = ({ time, leadMs = 0 }: StreamPartition) =>
    Math.max(leadMs, time - nowMs) > maxAheadMs
  for (const partition of partitions) partition.ceiling = Infinity
  const latest = latestOf(partitions.filter((each) => !isFast(each)))
  if (latest === NO_WATERMARK) return
  // The ceiling moves by the second, since each move is a commit.
  const ceiling = Math.max(latest, Math.floor((nowMs - maxAheadMs) / 1_000) * 1_000)
  for (const partition of partitions.filter(isFast)) partition.ceiling = ceiling
}

/** Returns the partition that holds the watermark back. `partitions` are sorted by slot. */
export function slowest(partitions: readonly StreamPartition[]): StreamPartition | undefined {
  let found: StreamPartition | undefined
  for (const partition of partitions) {
    if (partition.feed.isAtEnd || partition.isIdle) continue
    if (found === undefined || partition.sharedWatermark < found.sharedWatermark) found = partition
  }
  return found
}

/**
 * Pauses the partitions that are more than a batch ahead of one with a backlog, since their rows
 * would only wait in the state. `groups` are the partitions of each statement with windows.
 */
export function alignWatermarks(groups: readonly (readonly StreamPartition[])[]): void {
  for (const { feed } of groups.flat()) feed.isPaused = false
  for (const partitions of groups) {
    const busy = partitions.filter(({ feed }) => feed.lag !== 0 && !feed.isHeld)
    const behind = slowest(busy)?.watermark ?? Infinity
    for (const { feed, earlierWatermark } of partitions) feed.isPaused ||= earlierWatermark > behind
  }
}
