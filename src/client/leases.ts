import { ErrorCode, LEASE_SETTLEMENTS } from '#protocol'
import { getOrMake } from '../base/get-or-make.ts'
import { groupBy } from '../base/group-by.ts'
import { endOfTurn, pause } from '../env/pause.ts'
import { BrokerError, errorOfLeader } from './broker-error.ts'
import type { KafkaClient } from './kafka-client.ts'
import { type LeaseRoutes, leaseRoutes, sendToLeader } from './lease-requests.ts'

export type Settlement =
  /** Only asks whether the lease is running. */
  | { readonly type: 'check' }
  /** Done. */
  | { readonly type: 'accept' }
  /** Never to be delivered again; goes to the group's dead letter topic, if it has one. */
  | { readonly type: 'reject' }
  /** A failed attempt. `notBeforeMs` is a time since 1970; default: after the group's backoff. */
  | { readonly type: 'release'; readonly notBeforeMs?: number | undefined }
  /**
   * Like `release`, for a record that was not tried: the attempt does not count. Before the first
   * attempt, a new leader does not know of the time.
   */
  | { readonly type: 'return'; readonly notBeforeMs?: number | undefined }
  /** Moves the deadline to this long from now, on the machine's clock. At most 12 hours. */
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

/** Topics whose leaders are remembered. */
const MAX_TOPICS = 1_000
/**
 * Leaders are looked up again after this time. A request to one that has fallen silent fails only
 * when the leases of its successor have ended.
 */
const ROUTES_MS = 1_000
/**
 * While so many requests wait for their answers, settlements are collected for longer than a turn.
 * A broker works on 64 requests of a connection, and leases would end while others queue.
 */
const BUSY_REQUESTS = 8
const BUSY_PAUSE_MS = 20
const MAX_INT32 = 2 ** 31 - 1

/**
 * Settles leases, whichever node has acquired them. Those of one turn of the event loop share a
 * request to each leader. It needs the rights of a node.
 */
export class Leases {
  readonly #client: KafkaClient
  readonly #routes = new Map<string, { untilMs: number; routes: Promise<LeaseRoutes> }>()
  /** By group and topic. */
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
    const ofGroup = getOrMake(this.#pending, groupId, () => new Map<string, Pending[]>())
    return new Promise((settled, failed) => {
      getOrMake(ofGroup, topic, () => []).push({ lease, settlement, settled, failed })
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

  /** Never rejects. A leader that is away does not hold up the others. */
  async #send(groupId: string, topic: string, pending: readonly Pending[]): Promise<void> {
    const left = groupBy(pending, ({ lease }) => lease.partition)
    const attempt = async () => {
      const routes = await this.#routesOf(topic, [...left.keys()])
      const byLeader = groupBy([...left.keys()], (partition) => routes.leaders.get(partition))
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
      const isGone =
        error instanceof BrokerError && error.code === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION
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

  /** Requests share a look-up, so that they keep their order. */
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

  /** Removes the partitions that are dealt with from `left`, and then throws the error of one. */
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
