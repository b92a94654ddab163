import {
  ErrorCode,
  readConsumerProtocolAssignment,
  readConsumerProtocolSubscription,
  Writer,
  writeConsumerProtocolAssignment,
  writeConsumerProtocolSubscription,
} from '#protocol'
import type { Timer } from '../env/env.ts'
import { errorIn, throwIfError } from './broker-error.ts'
import type { Committer } from './committed-offsets.ts'
import { isRetriable, type KafkaClient } from './kafka-client.ts'
import { Leaders } from './leaders.ts'
import { assignRanges } from './range-assignor.ts'
import { assignRoundRobin } from './round-robin-assignor.ts'
import { byTopic, numbersOf, type TopicPartition } from './topic-partition.ts'

const SESSION_TIMEOUT_MS = 45_000
const REBALANCE_TIMEOUT_MS = 300_000
const HEARTBEAT_MS = 3_000
/** The assignors by protocol name, the preferred one first. kafkajs has only the last. */
const ASSIGNORS = new Map([
  ['range', assignRanges],
  ['roundrobin', assignRoundRobin],
  ['RoundRobinAssigner', assignRoundRobin],
])
/** Version of the embedded subscription and assignment messages. */
const MESSAGE_VERSION = 1

/** Errors after which a member must rejoin with a new id. */
const LOST_MEMBERSHIP: ReadonlySet<number> = new Set([
  ErrorCode.UNKNOWN_MEMBER_ID,
  ErrorCode.ILLEGAL_GENERATION,
])

/** Errors after which a member joins with the same id. That fails for one that was replaced. */
const MUST_JOIN: ReadonlySet<number> = new Set([
  ErrorCode.REBALANCE_IN_PROGRESS,
  ErrorCode.FENCED_INSTANCE_ID,
])

export interface MemberOptions {
  /**
   * True for a service that reads on behalf of others. The member then offers the assignors of all
   * common clients, and as the leader it leaves out missing topics instead of creating them.
   */
  readonly isProxy?: boolean
  /** Makes it a static member (KIP-345), which takes the place of any other with this id. */
  readonly instanceId?: string
  /** Called when a heartbeat has shown that the member must join again. */
  readonly onRebalance?: () => void
}

type PartitionsOf = ReadonlyMap<string, readonly number[]>

/** A member of a consumer group with the classic protocol, which every broker supports. */
export class GroupMember {
  readonly #client: KafkaClient
  /** A client with its own connections, since JoinGroup and SyncGroup may wait for minutes. */
  readonly #fork: KafkaClient
  readonly #groupId: string
  readonly #instanceId: string | null
  readonly #options: MemberOptions
  /** The topics and partitions that this member last assigned, if it is the group's leader. */
  #led: { readonly topics: readonly string[]; readonly partitionsOf: PartitionsOf } | undefined
  #memberId = ''
  #generationId = -1
  #mustJoin = true
  #heartbeat: Timer | undefined

  constructor(client: KafkaClient, groupId: string, options: MemberOptions = {}) {
    this.#options = options
    this.#client = client
    this.#fork = client.fork()
    this.#groupId = groupId
    this.#instanceId = options.instanceId ?? null
  }

  /**
   * True while the group is rebalancing. The member should commit its offsets and call `join`
   * again.
   */
  get mustJoin(): boolean {
    return this.#mustJoin
  }

  get committer(): Committer {
    return {
      groupId: this.#groupId,
      memberId: this.#memberId,
      generationId: this.#generationId,
    }
  }

  /** Joins the group. Resolves to the assigned partitions once all members have joined. */
  async join(topics: readonly string[]): Promise<TopicPartition[]> {
    this.#stopHeartbeats()
    let assignment: TopicPartition[] | undefined
    while (assignment === undefined) {
      assignment = await this.#fork.withRetries(() => this.#tryToJoin(topics))
    }
    this.#mustJoin = false
    this.#beat()
    return assignment
  }

