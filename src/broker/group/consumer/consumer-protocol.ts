import { ErrorCode } from '#protocol'
import type { Decision } from '../../coordinator/coordinator-shard.ts'
import { type Assignment, heldBy, NOTHING_ASSIGNED } from '../assignment.ts'
import { mayAssign, noteAssignment } from '../assignment-interval.ts'
import type { Targets } from '../assignor.ts'
import type { LeavingMember } from '../classic/classic-requests.ts'
import { currentHash, type GroupChange, GroupDraft, preferredAssignor } from '../group-draft.ts'
import type { GroupRecord } from '../group-records.ts'
import { HeartbeatPace } from '../heartbeat-pace.ts'
import { UNSUBSCRIBED_ACKNOWLEDGEMENT_MS } from '../limits.ts'
import { isSameProtocols } from '../member.ts'
import { MemberDeadlines } from '../member-deadlines.ts'
import {
  epochAfter,
  requireEpoch,
  requireInstance,
  requirePlace,
  requireStorable,
  unknownMember,
  unreleasedInstance,
} from '../member-epoch.ts'
import { OwnedPartitions } from '../owned-partitions.ts'
import { configOf, type ProtocolOptions } from '../protocol-options.ts'
import { ConsumerGroup, ConsumerMember } from './consumer-group.ts'
import type {
  ClassicFacts,
  ConsumerRecord,
  MemberFacts,
  ResolvedPattern,
} from './consumer-records.ts'
import {
  type ConsumerGroupDescription,
  type ConsumerHeartbeatRequest,
  type ConsumerHeartbeatResponse,
  LEAVES,
  STATIC_MEMBER_AWAY,
} from './consumer-requests.ts'
import { memberTombstones } from './consumer-tombstones.ts'
import type { GroupMigration } from './migration.ts'
import { type CurrentAssignment, NEW_MEMBER } from './reconciliation.ts'

export interface ConsumerProtocolOptions extends ProtocolOptions {
  readonly migration: GroupMigration
}

/** The member that sends a heartbeat or a JoinGroup. */
export interface Sender {
  readonly memberId: string
  /** The member as the group knows it, or undefined if it is new. */
  readonly member: ConsumerMember | undefined
  /** The static member that a new one replaces. */
  readonly predecessor: ConsumerMember | undefined
  /** The member's assignment before this request. */
  readonly current: CurrentAssignment
}

/** What a heartbeat or a JoinGroup reports about its member. */
interface HeartbeatContent {
  readonly facts: MemberFacts
  /** The topics that match the member's regular expression. */
  readonly pattern: ResolvedPattern | undefined
  readonly owned: Assignment | undefined
  /**
   * The epoch in the heartbeat. It is omitted for a JoinGroup, whose member takes up no partitions
   * until it has the response.
   */
  readonly memberEpoch?: number
}

/**
 * The rules of the consumer group protocol (KIP-848). The group epoch rises when members,
 * subscriptions or topics change. The assignment epoch follows when the targets are computed, in
 * the same decision or with the next heartbeat. Each member epoch follows when the member has
 * revoked what it must (`reconciliation.ts`). All three are stored before any client learns of
 * them.
 */
export class ConsumerProtocol {
  readonly #options: ConsumerProtocolOptions
  readonly #pace: HeartbeatPace
  /** Metadata offset at which the topics of a group were last compared. */
  readonly #comparedAt = new WeakMap<ConsumerGroup, number>()

  constructor(options: ConsumerProtocolOptions) {
    this.#options = options
    this.#pace = new HeartbeatPace(options)
  }

  // Stored state

