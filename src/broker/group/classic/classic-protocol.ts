import { ErrorCode } from '#protocol'
import { ownBytes } from '../../../base/own-bytes.ts'
import type { BrokerConfig } from '../../../config/broker-config.ts'
import type { Clock, Logger, Random } from '../../../env/env.ts'
import type { Decision, ShardHost } from '../../coordinator/coordinator-shard.ts'
import { Deadline } from '../../coordinator/deadlines.ts'
import type { GroupCount } from '../group-count.ts'
import type { GroupRecord, StoredMember } from '../group-records.ts'
import { MAX_PENDING_MEMBERS, NEW_MEMBER_JOIN_TIMEOUT_MS } from '../limits.ts'
import { bytesKept, type MemberProfile, NO_BYTES, ownProtocols } from '../member.ts'
import { newMemberId } from '../member-id.ts'
import type { ProtocolOptions } from '../protocol-options.ts'
import { ClassicGroup, type GroupTimeouts } from './classic-group.ts'
import { Member } from './classic-group-member.ts'
import type { JoinRequest, LeavingMember, SyncRequest } from './classic-requests.ts'
import {
  type JoinResponse,
  joinResponseFor,
  refusedJoin,
  refusedSync,
  rejoinResponseFor,
  type SyncResponse,
  syncResponseFor,
} from './classic-responses.ts'

export interface ClassicProtocolOptions extends ProtocolOptions {
  readonly random: Random
  /**
   * Called when a group may have become unused, so that it is removed if nothing of it is stored.
   */
  readonly maybeUnused: (group: ClassicGroup) => void
}

type Records = readonly GroupRecord[]
const NOTHING: Records = []

/**
 * The rules of the classic group protocol.
 *
 * | state               | meaning                          | ends when                            |
 * | ------------------- | -------------------------------- | ------------------------------------ |
 * | Empty               | no members, but possibly offsets | a member joins; the group expires    |
 * | PreparingRebalance  | JoinGroups wait for all members  | all have rejoined; rebalance timeout |
 * | CompletingRebalance | SyncGroups wait for the leader's | assignment is stored; a member joins |
 * | Stable              | all can get their assignment     | a member joins, changes or is gone   |
 *
 * Only changes to Stable and Empty are stored, and the return of a static member to a stable group.
 * Everything else is session state.
 */
export class ClassicProtocol {
  readonly #host: ShardHost<GroupRecord>
  readonly #clock: Clock
  readonly #random: Random
  readonly #config: BrokerConfig
  readonly #logger: Logger
  readonly #count: GroupCount
  readonly #maybeUnused: (group: ClassicGroup) => void

  constructor(options: ClassicProtocolOptions) {
    this.#host = options.host
    this.#clock = options.clock
    this.#random = options.random
    this.#config = options.config
    this.#logger = options.logger
    this.#count = options.groupCount
    this.#maybeUnused = options.maybeUnused
  }

  newGroup(groupId: string): ClassicGroup {
    const timeouts: GroupTimeouts = {
      joinPhase: (group) => this.#joinPhaseOver(group),
      syncPhase: (group) => this.#syncPhaseOver(group),
    }
    return new ClassicGroup(groupId, timeouts, this.#count)
  }

  /** Restores a member from its record. Its session starts when the group is loaded. */
  restoredMember(group: ClassicGroup, stored: StoredMember, protocolName: string | null): Member {
    const protocols = [{ name: protocolName ?? '', metadata: stored.subscription }]
    const member = this.#newMember(group, { protocols, ...stored })
    member.isNew = false
    return member
  }

  /** Starts all members' sessions, after a load or a downgrade from a consumer group. */
  startSessions(group: ClassicGroup): void {
    for (const member of group.members.values()) this.touch(member)
    // After a downgrade, the group is stored without a leader, see `GroupMigration`.
    if (group.members.size > 0 && group.leaderId === null) {
      this.#prepareRebalance(group, 'group is no longer a consumer group')
    }
  }

  /** Called when a consumer group replaces this group. Tells waiting members to rejoin. */
  handOver(group: ClassicGroup): void {
    for (const member of group.members.values()) {
      group.respondToJoin(member, refusedJoin(member.memberId, ErrorCode.REBALANCE_IN_PROGRESS))
      group.respondToSync(member, refusedSync(ErrorCode.REBALANCE_IN_PROGRESS))
    }
    this.discard(group)
  }

  /** Clears all deadlines of a group that is about to be removed. */
  discard(group: ClassicGroup): void {
    const { deadlines } = this.#host
    deadlines.clear(group.joinDeadline)
    deadlines.clear(group.syncDeadline)
    for (const member of group.members.values()) deadlines.clear(member.session)
    for (const deadline of group.pendingDeadlines) deadlines.clear(deadline)
  }

  touch(member: Member): void {
    this.#expireIn(member.session, member.sessionTimeoutMs)
  }

  #expireIn(deadline: Deadline<GroupRecord>, delayMs: number): void {
    this.#host.deadlines.set(deadline, this.#clock.monotonicMs() + delayMs)
  }

