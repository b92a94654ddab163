import type { CompactionBounds } from '../compaction-bounds.ts'
import type { OffsetRange } from '../scrub/damaged-offsets.ts'
import type { Segment } from '../segments/segment.ts'
import { checksumOf } from './checkpoint-files.ts'
import type { EndedEpoch } from './epoch-ids.ts'
import type { EpochStart } from './leader-epochs.ts'

/** The offsets of a log that its directory has checkpointed. */
export interface LogBounds {
  /** The local log start offset, which ignores records in the bucket. */
  readonly logStartOffset: number
  readonly recoveryPoint: number
}

/**
 * What a log's folder held between its checkpointed start and recovery point. A checksum that
 * differs only makes the broker check the batches, since compaction may be the cause.
 */
export interface LogSummary {
  readonly topicId?: string | undefined
  /** The result of `segmentsChecksum`; undefined if the segments must always be checked. */
  readonly segments?: number | undefined
  /** The result of `epochsChecksum`. */
  readonly epochs?: number | undefined
  /** Base offsets of the segments with a transaction index, and the checksum of each. */
  readonly aborts: readonly (readonly [baseOffset: number, checksum: number])[]
  /**
   * Offsets before or between segments that rightly have no batch, as Kafka's cleaner and a repair
   * leave them. Apart from these, each segment ends where the next begins.
   */
  readonly gaps: readonly OffsetRange[]
  /** True during a truncation, of which a killed process may leave steps unsynced. */
  readonly isBeingCut?: boolean | undefined
  readonly stop?: UnsyncedStop | undefined
  /** An offset that the log has reached. Set while lost offsets lie above the recovery point. */
  readonly knownEnd?: number | undefined
  /** See `ProducerState.idleBelow`. */
  readonly idleBelow?: number | undefined
  readonly compaction?: CompactionBounds | undefined
  /** See `EpochIds.deleted`. */
  readonly deletedEpochs?: readonly EndedEpoch[] | undefined
  /** See `EpochIds.deletion`. */
  readonly deletion?: EndedEpoch | undefined
}

/** What a clean stop records of a log that it leaves to the write-ahead log. */
export interface UnsyncedStop {
  /** The offset below which the segments are synced. Their indexes may not be. */
  readonly syncedOffset: number
  /** The end of the log. All below it is durable. */
  readonly endOffset: number
  /** The checksum of the active segment's whole transaction index. */
  readonly aborts: number
  /** The leader epochs that begin at or above the checkpointed recovery point. */
  readonly epochs: readonly EpochStart[]
}

/** Returns a checksum of the segments' base offsets, and of the sizes of sealed, durable ones. */
export function segmentsChecksum(segments: readonly Segment[], bounds: LogBounds): number {
  let text = ''
  for (const [index, { baseOffset, sizeBytes }] of segments.entries()) {
    const endOffset = segments[index + 1]?.baseOffset ?? Number.POSITIVE_INFINITY
    if (endOffset <= bounds.logStartOffset || baseOffset >= bounds.recoveryPoint) continue
    text += `${baseOffset} ${endOffset <= bounds.recoveryPoint ? `${endOffset} ${sizeBytes}` : ''} `
  }
  return checksumOf(text)
}

export function epochsChecksum(epochs: readonly EpochStart[], bounds: LogBounds): number {
  let text = ''
  for (const [index, { epoch, startOffset }] of epochs.entries()) {
    const from = Math.max(startOffset, bounds.logStartOffset)
    const to = Math.min(epochs[index + 1]?.startOffset ?? Infinity, bounds.recoveryPoint)
    if (from < to) text += `${epoch} ${from} `
  }
  return checksumOf(text)
}

/** Returns the parts of the range that none of the others covers. */
export function subtractRanges(range: OffsetRange, others: readonly OffsetRange[]): OffsetRange[] {
  const parts: OffsetRange[] = []
  let { from } = range
  const overlapping = others.filter((other) => other.to > range.from && other.from < range.to)
  for (const other of overlapping.sort((a, b) => a.from - b.from)) {
    if (other.from > from) parts.push({ from, to: other.from })
    from = Math.max(from, other.to)
  }
  return from < range.to ? [...parts, { from, to: range.to }] : parts
}
