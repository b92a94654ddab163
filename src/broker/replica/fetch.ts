import { type Chunk, ErrorCode, KafkaError } from '#protocol'
import { bigBuffers } from '../../base/big-buffers.ts'
import { type Clock, DiskError, type Timer } from '../../env/env.ts'
import { othersTurn } from '../../env/pause.ts'
import type { DecompressionLimits } from '../../records/codecs/codec.ts'
import { MessageSetWriter } from '../../records/message-set-writer.ts'
import type { AbortedTransaction, LogSlice, SendableSlice } from '../log/log.ts'
import type { FetchMemory } from './fetch-memory.ts'
import type { Partition } from './partition.ts'
import type { PartitionFetch } from './partition-fetch.ts'
import { HERE } from './read-replica.ts'
import type { FollowerIdentity } from './replication.ts'
import type { ReplicationThrottle } from './replication-throttle.ts'

/** Finds the partitions of a fetch, and holds what all fetches share. */
export interface PartitionDirectory {
  find(topic: string, byId: boolean, index: number): Partition | undefined
  /** Returns the reason why `find` returned undefined. */
  absence(topic: string, byId: boolean, index: number): ErrorCode
  /** Returns the broker from which a consumer in that rack should read, or `HERE`. */
  readReplicaFor(partition: Partition, fetchOffset: number, rackId: string): number
  readonly throttle: ReplicationThrottle
  readonly fetchMemory: FetchMemory
}

export interface FetchOptions {
  readonly maxWaitMs: number
  readonly minBytes: number
  readonly maxBytes: number
  readonly readCommitted: boolean
  /**
   * Set if a follower fetches. It reads the whole log, and its offsets acknowledge what it has
   * stored.
   */
  readonly follower?: FollowerIdentity | undefined
  /**
   * Rack that a consumer has named, or empty. Such a consumer may be sent to a follower, or have
   * been sent here (KIP-392).
   */
  readonly rackId: string
  /** Omit partitions without news (incremental fetch sessions, KIP-227). */
  readonly onlyNews: boolean
  /** Whether the connection can send records from the files of the log. */
  readonly sendsFiles: boolean
  /** Set for clients that do not know record batches. */
  readonly messages?: MessageFormat | undefined
}

/** How records are converted for old clients. */
export interface MessageFormat {
  readonly magic: 0 | 1
  /**
   * True for versions 0 to 2: a partition's records are cut at its byte limit, even if that is in
   * the middle of the first message. Otherwise the first message of the response is always
   * complete, and only complete ones follow it.
   */
  readonly cuts: boolean
  readonly limits: DecompressionLimits
}

/** The connection that a fetch came from. */
export interface FetchCaller {
  /** Calls `run` when the connection closes. Returns a function that cancels this. */
  onClose(run: () => void): () => void
}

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
  readonly divergingEpoch: EpochEndOffset | undefined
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
const TURN_BYTES = 1024 * 1024
/** The same for batches that must be converted, which costs more. Also the size of each read. */
const MESSAGES_TURN_BYTES = 128 * 1024
/**
 * What each partition with records counts in addition: finding and reading a few takes as long as
 * copying this much.
 */
const BYTES_PER_READ = 4 * 1024

/**
 * From here on, a response takes also small parts from files, so that a client that does not read
 * it costs little memory.
 */
const MUCH_BYTES = 1024 * 1024

/** Limit for one fetch while all of them together hold too much memory. */
const CROWDED_BYTES = 64 * 1024

const NO_RECORDS: readonly Chunk[] = []
const NONE_ABORTED: readonly AbortedTransaction[] = []

/**
 * One Fetch request. It reads in rounds until it has `minBytes`, has something to report, or
 * `maxWaitMs` has passed. Between rounds it is parked on all its partitions, with a single timer.
 * It is answered once.
 */