  // JoinGroup

  join(group: ClassicGroup, request: JoinRequest): Decision<GroupRecord, JoinResponse> {
    const { memberId } = request
    const member = memberOf(group, request)
    if (!this.#hasRoomFor(group, member)) {
      return {
        records: this.#turnAway(group, memberId),
        response: refusedJoin('', ErrorCode.GROUP_MAX_SIZE_REACHED),
      }
    }
    if (!group.canSpeak(request.protocolType, request.protocols)) {
      return respondWith(refusedJoin(memberId, ErrorCode.INCONSISTENT_GROUP_PROTOCOL))
    }
    if (!this.#hasMemoryFor(group, member, request)) {
      return respondWith(refusedJoin(memberId, ErrorCode.GROUP_MAX_SIZE_REACHED))
    }
    if (memberId !== '') return this.#joinKnown(group, request)
    const newId = newMemberId(request, this.#random)
    if (request.groupInstanceId !== null) {
      const oldId = group.staticMemberId(request.groupInstanceId)
      if (oldId !== undefined) {
        return this.#returnStatic(group, group.members.get(oldId)!, { ...request, memberId: newId })
      }
    } else if (request.requireKnownMemberId) {
      return this.#giveMemberId(group, newId, request)
    }
    return this.#addMember(group, { ...request, memberId: newId })
  }

  /**
   * Reports whether the group size allows the member to join. During a rebalance, only members that
   * have rejoined count, so that a lowered `group.max.size` excludes the last ones. Otherwise all
   * members count.
   */
  #hasRoomFor(group: ClassicGroup, member: Member | undefined): boolean {
    const maxSize = this.#config.get('group.max.size')
    switch (group.state) {
      case 'Empty':
        return true
      case 'PreparingRebalance':
        return member?.joining !== undefined || group.joiningCount < maxSize
      default:
        return member !== undefined || group.members.size < maxSize
    }
  }

