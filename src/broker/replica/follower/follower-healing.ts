import { ErrorCode, type FetchResponsePartitionData, KafkaError } from '#protocol'
import { bigBuffers } from '../../../base/big-buffers.ts'
import { SerialQueue } from '../../../base/serial-queue.ts'
import type { BrokerConfig } from '../../../config/broker-config.ts'
import { type Clock, DiskError, type Logger, NetworkError } from '../../../env/env.ts'
import { pause } from '../../../env/pause.ts'
import { HEADER_BYTES, sizeOf } from '../../../records/batch.ts'
import { damageOf } from '../../../records/validate.ts'
import { SHARED_END_UNKNOWN } from '../../log/checkpoints/epoch-ids.ts'
import { CopyReason } from '../../log/compaction-bounds.ts'
import { NoIntactCopy } from '../../log/scrub/merged-batches.ts'
import type { PartitionEvents } from '../partition-events.ts'
import type { FollowedPartition } from './followed-partition.ts'
import type { ConnectToLeader, LeaderEndpoint } from './leader-endpoint.ts'

export interface HealingOptions {
  readonly clock: Clock
  readonly logger: Logger
  readonly events: PartitionEvents
  readonly config: BrokerConfig
  readonly leaderId: number
  readonly connect: ConnectToLeader
  readonly brokerId: number
  readonly brokerEpoch: () => number
}

/** If the leader lacks a batch too, the next attempt waits this many times as long as this took. */
const PAUSE_FACTOR = 20
const MAX_PAUSE_MS = 600_000
/** How often, and how far apart, a leader is asked whose throttle or bucket holds records back. */
const EMPTY_FETCHES = 300
const EMPTY_PAUSE_MS = 100

/**
 * Heals damaged logs with the batches of one leader, and restarts those that must be copied again.
 * It takes one log at a time, and has its own connection, so that other partitions do not wait.
 */
export class FollowerHealing {
  readonly #options: HealingOptions
  readonly #turns = new SerialQueue()
  #leader: LeaderEndpoint | undefined
  #isStopped = false

  constructor(options: HealingOptions) {
    this.#options = options
  }

  stop(): void {
    this.#isStopped = true
    this.#leader?.close()
  }

  /**
   * Makes one attempt, during which the partition is not fetched. `fetched` is the leader's answer
   * to the report of the damage. The log changes only once this replica cannot be elected.
   */
  async heal(followed: FollowedPartition, fetched: FetchResponsePartitionData): Promise<void> {
    const { clock, config } = this.#options
    let pauseMs = 0
    if (fetched.errorCode === ErrorCode.OFFSET_OUT_OF_RANGE && !followed.partition.isElectable) {
      followed.resumeMs = Number.POSITIVE_INFINITY
      pauseMs = await this.#turns.run(() => this.#attempt(followed, fetched.logStartOffset))
    }
    followed.postpone(clock.monotonicMs() + pauseMs, config.get('replica.fetch.backoff.ms'))
  }

  /** Resolves to the time that the next attempt should wait, in ms. */
  async #attempt(followed: FollowedPartition, startOffset: number): Promise<number> {
    const { clock, events, leaderId } = this.#options
    const { partition } = followed
    const startMs = clock.monotonicMs()
    try {
      if (partition.log.damage.length > 0) await this.#replaceDamaged(followed, startOffset)
      else if (followed.copyReason !== CopyReason.NONE) {
        this.#requireFollowed(followed)
        const reason = followed.copyReason
        await partition.truncation.follow({ type: 'copy again', offset: startOffset, reason })
      }
      followed.copyReason = CopyReason.NONE
      followed.succeeded()
      return 0
    } catch (error) {
      const isKnown =
        error instanceof KafkaError || error instanceof DiskError || error instanceof NetworkError
      if (!isKnown) throw error
      if (!this.#isFollowed(followed)) return 0
      const cause = { leaderId, reason: error.message }
      events.add('warn', partition, cause, 'damaged logs could not be healed; will retry')
      if (!(error instanceof NoIntactCopy)) return 0
      return Math.min(PAUSE_FACTOR * (clock.monotonicMs() - startMs), MAX_PAUSE_MS)
    } finally {
      this.#leader?.close()
      this.#leader = undefined
    }
  }