export class Fetch {
  readonly #directory: PartitionDirectory
  readonly #clock: Clock
  readonly #targets: readonly PartitionFetch[]
  readonly #options: FetchOptions
  #fetched: PartitionFetched[] = []
  #bytes = 0
  /**
   * What counts towards `minBytes`: the limit of a partition if it has more than fits, otherwise
   * what was read.
   */
  #availableBytes = 0
  #turnBytes = 0
  /** Bytes counted in the memory limit that all fetches share. */
  #heldBytes = 0
  /**
   * True if this round was cut short because all fetches together held too much memory: there may
   * be more to read.
   */
  #gaveWay = false
  /**
   * True if the client should get its response at once: there is an error, a diverging epoch or a
   * nearer broker to report.
   */
  #urgent = false
  #expired = false
  #parked = false
  /** A follower's offsets are recorded once per request, however many rounds it takes. */
  #isFirstRound = true
  /** Upper estimate of the bytes that another round would find, over all partitions. */
  #readyBytes = 0
  #timer: Timer | undefined
  #forgetCaller: (() => void) | undefined
  #resolve: ((fetched: PartitionFetched[] | undefined) => void) | undefined
  #reject: ((error: unknown) => void) | undefined

  constructor(
    directory: PartitionDirectory,
    clock: Clock,
    targets: readonly PartitionFetch[],
    options: FetchOptions,
  ) {
    this.#directory = directory
    this.#clock = clock
    this.#targets = targets
    this.#options = options
  }

  /** Resolves to undefined if the connection has closed. */
  run(caller: FetchCaller): PartitionFetched[] | Promise<PartitionFetched[] | undefined> {
    const reading = this.#round()
    if (reading === undefined && this.#isComplete()) {
      this.#giveBackMemory()
      const fetched = this.#response()
      this.#sent(fetched)
      return fetched
    }
    return new Promise((resolve, reject) => {
      this.#resolve = resolve
      this.#reject = reject
      this.#forgetCaller = caller.onClose(() => this.#abandon())
      this.#goOnAfter(reading)
    })
  }

  /**
   * Called for a parked fetch when the partition of `target` may have more to read or has changed
   * its role. Reports whether another round is worthwhile.
   */
  hasNews(target: PartitionFetch, partition: Partition): boolean {
    if (this.#refusal(target, partition) !== ErrorCode.NONE) return true
    if (this.#options.follower !== undefined && this.#hasNewBound(target, partition)) return true
    // If the broker recompresses batches, their stored size differs from the accepted one.
    const isCountable = partition.config['compression.type'] === 'producer'
    if (this.#options.minBytes <= 1 || !isCountable || target.isHeldUp) {
      return this.#readableUpTo(partition) > target.readUpTo
    }
    const ready = Math.min(
      target.maxBytes,
      target.readyBytes + partition.acceptedBytes - target.countedBytes,
    )
    target.countedBytes = partition.acceptedBytes
    if (ready > target.readyBytes) {
      this.#readyBytes += ready - target.readyBytes
      target.readyBytes = ready
    }
    return this.#readyBytes >= this.#options.minBytes
  }

  /** Starts another round if the fetch is still parked. */
  wake(): void {
    if (!this.#parked) return
    this.#unpark()
    this.#continue()
  }

  /** Ends the wait: the fetch is answered after one more round. */
  expire(): void {
    this.#expired = true
    this.wake()
  }

  #abandon(): void {
    this.#unpark()
    this.#finish(undefined)
  }

  #continue(): void {
    try {
      this.#goOnAfter(this.#round())
    } catch (error) {
      this.#fail(error)
    }
  }

  /** Ends the fetch if the round has completed it. Otherwise waits for another one. */
  #goOnAfter(round: Promise<void> | undefined): void {
    if (round !== undefined) {
      round.then(() => this.#goOnAfter(undefined)).catch((error) => this.#fail(error))
    } else if (this.#isComplete()) this.#finish(this.#response())
    else this.#park()
  }

  #isComplete(): boolean {
    return (
      this.#expired ||
      this.#urgent ||
      this.#availableBytes >= this.#options.minBytes ||
      (this.#gaveWay && this.#bytes > 0) ||
      this.#options.maxWaitMs <= 0 ||
      this.#targets.length === 0
    )
  }

  #finish(fetched: PartitionFetched[] | undefined): void {
    this.#timer?.cancel()
    this.#timer = undefined
    this.#forgetCaller?.()
    this.#forgetCaller = undefined
    this.#giveBackMemory()
    const resolve = this.#resolve
    this.#resolve = undefined
    if (fetched === undefined || resolve === undefined) this.#discard()
    else this.#sent(fetched)
    resolve?.(fetched)
  }

  /** Releases what was read and will not be sent. */
  #discard(): void {
    for (const response of this.#fetched) {
      bigBuffers.releaseAll(response.records)
      // If its list of aborted transactions is still being read and fails, they must not be
      // released again.
      response.records = NO_RECORDS
    }
    this.#fetched = []
    this.#giveBackMemory()
  }

