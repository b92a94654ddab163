import { ErrorCode, type Requests, type ResponseDrafts } from '#protocol'
import { keepNewest } from '../../base/keep-newest.ts'
import type { Caller, RequestContext } from '../../broker/api/request-context.ts'
import {
  readAssignment,
  readSubscribedTopics,
} from '../../broker/group/consumer/embedded-protocol.ts'
import { expectBlockingCalls } from '../../env/node/starvation.ts'
import type { OnResponse, Watch, Watches } from '../check/rule.ts'
import {
  type KnownConsumers,
  type KnownGroup,
  type KnownMember,
  MAX_KNOWN,
  partitionName,
} from './known-consumers.ts'

/** The default of all clients of the classic protocol. */
const HEARTBEAT_MS = 3_000
const LATE_MS = 1_000
/** kafkajs joins again only after a sleep of 5 s, if one of the nodes has nothing for it. */
const REJOIN_MS = 6_000
/** How long a client may take from one step of its start to the next. */
const NEXT_STEP_MS = 200
/** librdkafka looks for its coordinator before it has a subscription, and joins by a timer. */
export const FIRST_JOIN_MS = 3_000
const GROUP_KEY = 0
/** The libraries that commit only what was handled. librdkafka and others commit what was polled. */
const COMMITS_AFTER_HANDLER = /^(apache-kafka-java|kgo|sarama)$/
/** The assignors of kafkajs and NestJS. `isKafkajs` also holds for some other libraries. */
const OF_KAFKAJS = /^(RoundRobin|NestReplyPartition)Assigner$/

type NewHeartbeat = 'ConsumerGroupHeartbeat' | 'ShareGroupHeartbeat'
type Assignment = readonly { readonly topic: string; readonly partitions: readonly number[] }[]

/** Notes who joins and leaves groups, and which partitions they get. */
export class MemberWatch {
  readonly #known: KnownConsumers
  /** The connections that have asked for the metadata of a topic. */
  readonly #informed = new WeakSet<Caller>()

  constructor(known: KnownConsumers) {
    this.#known = known
  }

  get watches(): Watches {
    const known = this.#known
    return {
      Metadata: this.#metadata,
      Produce: ({ clientId }) => known.expected.delete(`client ${clientId}`),
      FindCoordinator: ({ caller, clientId }, { key, keyType, coordinatorKeys }) => {
        if (keyType !== GROUP_KEY) return
        const groupId = coordinatorKeys[0] ?? key
        known.ofConsumers.add(caller)
        known.lookups.set(groupId, { caller, clientId })
        keepNewest(known.lookups, MAX_KNOWN)
        known.expected.delete(`client ${clientId}`)
        const withinMs = isLibrdkafka(caller) ? FIRST_JOIN_MS : NEXT_STEP_MS
        known.expect(`group ${groupId}`, withinMs)
      },
      DescribeGroups: (_, { groups }) => known.expected.delete(`group ${groups[0]}`),
      JoinGroup: this.#join,
      SyncGroup: this.#sync,
      Heartbeat: (context, request, onResponse) => {
        const member = this.#sender(context, request)
        if (member !== undefined) onResponse((it) => this.#answered(member, it?.errorCode))
      },
      LeaveGroup: (context, { groupId, memberId, members }) => {
        for (const leaving of members.length > 0 ? members : [{ memberId }]) {
          const member = this.#sender(context, { groupId, memberId: leaving.memberId })
          if (member !== undefined) this.#leave(known.groupOf(groupId), member)
        }
      },
      ConsumerGroupHeartbeat: (...call) => this.#heartbeat('consumer', ...call),
      ShareGroupHeartbeat: (...call) => this.#heartbeat('share', ...call),
    }
  }

  readonly #metadata: Watch<'Metadata'> = ({ broker, caller, clientId }, request) => {
    const { missedTopics } = this.#known
    const names = request.topics?.flatMap(({ name }) => name ?? []) ?? []
    if (isLibrdkafka(caller)) {
      expectBlockingCalls()
      for (const name of request.allowAutoTopicCreation ? [] : names) {
        if (broker.metadata.current.topicsByName.has(name)) missedTopics.delete(name)
        else missedTopics.set(name, { caller, clientId })
      }
      keepNewest(missedTopics, MAX_KNOWN)
    }
    if (names.length === 0 || this.#informed.has(caller)) return
    this.#informed.add(caller)
    this.#known.expect(`client ${clientId}`, NEXT_STEP_MS)
  }

  readonly #join: Watch<'JoinGroup'> = (context, request, onResponse) => {
    const [protocol] = request.protocols
    if (request.protocolType !== 'consumer' || protocol === undefined) return
    this.#known.ofConsumers.add(context.caller)
    const member = this.#joining('classic', context, request)
    const { client } = member
    client.sessionTimeoutMs = Math.min(client.sessionTimeoutMs, request.sessionTimeoutMs)
    member.topics = readSubscribedTopics(protocol.metadata) ?? []
    if (OF_KAFKAJS.test(protocol.name)) member.showsEndBy = 'commit and fetch'
    member.dueMs = Number.POSITIVE_INFINITY
    onResponse((response) => {
      member.memberId = response?.memberId || member.memberId
      member.isCooperative = response?.protocolName?.includes('cooperative') === true
      this.#answered(member, response?.errorCode)
    })
  }

