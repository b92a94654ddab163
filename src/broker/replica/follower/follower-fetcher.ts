import {
  ErrorCode,
  errorName,
  type FetchRequestDraft,
  type FetchResponse,
  type FetchResponsePartitionData,
  KafkaError,
} from '#protocol'
import { bigBuffers } from '../../../base/big-buffers.ts'
import { keyOfPartition } from '../../../base/partition-key.ts'
import { DiskError, NetworkError, type Timer } from '../../../env/env.ts'
import { othersTurn, within } from '../../../env/pause.ts'
import { ByteBudget } from '../../../env/scheduler.ts'
import {
  baseOffsetOf,
  HEADER_BYTES,
  isControl,
  lastOffsetOf,
  sizeOf,
} from '../../../records/batch.ts'
import { codecWork } from '../../../records/decompress.ts'
import type { Partition } from '../partition.ts'
import type { ReplicationThrottle } from '../replication-throttle.ts'
import { FollowedPartition, MAX_WAIT_MS } from './followed-partition.ts'
import { FollowerHealing, type HealingOptions } from './follower-healing.ts'
import { FollowerSession } from './follower-session.ts'
import { FollowerSyncs } from './follower-syncs.ts'
import { startOver, truncateToLeader } from './follower-truncation.ts'
import type { LeaderEndpoint } from './leader-endpoint.ts'

export interface FollowerFetcherOptions extends HealingOptions {
  readonly leader: LeaderEndpoint
  /** How long a fetch may wait for new records. */
  readonly fetchWaitMs: () => number
  /** The replication throttle, which all fetchers of this broker share. */
  readonly throttle: ReplicationThrottle
}

const FIRST_RETRY_MS = 20
/** Bytes that key indexes may decompress in one turn of the event loop, and for one partition. */
const CODEC_WORK_PER_TURN = 16 * 1024 * 1024
/** For this long after a partition is added, fetches wait only briefly, since more may follow. */
const GATHERING_MS = 500
const BRIEF_WAIT_MS = 50
/** A brief wait grows by this per partition, since the leader checks each one in every fetch. */
const BRIEF_WAIT_MS_PER_PARTITION = 0.05
/** The longest single wait for the replication throttle, whose rate may be raised meanwhile. */
const MAX_THROTTLE_MS = 1_000

/**
 * Copies partitions from one leader: it fetches, appends the batches unchanged, and fetches again
 * while they are synced. Each fetch says what is durable, which is all that the leader relies on. A
 * sync that ends while a fetch is in flight is reported behind it, on the same connection.
 *
 * One fetch is in flight at a time, in an incremental session (KIP-227). A partition that is added
 * while the fetch waits for records interrupts it, because after a failover nothing is committed
 * before the followers have fetched. This costs the session, and requests that name every
 * partition. So the fetches after it wait only briefly, in case more partitions follow.
 */
export class FollowerFetcher {
  readonly #options: FollowerFetcherOptions
  readonly #followed = new Map<string, FollowedPartition>()
  readonly #session = new FollowerSession(this.#followed)
  readonly #healing: FollowerHealing
  readonly #syncs: FollowerSyncs
  #retryMs = FIRST_RETRY_MS
  /** Fetches that have failed since the last one that was answered. */
  #failures = 0
  /** When the first fetch was sent that has no answer yet. */
  #askedAtMs: number | undefined
  #isFetching = false
  #interrupted = false
  #waitsBriefly = false
  #lastCameMs = Number.NEGATIVE_INFINITY
  #stopped = false
  #running = false
  #wake: (() => void) | undefined

