import {
  type ErrorCode,
  type KafkaError,
  type MetadataRecord,
  Writer,
  writeConsumerProtocolSubscription,
} from '#protocol'
import type { TransactionalProducer } from '../../../../src/broker/coordinator/partition-store.ts'
import type {
  JoinRequest,
  SyncRequest,
} from '../../../../src/broker/group/classic/classic-requests.ts'
import type {
  JoinResponse,
  SyncResponse,
} from '../../../../src/broker/group/classic/classic-responses.ts'
import { GroupCoordinator } from '../../../../src/broker/group/group-coordinator.ts'
import type { MemberProtocol } from '../../../../src/broker/group/member.ts'
import type { CommitRequest } from '../../../../src/broker/group/offsets/offset-protocol.ts'
import { MetadataStore } from '../../../../src/broker/metadata/metadata-store.ts'
import { BrokerConfig, type BrokerKey } from '../../../../src/config/broker-config.ts'
import { OFFSETS_TOPIC } from '../../../../src/config/internal-topics.ts'
import type { Random } from '../../../../src/env/env.ts'
import { SettlingClock } from '../../manual-clock.ts'
import { type LogLine, recordingLogger } from '../../recording-logger.ts'
import { topicRecords } from '../../topic-records.ts'
import { type Outcome, watch } from '../../watch.ts'
import { MemoryPartitionStore } from '../coordinator/memory-partition-store.ts'
import { MemoryShareCoordinator } from './memory-share-coordinator.ts'

export const GROUP = 'group-1'
export const BROKER_ID = 1
export const SESSION_MS = 10_000
export const REBALANCE_MS = 60_000
const ZERO_ID = 'AAAAAAAAAAAAAAAAAAAAAA'

export function topicIdOf(number: number): string {
  const id = Buffer.alloc(16, number)
  id.writeUInt32BE(number)
  return id.toString('base64url')
}

type JoinRequests = readonly Partial<JoinRequest>[]
type Responses<Requests> = { [Index in keyof Requests]: JoinResponse }

/**
 * The group coordinator of one broker, with in-memory partitions and a clock that the test
 * controls.
 */
export class GroupWorld {
  readonly clock = new SettlingClock()
  readonly store = new MemoryPartitionStore(this.clock)
  readonly metadata = new MetadataStore('cluster')
  readonly lines: LogLine[] = []
  readonly watch = watch
  readonly shareCoordinator = new MemoryShareCoordinator()
  readonly config: BrokerConfig
  groups: GroupCoordinator
  ensureCalls = 0
  ensureFailure: KafkaError | undefined
  readonly #partitionCount: number
  #nextOffset = 0
  #nextTopic = 0x20
  #nextRandom = 1

  constructor(keys: Partial<Record<BrokerKey, string>> = {}, partitionCount = 1) {
    this.#partitionCount = partitionCount
    this.config = BrokerConfig.of({ 'group.initial.rebalance.delay.ms': '0', ...keys })
    this.metadata.announce()
    this.groups = this.#newGroups()
  }

  #newGroups(): GroupCoordinator {
    return new GroupCoordinator({
      clock: this.clock,
      random: this.#random(),
      logger: recordingLogger(this.lines),
      config: this.config,
      metadata: this.metadata,
      store: this.store,
      brokerId: BROKER_ID,
      internalTopics: { ensureInternalTopic: (name) => this.#ensure(name) },
      shareCoordinator: this.shareCoordinator,
    })
  }

  #random(): Random {
    return {
      below: (limit) => this.#nextRandom++ % limit,
      bytes: (length) => {
        const bytes = Buffer.alloc(length)
        bytes.writeUInt32BE(this.#nextRandom++, length - 4)
        return bytes
      },
    }
  }

  async #ensure(name: string): Promise<number> {
    this.ensureCalls++
    await Promise.resolve()
    if (this.ensureFailure !== undefined) throw this.ensureFailure
    this.createTopic(name, this.#partitionCount)
    return this.#partitionCount
  }