  async #replaceDamaged(followed: FollowedPartition, startOffset: number): Promise<void> {
    const { topic, index, log, truncation } = followed.partition
    const fields = { topic, partition: index, offset: log.firstDamagedOffset }
    const sharedEnd = log.sizeBytes === 0 ? -1 : await this.#sharedEnd(followed)
    this.#requireFollowed(followed)
    if (sharedEnd <= Math.max(startOffset, log.localLogStartOffset)) {
      const sharedEnd = SHARED_END_UNKNOWN
      return truncation.follow({ type: 'out of range', offset: startOffset, sharedEnd })
    }
    await log.healing.heal({
      startOffset,
      sharedEnd,
      read: (offset) => this.#read(followed, offset),
      isFollowed: () => this.#isFollowed(followed),
    })
    this.#requireFollowed(followed)
    if (sharedEnd < log.logEndOffset)
      await truncation.follow({ type: 'shares up to', offset: sharedEnd })
    this.#options.logger.warn(fields, 'damaged batches were replaced with those of the leader')
  }

  #isFollowed(followed: FollowedPartition): boolean {
    return followed.isCurrent && !this.#isStopped
  }

  #requireFollowed(followed: FollowedPartition): void {
    if (!this.#isFollowed(followed)) throw new KafkaError(ErrorCode.NOT_LEADER_OR_FOLLOWER)
  }

  /** Returns the end of the history that both logs share, or -1 if the leader has deleted it. */
  async #sharedEnd(followed: FollowedPartition): Promise<number> {
    const { log } = followed.partition
    for (let offset = log.logEndOffset; offset > log.localLogStartOffset;) {
      const epoch = log.epochAt(offset - 1)
      const { errorCode, divergingEpoch } = await this.#fetch(followed, offset, epoch)
      if (errorCode === ErrorCode.OFFSET_OUT_OF_RANGE) break
      // The leader compares the epochs before it reads.
      if (errorCode !== ErrorCode.NONE && !isUnreadable(errorCode)) throw new KafkaError(errorCode)
      if (divergingEpoch.epoch < 0) return offset
      const own = log.endOffsetForEpoch(divergingEpoch.epoch)
      offset = Math.min(offset - 1, divergingEpoch.endOffset, own.endOffset)
    }
    return -1
  }

  async #read(followed: FollowedPartition, offset: number): Promise<Buffer[]> {
    for (let count = 0; count < EMPTY_FETCHES; count++) {
      const { errorCode, bytes, compaction } = await this.#fetch(followed, offset)
      const { bounds } = followed.partition.log.compaction
      if (compaction.requiredOffset >= 0 && bounds.inherit(compaction, offset)) await bounds.store()
      if (bytes.length > 0 || isUnreadable(errorCode)) return intactBatches(bytes)
      if (errorCode !== ErrorCode.NONE) throw new KafkaError(errorCode)
      await pause(this.#options.clock, EMPTY_PAUSE_MS)
    }
    throw new KafkaError(ErrorCode.REQUEST_TIMED_OUT)
  }

  /** Fetches outside the session. It names no log start, which keeps this replica out of the ISR. */
  async #fetch(followed: FollowedPartition, fetchOffset: number, lastFetchedEpoch = -1) {
    const { config, connect, leaderId, brokerId, brokerEpoch } = this.#options
    const { topicId, index: partition, log } = followed.partition
    const maxBytes = config.get('replica.fetch.max.bytes')
    const last = { lastFetchedEpoch, lastFetchedEpochId: log.epochIds.of(lastFetchedEpoch) }
    const position = { fetchOffset, ...last, logStartOffset: -1, cleanedOffset: -1 }
    const currentLeaderEpoch = followed.leaderEpoch
    const partitions = [{ partition, currentLeaderEpoch, partitionMaxBytes: maxBytes, ...position }]
    const replicaState = { replicaId: brokerId, replicaEpoch: brokerEpoch() }
    this.#requireFollowed(followed)
    this.#leader ??= connect(leaderId)
    const response = await this.#leader.fetch(
      { replicaState, maxWaitMs: 0, minBytes: 0, maxBytes, topics: [{ topicId, partitions }] },
      config.get('replica.socket.timeout.ms'),
    )
    const fetched = response.responses[0]?.partitions[0]
    // The leader is a broker of this cluster, so it sends only known codes.
    const errorCode = (fetched ?? response).errorCode as ErrorCode
    if (fetched === undefined) throw new KafkaError(errorCode)
    const { divergingEpoch, records, compaction } = fetched
    const bytes = Buffer.concat(records ?? [])
    // All records are parts of one frame, so one release is enough.
    bigBuffers.releaseAll(records?.slice(0, 1) ?? [])
    return { errorCode, divergingEpoch, bytes, compaction }
  }
}

/** Reports whether the error means that the leader has the offset, but cannot send its batch. */
function isUnreadable(errorCode: number): boolean {
  return (
    errorCode === ErrorCode.CORRUPT_MESSAGE ||
    errorCode === ErrorCode.KAFKA_STORAGE_ERROR ||
    errorCode === ErrorCode.OFFSET_MOVED_TO_TIERED_STORAGE
  )
}

/** Returns the batches up to the first one that is damaged. */
function intactBatches(bytes: Buffer): Buffer[] {
  const batches: Buffer[] = []
  for (let at = 0; at + HEADER_BYTES <= bytes.length;) {
    const batch = bytes.subarray(at, at + sizeOf(bytes, at))
    if (damageOf(batch) !== undefined) break
    batches.push(batch)
    at += batch.length
  }
  return batches
}