  #read(bytes: number): void {
    this.#turnBytes += bytes
    this.#heldBytes += bytes
    this.#directory.fetchMemory.take(bytes)
  }

  /**
   * Called when the response is complete or discarded; either way it no longer counts as memory of
   * the fetches.
   */
  #giveBackMemory(): void {
    this.#directory.fetchMemory.release(this.#heldBytes)
    this.#heldBytes = 0
  }

  /**
   * Reports whether this fetch must make do with what it has, because all together hold too much
   * memory. Followers are exempt: they are few, and must keep up whatever clients fetch.
   */
  #mustGiveWay(): boolean {
    if (this.#options.follower !== undefined || !this.#directory.fetchMemory.isFull) return false
    this.#gaveWay = true
    return true
  }

  #fail(error: unknown): void {
    this.#timer?.cancel()
    this.#forgetCaller?.()
    this.#giveBackMemory()
    this.#resolve = undefined
    this.#reject?.(error)
  }

  #refusal({ currentLeaderEpoch }: PartitionFetch, partition: Partition): ErrorCode {
    const { follower, rackId } = this.#options
    if (follower === undefined) {
      return partition.refusal(currentLeaderEpoch, rackId === '' ? 'client' : 'near consumer')
    }
    const refusal = partition.refusal(currentLeaderEpoch, 'follower')
    return refusal === ErrorCode.NONE ? partition.refusalOf(follower) : refusal
  }

  /** Returns the exclusive upper bound of what may be read. */
  #readableUpTo(partition: Partition): number {
    const { follower, readCommitted } = this.#options
    return follower === undefined
      ? partition.readableUpTo(readCommitted)
      : partition.log.writtenOffset
  }

  /**
   * Reports whether the high watermark or the log start offset has changed, which followers learn
   * at once, not with the next record.
   */
  #hasNewBound(target: PartitionFetch, partition: Partition): boolean {
    return (
      this.#options.onlyNews &&
      (partition.highWatermark !== target.sentHighWatermark ||
        partition.log.logStartOffset !== target.sentLogStartOffset)
    )
  }

  #park(): void {
    this.#isFirstRound = false
    // The next round reads it again. Thousands of parked fetches must not hold any records.
    this.#discard()
    // The connection closed while a round was reading.
    if (this.#resolve === undefined) return
    for (const target of this.#targets) {
      if (this.#missedNews(target)) {
        this.#continue()
        return
      }
    }
    this.#parked = true
    this.#readyBytes = this.#bytes
    for (const target of this.#targets) {
      // A fetch session has one request at a time. If its client has sent another, it no longer
      // waits for the older one.
      if (target.waiter !== undefined) target.waiter.expire()
      target.waiter = this
      target.partition!.waiting.add(target)
    }
    this.#timer ??= this.#clock.after(this.#options.maxWaitMs, () => this.expire())
  }

  /** Reports whether the partition has changed while the round was waiting for the disk. */
  #missedNews(target: PartitionFetch): boolean {
    const partition = target.partition!
    return (
      this.#readableUpTo(partition) > target.readUpTo ||
      this.#refusal(target, partition) !== ErrorCode.NONE
    )
  }

  #unpark(): void {
    if (!this.#parked) return
    this.#parked = false
    for (const target of this.#targets) {
      target.waiter = undefined
      target.partition!.waiting.remove(target)
    }
  }

  #round(): Promise<void> | undefined {
    this.#bytes = 0
    this.#availableBytes = 0
    this.#turnBytes = 0
    this.#gaveWay = false
    this.#urgent = false
    return this.#readFrom(0)
  }

  #readFrom(first: number): Promise<void> | undefined {
    const targets = this.#targets
    for (let index = first; index < targets.length; index++) {
      const reading = this.#readPartition(targets[index]!)
      if (reading !== undefined) return reading.then(() => this.#readFrom(index + 1))
    }
    return undefined
  }

  #yield(): Promise<void> {
    this.#turnBytes = 0
    return othersTurn(this.#clock)
  }

  #readPartition(target: PartitionFetch): Promise<void> | undefined {
    const partition = this.#lookUp(target)
    if (partition === undefined) {
      this.#report(target, this.#directory.absence(target.topic, target.byId, target.index))
      return undefined
    }
    const refusal = this.#refusal(target, partition)
    if (refusal !== ErrorCode.NONE) {
      this.#report(target, refusal)
      return undefined
    }
    const { fetchOffset } = target
    const { follower, rackId } = this.#options
    if (
      follower !== undefined &&
      partition.yieldsTo(follower, fetchOffset, target.lastFetchedEpoch)
    ) {
      this.#report(target, ErrorCode.NOT_LEADER_OR_FOLLOWER)
      return undefined
    }
    if (this.#diverges(target, partition)) return undefined
    const { log } = partition
    // Before the range check, since an in-sync replica that asks for too low an offset has lost
    // records.
    if (follower !== undefined && this.#isFirstRound && fetchOffset <= log.logEndOffset) {
      partition.fetchedBy(follower, fetchOffset, target.logStartOffset)
    }
    if (fetchOffset < log.logStartOffset || fetchOffset > log.logEndOffset) {
      this.#reportOutOfRange(target, partition)
      return undefined
    }
    const elsewhere =
      rackId === '' ? HERE : this.#directory.readReplicaFor(partition, fetchOffset, rackId)
    if (elsewhere !== HERE) {
      this.#urgent = true
      const preferredReadReplica = elsewhere
      this.#fetched.push({ ...this.#respond(target, partition, undefined), preferredReadReplica })
      return undefined
    }
    return this.#readRecords(target, partition)
  }

  #lookUp(target: PartitionFetch): Partition | undefined {
    if (target.partition === undefined || target.partition.closed) {
      // An older request of the session may still be parked on the closed partition.
      target.waiter?.expire()
      target.partition = this.#directory.find(target.topic, target.byId, target.index)
    }
    return target.partition
  }

  /**
   * Reports whether the client's history differs from this log, or cannot be compared with it
   * (KIP-320), after adding that to the response.
   */
  #diverges(target: PartitionFetch, partition: Partition): boolean {
    if (target.lastFetchedEpoch < 0) return false
    const { epoch, endOffset } = partition.endOffsetForEpoch(target.lastFetchedEpoch)
    if (epoch === -1 || target.fetchOffset < partition.log.logStartOffset) {
      this.#reportOutOfRange(target, partition)
      return true
    }
    if (epoch === target.lastFetchedEpoch && endOffset >= target.fetchOffset) return false
    this.#urgent = true
    this.#fetched.push(this.#respond(target, partition, { epoch, endOffset }))
    return true
  }

  /**
   * Reports whether the throttle withholds records from a follower outside the ISR for the moment
   * (KIP-73).
   */
  #isHeldBack(partition: Partition): boolean {
    const { follower } = this.#options
    if (follower === undefined || partition.inSyncReplicas.includes(follower.brokerId)) return false
    return this.#directory.throttle.waitMs(partition) > 0
  }

  /** Counts what a follower gets against the throttle, and what consumers get for the metrics. */
  #sent(fetched: readonly PartitionFetched[]): void {
    const { follower } = this.#options
    for (const { target, records } of fetched) {
      const { partition } = target
      if (partition === undefined) continue
      if (follower !== undefined) {
        this.#directory.throttle.copied(partition, records)
        continue
      }
      partition.fetchRequests++
      for (const { length } of records) partition.consumedBytes += length
    }
  }

  #readRecords(target: PartitionFetch, partition: Partition): Promise<void> | undefined {
    const upTo = this.#readableUpTo(partition)
    target.readUpTo = upTo
    target.isHeldUp = this.#options.readCommitted && upTo < partition.highWatermark
    target.readyBytes = 0
    target.countedBytes = partition.committedBytes
    const { maxBytes, messages, sendsFiles } = this.#options
    const hasSome = target.fetchOffset < upTo
    const mostBytes = hasSome && this.#mustGiveWay() ? Math.min(maxBytes, CROWDED_BYTES) : maxBytes
    const isFull = this.#bytes >= mostBytes && this.#bytes > 0
    if (!hasSome || isFull || this.#isHeldBack(partition)) {
      this.#offer(target, partition)
      return undefined
    }
    if (this.#turnBytes >= TURN_BYTES) return this.#yield().then(() => this.#readPartition(target))
    this.#turnBytes += BYTES_PER_READ
    if (messages !== undefined) {
      // Not reduced when memory is short: a client that receives part of a message takes it for too
      // large.
      const setBytes = Math.max(Math.min(target.maxBytes, maxBytes - this.#bytes), 0)
      return this.#readMessages(target, partition, setBytes, messages)
    }
    const limit = Math.max(Math.min(target.maxBytes, mostBytes - this.#bytes), 0)
    const turnLimit = Math.min(limit, TURN_BYTES)
    try {
      const hasMuch = this.#heldBytes >= MUCH_BYTES || this.#directory.fetchMemory.isMuch
      const located = sendsFiles
        ? partition.log.locate(target.fetchOffset, limit, upTo, hasMuch)
        : undefined
      if (located !== undefined) return this.#accept(target, partition, located)
      const slice = partition.reads.read(target.fetchOffset, turnLimit, upTo, this.#bytes === 0)
      if (slice instanceof Promise || isCutShort(slice, limit, upTo)) {
        return this.#readOn(target, partition, limit, slice)
      }
      this.#read(slice.sizeBytes)
      return this.#accept(target, partition, slice)
    } catch (error) {
      this.#report(target, readFailure(error))
    }
    return undefined
  }

  /**
   * Continues a read that does not fit into this turn, because it waits for the disk or exceeds a
   * turn's limit.
   */
  async #readOn(
    target: PartitionFetch,
    partition: Partition,
    limit: number,
    first: LogSlice | Promise<LogSlice>,
  ): Promise<void> {
    const chunks: Buffer[] = []
    let sizeBytes = 0
    let nextOffset = target.fetchOffset
    const upTo = target.readUpTo
    try {
      let slice = await first
      for (;;) {
        chunks.push(...slice.chunks)
        sizeBytes += slice.sizeBytes
        this.#read(slice.sizeBytes)
        nextOffset = slice.nextOffset
        const left = limit - sizeBytes
        if (!isCutShort(slice, left + slice.sizeBytes, upTo)) break
        if (this.#turnBytes >= TURN_BYTES) await this.#yield()
        if (sizeBytes > 0 && this.#mustGiveWay()) break
        // An empty slice although there is space left: the next batch is larger than a turn's
        // limit.
        const nextLimit = slice.sizeBytes === 0 ? left : Math.min(left, TURN_BYTES)
        const isFirst = this.#bytes + sizeBytes === 0
        slice = await partition.reads.read(slice.nextOffset, nextLimit, upTo, isFirst)
        if (slice.sizeBytes === 0 && nextLimit === left) break
      }
    } catch (error) {
      const errorCode = readFailure(error)
      // What was read before the failure is good. The client gets the error when it fetches the
      // rest.
      if (sizeBytes === 0) {
        this.#report(target, errorCode)
        return
      }
    }
    await this.#accept(target, partition, { chunks, sizeBytes, nextOffset })
  }

  /**
   * Reads records and converts them for old clients. Markers cannot be converted and are skipped,
   * so that they do not count as something to answer with.
   */
  async #readMessages(
    target: PartitionFetch,
    partition: Partition,
    maxBytes: number,
    { magic, cuts, limits }: MessageFormat,
  ): Promise<void> {
    const { fetchOffset, readUpTo } = target
    const oversize = cuts ? 'cut' : this.#bytes === 0 ? 'whole' : 'left out'
    const set = new MessageSetWriter({ magic, maxBytes, fromOffset: fetchOffset, oversize, limits })
    let nextOffset = fetchOffset
    try {
      while (nextOffset < readUpTo && !set.isFull) {
        if (this.#turnBytes >= MESSAGES_TURN_BYTES) await this.#yield()
        if (set.sizeBytes > 0 && this.#mustGiveWay()) break
        const slice = await partition.reads.read(nextOffset, MESSAGES_TURN_BYTES, readUpTo, true)
        if (slice.sizeBytes === 0) break
        nextOffset = slice.nextOffset
        const { chunks } = slice
        this.#read(set.add(chunks.length === 1 ? chunks[0]! : Buffer.concat(chunks)))
        bigBuffers.releaseAll(chunks)
      }
    } catch (error) {
      const errorCode = readFailure(error)
      if (set.sizeBytes === 0) {
        this.#report(target, errorCode)
        return
      }
    }
    if (set.sizeBytes === 0 && !set.isFull) target.fetchOffset = nextOffset
    await this.#accept(target, partition, {
      chunks: set.finish(),
      sizeBytes: set.sizeBytes,
      nextOffset,
    })
  }

  #accept(
    target: PartitionFetch,
    partition: Partition,
    slice: SendableSlice,
  ): Promise<void> | undefined {
    const limit = Math.min(target.maxBytes, this.#options.maxBytes - this.#bytes)
    // The first batch is always returned. If there is none, compaction has removed the records up
    // to `readUpTo`.
    const hasMore = slice.nextOffset < target.readUpTo && this.#bytes + slice.sizeBytes > 0
    this.#availableBytes += hasMore ? Math.max(slice.sizeBytes, limit) : slice.sizeBytes
    if (slice.sizeBytes === 0) {
      this.#offer(target, partition)
      return undefined
    }
    this.#bytes += slice.sizeBytes
    target.readyBytes = slice.sizeBytes
    const response = this.#respond(target, partition, undefined)
    response.records = slice.chunks
    this.#fetched.push(response)
    if (!this.#options.readCommitted) return undefined
    const aborted = partition.log.abortedTransactions(target.fetchOffset, slice.nextOffset)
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
    } catch (error) {
      bigBuffers.releaseAll(response.records)
      response.records = NO_RECORDS
      response.errorCode = readFailure(error)
      this.#urgent = true
    }
  }

  /**
   * Adds a partition without records if its bounds have changed. Otherwise only a full response
   * includes it, in the end.
   */
  #offer(target: PartitionFetch, partition: Partition): void {
    const { follower, onlyNews } = this.#options
    const hasNewBound = this.#hasNewBound(target, partition)
    if (follower !== undefined && hasNewBound) this.#urgent = true
    // By the end, this broker may no longer be the leader from which a follower must learn the high
    // watermark.
    const isForFollower = follower !== undefined && !onlyNews
    if (hasNewBound || isForFollower)
      this.#fetched.push(this.#respond(target, partition, undefined))
  }

  /**
   * Returns the response, a full one with all partitions. Those without records are added only now,
   * since most rounds of a consumer of many partitions find nothing and end in waiting.
   */
  #response(): PartitionFetched[] {
    const fetched = this.#fetched
    if (this.#options.onlyNews || fetched.length === this.#targets.length) return fetched
    let next = 0
    return this.#targets.map((target) =>
      fetched[next]?.target === target
        ? fetched[next++]!
        : this.#respond(target, target.partition!, undefined),
    )
  }

  #respond(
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
      divergingEpoch,
      currentLeader: undefined,
      preferredReadReplica: HERE,
      abortedTransactions: this.#options.readCommitted ? NONE_ABORTED : null,
      records: NO_RECORDS,
    }
  }

  /**
   * Also tells a follower where this log starts. If this replica is a follower that lags, it may
   * have the offset soon.
   */
  #reportOutOfRange(target: PartitionFetch, partition: Partition): void {
    const { log, isLeader } = partition
    const isBehind = !isLeader && target.fetchOffset > log.logEndOffset
    if (isBehind) this.#report(target, ErrorCode.OFFSET_NOT_AVAILABLE)
    else if (this.#options.follower === undefined) {
      this.#report(target, ErrorCode.OFFSET_OUT_OF_RANGE)
    } else this.#report(target, ErrorCode.OFFSET_OUT_OF_RANGE, log.logStartOffset)
  }

  #report(target: PartitionFetch, errorCode: ErrorCode, logStartOffset = -1): void {
    this.#urgent = true
    const response = this.#respond(target, undefined, undefined)
    this.#fetched.push({ ...response, errorCode, logStartOffset })
  }
}

/**
 * Reports whether more records may follow within `limit`, because the slice was limited to one
 * turn.
 */
function isCutShort(slice: LogSlice, limit: number, upTo: number): boolean {
  return limit > TURN_BYTES && slice.sizeBytes < limit && slice.nextOffset < upTo
}

/** Returns the error code of a known failure. Anything else is a bug, and is thrown. */
function readFailure(error: unknown): ErrorCode {
  if (error instanceof KafkaError) return error.code
  if (error instanceof DiskError) return ErrorCode.KAFKA_STORAGE_ERROR
  throw error
}
