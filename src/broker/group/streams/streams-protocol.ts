import { isDeepStrictEqual } from 'node:util'
import { ErrorCode, KafkaError } from '#protocol'
import type { GroupRules } from '../../../config/like/rules/groups.ts'
import type { Decision } from '../../coordinator/coordinator-shard.ts'
import { Deadline } from '../../coordinator/deadlines.ts'
import type { OwnTopic } from '../../coordinator/internal-topics.ts'
import { type Assignment, NOTHING_ASSIGNED } from '../assignment.ts'
import { mayAssign, noteAssignment } from '../assignment-interval.ts'
import type { Targets } from '../assignor.ts'
import { STATIC_MEMBER_AWAY } from '../consumer/consumer-requests.ts'
import type { GroupRecord } from '../group-records.ts'
import { HeartbeatPace } from '../heartbeat-pace.ts'
import { MemberDeadlines } from '../member-deadlines.ts'
import {
  epochAfter,
  FIRST_EPOCH,
  requireEpoch,
  requireInstance,
  requirePlace,
  requireStorable,
  unknownMember,
  unreleasedInstance,
} from '../member-epoch.ts'
import { OwnedPartitions } from '../owned-partitions.ts'
import { configOf, type ProtocolOptions } from '../protocol-options.ts'
import { assignTasks } from './streams-assignor.ts'
import { endpointsOf, type Host } from './streams-endpoints.ts'
import { NEW_STREAMS_MEMBER, StreamsGroup, StreamsMember } from './streams-group.ts'
import type {
  StreamsCurrent,
  StreamsEpoch,
  StreamsMemberFacts,
  StreamsRecord,
  Topology,
} from './streams-records.ts'
import type {
  StreamsGroupDescription,
  StreamsHeartbeatRequest,
  StreamsHeartbeatResponse,
} from './streams-requests.ts'
import { taskName, tasksByRole } from './streams-tasks.ts'
import { planTopics, StatusCode, type StreamsStatus, type TopicPlan } from './streams-topics.ts'
import type { ReportedOffsets, TaskOffset } from './task-offsets.ts'

interface MemberChange {
  readonly memberId: string
  readonly facts: StreamsMemberFacts
  readonly offsets: ReportedOffsets
  /** The previous state of the member, or of the static member that it replaces. */
  readonly before: StreamsMember | undefined
  /** True if the member joins, or changes something that targets depend on. */
  readonly isNew: boolean
  readonly topology: Topology
  /** True while the group waits for more members. */
  readonly isDelayed: boolean
}

/**
 * The rules of streams groups (KIP-1071). As in consumer groups, the epochs of group, targets and
 * members follow each other, and a member releases tasks before it gets new ones
 * (`reconciliation.ts`). The tasks depend on the topology, which the first member provides, and on
 * its topics (`streams-topics.ts`).
 */
export class StreamsProtocol {
  readonly #options: ProtocolOptions
  readonly #pace: HeartbeatPace
  /** Topic plans by topology, with the metadata offset for which they were computed. */
  readonly #plans = new WeakMap<Topology, { readonly offset: number; readonly plan: TopicPlan }>()

  constructor(options: ProtocolOptions) {
    this.#options = options
    this.#pace = new HeartbeatPace(options)
  }

  // Stored state

  newGroup(groupId: string): StreamsGroup {
    const { clock, groupCount } = this.#options
    // The deadline itself does nothing: the next heartbeat after it computes the targets.
    const initialDelay = new Deadline<GroupRecord>(() => [])
    const endpointEpoch = Math.floor(clock.now() / 1_000) % 2 ** 31
    return new StreamsGroup(groupId, initialDelay, endpointEpoch, groupCount)
  }

