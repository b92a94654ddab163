import { ErrorCode, type FetchRequestDraft, type FetchResponse } from '#protocol'
import { bigBuffers } from '../../../base/big-buffers.ts'
import { keyOfPartition } from '../../../base/partition-key.ts'
import { NetworkError, type Timer } from '../../../env/env.ts'
import { othersTurn, within } from '../../../env/pause.ts'
import { ByteBudget } from '../../../env/scheduler.ts'
import { codecWork } from '../../../records/decompress.ts'
import type { Partition } from '../partition.ts'
import {
  CODEC_WORK_PER_TURN,
  FetchedPartitions,
  type FetchedPartitionsOptions,
} from './fetched-partitions.ts'
import { FollowedPartition, MAX_WAIT_MS } from './followed-partition.ts'
import { FollowerSession } from './follower-session.ts'
import { FollowerSyncs } from './follower-syncs.ts'
import type { LeaderEndpoint } from './leader-endpoint.ts'

export interface FollowerFetcherOptions extends FetchedPartitionsOptions {
  readonly leader: LeaderEndpoint
  /** How long a fetch may wait for new records. */
  readonly fetchWaitMs: () => number
  readonly onFetched?: () => void
}

const FIRST_RETRY_MS = 20
/** For this long after a partition is added, fetches wait only briefly, since more may follow. */
const GATHERING_MS = 500
const BRIEF_WAIT_MS = 50
/** A brief wait grows by this per active partition, since the leader looks at each in every fetch. */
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
  /** The followed partitions that are not idle; see `docs/internals/fetch-sessions.md`. */
  readonly #active = new Set<FollowedPartition>()
  readonly #session = new FollowerSession(this.#followed, this.#active)
  readonly #fetched: FetchedPartitions
  readonly #syncs: FollowerSyncs
  #retryMs = FIRST_RETRY_MS
  /** Fetches that have failed since the last one that was answered. */
  #failures = 0
  /** Since when a fetch has been waiting without a byte from the leader. */
  #askedAtMs: number | undefined
  /** When the leader last answered a fetch. */
  answeredAtMs = Number.NEGATIVE_INFINITY
  #isFetching = false
  #interrupted = false
  #waitsBriefly = false
  #lastCameMs = Number.NEGATIVE_INFINITY
  #stopped = false
  #running = false
  #wake: (() => void) | undefined

  constructor(options: FollowerFetcherOptions) {
    this.#options = options
    this.#syncs = new FollowerSyncs({
      clock: options.clock,
      maxBytes: () => options.config.memory.bufferBytes('replica.fetch.response.max.bytes'),
      synced: (followed) => this.#report(followed),
    })
    this.#fetched = new FetchedPartitions(options, {
      syncs: this.#syncs,
      mayFetchAhead: () => this.#session.mayFetchAhead,
      wake: () => this.#wake?.(),
    })
  }

  get followed(): Iterable<FollowedPartition> {
    return this.#followed.values()
  }

  get active(): Iterable<FollowedPartition> {
    return this.#active
  }

  get size(): number {
    return this.#followed.size
  }

  get leaderId(): number {
    return this.#options.leaderId
  }

  /** True if the leader has sent no byte for much longer than a fetch may wait. */
  get isUnanswered(): boolean {
    const { clock, fetchWaitMs } = this.#options
    return (
      this.#askedAtMs !== undefined && clock.monotonicMs() > this.#askedAtMs + 2 * fetchWaitMs()
    )
  }

  /** Reports whether the leader still answers the fetches for the partition. */
  isServed({ topicId, index }: Partition): boolean {
    const followed = this.#followed.get(keyOfPartition(topicId, index))
    return followed?.isRefused === false && !followed.isToldLost && this.#failures === 0
  }

  follow(partition: Partition): void {
    const key = keyOfPartition(partition.topicId, partition.index)
    const before = this.#followed.get(key)
    if (before?.partition === partition && before.isCurrent) return
    before?.end()
    const followed = new FollowedPartition(partition, this.#active)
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
    if (followed?.partition === partition) this.#remove(followed)
  }

  #remove(followed: FollowedPartition): void {
    const { topicId, index } = followed.partition
    this.#followed.delete(keyOfPartition(topicId, index))
    followed.end()
    this.#session.forget(followed)
  }

  stop(): void {
    this.#stopped = true
    for (const followed of this.#followed.values()) followed.end()
    this.#followed.clear()
    this.#options.leader.close()
    this.#fetched.stop()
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
    const briefMs = Math.max(BRIEF_WAIT_MS, this.#active.size * BRIEF_WAIT_MS_PER_PARTITION)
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
      const hasIdle = this.#active.size < this.#followed.size
      if (due.length === 0 && !hasIdle) await this.#pause(msToNext)
      else await this.#fetch(this.#request(due, msToNext))
    }
    this.#running = false
  }

  #due(nowMs: number): FollowedPartition[] {
    const { config, throttle } = this.#options
    const laggingSinceMs = nowMs - config.get('replica.lag.time.max.ms')
    const due: FollowedPartition[] = []
    for (const followed of this.#active) {
      const { partition } = followed
      if (!followed.isCurrent) {
        this.#remove(followed)
        continue
      }
      if (!followed.isLost && followed.isBusy(nowMs, this.#session.mayFetchAhead)) {
        followed.resumeMs = Math.max(followed.resumeMs, nowMs + FIRST_RETRY_MS)
      }
      if (followed.mayBeThrottled(laggingSinceMs)) {
        const waitMs = Math.min(throttle.waitMs(partition), MAX_THROTTLE_MS)
        if (waitMs > 0) followed.resumeMs = Math.max(followed.resumeMs, nowMs + waitMs)
      }
      if (followed.resumeMs > nowMs) this.#session.forget(followed)
      else if (this.#session.isFull || !followed.idleIfQuiet()) due.push(followed)
    }
    return due
  }

  #msToNext(nowMs: number): number {
    let resumeMs = Number.POSITIVE_INFINITY
    for (const followed of this.#active) {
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
      response = await leader.fetch(request, timeoutMs, this.#receiving)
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
    this.answeredAtMs = clock.monotonicMs()
    if (this.#stopped) return
    if (response.errorCode === ErrorCode.NONE) {
      this.#succeeded()
      this.#session.continue(response)
      await this.#accept(response)
      this.#options.onFetched?.()
      return
    }
    const wasFull = this.#session.isFull
    this.#session.reset()
    if (wasFull) await this.#backOff({ errorCode: response.errorCode })
  }

  readonly #receiving = (): void => {
    this.#askedAtMs = this.#options.clock.monotonicMs()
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
      maxBytes: config.memory.bufferBytes('replica.fetch.response.max.bytes'),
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
        followed.activate()
        if (followed.isLost) {
          // Once the leader knows that this log has failed, it removes the replica from the ISR, so
          // that the replica neither delays commits nor gets elected.
          if (followed.isToldLost) this.unfollow(followed.partition)
          continue
        }
        const work = this.#fetched.accept(followed, fetched)
        if (work !== undefined) later.push(work)
      }
    }
    releaseFrame(response)
    if (later.length === 0) return this.#syncs.whenQuickSyncEnds()
    await within(this.#options.clock, MAX_WAIT_MS, Promise.all(later), () => undefined)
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