  /** Sends the next heartbeat now, so that the member learns of a rebalance at once. */
  hurry(): void {
    if (!this.#mustJoin) this.#beat(0)
  }

  /** Reports whether this member is the leader and a topic's partition count has changed. */
  async hasStaleAssignment(): Promise<boolean> {
    if (this.#led === undefined) return false
    const { topics, partitionsOf } = this.#led
    const now = await existingPartitions(this.#client, topics)
    return topics.some((topic) => now.get(topic)?.length !== partitionsOf.get(topic)?.length)
  }

  /** Leaves the group, also while `join` is waiting. */
  async leave(): Promise<void> {
    this.#stopHeartbeats()
    if (this.#memberId === '' && this.#instanceId === null) return
    await removeMember(this.#client, this.#groupId, this.#memberId, this.#instanceId)
  }

  /** Closes the member's own connections. Without `leave`, it stays until its session ends. */
  close(): void {
    this.#stopHeartbeats()
    this.#fork.close()
  }

  #stopHeartbeats(): void {
    // Setting this also keeps the response to a heartbeat in flight from scheduling the next.
    this.#mustJoin = true
    this.#heartbeat?.cancel()
  }

  /** Joins and syncs once. Returns the assignment, or undefined if the attempt must be repeated. */
  async #tryToJoin(topics: readonly string[]): Promise<TopicPartition[] | undefined> {
    const metadata = message((writer) =>
      writeConsumerProtocolSubscription(writer, { topics }, MESSAGE_VERSION),
    )
    const names = [...ASSIGNORS.keys()].slice(0, this.#options.isProxy ? undefined : 1)
    this.#led = undefined
    const joined = await this.#sendJoin(names.map((name) => ({ name, metadata })))
    if (joined === undefined) return undefined
    if (joined.errorCode === ErrorCode.MEMBER_ID_REQUIRED) {
      this.#memberId = joined.memberId
      return undefined
    }
    if (this.#isLost(joined.errorCode)) return undefined
    throwIfError(joined)
    this.#memberId = joined.memberId
    this.#generationId = joined.generationId
    const protocolName = joined.protocolName ?? 'range'
    const isLeader = joined.leader === joined.memberId && !joined.skipAssignment
    const synced = await this.#fork.sendToCoordinator(this.#groupId, 'SyncGroup', {
      groupId: this.#groupId,
      generationId: this.#generationId,
      memberId: this.#memberId,
      groupInstanceId: this.#instanceId,
      protocolType: 'consumer',
      protocolName,
      assignments: isLeader ? await this.#assignments(protocolName, joined.members) : [],
    })
    if (synced.errorCode === ErrorCode.REBALANCE_IN_PROGRESS) return undefined
    if (this.#isLost(synced.errorCode)) return undefined
    throwIfError(synced)
    return assignedPartitions(synced.assignment)
  }

  /**
   * Sends JoinGroup. Returns undefined if a temporary error ends a long wait for the other members,
   * so that the wait does not use up the time for retries.
   */
  async #sendJoin(protocols: readonly { name: string; metadata: Buffer }[]) {
    const { clock } = this.#fork.world
    const coordinator = await this.#fork.coordinator(this.#groupId)
    const request = {
      groupId: this.#groupId,
      sessionTimeoutMs: SESSION_TIMEOUT_MS,
      rebalanceTimeoutMs: REBALANCE_TIMEOUT_MS,
      memberId: this.#memberId,
      groupInstanceId: this.#instanceId,
      protocolType: 'consumer',
      protocols,
    }
    const sentMs = clock.monotonicMs()
    const endsWait = (error: unknown) =>
      error instanceof Error && isRetriable(error) && clock.monotonicMs() - sentMs > HEARTBEAT_MS
    try {
      const timeoutMs = REBALANCE_TIMEOUT_MS + HEARTBEAT_MS
      const joined = await coordinator.request('JoinGroup', request, timeoutMs)
      return endsWait(errorIn(joined)) ? undefined : joined
    } catch (error) {
      if (endsWait(error)) return undefined
      throw error
    }
  }

  /** Computes the assignments of all members, which is the task of the group's leader. */
  async #assignments(protocol: string, members: readonly { memberId: string; metadata: Buffer }[]) {
    const subscriptions = new Map(
      members.map(({ memberId, metadata }) => [memberId, subscribedTopics(metadata)]),
    )
    const topics = [...new Set([...subscriptions.values()].flat())]
    const partitionsOf = this.#options.isProxy
      ? await existingPartitions(this.#fork, topics)
      : (await Leaders.of(this.#fork, topics, { creating: true })).partitionsOf
    this.#led = { topics, partitionsOf }
    const assign = ASSIGNORS.get(protocol) ?? assignRanges
    return [...assign(subscriptions, partitionsOf)].map(([memberId, partitions]) => ({
      memberId,
      assignment: message((writer) => {
        const assignedPartitions = byTopic(partitions).map(([topic, own]) => ({
          topic,
          partitions: numbersOf(own),
        }))
        writeConsumerProtocolAssignment(writer, { assignedPartitions }, MESSAGE_VERSION)
      }),
    }))
  }

  #isLost(errorCode: number): boolean {
    if (!LOST_MEMBERSHIP.has(errorCode)) return false
    this.#memberId = ''
    this.#generationId = -1
    return true
  }

  #beat(delayMs = HEARTBEAT_MS): void {
    const { clock } = this.#client.world
    this.#heartbeat?.cancel()
    this.#heartbeat = clock.after(delayMs, () => {
      const request = {
        groupId: this.#groupId,
        generationId: this.#generationId,
        memberId: this.#memberId,
        groupInstanceId: this.#instanceId,
      }
      this.#fork.sendToCoordinator(this.#groupId, 'Heartbeat', request).then(
        ({ errorCode }) => {
          if (this.#isLost(errorCode) || MUST_JOIN.has(errorCode)) {
            this.#rebalances()
          } else if (!this.#mustJoin) {
            this.#beat()
          }
        },
        // The coordinator has gone. Rejoining finds the new one, or reports the error.
        () => this.#rebalances(),
      )
    })
  }

