import type { BrokerConfig } from '../../../config/broker-config.ts'
import type { Clock, Logger } from '../../../env/env.ts'
import { javaHash } from '../../coordinator/java-hash.ts'
import type { Partition } from '../partition.ts'
import type { PartitionEvents } from '../partition-events.ts'
import { ReplicationThrottle } from '../replication-throttle.ts'
import { FollowerFetcher } from './follower-fetcher.ts'
import type { ConnectToLeader } from './leader-endpoint.ts'

export interface FollowerFetchersOptions {
  readonly clock: Clock
  readonly logger: Logger
  readonly events: PartitionEvents
  readonly config: BrokerConfig
  readonly connect: ConnectToLeader
  readonly brokerId: number
  readonly brokerEpoch: () => number
  readonly fetchWaitMs: () => number
}

export interface FollowerLag {
  readonly partition: Partition
  readonly lag: number
}

/** The cap on `num.replica.fetchers`. Kafka has none, but more make nothing faster. */
const MAX_FETCHERS = 64
const PROGRESS_MS = 10_000

/**
 * Fetches everything this broker follows, with up to `num.replica.fetchers` fetchers per leader,
 * each with its own connection. A change of that number applies to partitions that get a new
 * leader.
 */
export class FollowerFetchers {
  readonly #options: FollowerFetchersOptions
  readonly #fetchers = new Map<string, FollowerFetcher>()
  readonly #fetcherOf = new Map<Partition, string>()
  readonly #throttle: ReplicationThrottle
  #reportedMs: number

  constructor(options: FollowerFetchersOptions) {
    this.#options = options
    this.#reportedMs = options.clock.monotonicMs()
    this.#throttle = new ReplicationThrottle('follower', options)
  }

  get silentLeaders(): number[] {
    const byLeader = Map.groupBy([...this.#fetchers.values()], ({ leaderId }) => leaderId)
    return [...byLeader].flatMap(([id, all]) => (all.every((each) => each.isUnanswered) ? id : []))
  }

  /** Logs from time to time how much the replicas outside the ISR still lack. */
  #reportProgress(): void {
    const { clock, logger } = this.#options
    if (clock.monotonicMs() < this.#reportedMs + PROGRESS_MS) return
    this.#reportedMs = clock.monotonicMs()
    const lags = [...this.#fetchers.values()].flatMap(({ active }) =>
      [...active].flatMap(({ partition, lag }) => (lag && !partition.isElectable ? lag : [])),
    )
    if (lags.length === 0) return
    const recordsLeft = lags.reduce((sum, lag) => sum + lag, 0)
    logger.info({ partitions: lags.length, recordsLeft }, 'catching up with the leaders')
  }

  /** Returns the lag of each partition whose leader has answered in this epoch. */
  lags(): FollowerLag[] {
    return [...this.#fetchers.values()].flatMap(({ followed }) =>
      [...followed].flatMap(({ partition, lag }) => (lag === undefined ? [] : { partition, lag })),
    )
  }

  /** Returns the time of the leader's last answer, if it still serves the partition. */
  servedAtMs(partition: Partition): number | undefined {
    const fetcher = this.#fetchers.get(this.#fetcherOf.get(partition) ?? '')
    return fetcher?.isServed(partition) ? fetcher.answeredAtMs : undefined
  }

  /** Fetches the partition from its current leader from now on. */
  follow(partition: Partition): void {
    const key = this.#keyFor(partition)
    if (this.#fetcherOf.get(partition) !== key) this.unfollow(partition)
    let fetcher = this.#fetchers.get(key)
    if (fetcher === undefined) {
      const { leaderId } = partition
      const throttle = this.#throttle
      const leader = this.#options.connect(leaderId)
      const onFetched = () => this.#reportProgress()
      fetcher = new FollowerFetcher({ ...this.#options, throttle, leader, leaderId, onFetched })
      this.#fetchers.set(key, fetcher)
    }
    this.#fetcherOf.set(partition, key)
    fetcher.follow(partition)
  }

  unfollow(partition: Partition): void {
    const key = this.#fetcherOf.get(partition)
    if (key === undefined) return
    this.#fetcherOf.delete(partition)
    const fetcher = this.#fetchers.get(key)
    fetcher?.unfollow(partition)
    if (fetcher?.size !== 0) return
    fetcher.stop()
    this.#fetchers.delete(key)
  }

  stop(): void {
    for (const fetcher of this.#fetchers.values()) fetcher.stop()
    this.#fetchers.clear()
    this.#fetcherOf.clear()
  }

  #keyFor({ leaderId, topicId, index }: Partition): string {
    const count = Math.min(this.#options.config.get('num.replica.fetchers'), MAX_FETCHERS)
    return `${leaderId}:${((javaHash(topicId) >>> 0) + index) % count}`
  }
}
