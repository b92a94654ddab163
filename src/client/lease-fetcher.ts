import { type controlWire, ErrorCode } from '#protocol'
import { Backoff } from '../base/backoff.ts'
import type { Timer } from '../env/env.ts'
import { BrokerError, errorOfLeader, hasCode } from './broker-error.ts'
import type { KafkaClient } from './kafka-client.ts'
import { type LeaseRoutes, leaseRoutes, sendToLeader } from './lease-requests.ts'
import { ShareMember } from './share-member.ts'

export type LeasedPartition = controlWire.control.LeasedPartition.$Properties

/** What a caller in a broker's process knows. It lets an idle fetcher send few requests. */
export interface LocalKnowledge {
  /** Returns an object that is replaced with each change of the topic. */
  readonly topicVersion: () => object | undefined
  /** The shortest session timeout that a share group can have. */
  readonly sessionTimeoutMs: number
}

export interface LeaseFetcherOptions {
  readonly local: LocalKnowledge | undefined
  readonly groupId: string
  readonly topic: string
  readonly startAt: 'earliest' | 'latest' | undefined
  readonly isOrderedByKey: boolean
  readonly leaseMs: number
  readonly wanted: () => number
  readonly onLeased: (partition: LeasedPartition) => void
  /** Called when the group has start offsets in all partitions, or the topic does not exist. */
  readonly onReady: () => void
  readonly onError: (error: Error) => void
}

const WAIT_MS = 1_000
/** With `local`, each empty response makes the next request wait longer, up to this limit. */
const MAX_WAIT_MS = 60_000
const WAIT_GROWTH = 8
const SESSION_PER_HEARTBEAT = 0.8
const STEP_MS = 4_000

/**
 * Keeps a request for leases waiting at each leader of a topic while records are wanted. The
 * fetcher joins the share group so that the coordinator keeps a state for each partition, but it
 * reads all partitions regardless of its assignment.
 */
export class LeaseFetcher {
  readonly #client: KafkaClient
  readonly #polls: KafkaClient
  readonly #options: LeaseFetcherOptions
  #member: ShareMember | undefined
  #routes: LeaseRoutes | undefined
  #beating: Promise<void> | undefined
  #isRouting = false
  /** Partitions whose leader has the group's state. */
  readonly #prepared = new Set<number>()
  /** Failed partitions, which are skipped until the next lookup so as not to hold up the others. */
  readonly #failed = new Set<number>()
  readonly #busy = new Set<number>()
  #waitMs = WAIT_MS
  /** The result of `topicVersion` when the leaders were last looked up. */
  #routedVersion: object | undefined
  /**
   * The topic's id and partition count at the first lookup. Partitions that appear later have only
   * newer records, and are read from their start.
   */
  #first: { readonly topicId: string; readonly count: number } | undefined
  #retry: Timer | undefined
  readonly #backoff = new Backoff({ firstMs: 50, longestMs: 2_000 })
  #isClosed = false

  constructor(client: KafkaClient, options: LeaseFetcherOptions) {
    this.#client = client.fork()
    this.#polls = client.fork()
    this.#options = options
  }

