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
  const { watermark, slot: turn } = first ?? { watermark: latestOf(partitions), slot: LAST_TURN }
  const isAhead =
    watermark > before.watermark || (watermark === before.watermark && turn > before.turn)
  return isAhead ? { watermark, turn } : before
}

export function latestOf(partitions: readonly StreamPartition[]): number {
  return partitions.reduce((most, { watermark }) => Math.max(most, watermark), NO_WATERMARK)
}

/** Returns the partition that holds the watermark back. `partitions` are sorted by slot. */
export function slowest(partitions: readonly StreamPartition[]): StreamPartition | undefined {
  let found: StreamPartition | undefined
  for (const partition of partitions) {
    if (partition.feed.isAtEnd || partition.isIdle) continue
    if (found === undefined || partition.watermark < found.watermark) found = partition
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