  newGroup(groupId: string): ConsumerGroup {
    return new ConsumerGroup(groupId, this.#options.groupCount)
  }

  replay(group: ConsumerGroup, record: ConsumerRecord, isLoading: boolean): void {
    group.replay(record, (memberId, facts) => {
      const member = this.#newMember(group, memberId, facts)
      if (!isLoading) this.#startSession(group, member)
      return member
    })
    if (isLoading) return
    if (record.type === 'group epoch') this.#pace.changed(group)
    if (record.type === 'target epoch') noteAssignment(this.#options, group)
    if (record.type === 'current') this.#limitRevocation(group.members.get(record.memberId))
  }

  startSessions(group: ConsumerGroup): void {
    group.loaded()
    for (const member of group.members.values()) {
      member.owned.forget()
      this.touch(group, member)
      this.#limitRevocation(member)
    }
  }

  #newMember(group: ConsumerGroup, memberId: string, facts: MemberFacts): ConsumerMember {
    const names = { groupId: group.groupId, memberId, instanceId: facts.instanceId }
    const deadlines = new MemberDeadlines(this.#options, names, () => this.#fence(group, [member]))
    const member: ConsumerMember = new ConsumerMember(memberId, facts, deadlines)
    return member
  }

  #startSession(group: ConsumerGroup, member: ConsumerMember): void {
    this.touch(group, member)
    // The member has joined with the classic protocol, and now has to sync.
    if (member.facts.classic !== null) member.deadlines.limitStep(member.facts)
  }

  touch(group: ConsumerGroup, { deadlines, facts: { classic } }: ConsumerMember): void {
    deadlines.restartSession(
      classic?.sessionTimeoutMs ?? configOf(this.#options, group)['consumer.session.timeout.ms'],
    )
  }

  #limitRevocation(member: ConsumerMember | undefined): void {
    if (member?.facts.classic === null) member.deadlines.limitRevocation(member)
  }

  // ConsumerGroupHeartbeat

  /** Handles a heartbeat, or throws `KafkaError`. `pattern` has the topics that match its regex. */
  heartbeat(
    group: ConsumerGroup,
    request: ConsumerHeartbeatRequest,
    pattern: ResolvedPattern | undefined,
  ): Decision<GroupRecord, ConsumerHeartbeatResponse> {
    const sender = this.#admit(group, request)
    const { member, predecessor } = sender
    const { records, next } = this.advance(group, sender, {
      facts: updatedFacts((member ?? predecessor)?.facts, request),
      pattern,
      owned: request.owned,
      memberEpoch: request.memberEpoch,
    })
    const usualMs = configOf(this.#options, group)['consumer.heartbeat.interval.ms']
    const isSent = isFull(request) || member?.owned.mustBeSent(request, sender.current, next)
    return {
      records,
      mayBeSplit: true,
      response: {
        memberId: request.memberId,
        memberEpoch: next.memberEpoch,
        // A client whose requests time out after its heartbeat interval keeps the usual one. With a
        // shorter one, all its requests could time out, and it would never learn a longer one.
        heartbeatIntervalMs: request.timesOutAtInterval
          ? usualMs
          : this.#pace.of(group, next, usualMs),
        assignment: isSent ? next.assigned : undefined,
      },
    }
  }

  /**
   * Takes one step for a member: updates its metadata, the group epoch and the targets, and moves
   * the member towards its target.
   */
  advance(
    group: ConsumerGroup,
    sender: Sender,
    { facts, pattern, owned, memberEpoch = 0 }: HeartbeatContent,
  ): { readonly records: readonly ConsumerRecord[]; readonly next: CurrentAssignment } {
    const { memberId, member, predecessor, current } = sender
    const { groupId } = group
    const records: ConsumerRecord[] = []
    if (predecessor !== undefined) records.push(...this.#replaced(group, predecessor, memberId))
    if (member === undefined || !isSameFacts(member.facts, facts)) {
      records.push({ type: 'member', groupId, memberId, value: facts })
    }
    const change: GroupChange = {
      member: { memberId, facts },
      leaving: predecessor && new Set([predecessor.memberId]),
      predecessor: predecessor?.memberId,
      pattern: this.#newPattern(group, facts, pattern, records),
    }
    const regexBefore = (member ?? predecessor)?.facts.subscribedTopicRegex ?? ''
    if (regexBefore !== (facts.subscribedTopicRegex ?? '')) {
      const itself = new Set([memberId, predecessor?.memberId ?? memberId])
      this.#forgetPattern(group, regexBefore, itself, records)
    }
    const { epoch, targets } = this.#nextTargets(group, sender, change, records)
    const next = (member?.owned ?? new OwnedPartitions()).reconcile(
      { memberEpoch, owned },
      {
        current,
        target: targets?.get(memberId) ?? group.target((predecessor ?? member)?.memberId ?? ''),
        targetEpoch: epoch,
        isFree: (topicId, partition) => group.isFree(topicId, partition),
      },
      {
        nowMs: this.#options.clock.monotonicMs(),
        limitMs: (topicId) => this.#acknowledgementMs(group, facts, topicId),
      },
    )
    if (next !== member?.current) records.push({ type: 'current', groupId, memberId, value: next })
    requireStorable(this.#options.host, records, 'the subscription or the assignment of the member')
    group.kept.requireRoom(facts.clientHost, records)
    if (member !== undefined) this.touch(group, member)
    return { records, next }
  }

  /** Returns how long a member may take to acknowledge partitions of a topic. */
  #acknowledgementMs(group: ConsumerGroup, facts: MemberFacts, topicId: string): number {
    const topic = this.#options.metadata.current.topicsById.get(topicId)
    // Clients cannot look up a deleted topic, and nobody else waits for its partitions.
    if (topic === undefined) return 0
    const isSubscribed = group.topicsOf(group.subscriptionLike(facts)).includes(topic.name)
    return isSubscribed ? facts.rebalanceTimeoutMs : UNSUBSCRIBED_ACKNOWLEDGEMENT_MS
  }

  /** Returns the sender of the request. Throws if it is refused. */
  #admit(group: ConsumerGroup, request: ConsumerHeartbeatRequest): Sender {
    const { memberId, memberEpoch, instanceId } = request
    const joins = memberEpoch === 0
    const predecessor = instanceId === null ? undefined : group.staticMember(instanceId)
    const isOther = predecessor !== undefined && predecessor.memberId !== memberId
    if (joins && isOther) {
      // Classic members cannot leave temporarily, so a new member with the same instance id always
      // replaces them.
      if (
        predecessor.facts.classic === null &&
        predecessor.current.memberEpoch !== STATIC_MEMBER_AWAY
      ) {
        throw unreleasedInstance(predecessor, memberId)
      }
      return {
        memberId,
        member: undefined,
        predecessor,
        current: resumeAssignment(predecessor.current),
      }
    }
    const member = group.members.get(memberId)
    if (joins && member === undefined) {
      this.requireRoom(group)
      return { memberId, member, predecessor: undefined, current: NEW_MEMBER }
    }
    if (instanceId !== null && !joins) requireInstance(predecessor, memberId, instanceId)
    if (member === undefined) throw unknownMember(group.groupId, memberId)
    const isBack = joins && member.current.memberEpoch === STATIC_MEMBER_AWAY
    if (isBack) {
      return { memberId, member, predecessor: undefined, current: resumeAssignment(member.current) }
    }
    if (!joins) requireEpoch(member, request, this.#options.rules)
    return { memberId, member, predecessor: undefined, current: member.current }
  }

  requireRoom(group: ConsumerGroup): void {
    requirePlace(group, this.#options.config.get('group.consumer.max.size'))
  }

  /** Returns the records that pass a static member's target on to its new member id (KIP-345). */
  #replaced(group: ConsumerGroup, predecessor: ConsumerMember, memberId: string): ConsumerRecord[] {
    const { groupId } = group
    const target = group.target(predecessor.memberId)
    return [
      ...memberTombstones(groupId, predecessor.memberId),
      { type: 'target', groupId, memberId, value: target },
    ]
  }

  /** Adds a record of the topics that match a pattern, unless they are stored already. */
  #newPattern(
    group: ConsumerGroup,
    { subscribedTopicRegex }: MemberFacts,
    resolved: ResolvedPattern | undefined,
    records: ConsumerRecord[],
  ): GroupChange['pattern'] {
    if (resolved === undefined || subscribedTopicRegex === null || subscribedTopicRegex === '') {
      return undefined
    }
    const regex = subscribedTopicRegex
    const known = group.patterns.get(regex)
    // Matching many topics takes several turns of the event loop, so a later lookup may have
    // finished first.
    const isLate = known !== undefined && known.version > resolved.version
    if (isLate || isSameList(known?.topics, resolved.topics)) return undefined
    records.push({ type: 'pattern', groupId: group.groupId, regex, value: resolved })
    return { regex, resolved }
  }

  /** Removes a pattern that these members no longer use, unless other members do. */
  #forgetPattern(
    group: ConsumerGroup,
    regex: string,
    members: ReadonlySet<string>,
    records: ConsumerRecord[],
  ): void {
    if (regex === '' || !group.patterns.has(regex) || group.isPatternOfOthers(regex, members))
      return
    records.push({ type: 'pattern', groupId: group.groupId, regex, value: null })
  }

  /** Raises the group epoch if something has changed, and computes its targets if it has none. */
  #nextTargets(
    group: ConsumerGroup,
    { member, predecessor }: Sender,
    change: GroupChange,
    records: ConsumerRecord[],
  ): { readonly epoch: number; readonly targets: Targets | undefined } {
    const { groupId } = group
    const before = (member ?? predecessor)?.facts
    const draft = new GroupDraft(group, change, this.#options.metadata.current.topicsByName)
    const isChanged =
      group.epoch === 0 ||
      change.pattern !== undefined ||
      before === undefined ||
      change.member === undefined ||
      !isSameSubscription(before, change.member.facts)
    let { epoch } = group
    if (isChanged || this.topicsChanged(group)) {
      epoch = epochAfter(epoch)
      const metadataHash = draft.metadataHash()
      records.push({ type: 'group epoch', groupId, value: { epoch, metadataHash } })
    }
    if (epoch <= group.assignmentEpoch || !mayAssign(this.#options, group)) {
      return { epoch: group.assignmentEpoch, targets: undefined }
    }
    const targets = draft.targets(this.#options.config.get('group.consumer.assignors'))
    for (const [memberId, target] of targets) {
      if (target === group.target(memberId)) continue
      records.push({ type: 'target', groupId, memberId, value: target })
    }
    records.push({ type: 'target epoch', groupId, value: epoch })
    return { epoch, targets }
  }

  /**
   * Reports whether the group's topics have changed since its last epoch. They are compared once
   * per metadata change.
   */
  topicsChanged(group: ConsumerGroup): boolean {
    const { offset, topicsByName } = this.#options.metadata.current
    if (this.#comparedAt.get(group) === offset) return false
    if (currentHash(group, topicsByName) !== group.metadataHash) return true
    this.#comparedAt.set(group, offset)
    return false
  }

  // Members that leave

  leave(
    group: ConsumerGroup,
    request: ConsumerHeartbeatRequest,
  ): Decision<GroupRecord, ConsumerHeartbeatResponse> {
    const { memberId, memberEpoch, instanceId } = request
    const { groupId } = group
    if (instanceId !== null) {
      requireInstance(group.staticMember(instanceId), memberId, instanceId)
    }
    const member = group.members.get(memberId)
    if (member === undefined) throw unknownMember(groupId, memberId)
    const response = { memberId, memberEpoch, heartbeatIntervalMs: 0, assignment: undefined }
    if (memberEpoch === LEAVES)
      return { records: this.#fence(group, [member]), mayBeSplit: true, response }
    const value: CurrentAssignment = {
      memberEpoch: STATIC_MEMBER_AWAY,
      previousMemberEpoch: member.current.memberEpoch,
      state: member.current.state === 'unrevoked' ? 'stable' : member.current.state,
      assigned: member.current.assigned,
      pendingRevocation: NOTHING_ASSIGNED,
    }
    return { records: [{ type: 'current', groupId, memberId, value }], response }
  }

  /**
   * Handles LeaveGroup, with which administrators remove members from any group. Returns one error
   * code per member.
   */
  removeMembers(
    group: ConsumerGroup,
    leaving: readonly LeavingMember[],
  ): Decision<GroupRecord, readonly ErrorCode[]> {
    const members = new Set<ConsumerMember>()
    const codes = leaving.map(({ memberId, groupInstanceId }) => {
      const member =
        groupInstanceId === null ? group.members.get(memberId) : group.staticMember(groupInstanceId)
      if (member === undefined) return ErrorCode.UNKNOWN_MEMBER_ID
      if (memberId !== '' && memberId !== member.memberId) return ErrorCode.FENCED_INSTANCE_ID
      members.add(member)
      return ErrorCode.NONE
    })
    const records = members.size === 0 ? [] : this.#fence(group, [...members])
    return { records, mayBeSplit: true, response: codes }
  }

  /**
   * Removes members and releases their partitions. The others learn of it with their next
   * heartbeats. If only classic members remain, the group becomes a classic one, where the policy
   * allows it.
   */
  #fence(group: ConsumerGroup, members: readonly ConsumerMember[]): readonly GroupRecord[] {
    const { groupId } = group
    const leaving = new Set(members.map(({ memberId }) => memberId))
    const downgrade = this.#options.migration.downgrade(group, leaving)
    if (downgrade !== undefined) return downgrade
    const records = [...leaving].flatMap((memberId) => memberTombstones(groupId, memberId))
    const patterns = new Set(members.map(({ facts }) => facts.subscribedTopicRegex ?? ''))
    for (const regex of patterns) this.#forgetPattern(group, regex, leaving, records)
    const draft = new GroupDraft(group, { leaving }, this.#options.metadata.current.topicsByName)
    const value = { epoch: group.epoch + 1, metadataHash: draft.metadataHash() }
    records.push({ type: 'group epoch', groupId, value })
    // Without members there are no targets to compute.
    const isEmpty = leaving.size === group.members.size
    if (isEmpty) records.push({ type: 'target epoch', groupId, value: value.epoch })
    return records
  }

  // Patterns

  /** Updates the topics that match a pattern after the cluster's topics have changed. */
  patternResolved(
    group: ConsumerGroup,
    regex: string,
    resolved: ResolvedPattern,
  ): Decision<GroupRecord, undefined> {
    const { groupId } = group
    const known = group.patterns.get(regex)
    // The pattern is no longer in use, or a later lookup has finished first.
    const isLate = known === undefined || known.version > resolved.version
    if (isLate || isSameList(known.topics, resolved.topics)) {
      return { records: [], response: undefined }
    }
    const pattern: ConsumerRecord = { type: 'pattern', groupId, regex, value: resolved }
    if (!this.#options.host.fits([pattern])) {
      this.#options.logger.warn(
        { groupId, regex },
        'regular expression matches more topics than can be stored',
      )
      return { records: [], response: undefined }
    }
    const { topicsByName } = this.#options.metadata.current
    const draft = new GroupDraft(group, { pattern: { regex, resolved } }, topicsByName)
    const value = { epoch: group.epoch + 1, metadataHash: draft.metadataHash() }
    return { records: [pattern, { type: 'group epoch', groupId, value }], response: undefined }
  }

  // Groups

  describe(group: ConsumerGroup): ConsumerGroupDescription {
    const members = [...group.members.values()]
    return {
      groupId: group.groupId,
      state: group.state,
      epoch: group.epoch,
      assignmentEpoch: group.assignmentEpoch,
      assignorName: preferredAssignor(
        members.map(({ facts }) => facts),
        this.#options.config.get('group.consumer.assignors'),
      ),
      members: members.map(({ memberId, facts, current }) => ({
        memberId,
        isClassic: facts.classic !== null,
        memberEpoch: current.memberEpoch,
        instanceId: facts.instanceId,
        rackId: facts.rackId,
        clientId: facts.clientId,
        clientHost: facts.clientHost,
        subscribedTopicNames: facts.subscribedTopicNames,
        subscribedTopicRegex: facts.subscribedTopicRegex ?? '',
        assigned: heldBy(current),
        target: group.target(memberId),
      })),
    }
  }
}

/** Returns the assignment with which a static member resumes: the partitions that it had. */
export function resumeAssignment(current: CurrentAssignment): CurrentAssignment {
  return { ...NEW_MEMBER, assigned: current.assigned }
}

/** Reports whether a heartbeat has all fields, as it does to join and after an error. */
function isFull(request: ConsumerHeartbeatRequest): boolean {
  return (
    request.rebalanceTimeoutMs !== -1 &&
    (request.subscribedTopicNames !== null || request.subscribedTopicRegex !== null) &&
    request.owned !== undefined
  )
}

function updatedFacts(
  before: MemberFacts | undefined,
  request: ConsumerHeartbeatRequest,
): MemberFacts {
  const names = request.subscribedTopicNames
  return {
    instanceId: request.instanceId ?? before?.instanceId ?? null,
    rackId: request.rackId ?? before?.rackId ?? null,
    clientId: request.clientId,
    clientHost: request.clientHost,
    subscribedTopicNames:
      names === null ? (before?.subscribedTopicNames ?? []) : [...new Set(names)].sort(),
    subscribedTopicRegex: request.subscribedTopicRegex ?? before?.subscribedTopicRegex ?? null,
    rebalanceTimeoutMs:
      request.rebalanceTimeoutMs === -1
        ? (before?.rebalanceTimeoutMs ?? -1)
        : request.rebalanceTimeoutMs,
    serverAssignor: request.serverAssignor ?? before?.serverAssignor ?? null,
    classic: null,
  }
}

function isSameFacts(left: MemberFacts, right: MemberFacts): boolean {
  return (
    left.instanceId === right.instanceId &&
    left.rackId === right.rackId &&
    left.clientId === right.clientId &&
    left.clientHost === right.clientHost &&
    left.rebalanceTimeoutMs === right.rebalanceTimeoutMs &&
    isSameClassic(left.classic, right.classic) &&
    isSameSubscription(left, right)
  )
}

function isSameClassic(left: ClassicFacts | null, right: ClassicFacts | null): boolean {
  if (left === null || right === null) return left === right
  return (
    left.sessionTimeoutMs === right.sessionTimeoutMs &&
    isSameProtocols(left.protocols, right.protocols)
  )
}

function isSameSubscription(left: MemberFacts, right: MemberFacts): boolean {
  return (
    isSameList(left.subscribedTopicNames, right.subscribedTopicNames) &&
    (left.subscribedTopicRegex ?? '') === (right.subscribedTopicRegex ?? '') &&
    left.serverAssignor === right.serverAssignor
  )
}

function isSameList(left: readonly string[] | undefined, right: readonly string[]): boolean {
  if (left === right) return true
  return left?.length === right.length && right.every((text, index) => text === left[index])
}
