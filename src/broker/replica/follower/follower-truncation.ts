import type { BrokerConfig } from '../../../config/broker-config.ts'
import type { Clock, Logger } from '../../../env/env.ts'
import { SHARED_END_UNKNOWN } from '../../log/checkpoints/epoch-ids.ts'
import type { PartitionEvents } from '../partition-events.ts'
import type { FollowedPartition } from './followed-partition.ts'

// Removes records from a follower's log, to bring it in line with the leader's.

export interface TruncationOptions {
  readonly clock: Clock
  readonly logger: Logger
  readonly events: PartitionEvents
  readonly config: BrokerConfig
  readonly leaderId: number
}

/**
 * Truncates the log to the end of the history it shares with the leader (KIP-101, KIP-595). That
 * is the end of the leader's largest epoch at or below the latest epoch here, unless that epoch
 * ends earlier here. If neither log knows the other's epoch, the next fetch narrows it down.
 */
export async function truncateToLeader(
  options: TruncationOptions,
  { partition, leaderEpoch }: FollowedPartition,
  diverging: { readonly epoch: number; readonly endOffset: number },
): Promise<void> {
  const { log, topic, index } = partition
  const own = log.endOffsetForEpoch(diverging.epoch)
  const ownEnd = own.endOffset === -1 ? log.logEndOffset : own.endOffset
  const offset = Math.min(diverging.endOffset, ownEnd)
  const fields = { topic, partition: index, leaderEpoch, diverging, offset }
  const { logger, events, leaderId } = options
  logger.debug({ ...fields, logEndOffset: log.logEndOffset }, 'log truncated')
  events.add('info', partition, { leaderId }, 'logs truncated to match their leader')
  // A leader that has copied a compacted log from a release before 0.6.0 does not know the epochs
  // of which no record was left.
  const { highWatermark, config } = partition
  const isCompactedAway =
    config['cleanup.policy'].includes('compact') && diverging.endOffset >= highWatermark
  if (isCompactedAway && offset < highWatermark) partition.lowerHighWatermark(offset)
  if (offset < log.logStartOffset) await partition.truncation.restartAt(offset)
  else await partition.truncation.truncateTo(offset)
}

/**
 * Restarts the log where the leader's log starts, because the leader does not have the next
 * offset.
 */
export async function startOver(
  options: TruncationOptions,
  { partition }: FollowedPartition,
  offset: number,
  sharedEnd = SHARED_END_UNKNOWN,
): Promise<void> {
  const { topic, index, log } = partition
  const fields = { topic, partition: index, offset, logEndOffset: log.logEndOffset }
  options.logger.warn(fields, 'log restarted at the start offset of the leader')
  await partition.truncation.startOver(offset, sharedEnd)
}
