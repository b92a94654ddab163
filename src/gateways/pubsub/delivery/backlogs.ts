import { type controlWire, LEASE_SETTLEMENTS } from '#protocol'
import { BrokerError, errorOfLeader } from '../../../client/broker-error.ts'
import type { KafkaClient } from '../../../client/kafka-client.ts'
import type { LeasedPartition } from '../../../client/lease-fetcher.ts'
import { sendToLeader } from '../../../client/lease-requests.ts'
import type { Lease } from '../../../client/leases.ts'
import type { Gateway } from '../gateway.ts'
import type { StoredSubscription } from '../stored.ts'
import { Routes, type TopicRoutes } from './routes.ts'
import { ShareGroups } from './share-groups.ts'
import { groupIdOf, isCurrent, termsOf } from './terms.ts'

type Request = controlWire.control.SubscriptionRequest.$Properties
type Part = controlWire.control.SubscribedPartition.$Properties
type Result = controlWire.control.SubscribedResult.$Properties
export type PullAction = controlWire.control.PullAction.$Properties

export type Settlement =
  /** `reject` drops a message, and `return` takes back a delivery that was not made. */
  | { readonly type: 'check' | 'accept' | 'reject' | 'return' }
  | { readonly type: 'reject'; readonly isLost: true }
  | { readonly type: 'extend'; readonly leaseMs: number }
  /** The backoff counts from `failedMs`, which defaults to now. */
  | { readonly type: 'release'; readonly failedMs?: number }

/** For each partition: a start offset, then alternating lengths of unacked and acked runs. */
export type Progress = readonly (readonly number[])[]

/** The timeout of requests that do not wait. By then, a silent leader has been replaced. */
const REQUEST_TIMEOUT_MS = 10_000

/** Sends requests to the partition leaders, which keep the state of a subscription's messages. */
export class Backlogs {
  readonly routes: Routes
  readonly groups: ShareGroups
  readonly #gateway: Gateway
  readonly #client: KafkaClient

  constructor(gateway: Gateway) {
    this.#gateway = gateway
    this.#client = gateway.client.fork(undefined, REQUEST_TIMEOUT_MS)
    this.routes = new Routes(gateway.client)
    this.groups = new ShareGroups(gateway, this.routes)
  }

  /** Leases messages from one leader. If `pull` waits, `client` needs connections of its own. */
  async acquire(
    subscription: StoredSubscription,
    routes: TopicRoutes,
    leader: number,
    indexes: readonly number[],
    pull: PullAction,
    client = this.#client,
  ): Promise<readonly LeasedPartition[]> {
    // A busy partition must not starve the others.
    const first = client.world.random.below(indexes.length)
    const partitions = [...indexes.slice(first), ...indexes.slice(0, first)].map(
      (partitionIndex) => ({ partitionIndex }),
    )
    const response = await this.#send(client, subscription, routes, leader, { partitions, pull })
    return response?.leased ?? []
  }

