import { ErrorCode, KafkaError } from '#protocol'
import type { Logger } from '../../env/env.ts'
import type { RemoteHistory } from '../log/remote-part.ts'
import type { FollowedPartition } from './followed-partition.ts'
import type { FollowerFetcherOptions } from './follower-fetcher.ts'
import type { Partition } from './partition.ts'

// Removes records from a follower's log, to bring it in line with the leader's.

type Options = Pick<FollowerFetcherOptions, 'clock' | 'config' | 'events' | 'leaderId' | 'logger'>

type Follower = Pick<
  Partition,
  | 'topic'
  | 'index'
  | 'log'
  | 'leaderId'
  | 'leaderEpoch'
  | 'isFollower'
  | 'changing'
  | 'untilDone'
  | 'highWatermark'
  | 'lowerHighWatermark'
  | 'followHighWatermark'
>

/** Truncates or restarts the log of one replica, and takes its high watermark along. */
export class FollowerTruncation {
  readonly #logger: Logger
  readonly #partition: Follower

  constructor(logger: Logger, partition: Follower) {
    this.#logger = logger
    this.#partition = partition
  }

  /**
   * Waits while the log is moving to another directory. Throws if the replica has another role or
   * epoch by then.
   */
  async #mayChange(): Promise<void> {
    const { leaderEpoch } = this.#partition
    while (this.#partition.changing !== undefined) await this.#partition.changing
    if (leaderEpoch !== this.#partition.leaderEpoch || !this.#partition.isFollower) {
      throw new KafkaError(ErrorCode.NOT_LEADER_OR_FOLLOWER)
    }
  }

  /**
   * Truncates the log to `offset`, removing what the leader does not have. Rejects with the errors
   * of the log.
   */
  async truncateTo(offset: number): Promise<void> {
    if (this.#partition.changing !== undefined) await this.#mayChange()
    const { logStartOffset, localLogStartOffset } = this.#partition.log
    // The state of the producers inside the bucket is unknown here. The leader says where to go on.
    if (Math.max(offset, logStartOffset) < localLogStartOffset)
      return this.restartAt(logStartOffset)
    if (offset < this.#partition.highWatermark) this.#giveUpCommitted(offset)
    await this.#change(this.#partition.log.truncateTo(Math.max(offset, logStartOffset)))
  }

  /** Discards the log and restarts it, empty, at `offset`. Rejects with the errors of the log. */
  async restartAt(offset: number, history?: RemoteHistory): Promise<void> {
    if (this.#partition.changing !== undefined) await this.#mayChange()
    const isEmpty = this.#partition.log.logStartOffset === this.#partition.log.logEndOffset
    if (isEmpty) this.#partition.lowerHighWatermark(Math.min(offset, this.#partition.highWatermark))
    else if (offset < this.#partition.highWatermark) this.#giveUpCommitted(offset)
    await this.#change(this.#partition.log.restartAt(offset, history))
    this.#partition.followHighWatermark(offset)
  }

  async #change(work: Promise<void>): Promise<void> {
    await this.#partition.untilDone(work)
    // Batches are removed whole, so the log may now end before the offset asked for.
    const { logEndOffset } = this.#partition.log
    if (logEndOffset < this.#partition.highWatermark) this.#giveUpCommitted(logEndOffset)
  }

  /** Happens only after an unclean election, or when the local log is damaged. */
  #giveUpCommitted(offset: number): void {
    const { topic, index: partition, highWatermark, leaderId, leaderEpoch } = this.#partition
    const fields = { topic, partition, highWatermark, offset, leaderId, leaderEpoch }
    this.#logger.error(fields, 'committed records are truncated to follow the leader')
    this.#partition.lowerHighWatermark(offset)
  }
}

/**
 * Truncates the log to the end of the history it shares with the leader (KIP-101, KIP-595). That
 * is the end of the leader's largest epoch at or below the latest epoch here, unless that epoch
 * ends earlier here. If neither log knows the other's epoch, the next fetch narrows it down.
 */
export async function truncateToLeader(
  options: Options,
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
  if (offset < log.logStartOffset) await partition.truncation.restartAt(offset)
  else await partition.truncation.truncateTo(offset)
}

/**
 * Truncates the log at a damaged batch, to fetch it again. Before that the leader must have
 * removed this replica from the ISR: if it were elected, the others would truncate too.
 */
export async function refetchDamaged(
  options: Options,
  followed: FollowedPartition,
  errorCode: number,
): Promise<void> {
  const { partition } = followed
  const { topic, index, log } = partition
  const offset = log.firstDamagedOffset
  if (offset === undefined) return
  if (errorCode !== ErrorCode.OFFSET_OUT_OF_RANGE || partition.isElectable) {
    const { clock, config } = options
    followed.postpone(clock.monotonicMs(), config.get('replica.fetch.backoff.ms'))
    return
  }
  const fields = { topic, partition: index, offset, logEndOffset: log.logEndOffset }
  options.logger.error(fields, 'damaged batches are fetched again from the leader')
  if (offset > log.localLogStartOffset) await partition.truncation.truncateTo(offset)
  else await partition.truncation.restartAt(log.logStartOffset)
}

/**
 * Restarts the log where the leader's log starts, because the leader does not have the next
 * offset.
 */
export async function startOver(
  options: Options,
  { partition }: FollowedPartition,
  offset: number,
): Promise<void> {
  const { topic, index, log } = partition
  const fields = { topic, partition: index, offset, logEndOffset: log.logEndOffset }
  options.logger.warn(fields, 'log restarted at the start offset of the leader')
  await partition.truncation.restartAt(offset)
}
