import { ErrorCode, type FetchResponsePartitionData } from '#protocol'
import type { DamagedBatch } from '../log/scrub/log-scrub.ts'
import type { FollowedPartition } from './followed-partition.ts'
import { refetchDamaged, type TruncationOptions } from './follower-truncation.ts'

// Heals the damaged log of a follower. Damaged batches are replaced where they are, so that the
// follower keeps all its other records: the leader's copy of those may be damaged too. Only if that
// is not possible, the log is truncated and fetched again.

/** Reports whether a fetch response concerns the repair of a damaged log, and so is for `heal`. */
export function isAboutDamage(
  followed: FollowedPartition,
  { errorCode }: FetchResponsePartitionData,
): boolean {
  if (followed.isToldLost) return true
  // After any other error the batch is fetched again, since the leader may repair its own log.
  const isFinal =
    errorCode === ErrorCode.NONE ||
    errorCode === ErrorCode.OFFSET_OUT_OF_RANGE ||
    errorCode === ErrorCode.OFFSET_MOVED_TO_TIERED_STORAGE
  return isFinal && followed.damagedBatch !== undefined
}

/** Takes the next step to repair a follower's damaged log. Rejects with the errors of the log. */
export async function heal(
  options: TruncationOptions,
  followed: FollowedPartition,
  fetched: FetchResponsePartitionData,
): Promise<void> {
  const { partition, damagedBatch } = followed
  if (damagedBatch !== undefined) return replace(options, followed, damagedBatch, fetched)
  const isRemoved = fetched.errorCode === ErrorCode.OFFSET_OUT_OF_RANGE && !partition.isElectable
  if (isRemoved && !followed.mustTruncate) return chooseBatch(followed, -1)
  await refetchDamaged(options, followed, fetched.errorCode)
  followed.mustTruncate &&= partition.log.damage.length > 0
}

/** Chooses the next damaged batch to fetch. Damage up to `replacedOffset` means truncation. */
async function chooseBatch(followed: FollowedPartition, replacedOffset: number): Promise<void> {
  const { partition } = followed
  const found = await partition.log.scrub.firstDamagedBatch()
  // Only committed batches are sure to be on the leader.
  const isReplaceable =
    found !== undefined && found.offset > replacedOffset && found.offset < partition.highWatermark
  followed.damagedBatch = isReplaceable ? found : undefined
  followed.mustTruncate = !isReplaceable && partition.log.damage.length > 0
}

async function replace(
  { logger }: TruncationOptions,
  followed: FollowedPartition,
  damaged: DamagedBatch,
  { errorCode, divergingEpoch, records }: FetchResponsePartitionData,
): Promise<void> {
  const { topic, index, log } = followed.partition
  // The memory of the response is reused after this turn, so the batches are copied.
  const batches = Buffer.concat(records ?? [])
  const hasOffset = errorCode === ErrorCode.NONE && divergingEpoch.epoch < 0
  // The response had no room for this partition's batches, so they are fetched again.
  if (hasOffset && batches.length === 0) return
  followed.damagedBatch = undefined
  if (!hasOffset || !(await log.scrub.replace(damaged, batches))) {
    followed.mustTruncate = log.damage.length > 0
    return
  }
  const fields = { topic, partition: index, offset: damaged.offset }
  logger.warn(fields, 'damaged batches were replaced with those of the leader')
  await chooseBatch(followed, damaged.offset)
}
