// Notes who joins and leaves groups, and which partitions they get.
import { ErrorCode, type Requests, type ResponseDrafts } from '#protocol'
import { keepNewest } from '../../base/keep-newest.ts'
import { partitionName } from '../../base/partition-key.ts'
import { isLibrdkafka } from '../../broker/api/librdkafka.ts'
import type { Caller, RequestContext } from '../../broker/api/request-context.ts'
import {
  readAssignment,
  readSubscribedTopics,
} from '../../broker/group/consumer/embedded-protocol.ts'
import { sourcesOf } from '../../broker/group/streams/streams-topics.ts'
import { expectBlockingCalls } from '../../env/node/process/starvation.ts'
import { topicOf, type Watch, type Watches } from '../check/rule.ts'
import {
  KnownClient,
  type KnownConsumers,
  KnownGroup,
  type KnownMember,
  MAX_KNOWN,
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
const ASSIGNOR_OF_STREAMS = 'stream'

type NewHeartbeat = 'ConsumerGroupHeartbeat' | 'ShareGroupHeartbeat'
type Answer = { errorCode?: number; heartbeatIntervalMs?: number } & Partial<Identified>
type Identified = Pick<ResponseDrafts[NewHeartbeat], 'memberId'>
type Named = { readonly groupId: string; readonly memberId: string }
type Assignment = readonly { readonly topic: string; readonly partitions: readonly number[] }[]

export function memberWatches(known: KnownConsumers): Watches {
  /** The connections that have asked for the metadata of a topic. */
  const informed = new WeakSet<Caller>()
  return {
    Metadata: ({ broker, caller, clientId }, { topics, allowAutoTopicCreation }) => {
      const names = topics?.flatMap(({ name }) => name ?? []) ?? []
      if (isLibrdkafka(caller)) expectBlockingCalls()
      for (const name of isLibrdkafka(caller) && !allowAutoTopicCreation ? names : []) {
        if (broker.metadata.current.topicsByName.has(name)) known.missedTopics.delete(name)
        else known.missedTopics.set(name, { caller, clientId })
      }
      if (names.length === 0 || informed.has(caller)) return
      informed.add(caller)
      known.expected.set(`client ${clientId}`, known.nowMs + NEXT_STEP_MS)
    },
    Produce: ({ clientId }) => known.expected.delete(`client ${clientId}`),
    FindCoordinator: ({ caller, clientId }, { key, keyType, coordinatorKeys }) => {
      if (keyType !== GROUP_KEY) return
      const groupId = coordinatorKeys[0] ?? key
      known.ofConsumers.add(caller)
      known.lookups.set(groupId, { caller, clientId })
      known.expected.delete(`client ${clientId}`)
      const withinMs = isLibrdkafka(caller) ? FIRST_JOIN_MS : NEXT_STEP_MS
      known.expected.set(`group ${groupId}`, known.nowMs + withinMs)
    },
    DescribeGroups: (_, { groups }) => known.expected.delete(`group ${groups[0]}`),
    JoinGroup: (context, request, onResponse) => {
      const [protocol] = request.protocols
      if (request.protocolType !== 'consumer' || protocol === undefined) return
      known.ofConsumers.add(context.caller)
      const member = joining(known, 'classic', context, request)
      const { client } = member
      client.sessionTimeoutMs = Math.min(client.sessionTimeoutMs, request.sessionTimeoutMs)
      member.topics = readSubscribedTopics(protocol.metadata) ?? []
      if (OF_KAFKAJS.test(protocol.name)) member.showsEndBy = 'commit and fetch'
      member.group.isOfKafkaStreams = protocol.name === ASSIGNOR_OF_STREAMS
      member.dueMs = Number.POSITIVE_INFINITY
      onResponse((response) => {
        member.isCooperative = response?.protocolName?.includes('cooperative') === true
        noteAnswer(known, member, response)
      })
    },
    SyncGroup: (context, request, onResponse) => {
      const member = senderOf(known, context, request)
      if (member === undefined) return
      onResponse((response) => {
        noteAnswer(known, member, response)
        if (response?.errorCode !== ErrorCode.NONE || response.assignment === undefined) return
        const before = [...member.assigned.keys()]
        assign(known, member, readAssignment(response.assignment)?.assignedPartitions ?? [])
        // A cooperative member that gives up a partition joins again, so that another one gets it.
        const hasGivenUp = member.isCooperative && before.some((name) => !member.assigned.has(name))
        if (hasGivenUp) member.state = 'joining'
      })
    },
    Heartbeat: (context, request, onResponse) => {
      const member = senderOf(known, context, request)
      if (member !== undefined) onResponse((response) => noteAnswer(known, member, response))
    },
    LeaveGroup: (context, request) => {
      for (const { memberId } of request.members.length > 0 ? request.members : [request]) {
        const member = senderOf(known, context, { groupId: request.groupId, memberId })
        if (member?.group.members.delete(member)) member.client.leftAtMs = known.nowMs
      }
    },
    ConsumerGroupHeartbeat: heartbeatWatch(known, 'consumer'),
    ShareGroupHeartbeat: heartbeatWatch(known, 'share'),
    StreamsGroupHeartbeat: streamsWatch(known),
  }
}

function heartbeatWatch(known: KnownConsumers, type: KnownGroup['type']): Watch<NewHeartbeat> {
  return (context, request, onResponse) => {
    const member = senderOfHeartbeat(known, type, context, request)
    if (member === undefined) return
    member.topics = request.subscribedTopicNames ?? member.topics
    onResponse((response) => {
      noteAnswer(known, member, response)
      const assignment = response?.assignment?.topicPartitions?.map((it) => ({
        topic: topicOf(context.broker, undefined, it.topicId)?.name ?? '',
        partitions: it.partitions ?? [],
      }))
      if (assignment !== undefined) assign(known, member, assignment)
    })
  }
}

/** A member of a streams group (KIP-1071) gets tasks, each of which reads a subtopology's sources. */
function streamsWatch(known: KnownConsumers): Watch<'StreamsGroupHeartbeat'> {
  /** The source topics by subtopology, which a member tells only when it joins. */
  const sources = new WeakMap<KnownMember, ReadonlyMap<string, string[]>>()
  return (context, request, onResponse) => {
    const member = senderOfHeartbeat(known, 'streams', context, request)
    if (member === undefined) return
    // A punctuator or a further subtopology may still write after the commit.
    member.showsEndBy = undefined
    const subtopologies = request.topology?.subtopologies
    if (subtopologies !== undefined) {
      sources.set(member, new Map(subtopologies.map((it) => [it.subtopologyId, sourcesOf(it)])))
      member.topics = [...new Set(subtopologies.flatMap(sourcesOf))]
    }
    onResponse((response) => {
      noteAnswer(known, member, response)
      const assignment = response?.activeTasks?.flatMap(({ subtopologyId = '', partitions = [] }) =>
        (sources.get(member)?.get(subtopologyId) ?? []).map((topic) => {
          // There is a task for each partition of the largest source.
          const count = topicOf(context.broker, topic)?.partitions.length ?? 0
          return { topic, partitions: partitions.filter((index) => index < count) }
        }),
      )
      if (assignment !== undefined) assign(known, member, assignment)
    })
  }
}

/** Returns the member that joins, stays or leaves by a heartbeat, if it is known. */
function senderOfHeartbeat(
  known: KnownConsumers,
  type: KnownGroup['type'],
  context: RequestContext,
  request: Named & Pick<Requests[NewHeartbeat], 'memberEpoch'>,
): KnownMember | undefined {
  const isNew = request.memberEpoch === 0
  const member = isNew ? joining(known, type, context, request) : senderOf(known, context, request)
  if (member === undefined) return undefined
  const hasLeft = request.memberEpoch < 0 && member.group.members.delete(member)
  if (hasLeft) member.client.leftAtMs = known.nowMs
  if (isNew) member.assigned.clear()
  member.isCooperative = true
  return member
}

/** Returns the member that has sent a request, if it is known. */
function senderOf({ groups }: KnownConsumers, { caller }: RequestContext, named: Named) {
  const member = groups.get(named.groupId)?.find((it) => it.memberId === named.memberId)
  if (member === undefined || named.memberId === '') return undefined
  groups.set(named.groupId, member.group)
  return Object.assign(member, { caller })
}

/** Returns the member that joins. One with a new id replaces what it probably was before. */
function joining(
  known: KnownConsumers,
  type: KnownGroup['type'],
  context: RequestContext,
  { groupId, memberId }: Named,
): KnownMember {
  const { groups, clients, nowMs } = known
  const { caller } = context
  const group = groups.set(groupId, groups.get(groupId) ?? new KnownGroup(groupId))
  group.type = type
  group.isOfKafkaStreams = type === 'streams'
  const same = senderOf(known, context, { groupId, memberId })
  if (same !== undefined) return Object.assign(same, { state: 'joining' as const })
  const clientId = context.clientId ?? ''
  const client = clients.set(clientId, clients.get(clientId) ?? new KnownClient(clientId))
  const isLost = (each: KnownMember) => each.caller?.closed !== false || each.state === 'refused'
  const before =
    group.find((each) => each.caller === caller) ??
    group.find((each) => each.client === client && isLost(each))
  if (before !== undefined) group.members.delete(before)
  const member: KnownMember = {
    group,
    client,
    caller,
    memberId,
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

function noteAnswer({ nowMs }: KnownConsumers, member: KnownMember, answer: Answer = {}): void {
  const { errorCode, memberId, heartbeatIntervalMs = HEARTBEAT_MS } = answer
  member.memberId = memberId || member.memberId
  member.dueMs = nowMs + (errorCode === ErrorCode.NONE ? heartbeatIntervalMs + LATE_MS : REJOIN_MS)
  if (errorCode === ErrorCode.UNKNOWN_MEMBER_ID) member.state = 'refused'
}

function assign({ nowMs, expected }: KnownConsumers, member: KnownMember, assignment: Assignment) {
  const kept = member.isCooperative ? member.assigned : undefined
  member.assigned = new Map()
  for (const { topic, partitions } of assignment) {
    for (const name of partitions.map((partition) => partitionName(topic, partition))) {
      member.assigned.set(name, kept?.get(name) ?? { assignedAtMs: nowMs })
    }
  }
  // A subscription by pattern shows its topics only here.
  member.topics = [...new Set([...member.topics, ...assignment.map(({ topic }) => topic)])]
  member.state = 'assigned'
  member.steppedAtMs = nowMs
  member.group.awaitedSinceMs = undefined
  expected.delete(`group ${member.group.groupId}`)
}
