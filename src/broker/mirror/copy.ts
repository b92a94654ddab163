import { ErrorCode, KafkaError } from '#protocol'
import { type Clock, DiskError } from '../../env/env.ts'
import { TimeBudget } from '../../env/time-budget.ts'
import {
  baseOffsetOf,
  HEADER_BYTES,
  LENGTH_PREFIX_BYTES,
  lastOffsetOf,
  leaderEpochOf,
  MAGIC,
  magicOf,
  maxTimestampOf,
  recordCountOf,
  sizeOf,
  stampOffset,
} from '../../records/batch.ts'
import { buildProducerReset } from '../../records/producer-reset.ts'
import { buildMarker } from '../../records/transaction-marker.ts'
import { MAX_SOURCE_EPOCH } from '../controller/limits.ts'
import type { Partition } from '../replica/partition.ts'

export interface CopyContext {
  readonly clock: Clock
  /** Returns the time for the timestamps of batches that this broker writes. */
  readonly now: () => number
  /** Reports whether the free space of the log's directory is reserved for the broker itself. */
  readonly isFull: () => boolean
  readonly whenDisksKeepUp: () => Promise<void> | undefined
}

/** What the source cluster has answered to a fetch of one partition. */
export interface Fetched {
  readonly records: readonly Buffer[] | null
  readonly highWatermark: number
}

/** Why not all that was fetched is in the log. */
export type Obstacle =
  /** The local leader epoch must first rise above this epoch of the source. */
  | { readonly sourceEpoch: number }
  /** The problem is temporary, and the records may be fetched again later. */
  | { readonly passing: string }
  /** The copy cannot go on. */
  | { readonly lasting: string }

const OUTDATED: Obstacle = { passing: 'its leader or its state here has changed' }

/** The size of the start of a batch up to its magic byte, which all record formats share. */
const UP_TO_MAGIC_BYTES = 17

/**
 * A mirrored partition on its leader. Batches keep the offsets and leader epochs of the source, so
 * followers compare their logs by those. The epoch of this leader is above all of them, and stays
 * without records at the end of the log: what a follower has beyond that end is truncated, like
 * anything that a new leader lacks.
 */
export class Copy {
  /** The largest timestamp of the last batch that this leader has appended, or -1. */
  lastTimestampMs = -1
  readonly #partition: Partition
  readonly #context: CopyContext
  /** Where the source's log starts, if that is beyond the end of this one. */
  #skipsTo = 0
  /** The end of the log before the last append. */
  #earlierEnd = 0
  #replicating: Promise<unknown> | undefined
  /** The highest epoch of deleted records. The log forgets it, but followers may still have it. */
  #highestEpoch = 0
  #isDeleting = false
  #sealedEpoch = -1

  constructor(partition: Partition, context: CopyContext) {
    this.#partition = partition
    this.#context = context
  }

  get endOffset(): number {
    return this.#partition.log.logEndOffset
  }

  get highWatermark(): number {
    return this.#partition.highWatermark
  }

