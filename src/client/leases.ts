import { ErrorCode, LEASE_SETTLEMENTS } from '#protocol'
import { endOfTurn, pause } from '../env/pause.ts'
import { type BrokerError, errorOfLeader, hasCode } from './broker-error.ts'
import type { KafkaClient } from './kafka-client.ts'
import { type LeaseRoutes, leaseRoutes, sendToLeader } from './lease-requests.ts'

export type Settlement =
  /** Only asks whether the lease is running. */
  | { readonly type: 'check' }
  | { readonly type: 'accept' }
  /** The record is never delivered again, and goes to the group's dead letter topic, if any. */
  | { readonly type: 'reject' }
  /**
   * An attempt has failed. The record is delivered again at `notBeforeMs`, a time since 1970, or by
   * default after the group's backoff.
   */
  | { readonly type: 'release'; readonly notBeforeMs?: number | undefined }
  /**
   * Like `release`, for a record that was not tried: the attempt does not count. If the record has
   * had no attempt yet, a new leader does not learn of `notBeforeMs`.
   */
  | { readonly type: 'return'; readonly notBeforeMs?: number | undefined }
  /** Sets the lease to end `durationMs` from now, by the machine's clock, and within 12 hours. */
  | { readonly type: 'extend'; readonly durationMs: number }

/** One delivery of a record. */
export interface Lease {
  readonly partition: number
  readonly offset: number
  readonly deliveryCount: number
  readonly leaseEpoch: number
}

export function leaseIdOf({ partition, offset, deliveryCount, leaseEpoch }: Lease): string {
  return `${partition}-${offset}-${deliveryCount}-${leaseEpoch}`
}

function leaseOf(leaseId: string): Lease | undefined {
  if (!/^\d{1,9}-\d{1,15}-\d{1,9}-\d{1,10}$/.test(leaseId)) return undefined
  const [partition = 0, offset = 0, deliveryCount = 0, leaseEpoch = 0] = leaseId
    .split('-')
    .map(Number)
  return { partition, offset, deliveryCount, leaseEpoch }
}

interface Pending {
  readonly lease: Lease
  readonly settlement: Settlement
  readonly settled: (isApplied: boolean) => void
  readonly failed: (error: unknown) => void
}

/** The most topics whose leaders are cached. */
const MAX_TOPICS = 1_000
/**
 * Leaders are looked up again after this time, since a request to a silent former leader would fail
 * only after the leases of its successor have ended.
 */
const ROUTES_MS = 1_000
/**
 * While this many requests are in flight, settlements are collected for `BUSY_PAUSE_MS`. A broker
 * works on 64 requests of a connection, and leases would expire while further requests queue.
 */
const BUSY_REQUESTS = 8
const BUSY_PAUSE_MS = 20
const MAX_INT32 = 2 ** 31 - 1

/**
 * Settles leases, whichever node has acquired them. The settlements of one turn of the event loop
 * share a request to each leader. The client needs the rights of a node.
 */
export class Leases {
  readonly #client: KafkaClient
  readonly #routes = new Map<string, { untilMs: number; routes: Promise<LeaseRoutes> }>()
  /** The settlements that are not sent yet, by group and topic. */
  #pending = new Map<string, Map<string, Pending[]>>()
  #requestCount = 0

  constructor(client: KafkaClient) {
    this.#client = client.fork()
  }

