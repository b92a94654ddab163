import type { TopicConfig } from '../../../config/topic-config.ts'
import { MAX_OFFSETS, type Segment } from '../segments/segment.ts'

export interface CleanableInput {
  /**
   * All segments of the log, oldest first, with their largest timestamps loaded. The last one is
   * active.
   */
  readonly segments: readonly Segment[]
  readonly config: TopicConfig
  readonly nowMs: number
  readonly logStartOffset: number
  /** Offset up to which the log has been compacted according to the checkpoint, or undefined. */
  readonly cleanedOffset: number | undefined
  /**
   * Last stable offset. Records from there on are not compacted: they are uncommitted, or their
   * transaction is undecided.
   */
  readonly stableOffset: number
  /** Returns the largest timestamp of the segment's first batch, or -1 if it is unknown. */
  readonly firstTimestampOf: (segment: Segment) => number
}

/** The part of a log that can be compacted, and how urgent that is. */
export interface Cleanable {
  readonly segments: readonly Segment[]
  /** Offset after the last of these segments. */
  readonly endOffset: number
  readonly firstDirtyOffset: number
  /** Share of the bytes that have not been compacted yet. */
  readonly dirtyRatio: number
  /**
   * True if `max.compaction.lag.ms` has passed, so that the log is compacted whatever its dirty
   * ratio (KIP-354).
   */
  readonly isOverdue: boolean
}

/** Returns the part of the log that can be compacted, or undefined if nothing there is dirty. */
export function cleanableOf(input: CleanableInput): Cleanable | undefined {
  const { segments } = input
  const firstDirtyOffset = firstDirtyOf(input)
  const end = endIndexOf(input, firstDirtyOffset)
  const endOffset = segments[end]?.baseOffset ?? 0
  if (endOffset <= firstDirtyOffset) return undefined
  let cleanBytes = 0
  let dirtyBytes = 0
  let isOverdue = false
  const chosen = segments.slice(0, end)
  for (const [index, segment] of chosen.entries()) {
    const isDirty = (segments[index + 1]?.baseOffset ?? 0) > firstDirtyOffset
    if (!isDirty) {
      cleanBytes += segment.sizeBytes
      continue
    }
    dirtyBytes += segment.sizeBytes
    isOverdue ||= exceedsMaxLag(segment, input)
  }
  if (dirtyBytes === 0) return undefined
  const dirtyRatio = dirtyBytes / (cleanBytes + dirtyBytes)
  return { segments: chosen, endOffset, firstDirtyOffset, dirtyRatio, isOverdue }
}

/** Returns the segments that have been compacted already, if there are any. */
export function cleanPartOf(input: CleanableInput): Cleanable | undefined {
  const firstDirtyOffset = firstDirtyOf(input)
  const end = input.segments.findLastIndex(({ baseOffset }) => baseOffset <= firstDirtyOffset)
  const endOffset = input.segments[end]?.baseOffset ?? 0
  if (endOffset <= input.logStartOffset) return undefined
  const segments = input.segments.slice(0, end)
  return { segments, endOffset, firstDirtyOffset, dirtyRatio: 0, isOverdue: false }
}

export function hasMaxLag(config: TopicConfig): boolean {
  return config['max.compaction.lag.ms'] < Number.MAX_SAFE_INTEGER
}

/**
 * Reports whether a segment is older than `max.compaction.lag.ms`. Records without a timestamp, or
 * with one in the future, age from their arrival.
 */
function exceedsMaxLag(segment: Segment, input: CleanableInput): boolean {
  const { config, nowMs } = input
  if (!hasMaxLag(config)) return false
  const firstMs = input.firstTimestampOf(segment)
  const oldestMs = firstMs >= 0 ? Math.min(firstMs, segment.oldestMs) : segment.oldestMs
  return nowMs - oldestMs > config['max.compaction.lag.ms']
}

/** Returns the first uncompacted offset: the log start if the checkpoint does not fit the log. */
function firstDirtyOf({ segments, cleanedOffset, logStartOffset }: CleanableInput): number {
  const activeOffset = segments.at(-1)?.baseOffset ?? 0
  if (cleanedOffset === undefined || cleanedOffset > activeOffset) return logStartOffset
  return Math.max(cleanedOffset, logStartOffset)
}

/** Returns the number of segments that may be compacted. The active one is never among them. */
function endIndexOf(input: CleanableInput, firstDirtyOffset: number): number {
  const { segments, config, nowMs, stableOffset } = input
  const youngestMs = nowMs - config['min.compaction.lag.ms']
  let end = 0
  for (const [index, segment] of segments.entries()) {
    const next = segments[index + 1]
    if (next === undefined || next.baseOffset > stableOffset) break
    const isDirty = next.baseOffset > firstDirtyOffset
    // A timestamp in the future must not keep a segment beyond the maximum lag.
    const limitMs = isDirty && exceedsMaxLag(segment, input) ? segment.appendedMs : Infinity
    const newestMs = Math.min(segment.newestMs, limitMs)
    const isTooYoung = config['min.compaction.lag.ms'] > 0 && newestMs > youngestMs
    if (isDirty && isTooYoung) break
    end = index + 1
  }
  return end
}

/** The size of an offset index entry and a time index entry together. */
const ENTRY_BYTES = 20

/** Groups adjacent segments that fit into one, judging by their size before compaction. */
export function groupsOf(
  segments: readonly Segment[],
  endOffset: number,
  config: TopicConfig,
): Segment[][] {
  const bytesPerEntry = Math.max(1, config['index.interval.bytes'])
  const groups: Segment[][] = []
  let group: Segment[] = []
  let sizeBytes = 0
  for (const [index, segment] of segments.entries()) {
    const segmentEnd = segments[index + 1]?.baseOffset ?? endOffset
    const together = sizeBytes + segment.sizeBytes
    const fits =
      together <= config['segment.bytes'] &&
      (together / bytesPerEntry) * ENTRY_BYTES <= config['segment.index.bytes'] &&
      segmentEnd - (group[0] ?? segment).baseOffset < MAX_OFFSETS
    if (!fits && group.length > 0) {
      groups.push(group)
      group = []
      sizeBytes = 0
    }
    group.push(segment)
    sizeBytes += segment.sizeBytes
  }
  if (group.length > 0) groups.push(group)
  return groups
}