  /** Makes the leader answer the subscription's long polls at once. Never rejects. */
  async interrupt(
    subscription: StoredSubscription,
    routes: TopicRoutes,
    leader: number,
    client: KafkaClient,
  ): Promise<void> {
    // A failure is ignored, because the long poll on the same connection then fails too.
    await Promise.allSettled([this.#send(client, subscription, routes, leader, { interrupt: {} })])
  }

  /** Settles the leases. Resolves to a `LeaseOutcome` for each, once that is stored. */
  async settle(
    subscription: StoredSubscription,
    leases: readonly Lease[],
    { type, ...details }: Settlement,
  ): Promise<Uint8Array> {
    const outcomes = new Uint8Array(leases.length)
    if (leases.length === 0) return outcomes
    const byPartition = Map.groupBy([...leases.keys()], (index) => leases[index]!.partition)
    const parts = [...byPartition].map(([partitionIndex, indexes]) => {
      indexes.sort((left, right) => leases[left]!.offset - leases[right]!.offset)
      return { partitionIndex, leases: rangesOf(leases, indexes) }
    })
    const settle = { type: LEASE_SETTLEMENTS.indexOf(type), ...details }
    for (const [partition, result] of await this.#ask(subscription, parts, { settle }, true)) {
      let at = 0
      for (const index of byPartition.get(partition) ?? []) {
        outcomes[index] = result.outcomes?.[at++] ?? 0
      }
    }
    return outcomes
  }

  /** Like `settle`, where a failure does no more harm than a redelivery. Never rejects. */
  async trySettle(
    subscription: StoredSubscription,
    leases: readonly Lease[],
    settlement: Settlement,
  ): Promise<Uint8Array | undefined> {
    try {
      return await this.settle(subscription, leases, settlement)
    } catch (err) {
      const fields = { err, subscription: subscription.name }
      this.#gateway.context.env.logger.debug(fields, 'cannot settle messages')
      return undefined
    }
  }

  /** Resolves to what is acknowledged, or to undefined if the share group or topic is gone. */
  async progress(subscription: StoredSubscription, count: number): Promise<Progress | undefined> {
    const parts = Array.from({ length: count }, (_, partitionIndex) => ({ partitionIndex }))
    const results = await this.#ask(subscription, parts, { progress: {} }, true)
    if (results.size < count) return undefined
    return parts.map(({ partitionIndex }) => results.get(partitionIndex)?.progress ?? [])
  }

  /** Marks messages as acknowledged in a new share group, before the store names that group. */
  async advance(subscription: StoredSubscription, to: Progress): Promise<void> {
    const parts = to.map((progress, partitionIndex) => ({
      partitionIndex,
      progress: [...progress],
    }))
    await this.#ask(subscription, parts, { progress: {} }, false)
  }

  /** Asks the leaders, with retries. The result lacks partitions that are gone or have no group. */
  async #ask(
    subscription: StoredSubscription,
    parts: readonly (Part & { readonly partitionIndex: number })[],
    action: Request,
    isStored: boolean,
  ): Promise<Map<number, Result>> {
    const { topic } = subscription
    const results = new Map<number, Result>()
    await this.#client.withRetries(async () => {
      const left = parts.filter(({ partitionIndex }) => !results.has(partitionIndex))
      const recent = await this.routes.recent(topic)
      const isKnown = left.every(({ partitionIndex }) => recent?.leaders.has(partitionIndex))
      const routes = isKnown ? recent : await this.routes.current(topic)
      if (routes === undefined) return
      const byLeader = Map.groupBy(left, ({ partitionIndex }) => routes.leaders.get(partitionIndex))
      const answers = await Promise.allSettled(
        [...byLeader].map(async ([leader, partitions]) => {
          if (leader === undefined) return
          const request = { partitions, ...action }
          const response = await this.#send(this.#client, subscription, routes, leader, request)
          const all = response?.results ?? []
          for (const [at, result] of all.entries()) {
            if (!result.errorCode) results.set(partitions[at]!.partitionIndex, result)
          }
          const failed = all.find(({ errorCode }) => errorCode)
          if (failed?.errorCode) throw errorOfLeader(failed.errorCode, failed.errorMessage)
        }),
      )
      const failure = answers.find((answer) => answer.status === 'rejected')
      if (failure === undefined) return
      this.routes.forget(topic)
      if (isStored && failure.reason instanceof BrokerError) {
        await this.groups.repair(subscription)
        const isGone = !isCurrent(this.#gateway.store, subscription)
        if (isGone || (await this.routes.recent(topic)) === undefined) return
      }
      throw failure.reason
    })
    return results
  }

  async #send(
    client: KafkaClient,
    subscription: StoredSubscription,
    routes: TopicRoutes,
    leader: number,
    request: Request,
  ) {
    const groupId = groupIdOf(subscription)
    const topicId = Buffer.from(subscription.topic.topicId, 'base64url')
    const whole = { groupId, topicId, terms: termsOf(subscription), ...request }
    return (await sendToLeader(client, routes, leader, { subscription: whole })).subscription
  }
}

/** Encodes leases as ranges of four numbers: offset, count, delivery count and lease epoch. */
function rangesOf(leases: readonly Lease[], indexes: readonly number[]): number[] {
  const numbers: number[] = []
  let last: Lease | undefined
  for (const index of indexes) {
    const lease = leases[index]!
    const { offset, deliveryCount, leaseEpoch } = lease
    const isNext =
      last?.offset === offset - 1 &&
      last.deliveryCount === deliveryCount &&
      last.leaseEpoch === leaseEpoch
    if (isNext) numbers[numbers.length - 3]!++
    else numbers.push(offset, 1, deliveryCount, leaseEpoch)
    last = lease
  }
  return numbers
}
