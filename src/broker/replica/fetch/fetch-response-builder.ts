import { type Chunk, ErrorCode, KafkaError } from '#protocol'
import { bigBuffers } from '../../../base/big-buffers.ts'
import { type Clock, DiskError } from '../../../env/env.ts'
import { othersTurn } from '../../../env/pause.ts'
import { BULK_SHARE } from '../../../env/scheduler.ts'
import type { EndedEpoch, EpochId } from '../../log/checkpoints/epoch-ids.ts'
import {
  type CompactionBounds,
  type CopyReason,
  NOT_COMPACTED,
} from '../../log/compaction-bounds.ts'
import { storageError } from '../../log/disk-errors.ts'
import type { AbortedTransaction, SendableSlice } from '../../log/log.ts'
import { isRemote } from '../../tiered/reading/whole-log.ts'
import type { Partition } from '../partition.ts'
import type { FetchOptions, PartitionDirectory } from './fetch-options.ts'
import type { PartitionFetch } from './partition-fetch.ts'
import { HERE } from './read-replica.ts'

export interface EpochEndOffset {
  readonly epoch: number
  readonly endOffset: number
}

/**
 * One partition's part of the response, in the shape of the protocol's message, so that it can be
 * encoded as it is.
 */
export interface PartitionFetched {
  readonly target: PartitionFetch
  readonly partitionIndex: number
  errorCode: ErrorCode
  readonly highWatermark: number
  readonly lastStableOffset: number
  readonly logStartOffset: number
  /** The offset below which all replicas have compacted their logs; -1 for consumers. */
  readonly cleanedOffset: number
  readonly divergingEpoch: EpochEndOffset | undefined
  /** The ids of the epochs that a follower is about to append, or to truncate. */
  epochIds: readonly EpochId[] | undefined
  /** What compaction has done to the records that a follower gets. */
  compaction?: CompactionBounds | undefined
  /** For a follower that copies batches which can no longer be retried, the end of those. */
  idleBelow?: number | undefined
  readonly copyReason?: CopyReason
  /** For a follower that has yet to repeat it, the deletion that has moved the log start. */
  readonly deletion?: EndedEpoch | undefined
  /** With OFFSET_OUT_OF_RANGE, the offset up to which a follower has this log's history. */
  readonly sharedEndOffset?: number
  currentLeader: { readonly leaderId: number; readonly leaderEpoch: number } | undefined
  /** Broker nearer to the consumer, from which it should read instead, or `HERE`. */
  readonly preferredReadReplica: number
  /**
   * Null for read_uncommitted. Otherwise the aborted transactions that have records in `records`,
   * by first offset.
   */
  abortedTransactions: readonly AbortedTransaction[] | null
  records: readonly Chunk[]
}

/** Bytes that one fetch may read in a turn of the event loop before others get theirs. */
export const TURN_BYTES = 1024 * 1024
/** The cost of one read, as the bytes that could be copied in that time. */
export const BYTES_PER_READ = 4 * 1024

const NO_RECORDS: readonly Chunk[] = []
const NONE_ABORTED: readonly AbortedTransaction[] = []

/**
 * Collects the response to one Fetch request, anew in each round of reading, and counts what the
 * reads cost in memory and in the current turn of the event loop.
 */
export class FetchResponseBuilder {
  readonly directory: PartitionDirectory
  readonly options: FetchOptions
  protected readonly clock: Clock
  protected readonly targets: PartitionFetch[]
  /**
   * True in the first round of reading, the only one in which a follower's offsets are recorded.
   */
  isFirstRound = true
  #fetched: PartitionFetched[] = []
  bytes = 0
  /**
   * What counts towards `minBytes`: the limit of a partition if it has more than fits, otherwise
   * what was read.
   */
  #availableBytes = 0
  /** Bytes read in this turn of the event loop. */
  turnBytes = 0
  /** True if reading the current partition is bulk work. */
  #isBulk = false
  /** The bytes of backlogs in the response, less their share of what was produced meanwhile. */
  #bulkBytes = 0
  /** True if the next partition has already waited for its turn. */
  #hasTurn = false
  /** Bytes counted in the memory limit that all fetches share. */
  heldBytes = 0
  /** True once the fetch was refused memory. It then waits for no further partition. */
  isSentAway = false
  /**
   * True if this round was cut short because all fetches together held too much memory: there may
   * be more to read.
   */
  #gaveWay = false
  /**
   * True if the client should get its response at once: there is an error, a diverging epoch or a
   * nearer broker to report, or it has records from the bucket, which another round might have to
   * download again.
   */
  #urgent = false
  /** True if a follower has yet to learn of a high watermark that is not urgent. */
  protected hasNewHighWatermark = false
  /** True if a partition has more records than the response takes. */
  protected isCutShort = false
  /** How long the fetch may wait for records that are being downloaded, or 0 if none are. */
  protected bucketWaitMs = 0
  /** The partitions whose next records are in a bucket that cannot be reached. */
  #unavailable: PartitionFetched[] | undefined