  get fetchOffset(): number {
    return Math.max(this.#skipsTo, this.endOffset)
  }

  /** The epoch of the last batch, by which the source notices a truncation. -1 without one. */
  get lastEpoch(): number {
    const { log } = this.#partition
    const isEmpty = log.logStartOffset === log.logEndOffset || this.#skipsTo > log.logEndOffset
    return isEmpty ? -1 : log.epochAt(log.logEndOffset - 1)
  }

  /** Resolves to the header of the last batch, or to undefined if the disk does not have one. */
  async lastHeader(): Promise<Buffer | undefined> {
    const { endOffset } = this
    let header: Buffer | undefined
    if (this.lastEpoch < 0) return undefined
    await succeeds(async () => {
      const { chunks } = await this.#partition.log.read(endOffset - 1, 0, endOffset, true)
      if (chunks.length > 0) header = Buffer.concat(chunks, HEADER_BYTES)
    })
    return header
  }

  /**
   * Whether the source may have removed tombstones that this copy lacks, if the copy was last known
   * to be complete at this time.
   */
  mayMissTombstones(completeAtMs: number): boolean {
    const { config, appendedMs, logEndOffset } = this.#partition.log
    if (logEndOffset === 0 || !config['cleanup.policy'].includes('compact')) return false
    return this.#context.now() - Math.max(completeAtMs, appendedMs) > config['delete.retention.ms']
  }

  /** Why no batch can be stored now, or undefined if one can. */
  get hindrance(): string | undefined {
    if (!this.#partition.isLeader) return 'this broker no longer leads it'
    if (this.#partition.log.failed !== undefined) return 'its log directory here has failed'
    if (this.#context.isFull()) return 'its log directory here is full'
    if (this.#partition.hasEnoughInSync) return undefined
    return 'its in-sync replicas here are fewer than min.insync.replicas'
  }

  /**
   * Whether all but the last append is committed. Without waiting for that, the leader would run
   * ahead of its followers until they drop out of sync.
   */
  get isReplicated(): boolean {
    return this.highWatermark >= this.#awaitedOffset
  }

  /** The end of the log before the last append, or its present end if it was truncated since. */
  get #awaitedOffset(): number {
    return Math.min(this.#earlierEnd, this.endOffset)
  }

  /** Resolves when `isReplicated` may have become true. */
  whenReplicated(): Promise<unknown> {
    const committed = () => this.#partition.whenCommitted(this.#awaitedOffset)
    this.#replicating ??= succeeds(committed).finally(() => {
      this.#replicating = undefined
    })
    return this.#replicating
  }

  /** Appends what the source has sent for `fetchOffset`, unless that is outdated. */
  async append(fetchOffset: number, fetched: Fetched): Promise<Obstacle | undefined> {
    const budget = new TimeBudget(this.#context.clock)
    const batches = wholeBatches(fetched.records)
    let next = batches.next()
    if (!this.#isAt(fetchOffset)) return OUTDATED
    if (next.done && fetched.highWatermark > fetchOffset) return undefined
    const unbridged = this.#bridge(next.done ? fetchOffset : baseOffsetOf(next.value, 0))
    if (unbridged !== undefined || next.done) return unbridged
    this.#earlierEnd = this.endOffset
    for (; !next.done; next = batches.next()) {
      const obstacle = this.#appendBatch(next.value)
      if (obstacle !== undefined) return obstacle
      const lagging = this.#context.whenDisksKeepUp()
      if (lagging === undefined && !budget.isOver(next.value.length > LARGE_BYTES)) continue
      const { fetchOffset: reached } = this
      for (let wait = lagging; wait !== undefined; wait = this.#context.whenDisksKeepUp())
        await wait
      await budget.pause()
      if (!this.#isAt(reached)) return OUTDATED
    }
    return undefined
  }

  #isAt(fetchOffset: number): boolean {
    const partition = this.#partition
    const isCopying = partition.isLeader && partition.mirrored?.()?.state === 'copying'
    return isCopying && fetchOffset === this.fetchOffset
  }

  /**
   * Extends the log to the source's log start, with a batch that resets all producers. Without it,
   * the log end would stay behind, and transactions whose markers were skipped would stay open.
   */
  #bridge(nextOffset: number): Obstacle | undefined {
    const { log } = this.#partition
    const offset = Math.min(this.#skipsTo, nextOffset)
    if (offset <= log.logEndOffset) return undefined
    const reset = buildProducerReset(this.#context.now())
    stampOffset(reset, offset - 1, -1)
    return this.#store(reset)
  }

  #appendBatch(batch: Buffer): Obstacle | undefined {
    const baseOffset = baseOffsetOf(batch, 0)
    if (batch.length >= UP_TO_MAGIC_BYTES && magicOf(batch, 0) < MAGIC) {
      return { lasting: `the source has a format from before Kafka 0.11 at offset ${baseOffset}` }
    }
    if (batch.length < HEADER_BYTES) {
      return { passing: `the batch at offset ${baseOffset} is shorter than its header` }
    }
    if (lastOffsetOf(batch, 0) < this.endOffset) return undefined
    if (lastOffsetOf(batch, 0) > MAX_OFFSET || leaderEpochOf(batch, 0) > MAX_SOURCE_EPOCH) {
      return { lasting: `the batch at offset ${baseOffset} has too high an offset or epoch` }
    }
    if (baseOffset < this.endOffset) {
      return { lasting: `the source has other records than the copy from offset ${baseOffset} on` }
    }
    const obstacle = this.#store(batch)
    if (obstacle !== undefined) return obstacle
    this.#partition.producedBytes += batch.length
    this.#partition.producedRecords += lastOffsetOf(batch, 0) - baseOffset + 1
    this.lastTimestampMs = maxTimestampOf(batch, 0)
    return undefined
  }

  #store(batch: Buffer): Obstacle | undefined {
    const partition = this.#partition
    const { log, leaderEpoch } = partition
    const baseOffset = baseOffsetOf(batch, 0)
    if (partition.isComparing) return { passing: 'the replicas are comparing their logs' }
    log.forgetEmptyEpoch()
    try {
      // Followers can compare logs only if each batch has an epoch, and epochs never fall.
      const sourceEpoch = Math.max(leaderEpochOf(batch, 0), log.latestEpoch, this.#highestEpoch)
      if (sourceEpoch >= leaderEpoch) return { sourceEpoch }
      stampOffset(batch, baseOffset, sourceEpoch)
      const { errorCode, message } = log.append(batch, 'replication', leaderEpoch)
      if (errorCode !== ErrorCode.NONE) {
        return { passing: `the batch at offset ${baseOffset} cannot be stored: ${message}` }
      }
      partition.acceptedBytes += batch.length
      return undefined
    } finally {
      log.startEpoch(leaderEpoch)
    }
  }

  /** Deletes what the source has deleted, as far as it is committed here. Does not wait. */
  followStart(sourceStart: number): void {
    const { log, highWatermark } = this.#partition
    const offset = Math.min(sourceStart, highWatermark)
    if (offset <= log.logStartOffset || this.#isDeleting || !this.#isAt(this.fetchOffset)) return
    this.#isDeleting = true
    this.#highestEpoch = Math.max(this.#highestEpoch, this.lastEpoch)
    void succeeds(() => log.advanceLogStart(offset)).then(() => {
      this.#isDeleting = false
    })
  }

  /**
   * Continues at the start of the source's log, which is beyond the end of this one. The records
   * before it are deleted first, so that no consumer reads across the gap. Resolves to false if it
   * has to be tried again.
   */
  async skipTo(sourceStart: number): Promise<boolean> {
    const { endOffset, fetchOffset } = this
    if (!this.#isAt(fetchOffset)) return false
    this.#highestEpoch = Math.max(this.#highestEpoch, this.lastEpoch)
    const isDeleted = await succeeds(async () => {
      await this.#partition.whenCommitted(endOffset)
      if (this.#isAt(fetchOffset)) await this.#partition.log.advanceLogStart(endOffset)
    })
    if (!isDeleted || !this.#isAt(fetchOffset)) return false
    this.#skipsTo = sourceStart
    return true
  }

  /**
   * Prepares a partition whose mirror stops for the writes of clients: aborts the transactions of
   * the source, and forgets its producers. Resolves to true once that is committed. A later leader
   * may do it again.
   */
  async seal(): Promise<boolean> {
    const partition = this.#partition
    const { log, leaderEpoch, index } = partition
    const mirrored = partition.mirrored?.()
    const isDue = mirrored?.state === 'stopping' && !mirrored.confirmedPartitions.includes(index)
    if (!isDue || !partition.isLeader) return false
    if (this.#sealedEpoch !== leaderEpoch) {
      for (const batch of this.#sealingBatches()) {
        if (log.append(batch, 'coordinator', leaderEpoch).errorCode !== ErrorCode.NONE) return false
        partition.acceptedBytes += batch.length
      }
      this.#sealedEpoch = leaderEpoch
    }
    return succeeds(() => partition.whenCommitted(log.logEndOffset))
  }

  /** Returns abort markers for open transactions and a producer reset; none for a new log. */
  #sealingBatches(): Buffer[] {
    const nowMs = this.#context.now()
    const producers = this.#partition.log.producers()
    const aborts = producers
      .filter(({ transactionStartOffset }) => transactionStartOffset !== -1)
      .map(({ producerId, producerEpoch, coordinatorEpoch }) =>
        buildMarker({ producerId, producerEpoch, coordinatorEpoch, committed: false }, nowMs),
      )
    return this.endOffset === 0 ? [] : [...aborts, buildProducerReset(nowMs)]
  }
}

/** The highest offset that is copied. It leaves room below 2^53 for what clients write later. */
const MAX_OFFSET = 2 ** 52

/** After a batch of this size, the time budget of the event loop's turn is always checked. */
const LARGE_BYTES = 64 * 1024

/** Returns the first offsets from `fetchOffset` on that compaction has taken from these batches. */
export function firstGapIn(
  fetchOffset: number,
  { records }: Fetched,
): [number, number] | undefined {
  let offset = fetchOffset
  for (const batch of wholeBatches(records)) {
    if (batch.length < HEADER_BYTES) break
    const [base, next] = [baseOffsetOf(batch, 0), lastOffsetOf(batch, 0) + 1]
    if (base > offset) return [offset, base]
    const removed = next - base - recordCountOf(batch, 0)
    if (removed > 0) return [base, base + removed]
    offset = next
  }
  return undefined
}

/** Yields the complete batches of a fetch response, whose last batch Kafka may cut off. */
function* wholeBatches(chunks: readonly Buffer[] | null): Generator<Buffer, undefined> {
  for (const chunk of chunks ?? []) {
    for (let at = 0; chunk.length - at >= LENGTH_PREFIX_BYTES;) {
      const size = Math.max(sizeOf(chunk, at), LENGTH_PREFIX_BYTES)
      if (size > chunk.length - at) break
      yield chunk.subarray(at, at + size)
      at += size
    }
  }
}

/** Runs `work`. Resolves to false if the replica has lost its role, or its disk refuses. */
async function succeeds(work: () => Promise<void>): Promise<boolean> {
  try {
    await work()
    return true
  } catch (error) {
    if (error instanceof KafkaError || error instanceof DiskError) return false
    throw error
  }
}
