import { checksumOf } from './checkpoints/checkpoint-files.ts'
import { type EpochId, idsDiffer, isSameEpoch } from './checkpoints/epoch-ids.ts'

// `docs/internals/compacted-replicas.md` gives the reasons for these rules.

/** What compaction has done to a log, on this replica or on those that it has copied. */
export interface CompactionBounds {
  /** Records were removed for the sake of later records and markers, which are below this offset. */
  readonly requiredOffset: number
  /** The leader epoch of the record before `requiredOffset`. */
  readonly requiredEpoch: number
  readonly requiredEpochId: number
  /** The log has no record that one below this offset has replaced or deleted. */
  readonly cleanedOffset: number
  /** Tombstones and markers below this offset may be gone. It is -1 while that is unknown. */
  readonly droppedOffset: number
  /** Changes when a leader goes on without the records that its log requires. */
  readonly branchId: number
}

export const NOT_COMPACTED: CompactionBounds = {
  requiredOffset: 0,
  requiredEpoch: -1,
  requiredEpochId: 0,
  cleanedOffset: 0,
  droppedOffset: 0,
  branchId: 0,
}

/** The history of a log, as far as these rules need it. */
export interface History {
  readonly logStartOffset: number
  readonly logEndOffset: number
  epochAt(offset: number): number
  readonly epochIds: { of(epoch: number): number }
}

export function epochBeforeOffset(log: History, offset: number): Required<EpochId> {
  const epoch = log.epochAt(offset - 1)
  return { epoch, id: log.epochIds.of(epoch) }
}

/** Returns the bounds of a log that requires its own records below `offset`, and no others. */
export function requiring(
  bounds: CompactionBounds,
  log: History,
  offset: number,
): CompactionBounds {
  const { epoch, id = 0 } = epochBeforeOffset(log, offset)
  return { ...bounds, requiredOffset: offset, requiredEpoch: epoch, requiredEpochId: id }
}

/**
 * Reports whether a log lacks the records that its own bounds require. An earlier epoch is no sign
 * of that, since epochs that are rebuilt from a compacted log begin too late.
 */
export function lacksRequired(bounds: CompactionBounds, log: History): boolean {
  const { requiredOffset, requiredEpoch, requiredEpochId } = bounds
  if (requiredOffset <= log.logStartOffset) return false
  if (requiredOffset > log.logEndOffset) return true
  const { epoch, id } = epochBeforeOffset(log, requiredOffset)
  return epoch > requiredEpoch || (epoch === requiredEpoch && idsDiffer(id, requiredEpochId))
}

/** Returns the bounds of a leader that lacks required records, and goes on with what it has. */
export function branching(bounds: CompactionBounds, log: History): CompactionBounds {
  const { branchId, requiredOffset, requiredEpoch, requiredEpochId } = bounds
  const { logEndOffset } = log
  return {
    ...requiring(bounds, log, logEndOffset),
    cleanedOffset: Math.min(bounds.cleanedOffset, logEndOffset),
    droppedOffset: Math.min(bounds.droppedOffset, logEndOffset),
    // The id is not random, so that a leader which crashes before it is stored finds it again.
    branchId: checksumOf(`${branchId} ${requiredOffset} ${requiredEpoch} ${requiredEpochId}`) || 1,
  }
}

/** Returns the bounds of a log that is not empty, once it has a leader's batches from `offset` on. */
export function inheriting(
  own: CompactionBounds,
  leader: CompactionBounds,
  offset: number,
): CompactionBounds {
  const isLater = leader.requiredOffset > Math.max(own.requiredOffset, offset)
  const { requiredOffset, requiredEpoch, requiredEpochId } = isLater ? leader : own
  const { cleanedOffset, droppedOffset, branchId } = own
  return {
    requiredOffset,
    requiredEpoch,
    requiredEpochId,
    cleanedOffset: Math.min(cleanedOffset, Math.max(leader.cleanedOffset, offset)),
    droppedOffset:
      offset < leader.droppedOffset ? Math.max(droppedOffset, leader.droppedOffset) : droppedOffset,
    branchId,
  }
}

/** Why a follower must copy its log again. The numbers are sent in the response to its fetch. */
export const CopyReason = {
  NONE: 0,
  /** The follower may have records whose tombstones or markers the leader has dropped. */
  DROPPED: 1,
  /** The follower lacks records, and the leader lacks those that had replaced them. */
  REQUIRED: 2,
  /** One of the two logs has gone on without records, which the other may have. */
  BRANCH: 3,
} as const

export type CopyReason = (typeof CopyReason)[keyof typeof CopyReason]

export function missesDropped(
  leader: CompactionBounds,
  follower: CompactionBounds,
  endOffset: number,
): boolean {
  return Math.max(endOffset, follower.cleanedOffset) < leader.droppedOffset
}

/**
 * Returns why a follower would not reach the leader's state by fetching from `endOffset` on. The two
 * logs have the same epochs below that. `follower` names only required records that it lacks.
 */
export function reasonToCopy(
  leader: CompactionBounds,
  log: History,
  follower: CompactionBounds,
  endOffset: number,
): CopyReason {
  if (follower.branchId !== leader.branchId) return CopyReason.BRANCH
  const { requiredOffset: offset, requiredEpoch: epoch, requiredEpochId: id } = follower
  if (!hasRecordBefore(log, offset, { epoch, id })) return CopyReason.REQUIRED
  return missesDropped(leader, follower, endOffset) ? CopyReason.DROPPED : CopyReason.NONE
}

/** Reports whether the log reaches `offset` in that epoch, or has deleted all below it. */
export function hasRecordBefore(log: History, offset: number, epoch: EpochId): boolean {
  if (offset <= log.logStartOffset) return true
  return offset <= log.logEndOffset && isSameEpoch(epochBeforeOffset(log, offset), epoch)
}
