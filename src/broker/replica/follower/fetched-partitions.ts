import { ErrorCode, errorName, type FetchResponsePartitionData, KafkaError } from '#protocol'
import { bigBuffers } from '../../../base/big-buffers.ts'
import { DiskError } from '../../../env/env.ts'
import {
  baseOffsetOf,
  HEADER_BYTES,
  isControl,
  lastOffsetOf,
  sizeOf,
} from '../../../records/batch.ts'
import { codecWork } from '../../../records/decompress.ts'
import { CopyReason, missesDropped, NOT_COMPACTED } from '../../log/compaction-bounds.ts'
import type { Partition } from '../partition.ts'
import type { ReplicationThrottle } from '../replication-throttle.ts'
import type { FollowedPartition } from './followed-partition.ts'
import { FollowerHealing, type HealingOptions } from './follower-healing.ts'
import type { LeaderAnswer } from './follower-plan.ts'
import type { FollowerSyncs } from './follower-syncs.ts'

export interface FetchedPartitionsOptions extends HealingOptions {
  /** The replication throttle, which all fetchers of this broker share. */
  readonly throttle: ReplicationThrottle
}

interface Fetcher {
  readonly syncs: FollowerSyncs
  readonly mayFetchAhead: () => boolean
  /** Called when a partition that was left out may be fetched again. */
  readonly wake: () => void
}

/** Bytes that key indexes may decompress in one turn of the event loop, and for one partition. */
export const CODEC_WORK_PER_TURN = 16 * 1024 * 1024

/** Does with each log what the leader's response says: it appends, truncates, restarts or heals. */
export class FetchedPartitions {
  readonly #options: FetchedPartitionsOptions
  readonly #host: Fetcher
  readonly #healing: FollowerHealing
  #isStopped = false

  constructor(options: FetchedPartitionsOptions, host: Fetcher) {
    this.#options = options
    this.#host = host
    this.#healing = new FollowerHealing(options)
  }

  stop(): void {
    this.#isStopped = true
    this.#healing.stop()
  }

  /** Returns a promise if the next fetch should wait for the log. */
  accept(
    followed: FollowedPartition,
    fetched: FetchResponsePartitionData,
  ): Promise<void> | undefined {
    const { errorCode, divergingEpoch, epochIds, deletion } = fetched
    followed.partition.leaderState.toldCleanedOffset = fetched.cleanedOffset
    // The checkpoint that moves the log start stores it.
    if (deletion.id !== 0) followed.partition.log.epochIds.deletion = deletion
    if (followed.isToldLost) {
      void this.#healing.heal(followed, fetched).then(() => this.#host.wake())
      return undefined
    }
    if (fetched.copyReason !== CopyReason.NONE) {
      // The leader is a broker of this cluster, so it sends only known reasons.
      followed.copyReason = fetched.copyReason as CopyReason
      return undefined
    }
    if (errorCode === ErrorCode.OFFSET_OUT_OF_RANGE && fetched.logStartOffset >= 0) {
      const { logStartOffset: offset, sharedEndOffset: sharedEnd } = fetched
      return this.#follow(followed, { type: 'out of range', offset, sharedEnd, epochIds })
    }
    if (errorCode === ErrorCode.OFFSET_MOVED_TO_TIERED_STORAGE) {
      // The other partitions do not wait for the bucket.
      void this.#startFromBucket(followed, fetched.logStartOffset)
      return undefined
    }
    if (errorCode !== ErrorCode.NONE) {
      this.#postpone(followed, errorCode)
      return undefined
    }
    if (divergingEpoch.epoch >= 0) {
      const { epoch, endOffset: offset } = divergingEpoch
      return this.#follow(followed, { type: 'diverges', epoch, offset, epochIds })
    }
    const { logEndOffset } = followed.partition.log
    const { fetchOffset = logEndOffset } = followed.told ?? {}
    // The log has batches that found no space, and the leader has sent them again.
    if (fetchOffset < logEndOffset) return this.#waitForRoom(followed, fetched, fetchOffset)
    return this.#append(followed, fetched)
  }