  constructor(options: FollowerFetcherOptions) {
    this.#options = options
    this.#healing = new FollowerHealing(options)
    this.#syncs = new FollowerSyncs({
      clock: options.clock,
      maxBytes: () => options.config.get('replica.fetch.response.max.bytes'),
      synced: (followed) => this.#report(followed),
    })
  }

  get size(): number {
    return this.#followed.size
  }

  get leaderId(): number {
    return this.#options.leaderId
  }

  /** True if the leader has not answered for much longer than a fetch may wait. */
  get isUnanswered(): boolean {
    const { clock, fetchWaitMs } = this.#options
    return (
      this.#askedAtMs !== undefined && clock.monotonicMs() > this.#askedAtMs + 2 * fetchWaitMs()
    )
  }

  follow(partition: Partition): void {
    const key = keyOfPartition(partition.topicId, partition.index)
    const before = this.#followed.get(key)
    if (before?.partition === partition && before.isCurrent) return
    const followed = new FollowedPartition(partition)
    // The session keeps the partition, with another offset and epoch.
    this.#followed.set(key, followed)
    this.#lastCameMs = this.#options.clock.monotonicMs()
    this.#interrupt()
    this.#wake?.()
    if (!this.#running) void this.#run()
  }

  unfollow(partition: Partition): void {
    const key = keyOfPartition(partition.topicId, partition.index)
    const followed = this.#followed.get(key)
    if (followed?.partition !== partition) return
    this.#followed.delete(key)
    this.#session.forget(followed)
  }

  stop(): void {
    this.#stopped = true
    this.#followed.clear()
    this.#options.leader.close()
    this.#healing.stop()
    this.#wake?.()
  }

  #interrupt(): void {
    if (!this.#isFetching || this.#interrupted || this.#waitsBriefly) return
    const { clock, leader } = this.#options
    this.#interrupted = true
    clock.endOfTick(() => {
      if (this.#isFetching && this.#interrupted) leader.interrupt()
    })
  }

  /** Returns how long the leader may hold a fetch for which it has nothing to send, in ms. */
  #longestWaitMs(mayWait: boolean, msToNext: number): number {
    const { fetchWaitMs, clock } = this.#options
    if (!mayWait) {
      this.#waitsBriefly = true
      return this.#session.isRefused ? BRIEF_WAIT_MS : 0
    }
    const briefMs = Math.max(BRIEF_WAIT_MS, this.#followed.size * BRIEF_WAIT_MS_PER_PARTITION)
    const isGathering = clock.monotonicMs() - this.#lastCameMs < GATHERING_MS
    const longestMs = Math.min(fetchWaitMs(), msToNext)
    this.#waitsBriefly = isGathering || longestMs <= briefMs
    return Math.ceil(isGathering ? Math.min(longestMs, briefMs) : longestMs)
  }

  async #run(): Promise<void> {
    this.#running = true
    while (!this.#stopped && this.#followed.size > 0) {
      // With two readings of the clock, a partition could be neither due nor waited for.
      const nowMs = this.#options.clock.monotonicMs()
      const due = this.#due(nowMs)
      const msToNext = this.#msToNext(nowMs)
      if (due.length === 0) await this.#pause(msToNext)
      else await this.#fetch(this.#request(due, msToNext))
    }
    this.#running = false
  }

  #due(nowMs: number): FollowedPartition[] {
    const { config, throttle } = this.#options
    const laggingSinceMs = nowMs - config.get('replica.lag.time.max.ms')
    const due: FollowedPartition[] = []
    for (const [key, followed] of this.#followed) {
      const { partition } = followed
      if (!followed.isCurrent) {
        this.#followed.delete(key)
        this.#session.forget(followed)
        continue
      }
      if (!followed.isLost && followed.isBusy(nowMs, this.#session.mayFetchAhead)) {
        followed.resumeMs = Math.max(followed.resumeMs, nowMs + FIRST_RETRY_MS)
      }
      if (followed.mayBeThrottled(laggingSinceMs)) {
        const waitMs = Math.min(throttle.waitMs(partition), MAX_THROTTLE_MS)
        if (waitMs > 0) followed.resumeMs = Math.max(followed.resumeMs, nowMs + waitMs)
      }
      if (followed.resumeMs <= nowMs) due.push(followed)
      else this.#session.forget(followed)
    }
    return due
  }

  #msToNext(nowMs: number): number {
    let resumeMs = Number.POSITIVE_INFINITY
    for (const followed of this.#followed.values()) {
      if (followed.resumeMs > nowMs) resumeMs = Math.min(resumeMs, followed.resumeMs)
    }
    return resumeMs - nowMs
  }

  /** Waits until there is something to fetch. `delayMs` may be infinite. */
  #pause(delayMs: number): Promise<void> {
    const { clock } = this.#options
    return new Promise((resolve) => {
      let timer: Timer | undefined
      const wake = () => {
        this.#wake = undefined
        timer?.cancel()
        resolve()
      }
      if (this.#stopped) wake()
      else {
        this.#wake = wake
        // The delay is rounded up: clocks are inexact, and a wait for something that is almost due
        // would repeat many times.
        if (delayMs < Number.POSITIVE_INFINITY) timer = clock.after(Math.ceil(delayMs) + 1, wake)
      }
    })
  }

  async #fetch(request: FetchRequestDraft): Promise<void> {
    const { clock, leader, config } = this.#options
    this.#askedAtMs ??= clock.monotonicMs()
    this.#isFetching = true
    this.#interrupted = false
    let response: FetchResponse
    try {
      const timeoutMs = request.maxWaitMs + config.get('replica.socket.timeout.ms')
      response = await leader.fetch(request, timeoutMs)
    } catch (error) {
      this.#isFetching = false
      if (!(error instanceof NetworkError)) throw error
      // It is unknown whether the leader's session has seen this request.
      this.#session.reset()
      if (!this.#interrupted) await this.#backOff({ err: error })
      return
    }
    this.#isFetching = false
    this.#askedAtMs = undefined
    if (this.#stopped) return
    if (response.errorCode === ErrorCode.NONE) {
      this.#succeeded()
      this.#session.continue(response)
      await this.#accept(response)
      return
    }
    const wasFull = this.#session.isFull
    this.#session.reset()
    if (wasFull) await this.#backOff({ errorCode: response.errorCode })
  }

  #succeeded(): void {
    this.#retryMs = FIRST_RETRY_MS
    if (this.#failures === 0) return
    const { logger, leaderId } = this.#options
    logger.info({ leaderId, failures: this.#failures }, 'fetching from a leader works again')
    this.#failures = 0
  }

  async #backOff(reason: object): Promise<void> {
    const { clock, config, logger, leaderId } = this.#options
    if (this.#stopped) return
    const retryMs = Math.min(this.#retryMs, config.get('replica.fetch.backoff.ms'))
    this.#retryMs = 2 * retryMs
    const level = this.#failures++ === 0 ? 'warn' : 'debug'
    logger[level]({ ...reason, leaderId, retryMs }, 'fetching from a leader failed')
    const untilMs = clock.monotonicMs() + retryMs
    while (!this.#stopped && clock.monotonicMs() < untilMs) {
      await this.#pause(untilMs - clock.monotonicMs())
    }
  }

  #request(due: readonly FollowedPartition[], msToNext: number): FetchRequestDraft {
    const { config, brokerId, brokerEpoch } = this.#options
    const { mayWait, fields } = this.#session.next(due, config.get('replica.fetch.max.bytes'))
    return {
      replicaState: { replicaId: brokerId, replicaEpoch: brokerEpoch() },
      maxWaitMs: this.#longestWaitMs(mayWait, msToNext),
      minBytes: config.get('replica.fetch.min.bytes'),
      maxBytes: config.get('replica.fetch.response.max.bytes'),
      ...fields,
    }
  }

  /** Sends new durable offsets. Between two fetches, they go with the next one. */
  #report(synced: Iterable<FollowedPartition>): void {
    const { leader, brokerId, brokerEpoch } = this.#options
    const fields = this.#isFetching ? this.#session.nextReport(synced) : undefined
    if (fields !== undefined)
      leader.report({ replicaId: brokerId, replicaEpoch: brokerEpoch(), ...fields })
  }

  async #accept(response: FetchResponse): Promise<void> {
    const later: Promise<void>[] = []
    const budget = new ByteBudget(this.#options.clock.scheduler)
    let workEnd = codecWork() + CODEC_WORK_PER_TURN
    for (const { topicId, partitions } of response.responses) {
      for (const fetched of partitions) {
        const key = keyOfPartition(topicId, fetched.partitionIndex)
        // Catching up is bulk work, since no producer waits for it.
        const isInSync = this.#followed.get(key)?.partition.isElectable
        const scheduled = isInSync ? undefined : budget.take(fetched.records?.[0]?.length ?? 0)
        if (scheduled !== undefined) await scheduled
        if (codecWork() > workEnd) {
          await othersTurn(this.#options.clock)
          workEnd = codecWork() + CODEC_WORK_PER_TURN
        }
        if (this.#stopped) return
        const followed = this.#followed.get(key)
        // Skip answers to requests from before this partition's role changed.
        if (followed === undefined || followed.told === undefined || !followed.isCurrent) continue
        if (followed.isLost) {
          // Once the leader knows that this log has failed, it removes the replica from the ISR, so
          // that the replica neither delays commits nor gets elected.
          if (followed.isToldLost) this.unfollow(followed.partition)
          continue
        }
        const work = this.#acceptPartition(followed, fetched)
        if (work !== undefined) later.push(work)
      }
    }
    releaseFrame(response)
    if (later.length === 0) return this.#syncs.whenQuickSyncEnds()
    await within(this.#options.clock, MAX_WAIT_MS, Promise.all(later), () => undefined)
  }

  #acceptPartition(
    followed: FollowedPartition,
    fetched: FetchResponsePartitionData,
  ): Promise<void> | undefined {
    const { errorCode, divergingEpoch } = fetched
    followed.partition.leaderState.toldCleanedOffset = fetched.cleanedOffset
    if (followed.isToldLost) {
      void this.#healing.heal(followed, fetched).then(() => this.#wake?.())
      return undefined
    }
    if (errorCode === ErrorCode.OFFSET_OUT_OF_RANGE && fetched.logStartOffset >= 0) {
      followed.diverged(fetched.epochIds)
      return this.#change(followed, () =>
        startOver(this.#options, followed, fetched.logStartOffset),
      )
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
      followed.diverged(fetched.epochIds)
      return this.#change(followed, () => truncateToLeader(this.#options, followed, divergingEpoch))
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
    const { acceptedBytes } = followed.partition
    const changing = this.#appendBatches(followed, fetched)
    const sizeBytes = followed.partition.acceptedBytes - acceptedBytes
    const syncing = this.#syncs.appended(followed, sizeBytes, this.#session.mayFetchAhead)
    return changing ?? syncing
  }

  #appendBatches(
    followed: FollowedPartition,
    fetched: FetchResponsePartitionData,
  ): Promise<void> | undefined {
    const { partition } = followed
    const { records } = fetched
    this.#options.throttle.copied(partition, records)
    if (records?.[0]?.length) followed.adoptIds(fetched.epochIds)
    // Batches that exceed this budget for decompression are left, and fetched again.
    const workEnd = codecWork() + CODEC_WORK_PER_TURN
    for (const chunk of records ?? []) {
      for (let at = 0; at < chunk.length && codecWork() <= workEnd; ) {
        const size = Math.min(Math.max(sizeOf(chunk, at), 1), chunk.length - at)
        const batch = chunk.subarray(at, at + size)
        if (this.#beginsBefore(partition, batch)) {
          return this.#change(followed, () => this.#startInside(followed, fetched, batch))
        }
        // Markers may use the reserve, so that open transactions can end.
        if (followed.lacksRoom && !(size >= HEADER_BYTES && isControl(batch, 0))) {
          return this.#waitForRoom(followed, fetched, partition.log.logEndOffset)
        }
        const { errorCode, message } = partition.appendFetched(batch, followed.leaderEpoch)
        if (errorCode !== ErrorCode.NONE) {
          this.#postpone(followed, errorCode, message)
          return undefined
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
    const hasMoved = logStartOffset > partition.log.logStartOffset
    if (!hasMoved || logStartOffset > partition.highWatermark) return undefined
    return this.#change(followed, () => partition.log.advanceLogStart(logStartOffset))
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

  async #startInside(
    followed: FollowedPartition,
    fetched: FetchResponsePartitionData,
    batch: Buffer,
  ): Promise<void> {
    bigBuffers.retain(batch)
    try {
      await followed.partition.truncation.restartAt(baseOffsetOf(batch, 0))
      if (followed.isCurrent) await this.#append(followed, fetched)
    } finally {
      bigBuffers.release(batch)
    }
  }

  #postpone(followed: FollowedPartition, errorCode: number, reason?: string): void {
    const { clock, config, logger, events, leaderId } = this.#options
    const { topic, index: partition } = followed.partition
    followed.postpone(clock.monotonicMs(), config.get('replica.fetch.backoff.ms'))
    const fields = { topic, partition, leaderId, errorCode, reason }
    logger.debug(fields, 'a partition could not be fetched')
    if (isRetriable(errorCode)) return
    const cause = { leaderId, error: errorName(errorCode), reason }
    events.add('warn', followed.partition, cause, 'partitions could not be fetched')
  }

  // Bringing the log in line with the leader's.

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
      if (this.#stopped) return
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
      await partition.truncation.restartAt(offset, history)
      events.add('info', partition, { leaderId }, 'logs restarted behind their part in the bucket')
      followed.resumeMs = Number.NEGATIVE_INFINITY
    } catch (error) {
      if (!(error instanceof KafkaError || error instanceof DiskError)) throw error
      if (followed.isCurrent) this.#postpone(followed, moved, error.message)
    }
    this.#wake?.()
  }
}

/**
 * Gives back the memory of a response: the logs have copied the records, or hold references of
 * their own. All records of a response are parts of one frame, so one release is enough.
 */
function releaseFrame({ responses }: FetchResponse): void {
  for (const { partitions } of responses) {
    for (const { records } of partitions) {
      const [chunk] = records ?? []
      if (chunk === undefined) continue
      bigBuffers.release(chunk)
      return
    }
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