  /** Sends the requests that are due. Call it at first, and whenever more records are wanted. */
  fetch(): void {
    const routes = this.#routes
    if (this.#isClosed) return
    if (routes === undefined) {
      if (this.#retry === undefined) void this.#route()
      return
    }
    const usable = [...routes.leaders.keys()].filter((partition) => !this.#failed.has(partition))
    for (const [leader, led] of Map.groupBy(usable, (partition) => routes.leaders.get(partition))) {
      if (leader === undefined || this.#busy.has(leader)) continue
      const unprepared = led.filter((partition) => !this.#prepared.has(partition))
      const wanted = this.#options.wanted()
      if (unprepared.length > 0) void this.#poll(routes, leader, unprepared, 0)
      else if (wanted > 0) void this.#poll(routes, leader, this.#inTurn(led), wanted)
    }
  }

  /** Finds new partitions, and leaders that have replaced silent ones. */
  followTopic(): void {
    const { local } = this.#options
    if (local === undefined || local.topicVersion() !== this.#routedVersion) void this.#route()
  }

  /** Stops fetching. The broker takes back any records that a waiting request acquires. */
  stop(): void {
    this.#isClosed = true
    this.#retry?.cancel()
    this.#polls.close()
  }

  /** Leaves the group. Never rejects, since the coordinator removes a member that could not. */
  async leave(): Promise<void> {
    await Promise.allSettled([this.#member?.leave()])
  }

  close(): void {
    this.#client.close()
  }

  /**
   * Shortens a long wait so that it ends with the waits of other fetchers, at a multiple of
   * `STEP_MS`. Requests that are sent together cost far less.
   */
  #inStep(waitMs: number): number {
    const endMs = this.#client.world.clock.monotonicMs() + waitMs
    return waitMs <= STEP_MS ? waitMs : Math.ceil(waitMs - (endMs % STEP_MS))
  }

  /** Rotates the list at random, so that a busy partition does not starve the others. */
  #inTurn(partitions: readonly number[]): number[] {
    const first = this.#client.world.random.below(partitions.length)
    return [...partitions.slice(first), ...partitions.slice(0, first)]
  }

  async #route(): Promise<void> {
    if (this.#isRouting || this.#isClosed) return
    this.#isRouting = true
    this.#routedVersion = this.#options.local?.topicVersion()
    try {
      const routes = await leaseRoutes(this.#client, this.#options.topic)
      const { topicId, leaders } = routes
      this.#first ??= { topicId, count: leaders.size }
      if (topicId !== this.#routes?.topicId) this.#prepared.clear()
      const isNew = topicId !== this.#routes?.topicId || leaders.size !== this.#routes.leaders.size
      if (isNew) await this.#beat()
      this.#routes = routes
      this.#failed.clear()
      this.#interrupt(routes)
    } catch (error) {
      if (hasCode(error, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)) {
        this.#first ??= { topicId: '', count: 0 }
        this.#options.onReady()
      }
      this.#retryAfter(error)
    }
    this.#isRouting = false
    this.fetch()
  }

  /**
   * Makes the leaders answer the waiting requests, since such a request may lack a new partition,
   * or its leader may have restarted.
   */
  #interrupt(routes: LeaseRoutes): void {
    const { groupId, local } = this.#options
    if (local === undefined) return
    const subscription = { groupId, interrupt: {} }
    for (const leader of this.#busy) {
      // If this fails, so does the request on the same connection.
      void Promise.allSettled([sendToLeader(this.#polls, routes, leader, { subscription })])
    }
  }

  /** Sends a heartbeat, to join the group or to report new partitions. Never rejects. */
  #beat(): Promise<void> | undefined {
    if (this.#isClosed) return undefined
    this.#member ??= this.#newMember()
    this.#beating ??= this.#member.refresh().then(() => {
      this.#beating = undefined
    })
    return this.#beating
  }

  #newMember(): ShareMember {
    const { groupId, topic, local } = this.#options
    const member = new ShareMember(this.#client, {
      groupId,
      topics: [topic],
      minHeartbeatMs: local && (() => this.#inStep(local.sessionTimeoutMs * SESSION_PER_HEARTBEAT)),
      onAssignment: () => this.followTopic(),
      onFailure: (error) => {
        if (this.#member === member) this.#member = undefined
        void Promise.allSettled([member.leave()])
        this.#retryAfter(error)
      },
    })
    return member
  }

  async #poll(
    routes: LeaseRoutes,
    leader: number,
    all: readonly number[],
    maxRecords: number,
  ): Promise<void> {
    const { groupId, topic, isOrderedByKey: orderByKey, leaseMs } = this.#options
    const isLater = (partition: number) =>
      routes.topicId !== this.#first?.topicId || partition >= this.#first.count
    // A request has one `startAt`, so partitions added later go in a separate one, from 'earliest'.
    const startsLater = maxRecords > 0 || all.every(isLater)
    const partitions = all.filter((partition) => startsLater || !isLater(partition))
    const startAt = startsLater ? 'earliest' : (this.#options.startAt ?? '')
    const limits = { maxRecords, maxWaitMs: this.#inStep(this.#waitMs), leaseMs }
    const acquireLeases = { groupId, topic, partitions, startAt, orderByKey, ...limits }
    this.#busy.add(leader)
    try {
      const response = await sendToLeader(this.#polls, routes, leader, { acquireLeases })
      if (routes.topicId === this.#routes?.topicId) {
        for (const partition of partitions) this.#prepared.add(partition)
      }
      const answered = response.acquireLeases?.partitions ?? []
      const isIdle = this.#options.local !== undefined && maxRecords > 0 && answered.length === 0
      this.#waitMs = isIdle ? Math.min(MAX_WAIT_MS, this.#waitMs * WAIT_GROWTH) : WAIT_MS
      for (const leased of answered) {
        const { partitionIndex, errorCode, errorMessage } = leased
        if (errorCode) this.#fail([partitionIndex ?? 0], errorOfLeader(errorCode, errorMessage))
        else this.#options.onLeased(leased)
      }
      if (this.#prepared.size === routes.leaders.size) {
        this.#backoff.reset()
        this.#options.onReady()
      }
    } catch (error) {
      this.#fail(partitions, error)
    }
    this.#busy.delete(leader)
    this.fetch()
  }

  #fail(partitions: readonly number[], error: unknown): void {
    for (const partition of partitions) {
      this.#failed.add(partition)
      this.#prepared.delete(partition)
    }
    this.#retryAfter(error)
  }

  #retryAfter(error: unknown): void {
    if (this.#isClosed || this.#retry !== undefined) return
    const persists = this.#backoff.isLongest
    this.#retry = this.#client.world.clock.after(this.#backoff.next(), () => {
      this.#retry = undefined
      if (this.#routes !== undefined) void this.#beat()
      void this.#route()
    })
    // Temporary errors are reported only if they persist: at first, a leader is usually moving.
    const isRetriable = error instanceof BrokerError && error.isRetriable
    if (error instanceof Error && (!isRetriable || persists)) {
      this.#options.onError(error)
    }
  }
}