  commitMetadata(records: readonly MetadataRecord[]): void {
    this.metadata.committed(records, this.#nextOffset)
    this.#nextOffset += records.length
  }

  createTopic(name: string, partitionCount = 1, leaderEpoch = 0): string {
    const topicId = topicIdOf(this.#nextTopic++)
    const replicas = Array.from({ length: partitionCount }, () => [BROKER_ID, 2])
    this.commitMetadata(topicRecords(name, topicId, replicas, { leaderEpoch }))
    return topicId
  }

  /** Deletes all topics at once. */
  deleteTopic(...names: readonly string[]): void {
    const { topicsByName } = this.metadata.current
    const topicIds = names.map((name) => topicsByName.get(name)!.topicId)
    this.commitMetadata(topicIds.map((topicId) => ({ type: 'RemoveTopicRecord', topicId })))
  }

  /** Moves the leadership of all group partitions, which raises their leader epoch. */
  async moveGroupsTo(leaderId: number): Promise<void> {
    const topic = this.metadata.current.topicsByName.get(OFFSETS_TOPIC)!
    this.commitMetadata(
      topic.partitions.map((_, partitionIndex) => ({
        type: 'PartitionChangeRecord',
        topicId: topic.topicId,
        partitionIndex,
        leaderId,
      })),
    )
    await this.clock.settle()
  }

  async failOver(): Promise<void> {
    await this.moveGroupsTo(2)
    await this.moveGroupsTo(BROKER_ID)
  }

  /** Restarts the broker, which loses everything that is not stored. */
  async restart(): Promise<void> {
    this.groups.stop()
    this.groups = this.#newGroups()
    await this.clock.settle()
  }

  // Members

  join(request: Partial<JoinRequest> = {}): Outcome<JoinResponse> {
    return this.watch(
      this.groups.join({
        groupId: GROUP,
        memberId: '',
        groupInstanceId: null,
        clientId: 'client',
        clientHost: '/127.0.0.1',
        sessionTimeoutMs: SESSION_MS,
        rebalanceTimeoutMs: REBALANCE_MS,
        protocolType: 'consumer',
        protocols: protocols('range'),
        requireKnownMemberId: false,
        canSkipAssignment: false,
        ...request,
      }),
    )
  }

  sync(
    member: JoinResponse,
    assignments: Readonly<Record<string, string>> = {},
    request: Partial<SyncRequest> = {},
  ): Outcome<SyncResponse> {
    return this.watch(
      this.groups.sync({
        groupId: GROUP,
        memberId: member.memberId,
        groupInstanceId: null,
        generation: member.generation,
        protocolType: null,
        protocolName: null,
        assignments: Object.entries(assignments).map(([memberId, text]) => ({
          memberId,
          assignment: Buffer.from(text),
        })),
        ...request,
      }),
    )
  }

  async heartbeat(
    member: { memberId: string; generation: number },
    groupInstanceId: string | null = null,
  ): Promise<ErrorCode> {
    return this.groups.heartbeat(GROUP, member.memberId, groupInstanceId, member.generation)
  }

  leave(...memberIds: readonly string[]): Promise<readonly ErrorCode[]> {
    return this.groups.leave(
      GROUP,
      memberIds.map((memberId) => ({ memberId, groupInstanceId: null })),
    )
  }

  async state(): Promise<string> {
    return (await this.groups.describe(GROUP))?.state ?? 'Dead'
  }

  /** Lets members join together, with the first one as leader, up to CompletingRebalance. */
  async joined<Requests extends JoinRequests>(...requests: Requests): Promise<Responses<Requests>> {
    const first = await this.respond(this.join(requests[0]))
    const waiting = requests.slice(1).map((request) => this.join(request))
    const rejoining = this.join({ ...requests[0], memberId: first.memberId })
    await this.clock.settle()
    const responses = [rejoining, ...waiting].map((outcome) => this.respond(outcome))
    // There is one response for each request.
    return (await Promise.all(responses)) as Responses<Requests>
  }

  /** Same as `joined`, and assigns each member a text: 'assignment 0', 'assignment 1', … */
  async stable<Requests extends JoinRequests>(...requests: Requests): Promise<Responses<Requests>> {
    const members = await this.joined(...requests)
    const assignments = Object.fromEntries(
      members.map(({ memberId }, index) => [memberId, `assignment ${index}`]),
    )
    const syncs = members.map((member, index) =>
      this.sync(member, index === 0 ? assignments : {}, {
        groupInstanceId: requests[index]?.groupInstanceId ?? null,
      }),
    )
    await this.clock.settle()
    for (const sync of syncs) {
      if (sync.value?.errorCode !== 0) throw new Error('the group did not become stable')
    }
    return members
  }

  /** Advances the clock while members send heartbeats. */
  async passWithHeartbeats(ms: number, ...members: readonly JoinResponse[]): Promise<void> {
    const stepMs = 1_000
    for (let passedMs = 0; passedMs < ms; passedMs += stepMs) {
      await this.clock.advance(Math.min(stepMs, ms - passedMs))
      for (const member of members) await this.heartbeat(member)
    }
  }

  async respond<T>(outcome: Outcome<T>): Promise<T> {
    await this.clock.settle()
    if (outcome.value === undefined) throw new Error(`no answer, code ${outcome.code}`)
    return outcome.value
  }

  // Offsets

  commit(
    offsets: Readonly<Record<string, number>>,
    request: Partial<CommitRequest> = {},
    producer?: TransactionalProducer,
  ): Promise<readonly ErrorCode[]> {
    const whole = { ...commitRequest(offsets), ...request }
    return producer === undefined
      ? this.groups.commitOffsets(whole)
      : this.groups.commitTransactionalOffsets(whole, producer)
  }

  /** Returns all committed offsets as 'topic-partition': offset. */
  async offsets(groupId = GROUP): Promise<Record<string, number>> {
    const topics = await this.groups.allCommittedOffsets(groupId)
    return Object.fromEntries(
      topics.flatMap(({ topic, partitions }) =>
        partitions.map(({ partition, committed }) => [`${topic}-${partition}`, committed.offset]),
      ),
    )
  }
}

/** Creates a world whose `__consumer_offsets` exists and is loaded. */
export async function groupWorld(
  keys: Partial<Record<BrokerKey, string>> = {},
  partitionCount = 1,
): Promise<GroupWorld> {
  const world = new GroupWorld(keys, partitionCount)
  await world.groups.coordinatorOf(GROUP)
  await world.clock.settle()
  return world
}

/** A commit by a client that is not a member. */
export function commitRequest(offsets: Readonly<Record<string, number>>): CommitRequest {
  return {
    groupId: GROUP,
    memberId: '',
    groupInstanceId: null,
    clientHost: '/127.0.0.1',
    generation: -1,
    knowsGroupIdNotFound: true,
    retentionTimeMs: -1,
    offsets: Object.entries(offsets).map(([place, offset]) => ({
      ...partitionAt(place),
      topicId: ZERO_ID,
      offset,
      leaderEpoch: -1,
      metadata: null,
    })),
  }
}

/** For example 'topic-3'. */
function partitionAt(place: string): { topic: string; partition: number } {
  const dash = place.lastIndexOf('-')
  return { topic: place.slice(0, dash), partition: Number(place.slice(dash + 1)) }
}

export function protocols(...names: readonly string[]): MemberProtocol[] {
  return names.map((name) => ({ name, metadata: Buffer.from(`metadata of ${name}`) }))
}

/** The protocols of a consumer that subscribes to these topics. */
export function subscription(...topics: readonly string[]): MemberProtocol[] {
  const writer = new Writer()
  writer.int16(0)
  writeConsumerProtocolSubscription(writer, { topics, userData: null }, 0)
  return [{ name: 'range', metadata: Buffer.concat(writer.finish()) }]
}