  constructor(
    directory: PartitionDirectory,
    clock: Clock,
    targets: PartitionFetch[],
    options: FetchOptions,
  ) {
    this.directory = directory
    this.clock = clock
    this.targets = targets
    this.options = options
  }

  protected beginRound(): void {
    this.bytes = 0
    this.#availableBytes = 0
    this.turnBytes = 0
    this.#hasTurn = false
    this.#bulkBytes = 0
    this.#gaveWay = false
    this.#urgent = false
    this.bucketWaitMs = 0
    this.#unavailable = undefined
  }

  /** True if the client should get what this round has found, without waiting for more. */
  protected get isWorthSending(): boolean {
    return (
      this.#urgent ||
      this.#availableBytes >= this.options.minBytes ||
      (this.#gaveWay && this.bytes > 0)
    )
  }

  countRead(bytes: number): void {
    this.turnBytes += bytes
    this.heldBytes += bytes
    this.directory.fetchMemory.take(bytes)
  }

  /** Must be called first for each partition that has records to read. */
  beginPartition(target: PartitionFetch, partition: Partition): void {
    const { follower } = this.options
    // Producers wait for an in-sync follower, however far behind it is.
    const isAwaited = follower && partition.leaderState.remote?.waitsFor(follower.brokerId)
    this.#isBulk = !isAwaited && partition.log.lookups.isBacklog(target.fetchOffset)
    const producedBytes = target.readUpTo < 0 ? 0 : partition.committedBytes - target.countedBytes
    this.#bulkBytes -= BULK_SHARE * Math.max(0, producedBytes)
  }

  /**
   * True if this partition's backlog is left to the next fetch. A follower gets its live partitions
   * in the same responses, so their producers would wait for all of it.
   */
  get hasEnoughBacklog(): boolean {
    const isCatchingUp = this.#isBulk && this.options.follower !== undefined
    return isCatchingUp && this.#bulkBytes >= this.clock.scheduler.deviceBytes
  }

  /** Must precede the read of a partition. If it returns a promise, it is called again after that. */
  turnFor(target: PartitionFetch): Promise<void> | undefined {
    const hasTurn = this.#hasTurn || (!this.#isBulk && this.turnBytes < TURN_BYTES)
    this.#hasTurn = false
    if (hasTurn) return undefined
    const { maxBytes } = this.options
    const turn = this.yieldTurn(Math.min(target.maxBytes, maxBytes - this.bytes, TURN_BYTES))
    this.#hasTurn = turn !== undefined
    return turn
  }

  /** Lets others go first, before the fetch reads up to `sizeBytes` more. */
  yieldTurn(sizeBytes = TURN_BYTES): Promise<void> | undefined {
    this.turnBytes = 0
    return this.#isBulk
      ? this.clock.scheduler.turn(Math.max(sizeBytes, BYTES_PER_READ))
      : othersTurn(this.clock)
  }

  /**
   * Reports whether this fetch must make do with what it has, because all together hold too much
   * memory. Followers are exempt: they are few, and must keep up whatever clients fetch.
   */
  mustGiveWay(): boolean {
    const { follower, isFirstFetch } = this.options
    if (follower !== undefined || !this.directory.fetchMemory.isFullFor(isFirstFetch)) return false
    this.#gaveWay = true
    return true
  }

  /** Ends the fetch after this round, in which it reads no records, since it got no memory. */
  sendAway(): void {
    this.isSentAway = true
    this.#urgent = true
  }

  /** Stops counting this response in the memory of fetches, once it is complete or discarded. */
  protected releaseMemory(): void {
    this.directory.fetchMemory.release(this.heldBytes)
    this.heldBytes = 0
  }

  /** Releases what was read and will not be sent. */
  protected discard(): void {
    for (const response of this.#fetched) {
      bigBuffers.releaseAll(response.records)
      // The records are cleared so that `#completeAborted` cannot release them a second time.
      response.records = NO_RECORDS
    }
    this.#fetched = []
    this.releaseMemory()
  }

  /**
   * Adds a partition's records. `knownAborted` lists the aborted transactions of tiered records.
   */
  addRecords(
    target: PartitionFetch,
    partition: Partition,
    slice: SendableSlice,
    knownAborted?: readonly AbortedTransaction[],
  ): Promise<void> | undefined {
    const limit = Math.min(target.maxBytes, this.options.maxBytes - this.bytes)
    // The first batch is always returned. If there is none, compaction has removed the records up
    // to `readUpTo`.
    const hasMore = slice.nextOffset < target.readUpTo && this.bytes + slice.sizeBytes > 0
    this.isCutShort ||= hasMore
    this.#availableBytes += hasMore ? Math.max(slice.sizeBytes, limit) : slice.sizeBytes
    if (slice.sizeBytes === 0) {
      this.addWithoutRecords(target, partition)
      return undefined
    }
    if (isRemote(partition.log, target.fetchOffset)) this.#urgent = true
    this.bytes += slice.sizeBytes
    if (this.#isBulk) this.#bulkBytes += slice.sizeBytes
    target.readyBytes = slice.sizeBytes
    const response = this.#partitionResponse(target, partition, undefined)
    response.records = slice.chunks
    response.epochIds = this.#epochIdsFor(target, partition)
    response.compaction = this.#compactionFor(target, partition)
    const { idleBelow } = partition.log.appends
    if (this.options.follower !== undefined && target.fetchOffset < idleBelow)
      response.idleBelow = idleBelow
    this.#fetched.push(response)
    if (!this.options.readCommitted) return undefined
    const aborted =
      knownAborted ?? partition.log.abortedTransactions(target.fetchOffset, slice.nextOffset)
    if (aborted instanceof Promise) return this.#completeAborted(response, aborted)
    if (aborted.length > 0) response.abortedTransactions = aborted
    return undefined
  }

  /**
   * Adds the list of aborted transactions. If it cannot be read, the records are withheld, since
   * the client would take aborted ones for committed.
   */
  async #completeAborted(
    response: PartitionFetched,
    pending: Promise<readonly AbortedTransaction[]>,
  ): Promise<void> {
    try {
      response.abortedTransactions = await pending
      const { partition, fetchOffset } = response.target
      if (isRemote(partition!.log, fetchOffset)) throw storageError()
    } catch (error) {
      bigBuffers.releaseAll(response.records)
      response.records = NO_RECORDS
      response.errorCode = readFailure(error)
      this.#urgent = true
    }
  }

  /**
   * Adds a partition without records if its high watermark or another bound has changed. Otherwise
   * `build` adds it later, and only to a full response. Returns true if a bound has changed.
   */
  addWithoutRecords(target: PartitionFetch, partition: Partition): boolean {
    const { follower, onlyNews } = this.options
    const hasNewBound = this.hasNewBound(target, partition)
    if (follower !== undefined && hasNewBound) {
      if (this.hasUrgentBound(target, partition)) this.#urgent = true
      else this.hasNewHighWatermark = true
    }
    // A follower's entry is made at once: when the response is built, this broker may have stopped
    // leading, and a follower must learn the high watermark from a leader.
    const isForFollower = follower !== undefined && !onlyNews
    if (hasNewBound || isForFollower)
      this.#fetched.push(this.#partitionResponse(target, partition, undefined))
    return hasNewBound
  }

  /** Reports whether the high watermark, the log start offset or the cleaned offset has changed. */
  protected hasNewBound(target: PartitionFetch, partition: Partition): boolean {
    if (!this.options.onlyNews) return false
    return (
      partition.highWatermark !== target.sentHighWatermark || this.#hasNewStart(target, partition)
    )
  }

  /** Of a new bound, reports whether a follower must learn it at once. */
  protected hasUrgentBound(target: PartitionFetch, partition: Partition): boolean {
    return !this.directory.delaysHighWatermarks || this.#hasNewStart(target, partition)
  }

  #hasNewStart(target: PartitionFetch, partition: Partition): boolean {
    return (
      partition.log.logStartOffset !== target.sentLogStartOffset ||
      this.#cleanedOffsetOf(partition) !== target.sentCleanedOffset
    )
  }