  /** Reports whether there is memory for the request. A repeated request always fits. */
  #hasMemoryFor(group: ClassicGroup, member: Member | undefined, request: JoinRequest): boolean {
    const bytesBefore = group.kept.bytesOf(member?.memberId ?? request.memberId)
    const growthBytes = bytesKept(request, member?.assignment ?? NO_BYTES) - bytesBefore
    return this.#count.hasRoomFor(request.clientHost, growthBytes, member !== undefined)
  }

  #turnAway(group: ClassicGroup, memberId: string): Records {
    const member = group.members.get(memberId)
    if (member !== undefined) this.#remove(group, member)
    else this.#removePending(group, memberId)
    return this.#completeJoinIfAllHere(group)
  }

  #giveMemberId(
    group: ClassicGroup,
    memberId: string,
    { clientHost, sessionTimeoutMs }: JoinRequest,
  ): Decision<GroupRecord, JoinResponse> {
    if (group.pendingCount >= MAX_PENDING_MEMBERS) {
      return respondWith(refusedJoin('', ErrorCode.GROUP_MAX_SIZE_REACHED))
    }
    const deadline = new Deadline<GroupRecord>(() => {
      group.removePending(memberId)
      this.#maybeUnused(group)
      return this.#completeJoinIfAllHere(group)
    })
    group.addPending(memberId, clientHost, deadline)
    this.#expireIn(deadline, sessionTimeoutMs)
    return respondWith(refusedJoin(memberId, ErrorCode.MEMBER_ID_REQUIRED))
  }

  #joinKnown(group: ClassicGroup, request: JoinRequest): Decision<GroupRecord, JoinResponse> {
    const { memberId, groupInstanceId } = request
    if (groupInstanceId === null && group.isPending(memberId)) {
      this.#removePending(group, memberId)
      return this.#addMember(group, request)
    }
    const member = group.find(memberId, groupInstanceId)
    if (!(member instanceof Member)) return respondWith(refusedJoin(memberId, member))
    switch (group.state) {
      case 'CompletingRebalance':
        // The first response was probably lost, so it is repeated.
        if (member.offers(request.protocols)) return respondWith(joinResponseFor(group, member))
        return this.#rejoin(group, member, request, 'member changed its protocols')
      case 'Stable':
        if (group.leaderId === memberId) {
          // The leader may have noticed something that changes the assignment, such as new
          // partitions.
          return this.#rejoin(group, member, request, 'leader rejoined')
        }
        if (member.offers(request.protocols)) return respondWith(joinResponseFor(group, member))
        return this.#rejoin(group, member, request, 'member changed its protocols')
      default:
        return this.#rejoin(group, member, request, 'member rejoined')
    }
  }

  #addMember(group: ClassicGroup, request: JoinRequest): Decision<GroupRecord, JoinResponse> {
    const protocols = ownProtocols(request.protocols)
    const member = this.#newMember(group, { ...request, protocols })
    if (group.members.size === 0) group.protocolType = request.protocolType
    if (group.initialDelay !== undefined) group.initialDelay.memberAdded = true
    group.add(member)
    // The client does not know its member id yet and cannot send heartbeats, and its connection is
    // not read until it is answered, so a disconnect would go unnoticed. Without this limit,
    // abandoned members would accumulate during a long rebalance.
    this.#expireIn(member.session, NEW_MEMBER_JOIN_TIMEOUT_MS)
    return this.#parkJoin(group, member, 'member joined')
  }

  #rejoin(
    group: ClassicGroup,
    member: Member,
    request: JoinRequest,
    reason: string,
  ): Decision<GroupRecord, JoinResponse> {
    member.sessionTimeoutMs = request.sessionTimeoutMs
    member.rebalanceTimeoutMs = request.rebalanceTimeoutMs
    group.setProtocols(member, ownProtocols(request.protocols))
    return this.#parkJoin(group, member, reason)
  }

  /** Answers the JoinGroup when the other members have rejoined, too. */
  #parkJoin(
    group: ClassicGroup,
    member: Member,
    reason: string,
  ): Decision<GroupRecord, JoinResponse> {
    const parked = this.#host.park<JoinResponse>()
    group.waitForJoin(member, parked)
    return { records: this.#rebalance(group, reason), response: parked }
  }

  /** Lets a restarted static member resume its place under a new member id (KIP-345). */
  #returnStatic(
    group: ClassicGroup,
    old: Member,
    request: JoinRequest,
  ): Decision<GroupRecord, JoinResponse> {
    const leaderIdBefore = group.leaderId
    group.respondToJoin(old, refusedJoin(old.memberId, ErrorCode.FENCED_INSTANCE_ID))
    group.respondToSync(old, refusedSync(ErrorCode.FENCED_INSTANCE_ID))
    this.#host.deadlines.clear(old.session)
    const protocols = ownProtocols(request.protocols)
    const member = this.#newMember(group, { ...request, protocols })
    member.isNew = old.isNew
    member.owesSync = old.owesSync
    member.assignment = old.assignment
    group.replace(old, member)
    // A new member cannot send heartbeats while it waits, see `#addMember`.
    this.#expireIn(
      member.session,
      member.isNew ? NEW_MEMBER_JOIN_TIMEOUT_MS : member.sessionTimeoutMs,
    )
    if (group.state === 'Stable' && group.selectProtocol() === group.protocolName) {
      const stored = group.toStored((each) => each.assignment, this.#clock.now())
      const records: Records = [{ type: 'group', groupId: group.groupId, group: stored }]
      if (this.#host.fits(records)) {
        const response = rejoinResponseFor(group, member, leaderIdBefore, request.canSkipAssignment)
        return { records, response }
      }
    }
    return this.#parkJoin(group, member, 'static member returned')
  }

  // The join phase

  #rebalance(group: ClassicGroup, reason: string): Records {
    return group.state === 'PreparingRebalance'
      ? this.#completeJoinIfAllHere(group)
      : this.#prepareRebalance(group, reason)
  }

  #prepareRebalance(group: ClassicGroup, reason: string): Records {
    const { groupId, generation, state } = group
    this.#logger.debug({ groupId, generation, state, reason }, 'group is rebalancing')
    if (state === 'CompletingRebalance') this.#cancelSyncs(group, ErrorCode.REBALANCE_IN_PROGRESS)
    this.#host.deadlines.clear(group.syncDeadline)
    group.state = 'PreparingRebalance'
    group.stateTimestampMs = this.#clock.now()
    if (state !== 'Empty') {
      return group.allJoined ? this.#completeJoin(group) : this.#waitForJoins(group)
    }
    const stepMs = this.#config.get('group.initial.rebalance.delay.ms')
    if (stepMs === 0) return this.#completeJoin(group)
    const remainingMs = Math.max(0, group.rebalanceTimeoutMs - stepMs)
    return this.#delayJoins(group, stepMs, remainingMs)
  }

  #delayJoins(group: ClassicGroup, stepMs: number, remainingMs: number): Records {
    group.initialDelay = { stepMs, remainingMs, memberAdded: false }
    this.#expireIn(group.joinDeadline, stepMs)
    return NOTHING
  }

  #waitForJoins(group: ClassicGroup): Records {
    this.#expireIn(group.joinDeadline, group.rebalanceTimeoutMs)
    return NOTHING
  }

  /**
   * Completes the join phase if all members have rejoined. During the initial delay, this only
   * applies if no member is left.
   */
  #completeJoinIfAllHere(group: ClassicGroup): Records {
    if (group.state !== 'PreparingRebalance' || !group.allJoined) return NOTHING
    if (group.initialDelay !== undefined && group.members.size > 0) return NOTHING
    return this.#completeJoin(group)
  }

  #joinPhaseOver(group: ClassicGroup): Records {
    const delay = group.initialDelay
    if (delay === undefined || !delay.memberAdded || delay.remainingMs === 0) {
      return this.#completeJoin(group)
    }
    const stepMs = Math.min(this.#config.get('group.initial.rebalance.delay.ms'), delay.remainingMs)
    const remainingMs = Math.max(0, delay.remainingMs - delay.stepMs)
    return this.#delayJoins(group, stepMs, remainingMs)
  }

  #completeJoin(group: ClassicGroup): Records {
    this.#host.deadlines.clear(group.joinDeadline)
    group.initialDelay = undefined
    for (const member of group.members.values()) {
      if (member.joining === undefined && !member.isStatic) this.#remove(group, member)
    }
    const nowMs = this.#clock.now()
    if (group.members.size === 0) {
      return [{ type: 'group', groupId: group.groupId, group: group.toStoredEmpty(nowMs) }]
    }
    if (!group.electJoinedLeader()) {
      // Only static members are left, and none of them has rejoined.
      return this.#waitForJoins(group)
    }
    group.generation++
    group.protocolName = group.selectProtocol()
    group.state = 'CompletingRebalance'
    group.stateTimestampMs = nowMs
    for (const member of group.members.values()) {
      member.owesSync = true
      group.respondToJoin(member, joinResponseFor(group, member))
      member.isNew = false
      this.touch(member)
    }
    this.#expireIn(group.syncDeadline, group.rebalanceTimeoutMs)
    return NOTHING
  }

  // SyncGroup

  sync(group: ClassicGroup, request: SyncRequest): Decision<GroupRecord, SyncResponse> {
    const member = group.find(request.memberId, request.groupInstanceId)
    if (!(member instanceof Member)) return respondWith(refusedSync(member))
    const refusal = refuseSync(group, request)
    if (refusal !== undefined) return respondWith(refusedSync(refusal))
    if (group.state === 'Stable') {
      this.#paySync(group, member)
      this.touch(member)
      return respondWith(syncResponseFor(group, member.assignment))
    }
    if (group.leaderId === member.memberId) return this.#assign(group, member, request)
    this.#paySync(group, member)
    const parked = this.#host.park<SyncResponse>()
    group.waitForSync(member, parked)
    return { records: NOTHING, response: parked }
  }

  /** Stores the leader's assignment, and then sends it to all members that wait for it. */
  #assign(
    group: ClassicGroup,
    leader: Member,
    request: SyncRequest,
  ): Decision<GroupRecord, SyncResponse> {
    const { groupId } = group
    const assignments = new Map(
      request.assignments.map(({ memberId, assignment }) => [memberId, ownBytes(assignment)]),
    )
    const stored = group.toStored((member) => assignments.get(member.memberId), this.#clock.now())
    const records: Records = [{ type: 'group', groupId, group: stored }]
    let growthBytes = 0
    for (const member of group.members.values()) {
      const assignment = assignments.get(member.memberId) ?? NO_BYTES
      growthBytes += bytesKept(member, assignment) - group.kept.bytesOf(member.memberId)
    }
    if (
      !this.#host.fits(records) ||
      !this.#count.hasRoomFor(leader.clientHost, growthBytes, true)
    ) {
      this.#logger.warn(
        { groupId },
        'the assignment of the group is too large to store: the generation fails',
      )
      this.#cancelSyncs(group, ErrorCode.UNKNOWN_SERVER_ERROR)
      return {
        records: this.#prepareRebalance(group, 'assignment could not be stored'),
        response: refusedSync(ErrorCode.UNKNOWN_SERVER_ERROR),
      }
    }
    this.#paySync(group, leader)
    for (const member of group.members.values()) {
      const response = syncResponseFor(group, assignments.get(member.memberId) ?? NO_BYTES)
      if (group.respondToSync(member, response)) this.touch(member)
    }
    this.touch(leader)
    return {
      records,
      response: syncResponseFor(group, assignments.get(leader.memberId) ?? NO_BYTES),
    }
  }

  #paySync(group: ClassicGroup, member: Member): void {
    member.owesSync = false
    if (!group.anySyncOwed) this.#host.deadlines.clear(group.syncDeadline)
  }

  #cancelSyncs(group: ClassicGroup, errorCode: ErrorCode): void {
    for (const member of group.members.values()) {
      if (group.respondToSync(member, refusedSync(errorCode))) this.touch(member)
    }
  }

  /**
   * Removes members that have joined the generation but not asked for their assignment: nobody
   * would read their partitions.
   */
  #syncPhaseOver(group: ClassicGroup): Records {
    for (const member of group.members.values()) {
      if (member.owesSync) this.#remove(group, member)
    }
    return this.#prepareRebalance(group, 'members did not sync in time')
  }

  // Heartbeat, LeaveGroup, session timeout

  heartbeat(
    group: ClassicGroup,
    memberId: string,
    groupInstanceId: string | null,
    generation: number,
  ): ErrorCode {
    const member = group.find(memberId, groupInstanceId)
    if (!(member instanceof Member)) return member
    if (generation !== group.generation) return ErrorCode.ILLEGAL_GENERATION
    this.touch(member)
    return group.state === 'PreparingRebalance' ? ErrorCode.REBALANCE_IN_PROGRESS : ErrorCode.NONE
  }

  leave(
    group: ClassicGroup,
    leaving: readonly LeavingMember[],
  ): Decision<GroupRecord, readonly ErrorCode[]> {
    const codes = leaving.map(({ memberId, groupInstanceId }) =>
      this.#leaveOne(group, memberId, groupInstanceId),
    )
    const changed = codes.includes(ErrorCode.NONE)
    return {
      records: changed ? this.#afterDeparture(group, 'member left') : NOTHING,
      response: codes,
    }
  }

  #leaveOne(group: ClassicGroup, memberId: string, groupInstanceId: string | null): ErrorCode {
    if (memberId === '' && groupInstanceId !== null) {
      // An administrator removes a static member by its instance id (KIP-345).
      const member = group.members.get(group.staticMemberId(groupInstanceId) ?? '')
      if (member === undefined) return ErrorCode.UNKNOWN_MEMBER_ID
      this.#remove(group, member)
      return ErrorCode.NONE
    }
    if (group.isPending(memberId)) {
      this.#removePending(group, memberId)
      return ErrorCode.NONE
    }
    const member = group.find(memberId, groupInstanceId)
    if (!(member instanceof Member)) return member
    this.#remove(group, member)
    return ErrorCode.NONE
  }

  #afterDeparture(group: ClassicGroup, reason: string): Records {
    if (group.state !== 'Empty') return this.#rebalance(group, reason)
    this.#maybeUnused(group)
    return NOTHING
  }

  #sessionOver(group: ClassicGroup, member: Member): Records {
    // A member with a pending request is alive, and its session restarts
    // with the response. New members are an exception, see `#addMember`.
    if (!member.isNew && (member.joining !== undefined || member.syncing !== undefined)) {
      return NOTHING
    }
    const { groupId } = group
    const { memberId, groupInstanceId, sessionTimeoutMs } = member
    this.#logger.debug(
      { groupId, memberId, groupInstanceId, sessionTimeoutMs },
      'member removed: its session timed out',
    )
    this.#remove(group, member)
    return this.#afterDeparture(group, 'member stopped sending heartbeats')
  }

  #remove(group: ClassicGroup, member: Member): void {
    group.respondToJoin(member, refusedJoin('', ErrorCode.UNKNOWN_MEMBER_ID))
    group.respondToSync(member, refusedSync(ErrorCode.UNKNOWN_MEMBER_ID))
    this.#host.deadlines.clear(member.session)
    group.remove(member)
  }

  #removePending(group: ClassicGroup, memberId: string): void {
    const deadline = group.removePending(memberId)
    if (deadline !== undefined) this.#host.deadlines.clear(deadline)
  }

  #newMember(group: ClassicGroup, profile: MemberProfile): Member {
    const member: Member = new Member(
      profile,
      new Deadline<GroupRecord>(() => this.#sessionOver(group, member)),
    )
    return member
  }
}

/**
 * Returns the member that sends the request, or that it replaces: a static member that has
 * restarted does not know its id.
 */
function memberOf(
  group: ClassicGroup,
  { memberId, groupInstanceId }: JoinRequest,
): Member | undefined {
  const knownId = memberId === '' ? group.staticMemberId(groupInstanceId ?? '') : memberId
  return group.members.get(knownId ?? '')
}

function respondWith<Response>(response: Response): Decision<GroupRecord, Response> {
  return { records: NOTHING, response }
}

function refuseSync(group: ClassicGroup, request: SyncRequest): ErrorCode | undefined {
  if (request.generation !== group.generation) return ErrorCode.ILLEGAL_GENERATION
  const { protocolType, protocolName } = request
  if (
    (protocolType !== null && protocolType !== group.protocolType) ||
    (protocolName !== null && protocolName !== group.protocolName)
  ) {
    return ErrorCode.INCONSISTENT_GROUP_PROTOCOL
  }
  return group.state === 'PreparingRebalance' ? ErrorCode.REBALANCE_IN_PROGRESS : undefined
}
