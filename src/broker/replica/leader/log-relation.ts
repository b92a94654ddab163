import {
  type EndedEpoch,
  epochBefore,
  type IdentifiedEpoch,
  idsDiffer,
  isSameEpoch,
} from '../../log/checkpoints/epoch-ids.ts'
import type { OffsetRange } from '../../log/scrub/damaged-offsets.ts'

// `docs/internals/replication.md` gives the reasons for these rules.

/** Limit on `recentEpochs`. The checkpoint of a high watermark is only seconds old. */
export const MAX_RECENT_EPOCHS = 16

/** The log of a leader that has not written in its epoch yet. */
export interface OwnLog {
  readonly leaderEpoch: number
  readonly epochs: readonly IdentifiedEpoch[]
  readonly logStartOffset: number
  readonly highWatermark: number
  /** The end of the log, without the offsets whose records the start has found missing. */
  readonly intactEnd: number
  readonly logEndOffset: number
  readonly damage: readonly OffsetRange[]
  readonly isCompacted: boolean
}

/** A follower's log, as its fetch describes it. */
export interface FetchedLog {
  readonly fetchOffset: number
  readonly lastFetchedEpoch: number
  /** 0 if it is unknown. A log without records names that of its last deleted one. */
  readonly lastFetchedEpochId: number
  readonly logStartOffset: number
  readonly highWatermark: number
  /** Its epochs, at least from the last committed record on. */
  readonly recentEpochs: readonly IdentifiedEpoch[]
  /** See `EpochIds.deletion`. */
  readonly deletion?: EndedEpoch | undefined
}

/** What the metadata says of a follower and its leader. */
export interface Standing {
  /** True for an eligible leader replica. */
  readonly isEligible: boolean
  /** True if the partition has gone on without comparing this follower's log. */
  readonly isRecorded: boolean
  /** True if the leader comes from an unclean election. */
  readonly isUnclean: boolean
}

/**
 * How a follower's log relates to the leader's: it is a `prefix` of it, it ends with records that a
 * later leader has `replaced`, or it is `longer` and may take its place. Otherwise it is `unclear`.
 */
export type Relation = 'prefix' | 'replaced' | 'longer' | 'unclear'

export function relationOf(own: OwnLog, fetched: FetchedLog, standing: Standing): Relation {
  const { fetchOffset, lastFetchedEpoch: epoch, lastFetchedEpochId: id } = fetched
  const isDamaged = fetchOffset < 0 || fetched.logStartOffset < 0
  // A release without ids would lead in an epoch that its log has passed.
  if (isDamaged || (epoch >= own.leaderEpoch && id === 0)) return 'unclear'
  if (epoch < 0) {
    // All its records are deleted. Only its offsets are left, and must not be used again.
    if (fetchOffset > own.intactEnd) return standing.isRecorded ? 'unclear' : 'longer'
    return idsDiffer(epochBefore(own.epochs, fetchOffset)?.id, id) ? 'unclear' : 'prefix'
  }
  const ownEpoch = epochBefore(own.epochs, own.intactEnd)?.epoch ?? epoch
  const lead = epoch - ownEpoch || fetchOffset - own.intactEnd || own.logEndOffset - own.intactEnd
  if (lead > 0) return mayReplace(own, fetched, standing) ? 'longer' : 'unclear'
  if (fetchOffset <= own.logStartOffset) return 'prefix'
  if (isSameEpoch(epochBefore(own.epochs, fetchOffset), { epoch, id })) return 'prefix'
  if (standing.isEligible) return hasOtherCommitted(own, fetched) ? 'longer' : 'unclear'
  // The epochs of lost records may be lost with them.
  const endsInDamage = own.damage.some(({ from, to }) => from < fetchOffset && fetchOffset <= to)
  return endsInDamage ? 'unclear' : 'replaced'
}

/**
 * Reports whether a log that ends later has all committed records of the leader's. A later epoch
 * does not prove that, since a leader commits the records of earlier epochs without writing any.
 */
function mayReplace(own: OwnLog, fetched: FetchedLog, standing: Standing): boolean {
  const { fetchOffset, highWatermark: committed, recentEpochs } = fetched
  if (own.intactEnd < own.highWatermark && fetchOffset < own.highWatermark) return false
  const ownLast = epochBefore(own.epochs, own.intactEnd)
  const last = { epoch: fetched.lastFetchedEpoch, id: fetched.lastFetchedEpochId }
  const sharesUpTo = (offset: number) =>
    isSameEpoch(epochBefore(own.epochs, offset), epochBefore(recentEpochs, offset))
  if (isSameEpoch(ownLast, last) || sharesUpTo(own.intactEnd)) return true
  // Records were perhaps acknowledged without it, so what it has committed proves nothing.
  if (standing.isRecorded && !standing.isEligible && ownLast !== undefined) return false
  if (standing.isUnclean || committed >= own.intactEnd) return true
  if ((epochBefore(recentEpochs, committed)?.epoch ?? -1) > (ownLast ?? last).epoch) return true
  const isCovered = own.highWatermark <= Math.max(own.logStartOffset, committed)
  return standing.isEligible && (isCovered || sharesUpTo(own.highWatermark))
}

/** Reports whether the follower has seen records committed where the leader has others. */
function hasOtherCommitted(own: OwnLog, fetched: FetchedLog): boolean {
  const { highWatermark, recentEpochs } = fetched
  const [ours, theirs] = [own.epochs, recentEpochs].map((all) => epochBefore(all, highWatermark))
  if (highWatermark <= own.highWatermark || ours === undefined || theirs === undefined) return false
  // A replica that has copied a compacted log takes a removed epoch for the one before.
  return own.isCompacted ? ours.epoch > theirs.epoch : ours.epoch !== theirs.epoch
}
