import { ErrorCode, KafkaError } from '#protocol'
import {
  type Assignment,
  intersection,
  NOTHING_ASSIGNED,
} from '../../../../src/broker/group/assignment.ts'
import type {
  ConsumerHeartbeatRequest,
  ConsumerHeartbeatResponse,
} from '../../../../src/broker/group/consumer/consumer-requests.ts'
import { GROUP, type GroupWorld } from './group-world.ts'

export const CONSUMER_REBALANCE_MS = 60_000

/** A consumer that follows KIP-848, one heartbeat at a time. */
export class ConsumerClient {
  readonly memberId: string
  readonly instanceId: string | null
  readonly #world: GroupWorld
  readonly #groupId: string
  topics: readonly string[] | null
  regex: string | null = null
  /** Topics that it may not describe. */
  readonly hidden = new Set<string>()
  assignor: string | null = null
  epoch = 0
  owned: Assignment = NOTHING_ASSIGNED
  heartbeatIntervalMs = 0

  constructor(
    world: GroupWorld,
    memberId: string,
    topics: readonly string[] | null,
    { instanceId = null, groupId = GROUP }: { instanceId?: string | null; groupId?: string } = {},
  ) {
    this.#world = world
    this.memberId = memberId
    this.topics = topics
    this.instanceId = instanceId
    this.#groupId = groupId
  }

  request(parts: Partial<ConsumerHeartbeatRequest> = {}): Promise<ConsumerHeartbeatResponse> {
    return this.#world.groups.consumerHeartbeat({
      groupId: this.#groupId,
      memberId: this.memberId,
      memberEpoch: this.epoch,
      instanceId: this.instanceId,
      rackId: null,
      clientId: 'client',
      clientHost: '/127.0.0.1',
      rebalanceTimeoutMs: CONSUMER_REBALANCE_MS,
      subscribedTopicNames: this.topics,
      subscribedTopicRegex: this.regex,
      serverAssignor: this.assignor,
      owned: this.epoch === 0 ? NOTHING_ASSIGNED : this.owned,
      maySee: (topic) => !this.hidden.has(topic),
      ...parts,
    })
  }

  /**
   * Sends one heartbeat. Revokes partitions at once when asked to, and confirms it with the next
   * heartbeat.
   */
  async heartbeat(): Promise<ErrorCode> {
    try {
      const response = await this.request()
      this.epoch = response.memberEpoch
      this.heartbeatIntervalMs = response.heartbeatIntervalMs
      if (response.assignment !== undefined) this.owned = response.assignment
      return ErrorCode.NONE
    } catch (error) {
      if (!(error instanceof KafkaError)) throw error
      const isFenced =
        error.code === ErrorCode.FENCED_MEMBER_EPOCH || error.code === ErrorCode.UNKNOWN_MEMBER_ID
      if (isFenced) this.forget()
      return error.code
    }
  }

  forget(): void {
    this.epoch = 0
    this.owned = NOTHING_ASSIGNED
  }

  async leave(memberEpoch = -1): Promise<void> {
    await this.request({ memberEpoch })
    this.forget()
  }

  ownsWith(other: ConsumerClient): boolean {
    return intersection(this.owned, other.owned).size > 0
  }

  /** For example 'orders-0 orders-1', in ascending order. */
  get partitions(): string {
    return named(this.#world, this.owned)
  }
}

export function named({ metadata }: GroupWorld, owned: Assignment): string {
  const { topicsById } = metadata.current
  return [...owned]
    .flatMap(([topicId, partitions]) =>
      partitions.map((partition) => `${topicsById.get(topicId)?.name}-${partition}`),
    )
    .sort()
    .join(' ')
}

/** Sends heartbeats from all clients until nothing changes any more. */
export async function settle(...clients: readonly ConsumerClient[]): Promise<void> {
  for (let round = 0; round < 20; round++) {
    const before = clients.map(({ epoch, partitions }) => `${epoch} ${partitions}`).join()
    for (const client of clients) await client.heartbeat()
    if (clients.map(({ epoch, partitions }) => `${epoch} ${partitions}`).join() === before) return
  }
  throw new Error('the group does not come to rest')
}