  #append(
    followed: FollowedPartition,
    fetched: FetchResponsePartitionData,
  ): Promise<void> | undefined {
    const { acceptedBytes, truncation } = followed.partition
    const [first] = fetched.records ?? []
    if (first?.length && this.#inherits(followed, fetched)) {
      if (followed.copyReason !== CopyReason.NONE) return undefined
      return this.#appendAfter(followed, fetched, first, () => truncation.storeBounds())
    }
    const changing = this.#appendBatches(followed, fetched)
    const sizeBytes = followed.partition.acceptedBytes - acceptedBytes
    const syncing = this.#host.syncs.appended(followed, sizeBytes, this.#host.mayFetchAhead())
    return changing ?? syncing
  }

  /** Takes over what compaction has done to the records. Returns true if they must wait. */
  #inherits(followed: FollowedPartition, { compaction }: FetchResponsePartitionData): boolean {
    const {
      sizeBytes,
      logEndOffset,
      compaction: { bounds },
    } = followed.partition.log
    if (compaction.requiredOffset < 0) {
      return sizeBytes === 0 && bounds.inherit(NOT_COMPACTED, logEndOffset)
    }
    // The leader has compacted its log between its comparison and its read.
    if (sizeBytes > 0 && missesDropped(compaction, bounds.current, logEndOffset)) {
      followed.copyReason = CopyReason.DROPPED
      return true
    }
    return bounds.inherit(compaction, logEndOffset)
  }

  #appendBatches(
    followed: FollowedPartition,
    fetched: FetchResponsePartitionData,
  ): Promise<void> | undefined {
    const { partition } = followed
    const { records } = fetched
    this.#options.throttle.copied(partition, records)
    if (records?.[0]?.length) followed.adoptIds(fetched.epochIds)
    partition.log.appends.idleBelowOfLeader = fetched.idleBelow
    // Batches that exceed this budget for decompression are left, and fetched again.
    const workEnd = codecWork() + CODEC_WORK_PER_TURN
    for (const chunk of records ?? []) {
      for (let at = 0; at < chunk.length && codecWork() <= workEnd;) {
        const size = Math.min(Math.max(sizeOf(chunk, at), 1), chunk.length - at)
        const batch = chunk.subarray(at, at + size)
        if (this.#beginsBefore(partition, batch)) {
          const restart = () =>
            partition.truncation.follow({ type: 'goes on at', offset: baseOffsetOf(batch, 0) })
          return this.#appendAfter(followed, fetched, batch, restart)
        }
        // Markers may use the reserve, so that open transactions can end.
        if (followed.lacksRoom && !(size >= HEADER_BYTES && isControl(batch, 0))) {
          return this.#waitForRoom(followed, fetched, partition.log.logEndOffset)
        }
        const { logEndOffset } = partition.log
        const { errorCode, message, baseOffset } = partition.appendFetched(
          batch,
          followed.leaderEpoch,
        )
        if (errorCode !== ErrorCode.NONE) {
          this.#postpone(followed, errorCode, message)
          return undefined
        }
        if (baseOffset > logEndOffset) {
          partition.log.appends.fillEpochs(fetched.epochIds, logEndOffset, baseOffset)
        }
        at += size
      }
    }
    followed.succeeded()
    return this.#followOffsets(followed, fetched, partition.log.logEndOffset)
  }

  /** Leaves the rest of the records to a later fetch. */
  #waitForRoom(
    followed: FollowedPartition,
    fetched: FetchResponsePartitionData,
    sharedEnd: number,
  ): Promise<void> | undefined {
    const { clock, config } = this.#options
    followed.postpone(clock.monotonicMs(), config.get('replica.fetch.backoff.ms'))
    return this.#followOffsets(followed, fetched, sharedEnd)
  }

  /** Takes over the leader's offsets. Both logs are known to agree below `sharedEnd`. */
  #followOffsets(
    followed: FollowedPartition,
    { highWatermark, logStartOffset }: FetchResponsePartitionData,
    sharedEnd: number,
  ): Promise<void> | undefined {
    const { partition } = followed
    followed.compareWith(highWatermark, this.#options.clock.monotonicMs())
    partition.followHighWatermark(Math.min(highWatermark, sharedEnd))
    if (logStartOffset <= partition.log.logStartOffset) return undefined
    return this.#follow(followed, { type: 'starts at', offset: logStartOffset })
  }

  /**
   * Reports whether the leader's log starts in the middle of this batch. The empty log here starts
   * at the same offset, but batches are sent whole.
   */
  #beginsBefore({ log }: Partition, batch: Buffer): boolean {
    return (
      log.logStartOffset === log.logEndOffset &&
      log.logEndOffset > 0 &&
      batch.length >= HEADER_BYTES &&
      baseOffsetOf(batch, 0) < log.logEndOffset &&
      lastOffsetOf(batch, 0) >= log.logEndOffset
    )
  }

  /** Appends the records once the log is prepared. `part` is any part of their memory. */
  #appendAfter(
    followed: FollowedPartition,
    fetched: FetchResponsePartitionData,
    part: Buffer,
    prepare: () => Promise<void>,
  ): Promise<void> {
    return this.#change(followed, async () => {
      bigBuffers.retain(part)
      try {
        await prepare()
        if (followed.isCurrent) await this.#append(followed, fetched)
      } finally {
        bigBuffers.release(part)
      }
    })
  }

  #postpone(followed: FollowedPartition, errorCode: number, reason?: string): void {
    const { clock, config, logger, events, leaderId } = this.#options
    const { topic, index: partition } = followed.partition
    followed.postpone(clock.monotonicMs(), config.get('replica.fetch.backoff.ms'))
    followed.isRefused = errorCode !== ErrorCode.UNKNOWN_LEADER_EPOCH
    const fields = { topic, partition, leaderId, errorCode, reason }
    logger.debug(fields, 'a partition could not be fetched')
    if (isRetriable(errorCode)) return
    const cause = { leaderId, error: errorName(errorCode), reason }
    events.add('warn', followed.partition, cause, 'partitions could not be fetched')
  }

  // Bringing the log in line with the leader's.

  #follow(followed: FollowedPartition, answer: LeaderAnswer): Promise<void> {
    return this.#change(followed, () => followed.partition.truncation.follow(answer))
  }

  /**
   * Runs a change of the log that takes time. After a failure either the log has failed, or the
   * change is retried.
   */
  async #change(followed: FollowedPartition, work: () => Promise<void>): Promise<void> {
    try {
      await work()
    } catch (error) {
      if (!(error instanceof KafkaError || error instanceof DiskError)) throw error
      // A stop of the broker interrupts the change, and the next start repeats it.
      if (this.#isStopped) return
      const { topic, index: partition } = followed.partition
      const { clock, config, logger } = this.#options
      followed.postpone(clock.monotonicMs(), config.get('replica.fetch.backoff.ms'))
      logger.warn(
        { err: error, topic, partition },
        'the log could not be truncated to match the leader',
      )
    }
  }

  /**
   * Restarts the log at the end of a segment in the bucket, because the leader has the next offset
   * only there (KIP-405). `localStartOffset` is where the leader's local log starts.
   */
  async #startFromBucket(followed: FollowedPartition, localStartOffset: number): Promise<void> {
    const { config, events, leaderId } = this.#options
    const { partition } = followed
    const moved = ErrorCode.OFFSET_MOVED_TO_TIERED_STORAGE
    if (partition.remoteLog === undefined) {
      this.#postpone(followed, moved, 'ottla.remote.storage.url is not set on this broker')
      return
    }
    followed.resumeMs = Number.POSITIVE_INFINITY
    try {
      const isFromEnd = config.get('follower.fetch.last.tiered.offset.enable')
      const { offset, history } = await partition.remoteLog.restartPoint(
        localStartOffset,
        isFromEnd,
      )
      if (!followed.isCurrent) return
      await partition.truncation.follow({ type: 'goes on at', offset }, history)
      events.add('info', partition, { leaderId }, 'logs restarted behind their part in the bucket')
      followed.resumeMs = Number.NEGATIVE_INFINITY
    } catch (error) {
      if (!(error instanceof KafkaError || error instanceof DiskError)) throw error
      if (followed.isCurrent) this.#postpone(followed, moved, error.message)
    }
    this.#host.wake()
  }
}

/** Reports whether the error is normal for a moment after a failover. */
function isRetriable(errorCode: number): boolean {
  return (
    errorCode === ErrorCode.UNKNOWN_LEADER_EPOCH ||
    errorCode === ErrorCode.FENCED_LEADER_EPOCH ||
    errorCode === ErrorCode.NOT_LEADER_OR_FOLLOWER ||
    errorCode === ErrorCode.UNKNOWN_TOPIC_ID
  )
}