  #rebalances(): void {
    if (this.#mustJoin) return
    this.#stopHeartbeats()
    this.#options.onRebalance?.()
  }
}

/** Removes a member if the group has it. For a static member, `memberId` may be empty. */
export async function removeMember(
  client: KafkaClient,
  groupId: string,
  memberId: string,
  groupInstanceId: string | null,
): Promise<void> {
  const request = { groupId, members: [{ memberId, groupInstanceId }] }
  throwIfError(await client.sendToCoordinator(groupId, 'LeaveGroup', request))
}

async function existingPartitions(client: KafkaClient, names: readonly string[]) {
  const topics = names.length === 0 ? [] : (await client.metadata(names)).topics
  return new Map(
    topics.map(({ name, partitions }) => [name ?? '', partitions.map((_, index) => index)]),
  )
}

function message(write: (writer: Writer) => void): Buffer {
  const writer = new Writer(2)
  write(writer)
  const bytes = Buffer.concat(writer.finish())
  bytes.writeInt16BE(MESSAGE_VERSION)
  return bytes
}

/** Decodes a subscription of any version as version 0, since newer versions only append fields. */
function subscribedTopics(metadata: Buffer): readonly string[] {
  return readConsumerProtocolSubscription(metadata, 2, metadata.length, 0).topics
}

/** Decodes the assignment of a member of a classic group. All versions have the same fields. */
export function assignedPartitions(assignment: Buffer): TopicPartition[] {
  if (assignment.length === 0) return []
  return readConsumerProtocolAssignment(
    assignment,
    2,
    assignment.length,
    0,
  ).assignedPartitions.flatMap(({ topic, partitions }) =>
    partitions.map((partition) => ({ topic, partition })),
  )
}