  replay(group: StreamsGroup, record: StreamsRecord, isLoading: boolean): void {
    group.replay(record, (memberId, facts) => {
      const member = this.#newMember(group, memberId, facts)
      if (!isLoading) this.#touch(group, member)
      return member
    })
    if (isLoading) return
    if (record.type === 'streams epoch') this.#pace.changed(group)
    if (record.type === 'streams target epoch') noteAssignment(this.#options, group)
    if (record.type !== 'streams current') return
    const member = group.members.get(record.memberId)
    member?.deadlines.limitRevocation(member)
  }

  startSessions(group: StreamsGroup): void {
    group.loaded()
    for (const member of group.members.values()) {
      member.owned.forget()
      this.#touch(group, member)
      member.deadlines.limitRevocation(member)
    }
  }

  #newMember(group: StreamsGroup, memberId: string, facts: StreamsMemberFacts): StreamsMember {
    const names = { groupId: group.groupId, memberId }
    const deadlines = new MemberDeadlines(this.#options, names, () => this.#fence(group, memberId))
    return new StreamsMember(memberId, facts, deadlines)
  }

  #touch(group: StreamsGroup, { deadlines }: StreamsMember): void {
    deadlines.restartSession(configOf(this.#options, group)['streams.session.timeout.ms'])
  }

  // Topics

  /**
   * Returns the internal topics that the member needs and that do not exist. Throws `KafkaError` if
   * the topology is refused.
   */
  missingTopics(group: StreamsGroup, request: StreamsHeartbeatRequest): readonly OwnTopic[] {
    return this.#planOf(topologyAfter(group, request, this.#options.rules)).missing
  }

  #planOf(topology: Topology): TopicPlan {
    const { offset, topicsByName } = this.#options.metadata.current
    const known = this.#plans.get(topology)
    if (known?.offset === offset) return known.plan
    // The size is checked before any work that grows with the topology.
    const record: GroupRecord = { type: 'streams topology', groupId: '', value: topology }
    requireStorable(this.#options.host, [record], 'the topology')
    const plan = planTopics(topology, topicsByName)
    this.#plans.set(topology, { offset, plan })
    return plan
  }

  // StreamsGroupHeartbeat

  /** Handles a heartbeat. Throws `KafkaError` if the request is refused. */
  heartbeat(
    group: StreamsGroup,
    request: StreamsHeartbeatRequest,
  ): Decision<GroupRecord, StreamsHeartbeatResponse> {
    const { groupId, memberId } = request
    const before = this.#admit(group, request)
    const member = before?.memberId === memberId ? before : undefined
    const topology = topologyAfter(group, request, this.#options.rules)
    const facts = updatedFacts(before?.facts, request)
    const isNew = before === undefined || !isSameToTargets(before.facts, facts)
    const delayMs = this.#delayMs(group)
    const records: StreamsRecord[] = []
    // The member record comes first: `KeptMemory` charges the records that follow to its host.
    if (member === undefined || !isDeepStrictEqual(member.facts, facts)) {
      records.push({ type: 'streams member', groupId, memberId, value: facts })
    }
    if (topology !== group.topology) {
      records.push({ type: 'streams topology', groupId, value: topology })
    }
    if (before !== undefined && member === undefined) {
      records.push(...memberTombstones(groupId, before.memberId))
      const value = group.target(before.memberId)
      records.push({ type: 'streams target', groupId, memberId, value })
    }
    const offsets = group.offsets.after(memberId, request, topology)
    const change = { memberId, facts, offsets, before, isNew, topology, isDelayed: delayMs > 0 }
    const { epoch, target } = this.#nextTargets(group, change, records)
    const current = currentOf(before, memberId)
    const owned = member?.owned ?? new OwnedPartitions()
    const step = owned.reconcile(
      request,
      {
        current,
        target,
        targetEpoch: epoch,
        isFree: (key, partition) => group.isFree(memberId, facts.processId, key, partition),
      },
      { nowMs: this.#options.clock.monotonicMs(), limitMs: () => facts.rebalanceTimeoutMs },
    )
    const next = withSince(current, step)
    const isMoved = next !== member?.current
    if (isMoved) records.push({ type: 'streams current', groupId, memberId, value: next })
    requireStorable(this.#options.host, records, 'the topology')
    group.kept.requireRoom(facts.clientHost, records)
    group.offsets.set(memberId, facts.clientHost, offsets)
    if (member !== undefined) this.#touch(group, member)
    if (delayMs > 0) this.#delay(group, delayMs)
    if (request.shutdownApplication) group.shutdownBy ??= memberId
    const usualMs = configOf(this.#options, group)['streams.heartbeat.interval.ms']
    return {
      records,
      mayBeSplit: true,
      response: {
        memberId,
        memberEpoch: next.memberEpoch,
        // A member that waits for the first assignment sends its next heartbeat when that is due.
        heartbeatIntervalMs:
          delayMs > 0 && this.#options.rules.shortensHeartbeatInterval
            ? Math.min(delayMs, usualMs)
            : this.#pace.of(group, next, usualMs),
        status: statusOf(group, facts, topology, this.#planOf(topology)),
        tasks: owned.mustBeSent(request, current, next) ? next.assigned : undefined,
        ...this.#endpoints(group, request, { facts, before, current: next, isMoved }, topology),
      },
    }
  }

  /**
   * Returns the member, or the static member that it replaces, or undefined for a new one. Throws
   * if the request is refused.
   */
  #admit(group: StreamsGroup, request: StreamsHeartbeatRequest): StreamsMember | undefined {
    const { memberId, memberEpoch, instanceId } = request
    const member = group.members.get(memberId)
    if (instanceId !== null) {
      const holder = group.staticMember(instanceId)
      if (memberEpoch !== 0) requireInstance(holder, memberId, instanceId)
      else if (holder !== undefined && holder !== member) {
        if (holder.current.memberEpoch === STATIC_MEMBER_AWAY) return holder
        throw unreleasedInstance(holder, memberId)
      }
    }
    if (member !== undefined) {
      if (memberEpoch !== 0) requireEpoch(member, request, this.#options.rules)
      return member
    }
    if (memberEpoch !== 0) throw unknownMember(group.groupId, memberId)
    requirePlace(group, this.#options.config.get('group.streams.max.size'))
    return undefined
  }

  /** Returns how long the group continues to wait for more members before it assigns tasks. */
  #delayMs(group: StreamsGroup): number {
    const { initialDelay, members } = group
    if (initialDelay.isSet) {
      return Math.max(1, Math.ceil(initialDelay.dueMs - this.#options.clock.monotonicMs()))
    }
    return members.size === 0
      ? configOf(this.#options, group)['streams.initial.rebalance.delay.ms']
      : 0
  }

  #delay({ initialDelay }: StreamsGroup, delayMs: number): void {
    const { host, clock } = this.#options
    if (!initialDelay.isSet) host.deadlines.set(initialDelay, clock.monotonicMs() + delayMs)
  }

  /** Raises the group epoch if something has changed, and computes its targets if it has none. */
  #nextTargets(
    group: StreamsGroup,
    { memberId, facts, offsets, before, isNew, topology, isDelayed }: MemberChange,
    records: StreamsRecord[],
  ): { readonly epoch: number; readonly target: Assignment } {
    const { groupId, assignmentEpoch } = group
    const basis = this.#basis(group, topology)
    let { epoch } = group
    if (isNew || !isDeepStrictEqual(basis, group.basis)) {
      epoch = epochAfter(epoch)
      records.push({ type: 'streams epoch', groupId, value: { ...basis, epoch } })
    }
    if (isDelayed) {
      return { epoch: Math.max(assignmentEpoch, FIRST_EPOCH), target: NOTHING_ASSIGNED }
    }
    const targetOf = (id: string) =>
      group.target(id === memberId ? (before?.memberId ?? memberId) : id)
    if (epoch <= assignmentEpoch || !mayAssign(this.#options, group)) {
      return { epoch: assignmentEpoch, target: targetOf(memberId) }
    }
    const members = new Map([...group.members].map(([id, member]) => [id, member.facts]))
    if (before !== undefined) members.delete(before.memberId)
    members.set(memberId, facts)
    const stateOf = (id: string) => (id === memberId ? offsets : group.offsets.of(id)).taskOffsets
    const targets = this.#targets(targetOf, stateOf, members, topology, basis)
    for (const [id, target] of targets) {
      if (target === targetOf(id)) continue
      records.push({ type: 'streams target', groupId, memberId: id, value: target })
    }
    const value = { assignmentEpoch: epoch, assignmentTimestamp: this.#options.clock.now() }
    records.push({ type: 'streams target epoch', groupId, value })
    return { epoch, target: targets.get(memberId) ?? NOTHING_ASSIGNED }
  }

  #targets(
    targetOf: (memberId: string) => Assignment,
    stateOf: (memberId: string) => readonly TaskOffset[],
    members: ReadonlyMap<string, StreamsMemberFacts>,
    topology: Topology,
    { standbyReplicas }: StreamsEpoch,
  ): Targets {
    const stateful = topology.subtopologies.filter(
      ({ stateChangelogTopics }) => stateChangelogTopics.length > 0,
    )
    return assignTasks(
      [...members].map(([memberId, { processId }]) => ({
        memberId,
        processId,
        assigned: targetOf(memberId),
        taskOffsets: stateOf(memberId),
      })),
      {
        taskCounts: this.#planOf(topology).taskCounts,
        stateful: new Set(stateful.map(({ subtopologyId }) => subtopologyId)),
        standbyReplicas,
      },
    )
  }

  /** Returns everything that the targets depend on, except the members. */
  #basis(group: StreamsGroup, topology: Topology): StreamsEpoch {
    const { problem, metadataHash } = this.#planOf(topology)
    const most = this.#options.config.get('group.streams.max.standby.replicas')
    return {
      epoch: group.epoch,
      metadataHash,
      validatedTopologyEpoch: problem === undefined ? topology.epoch : -1,
      standbyReplicas: Math.min(
        configOf(this.#options, group)['streams.num.standby.replicas'],
        most,
      ),
    }
  }

  /** Returns the members' endpoints for interactive queries, unless the client has the latest. */
  #endpoints(
    group: StreamsGroup,
    { memberId, endpointEpoch: knownEpoch }: StreamsHeartbeatRequest,
    {
      isMoved,
      before,
      ...own
    }: Host & Pick<MemberChange, 'before'> & { readonly isMoved: boolean },
    topology: Topology,
  ): Pick<StreamsHeartbeatResponse, 'endpointEpoch' | 'endpoints'> {
    // Replaying the member's new assignment raises the endpoint epoch.
    const isNews = isMoved && own.facts.userEndpoint !== null
    const endpointEpoch = group.endpointEpoch + (isNews ? 1 : 0)
    if (endpointEpoch === knownEpoch) return { endpointEpoch, endpoints: undefined }
    const others = [...group.members.values()].filter(
      (member) => member.memberId !== memberId && member !== before,
    )
    const { topicsByName } = this.#options.metadata.current
    return { endpointEpoch, endpoints: endpointsOf([...others, own], topology, topicsByName) }
  }

  // Members that leave

  leave(
    group: StreamsGroup,
    { memberId, memberEpoch, instanceId, shutdownApplication }: StreamsHeartbeatRequest,
  ): Decision<GroupRecord, StreamsHeartbeatResponse> {
    const { groupId } = group
    if (instanceId !== null) {
      requireInstance(group.staticMember(instanceId), memberId, instanceId)
    }
    const member = group.members.get(memberId)
    if (member === undefined) throw unknownMember(groupId, memberId)
    if (shutdownApplication) group.shutdownBy ??= memberId
    const nothing = { status: [], tasks: undefined, endpointEpoch: 0, endpoints: undefined }
    const response = { memberId, memberEpoch, heartbeatIntervalMs: 0, ...nothing }
    if (memberEpoch !== STATIC_MEMBER_AWAY) {
      return { records: this.#fence(group, memberId), mayBeSplit: true, response }
    }
    const value = { ...resting(member.current), memberEpoch }
    return { records: [{ type: 'streams current', groupId, memberId, value }], response }
  }

  /** Removes a member and releases its tasks. The others learn of it with their next heartbeats. */
  #fence(group: StreamsGroup, memberId: string): readonly StreamsRecord[] {
    const { groupId, basis } = group
    const epoch = group.epoch + 1
    const records: StreamsRecord[] = [
      ...memberTombstones(groupId, memberId),
      { type: 'streams epoch', groupId, value: { ...basis, epoch } },
    ]
    // Without members there are no targets to compute.
    if (group.members.size === 1) {
      const value = { assignmentEpoch: epoch, assignmentTimestamp: 0 }
      records.push({ type: 'streams target epoch', groupId, value })
    }
    return records
  }

  // Groups

  describe(group: StreamsGroup): StreamsGroupDescription {
    const { groupId, state, epoch, assignmentEpoch, topology } = group
    const members = [...group.members.values()].map(({ memberId, facts, current }) => ({
      memberId,
      memberEpoch: current.memberEpoch,
      assigned: current.assigned,
      target: group.target(memberId),
      ...group.offsets.of(memberId),
      ...facts,
    }))
    return { groupId, state, epoch, assignmentEpoch, topology, members }
  }

  /** Returns tombstones for all records of an empty group. */
  tombstones({ groupId }: StreamsGroup): readonly StreamsRecord[] {
    return [
      { type: 'streams target epoch', groupId, value: null },
      { type: 'streams topology', groupId, value: null },
      { type: 'streams epoch', groupId, value: null },
    ]
  }
}

function memberTombstones(groupId: string, memberId: string): StreamsRecord[] {
  return [
    { type: 'streams current', groupId, memberId, value: null },
    { type: 'streams target', groupId, memberId, value: null },
    { type: 'streams member', groupId, memberId, value: null },
  ]
}

/**
 * Returns the member's assignment before this heartbeat. A static member that was away resumes with
 * the tasks that it had.
 */
function currentOf(before: StreamsMember | undefined, memberId: string): StreamsCurrent {
  if (before === undefined) return NEW_STREAMS_MEMBER
  const { current } = before
  const isBack = before.memberId !== memberId || current.memberEpoch === STATIC_MEMBER_AWAY
  return isBack ? resting(current) : current
}

/** Returns the assignment of a static member that is away: its tasks are reserved for it. */
function resting({ assigned, since }: StreamsCurrent): StreamsCurrent {
  return { ...NEW_STREAMS_MEMBER, assigned, since }
}

/** Reports whether the targets remain valid. A static member may return from another address. */
function isSameToTargets(left: StreamsMemberFacts, right: StreamsMemberFacts): boolean {
  if (right.instanceId === null) return isDeepStrictEqual(left, right)
  const { clientId, clientHost, userEndpoint, rebalanceTimeoutMs } = left
  return isDeepStrictEqual(left, {
    ...right,
    clientId,
    clientHost,
    userEndpoint,
    rebalanceTimeoutMs,
  })
}

/**
 * Returns the group's topology after the request. It cannot change while there are other members,
 * except static ones that are away, since an application may have been stopped to change it. A
 * member with an older topology is told so by its status.
 */
function topologyAfter(
  group: StreamsGroup,
  request: StreamsHeartbeatRequest,
  rules: GroupRules,
): Topology {
  const { topology: known } = group
  const { topology: wanted } = request
  if (wanted === null) {
    if (known !== undefined) return known
    throw unknownMember(group.groupId, request.memberId)
  }
  if (known === undefined) return wanted
  if (wanted.epoch < known.epoch || isDeepStrictEqual(wanted, known)) return known
  if (!rules.takesNewTopology) {
    throw new KafkaError(ErrorCode.INVALID_REQUEST, 'The topology of a group cannot change.')
  }
  const isRunning = [...group.members.values()].some(
    ({ memberId, current }) =>
      memberId !== request.memberId && current.memberEpoch !== STATIC_MEMBER_AWAY,
  )
  if (!isRunning) return wanted
  throw new KafkaError(
    ErrorCode.INVALID_REQUEST,
    'The topology differs from that of the other members; it can change only when all have left.',
  )
}

function updatedFacts(
  before: StreamsMemberFacts | undefined,
  request: StreamsHeartbeatRequest,
): StreamsMemberFacts {
  const { clientId, clientHost, rebalanceTimeoutMs, topology, clientTags } = request
  return {
    instanceId: request.instanceId ?? before?.instanceId ?? null,
    rackId: request.rackId ?? before?.rackId ?? null,
    clientId,
    clientHost,
    rebalanceTimeoutMs:
      rebalanceTimeoutMs === -1 ? (before?.rebalanceTimeoutMs ?? -1) : rebalanceTimeoutMs,
    topologyEpoch: topology?.epoch ?? before?.topologyEpoch ?? 0,
    processId: request.processId ?? before?.processId ?? '',
    userEndpoint: request.userEndpoint ?? before?.userEndpoint ?? null,
    clientTags: clientTags ?? before?.clientTags ?? [],
  }
}

/** Adds the epochs since which the member has had its active tasks. */
function withSince(current: StreamsCurrent, next: Omit<StreamsCurrent, 'since'>): StreamsCurrent {
  if (next === current) return current
  const since = new Map<string, number>()
  const tasks = [next.assigned, next.pendingRevocation].flatMap(
    (assignment) => tasksByRole(assignment).activeTasks,
  )
  for (const { subtopologyId, partitions } of tasks) {
    for (const partition of partitions) {
      const name = taskName(subtopologyId, partition)
      since.set(name, current.since.get(name) ?? next.memberEpoch)
    }
  }
  return { ...next, since }
}

function statusOf(
  group: StreamsGroup,
  { topologyEpoch }: StreamsMemberFacts,
  topology: Topology,
  { problem }: TopicPlan,
): StreamsStatus[] {
  const status: StreamsStatus[] = []
  const add = (statusCode: number, statusDetail: string) => {
    status.push({ statusCode, statusDetail })
  }
  if (topologyEpoch < topology.epoch) {
    add(
      StatusCode.staleTopology,
      `The member's topology epoch ${topologyEpoch} is behind the group's topology epoch ${topology.epoch}.`,
    )
  }
  if (group.initialDelay.isSet) {
    const reason = 'Assignment delayed due to the configured initial rebalance delay.'
    add(StatusCode.assignmentDelayed, reason)
  }
  if (problem !== undefined) status.push(problem)
  if (group.shutdownBy !== undefined) {
    add(
      StatusCode.shutdownApplication,
      `Streams group member ${group.shutdownBy} encountered a fatal error and requested a shutdown for the entire application.`,
    )
  }
  return status
}