  readonly #sync: Watch<'SyncGroup'> = (context, request, onResponse) => {
    const member = this.#sender(context, request)
    if (member === undefined) return
    const group = this.#known.groupOf(request.groupId)
    onResponse((response) => {
      this.#answered(member, response?.errorCode)
      if (response?.errorCode !== ErrorCode.NONE || response.assignment === undefined) return
      const before = [...member.assigned.keys()]
      this.#assign(group, member, readAssignment(response.assignment)?.assignedPartitions ?? [])
      // A cooperative member that gives up a partition joins again, so that another one gets it.
      if (member.isCooperative && before.some((name) => !member.assigned.has(name))) {
        member.state = 'joining'
      }
    })
  }

  #heartbeat(
    type: KnownGroup['type'],
    context: RequestContext,
    request: Requests[NewHeartbeat],
    onResponse: OnResponse<NewHeartbeat>,
  ): void {
    const { groupId, memberEpoch, subscribedTopicNames } = request
    const isNew = memberEpoch === 0
    const member = isNew ? this.#joining(type, context, request) : this.#sender(context, request)
    if (member === undefined) return
    const group = this.#known.groupOf(groupId)
    if (memberEpoch < 0) this.#leave(group, member)
    if (isNew) member.assigned.clear()
    member.isCooperative = true
    member.topics = subscribedTopicNames ?? member.topics
    onResponse((response: ResponseDrafts[NewHeartbeat] | undefined) => {
      member.memberId = response?.memberId || member.memberId
      this.#answered(member, response?.errorCode, response?.heartbeatIntervalMs)
      const { topicsById } = context.broker.metadata.current
      const assignment = response?.assignment?.topicPartitions?.map(
        ({ topicId = '', partitions = [] }) => {
          return { topic: topicsById.get(topicId)?.name ?? '', partitions }
        },
      )
      if (assignment !== undefined) this.#assign(group, member, assignment)
    })
  }

  #leave(group: KnownGroup, member: KnownMember): void {
    group.members.delete(member)
    member.client.leftAtMs = this.#known.clock.monotonicMs()
  }

  /** Returns the member that has sent a request, if it is known. */
  #sender(
    { caller }: RequestContext,
    { groupId, memberId }: { readonly groupId: string; readonly memberId: string },
  ): KnownMember | undefined {
    if (memberId === '') return undefined
    const member = this.#known.groups.get(groupId)?.find((each) => each.memberId === memberId)
    if (member !== undefined) member.caller = caller
    return member
  }

  /** Returns the member that joins. One with a new id replaces what it probably was before. */
  #joining(
    type: KnownGroup['type'],
    context: RequestContext,
    request: { readonly groupId: string; readonly memberId: string },
  ): KnownMember {
    const { caller, clientId } = context
    const group = Object.assign(this.#known.groupOf(request.groupId), { type })
    const same = this.#sender(context, request)
    if (same !== undefined) return Object.assign(same, { state: 'joining' as const })
    const client = this.#known.clientOf(clientId)
    const isLost = (each: KnownMember) => each.caller?.closed !== false || each.state === 'refused'
    const before =
      group.find((each) => each.caller === caller) ??
      group.find((each) => each.client === client && isLost(each))
    if (before !== undefined) group.members.delete(before)
    const nowMs = this.#known.clock.monotonicMs()
    const member: KnownMember = {
      client,
      caller,
      memberId: request.memberId,
      state: 'joining',
      dueMs: nowMs + LATE_MS,
      steppedAtMs: nowMs,
      isCooperative: false,
      showsEndBy: COMMITS_AFTER_HANDLER.test(caller.software?.name ?? '') ? 'commit' : undefined,
      topics: [],
      assigned: new Map(),
    }
    keepNewest(group.members.add(member), MAX_KNOWN)
    return member
  }

  #answered(member: KnownMember, errorCode: number | undefined, intervalMs = HEARTBEAT_MS): void {
    const withinMs = errorCode === ErrorCode.NONE ? intervalMs + LATE_MS : REJOIN_MS
    member.dueMs = this.#known.clock.monotonicMs() + withinMs
    if (errorCode === ErrorCode.UNKNOWN_MEMBER_ID) member.state = 'refused'
  }

  #assign(group: KnownGroup, member: KnownMember, assignment: Assignment): void {
    const kept = member.isCooperative ? member.assigned : undefined
    const assignedAtMs = this.#known.clock.monotonicMs()
    member.assigned = new Map()
    for (const { topic, partitions } of assignment) {
      for (const name of partitions.map((partition) => partitionName(topic, partition))) {
        const added = { topic, assignedAtMs, hasFetched: false, lookUps: undefined }
        member.assigned.set(name, kept?.get(name) ?? added)
      }
    }
    // A subscription by pattern shows its topics only here.
    member.topics = [...new Set([...member.topics, ...assignment.map(({ topic }) => topic)])]
    member.state = 'assigned'
    member.steppedAtMs = assignedAtMs
    group.awaitedSinceMs = undefined
    this.#known.expected.delete(`group ${group.groupId}`)
  }
}

function isLibrdkafka({ software }: Caller): boolean {
  return /rdkafka|confluent/.test(software?.name ?? '')
}