  #cleanedOffsetOf(partition: Partition | undefined): number {
    if (this.options.follower === undefined) return -1
    return partition?.leaderState.remote?.cleanedOffset ?? -1
  }

  addError(
    target: PartitionFetch,
    errorCode: ErrorCode,
    details?: Partial<
      Pick<PartitionFetched, 'logStartOffset' | 'sharedEndOffset' | 'copyReason' | 'deletion'>
    >,
  ): void {
    this.#urgent ||= errorCode !== ErrorCode.CORRUPT_MESSAGE || !this.options.knowsOfDamage
    const response = this.#partitionResponse(target, undefined, undefined)
    this.#fetched.push({ ...response, errorCode, ...details })
  }

  /**
   * Adds a partition that waits for the bucket. Its failure is reported only at the end of the
   * wait, and only in a response without records: clients retry without a pause, and kafkajs (2.2)
   * drops a whole response for the error of one partition.
   */
  addAwaited(
    target: PartitionFetch,
    partition: Partition,
    failure: ErrorCode,
    waitMs: number,
  ): void {
    this.bucketWaitMs = waitMs
    if (failure === ErrorCode.NONE) {
      this.addWithoutRecords(target, partition)
      return
    }
    const response = this.#partitionResponse(target, partition, undefined)
    this.#fetched.push(response)
    this.#unavailable ??= []
    this.#unavailable.push(response)
  }

  addDivergingEpoch(target: PartitionFetch, partition: Partition, end: EpochEndOffset): void {
    this.#urgent = true
    const epochIds = this.#epochIdsFor(target, partition)
    this.#fetched.push({ ...this.#partitionResponse(target, partition, end), epochIds })
  }

  /** A follower that knows the id of the leader's epoch needs none, and one that names none all. */
  #epochIdsFor(target: PartitionFetch, { log, leaderEpoch }: Partition): EpochId[] | undefined {
    const { lastFetchedEpoch, lastFetchedEpochId: id } = target
    if (this.options.follower === undefined) return undefined
    if (lastFetchedEpoch === leaderEpoch && id === log.epochIds.of(leaderEpoch)) return undefined
    return log.epochIds.from(id === 0 ? 0 : lastFetchedEpoch)
  }

  /** Returns the bounds of the log, unless a follower learns nothing from them. */
  #compactionFor(target: PartitionFetch, { log }: Partition): CompactionBounds | undefined {
    if (this.options.follower === undefined) return undefined
    const { offered } = log.compaction.bounds
    const { compaction: theirs, fetchOffset } = target
    if (theirs === undefined) return offered === NOT_COMPACTED ? undefined : offered
    const isBehind = fetchOffset < Math.max(offered.requiredOffset, theirs.cleanedOffset)
    return isBehind ? offered : undefined
  }

  #deletionFor(target: PartitionFetch, partition: Partition | undefined): EndedEpoch | undefined {
    if (this.options.follower === undefined || partition === undefined) return undefined
    const { logStartOffset, epochIds } = partition.log
    return target.logStartOffset < logStartOffset ? epochIds.deletion : undefined
  }

  /** Sends the consumer to a nearer broker. */
  addReadReplica(target: PartitionFetch, partition: Partition, preferredReadReplica: number): void {
    this.#urgent = true
    this.#fetched.push({
      ...this.#partitionResponse(target, partition, undefined),
      preferredReadReplica,
    })
  }

  /**
   * Returns the response. A full response gets its partitions without records only here, since most
   * rounds of a consumer of many partitions find nothing and end in waiting.
   */
  protected build(): PartitionFetched[] {
    const fetched = this.#fetched
    if (this.#unavailable !== undefined && this.bytes === 0) {
      for (const response of this.#unavailable) response.errorCode = ErrorCode.KAFKA_STORAGE_ERROR
    }
    if (this.options.onlyNews || fetched.length === this.targets.length) return fetched
    let next = 0
    return this.targets.map((target) =>
      fetched[next]?.target === target
        ? fetched[next++]!
        : this.#partitionResponse(target, target.partition!, undefined),
    )
  }

  #partitionResponse(
    target: PartitionFetch,
    partition: Partition | undefined,
    divergingEpoch: EpochEndOffset | undefined,
  ): PartitionFetched {
    return {
      target,
      partitionIndex: target.index,
      errorCode: ErrorCode.NONE,
      highWatermark: partition?.highWatermark ?? -1,
      lastStableOffset: partition?.lastStableOffset ?? -1,
      logStartOffset: partition?.log.logStartOffset ?? -1,
      cleanedOffset: this.#cleanedOffsetOf(partition),
      divergingEpoch,
      epochIds: undefined,
      compaction: undefined,
      idleBelow: undefined,
      deletion: this.#deletionFor(target, partition),
      currentLeader: undefined,
      preferredReadReplica: HERE,
      abortedTransactions: this.options.readCommitted ? NONE_ABORTED : null,
      records: NO_RECORDS,
    }
  }
}

/** Returns the error code of a known failure. Anything else is a bug, and is thrown. */
export function readFailure(error: unknown): ErrorCode {
  if (error instanceof KafkaError) return error.code
  if (error instanceof DiskError) return ErrorCode.KAFKA_STORAGE_ERROR
  throw error
}
