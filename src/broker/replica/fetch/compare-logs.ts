import { ErrorCode } from '#protocol'
import {
  idsDiffer,
  SHARED_END_IN_DOUBT,
  SHARED_END_UNKNOWN,
  sharedEndOf,
} from '../../log/checkpoints/epoch-ids.ts'
import { CopyReason, reasonToCopy } from '../../log/compaction-bounds.ts'
import type { Partition } from '../partition.ts'
import type { FollowerIdentity } from '../replication.ts'
import type { FetchResponseBuilder } from './fetch-response-builder.ts'
import type { PartitionFetch } from './partition-fetch.ts'

/** Reports whether the sender cannot go on at its offset, after adding the reason to the response. */
export function answersOtherLog(
  fetch: FetchResponseBuilder,
  target: PartitionFetch,
  partition: Partition,
): boolean {
  return diverges(fetch, target, partition) || mustCopyAgain(fetch, target, partition)
}

/** Reports whether compaction keeps a follower from ever reaching the state of this log. */
function mustCopyAgain(
  fetch: FetchResponseBuilder,
  target: PartitionFetch,
  { log, isComparing }: Partition,
): boolean {
  const { compaction, fetchOffset } = target
  if (compaction === undefined || fetch.options.follower === undefined) return false
  const copyReason = reasonToCopy(log.compaction.bounds.current, log, compaction, fetchOffset)
  if (copyReason === CopyReason.NONE) return false
  // A leader that still compares its log may make way for another.
  fetch.addError(target, ErrorCode.NOT_LEADER_OR_FOLLOWER, isComparing ? {} : { copyReason })
  return true
}

/**
 * Reports whether the client's history differs from this log, or cannot be compared with it
 * (KIP-320), after adding that to the response.
 */
function diverges(
  fetch: FetchResponseBuilder,
  target: PartitionFetch,
  partition: Partition,
): boolean {
  if (target.lastFetchedEpoch < 0 && !hasSkippedRecords(fetch, target, partition)) return false
  const { epoch, endOffset } = partition.log.endOffsetForEpoch(lastSharedEpoch(target, partition))
  if (epoch === -1 || isBelowStart(fetch, target, partition)) {
    reportOutOfRange(fetch, target, partition)
    return true
  }
  if (epoch === target.lastFetchedEpoch && endOffset >= target.fetchOffset) return false
  fetch.addDivergingEpoch(target, partition, { epoch, endOffset })
  return true
}

/**
 * Reports whether this log has deleted all that the sender has. A follower that ends just at its
 * start may go on, unless it may have another history.
 */
function isBelowStart(
  { options: { follower } }: FetchResponseBuilder,
  target: PartitionFetch,
  partition: Partition,
): boolean {
  const { fetchOffset, logStartOffset } = target
  const { log } = partition
  if (fetchOffset !== log.logStartOffset) return fetchOffset < log.logStartOffset
  if (follower === undefined || logStartOffset >= fetchOffset) return false
  const sharedEnd = sharedEndWith(follower, target, partition)
  return sharedEnd !== SHARED_END_UNKNOWN && sharedEnd < fetchOffset
}

function sharedEndWith(
  follower: FollowerIdentity,
  target: PartitionFetch,
  { log, leaderState }: Partition,
): number {
  const { lastFetchedEpoch: epoch, lastFetchedEpochId: id, fetchOffset, recentEpochs } = target
  const epochs = recentEpochs.length > 0 ? recentEpochs : [{ epoch, id, startOffset: 0 }]
  const sharedEnd = sharedEndOf(log.epochIds.ended(log.logEndOffset), epochs, fetchOffset)
  const isInDoubt = sharedEnd === SHARED_END_UNKNOWN && leaderState.mayHaveOtherHistory(follower)
  return isInDoubt ? SHARED_END_IN_DOUBT : sharedEnd
}

/** Returns the highest epoch that the sender's log can have in common with this one. */
function lastSharedEpoch(target: PartitionFetch, { log, leaderEpoch }: Partition): number {
  const { lastFetchedEpoch: epoch, lastFetchedEpochId: id } = target
  if (id !== 0 && epoch > leaderEpoch) return leaderEpoch - 1
  return idsDiffer(id, log.epochIds.of(epoch)) ? epoch - 1 : epoch
}

/** Reports whether an empty follower may have got its log start in another history. */
function hasSkippedRecords(
  { options: { follower } }: FetchResponseBuilder,
  { fetchOffset, logStartOffset }: PartitionFetch,
  { log, leaderState }: Partition,
): boolean {
  if (follower === undefined) return false
  const startsLater = fetchOffset === logStartOffset && logStartOffset > log.logStartOffset
  return startsLater && leaderState.isUncompared(follower)
}

/**
 * Adds OFFSET_OUT_OF_RANGE to the response, with the log start offset for a follower. If this
 * replica is a follower that may get the offset soon, the error is OFFSET_NOT_AVAILABLE.
 */
export function reportOutOfRange(
  fetch: FetchResponseBuilder,
  target: PartitionFetch,
  partition: Partition,
): void {
  const { follower } = fetch.options
  const { log, isLeader } = partition
  const isBehind = !isLeader && target.fetchOffset > log.logEndOffset
  if (isBehind) fetch.addError(target, ErrorCode.OFFSET_NOT_AVAILABLE)
  else if (follower === undefined) {
    fetch.addError(target, ErrorCode.OFFSET_OUT_OF_RANGE)
  } else {
    const sharedEndOffset = sharedEndWith(follower, target, partition)
    const details = { logStartOffset: log.logStartOffset, deletion: log.epochIds.deletion }
    fetch.addError(target, ErrorCode.OFFSET_OUT_OF_RANGE, { sharedEndOffset, ...details })
  }
}