  /**
   * Resolves to true when the settlement is stored. Resolves to false if the id is not that of a
   * running lease; the record is then done, or is delivered again. Rejects with `BrokerError` or
   * `NetworkError` if the leader cannot be reached.
   */
  settle(
    groupId: string,
    topic: string,
    id: string | Lease,
    settlement: Settlement,
  ): Promise<boolean> {
    const lease = typeof id === 'string' ? leaseOf(id) : id
    if (lease === undefined) return Promise.resolve(false)
    if (this.#pending.size === 0) void this.#sendPending()
    const ofGroup = this.#pending.getOrInsertComputed(groupId, () => new Map<string, Pending[]>())
    return new Promise((settled, failed) => {
      ofGroup.getOrInsertComputed(topic, () => []).push({ lease, settlement, settled, failed })
    })
  }

  close(): void {
    this.#client.close()
  }

  async #sendPending(): Promise<void> {
    const { clock } = this.#client.world
    await (this.#requestCount < BUSY_REQUESTS ? endOfTurn(clock) : pause(clock, BUSY_PAUSE_MS))
    const taken = this.#pending
    this.#pending = new Map()
    for (const [groupId, topics] of taken) {
      for (const [topic, pending] of topics) void this.#send(groupId, topic, pending)
    }
  }

  /** Sends settlements to all leaders in parallel, so none holds up the others. Never rejects. */
  async #send(groupId: string, topic: string, pending: readonly Pending[]): Promise<void> {
    const left = Map.groupBy(pending, ({ lease }) => lease.partition)
    const attempt = async () => {
      const routes = await this.#routesOf(topic, [...left.keys()])
      const byLeader = Map.groupBy([...left.keys()], (partition) => routes.leaders.get(partition))
      const outcomes = await Promise.allSettled(
        [...byLeader].map(async ([leader, partitions]) => {
          if (leader !== undefined) return this.#sendTo(leader, routes, groupId, partitions, left)
          for (const partition of partitions) finish(left, partition, [])
        }),
      )
      const failure = outcomes.find((outcome) => outcome.status === 'rejected')
      if (failure === undefined) return
      this.#routes.delete(topic)
      throw failure.reason
    }
    this.#requestCount++
    await this.#client.withRetries(attempt).catch((error: unknown) => {
      const isGone = hasCode(error, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
      for (const { settled, failed } of [...left.values()].flat()) {
        if (isGone) settled(false)
        else failed(error)
      }
    })
    this.#requestCount--
  }

  async #routesOf(topic: string, partitions: readonly number[]): Promise<LeaseRoutes> {
    const routes = await this.#recentRoutes(topic)
    if (partitions.every((each) => routes.leaders.has(each))) return routes
    this.#routes.delete(topic)
    return this.#recentRoutes(topic)
  }

  /** Returns the cached leaders. Requests share one lookup, so that they keep their order. */
  #recentRoutes(topic: string): Promise<LeaseRoutes> {
    const { clock } = this.#client.world
    const known = this.#routes.get(topic)
    if (known !== undefined && clock.monotonicMs() < known.untilMs) return known.routes
    if (this.#routes.size >= MAX_TOPICS) this.#routes.clear()
    const routes = leaseRoutes(this.#client, topic)
    this.#routes.set(topic, { untilMs: clock.monotonicMs() + ROUTES_MS, routes })
    routes.catch(() => this.#routes.delete(topic))
    return routes
  }

  /**
   * Sends one leader its settlements, and removes the answered partitions from `left`. If any
   * partition has failed, it then throws one such error.
   */
  async #sendTo(
    leader: number,
    routes: LeaseRoutes,
    groupId: string,
    indexes: readonly number[],
    left: Map<number, Pending[]>,
  ): Promise<void> {
    const partitions = indexes.map((partitionIndex) => ({
      partitionIndex,
      settlements: (left.get(partitionIndex) ?? []).map(toWire),
    }))
    const settleLeases = { groupId, topic: routes.topic, partitions }
    const response = await sendToLeader(this.#client, routes, leader, { settleLeases })
    let failure: BrokerError | undefined
    for (const [at, partition] of indexes.entries()) {
      const { errorCode, errorMessage, applied } = response.settleLeases?.partitions?.[at] ?? {}
      if (errorCode) failure = errorOfLeader(errorCode, errorMessage)
      else finish(left, partition, applied ?? [])
    }
    if (failure !== undefined) throw failure
  }
}

function finish(
  left: Map<number, Pending[]>,
  partition: number,
  applied: readonly boolean[],
): void {
  for (const [at, { settled }] of (left.get(partition) ?? []).entries())
    settled(applied[at] === true)
  left.delete(partition)
}

function toWire({ lease: { leaseEpoch, offset, deliveryCount }, settlement }: Pending) {
  const notBeforeMs = 'notBeforeMs' in settlement ? settlement.notBeforeMs : undefined
  return {
    leaseEpoch,
    offset,
    deliveryCount,
    type: LEASE_SETTLEMENTS.indexOf(settlement.type),
    notBeforeMs: notBeforeMs === undefined ? 0 : within(1, notBeforeMs, Number.MAX_SAFE_INTEGER),
    leaseMs: settlement.type === 'extend' ? within(0, settlement.durationMs, MAX_INT32) : 0,
  }
}

function within(min: number, value: number, max: number): number {
  return Math.min(max, Math.max(min, Math.floor(value) || 0))
}
