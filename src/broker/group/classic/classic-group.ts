import { ErrorCode } from '#protocol'
import { assert } from '../../../base/assert.ts'
import { Deadline } from '../../coordinator/deadlines.ts'
import type { Parked } from '../../coordinator/parked.ts'
import type { GroupCount } from '../group-count.ts'
import type { GroupRecord, StoredGroup } from '../group-records.ts'
import { KeptMemory } from '../kept-memory.ts'
import { bytesKept, type MemberProtocol, NO_BYTES } from '../member.ts'
import { ANY_TOPIC, NO_TOPICS, subscribedTopics, type TopicSet } from '../subscribed-topics.ts'
import type { Member } from './classic-group-member.ts'
import {
  type JoinedMember,
  type JoinResponse,
  refusedJoin,
  refusedSync,
  type SyncResponse,
} from './classic-responses.ts'

/** The state of a classic group. There is no `Dead`, because dead groups are removed. */
export type GroupState = 'Empty' | 'PreparingRebalance' | 'CompletingRebalance' | 'Stable'

/** Approximate memory for an unused member id of up to 300 characters, with its deadline. */
const PENDING_BYTES = 1024

/**
 * KIP-134: the first rebalance of an empty group waits for more members, and continues to wait
 * while they keep joining.
 */
export interface InitialDelay {
  readonly stepMs: number
  /** What is left of the rebalance timeout once the current wait of `stepMs` is over. */
  readonly remainingMs: number
  memberAdded: boolean
}

/** Handlers for the end of each rebalance phase. They return the records to store. */
export interface GroupTimeouts {
  joinPhase(group: ClassicGroup): readonly GroupRecord[]
  syncPhase(group: ClassicGroup): readonly GroupRecord[]
}

/**
 * The state of a classic group: its members, their pending requests
 * and their protocols. `classic-protocol.ts` implements the rules.
 */
export class ClassicGroup {
  readonly type = 'classic'
  readonly groupId: string
  state: GroupState = 'Empty'
  /** Wall-clock time of the last state change; -1 if unknown. */
  stateTimestampMs = -1
  /** The members' protocol type, or null for a "simple" group, which has only ever had offsets. */
  protocolType: string | null = null
  protocolName: string | null = null
  generation = 0
  leaderId: string | null = null
  /** True if the log has a record of the group itself. */
  isStored = false
  /** The wait for more members, which exists only during the first rebalance of an empty group. */
  initialDelay: InitialDelay | undefined
  /** The members by member id, in the order in which they joined. */
  readonly members = new Map<string, Member>()
  readonly joinDeadline: Deadline<GroupRecord>
  readonly syncDeadline: Deadline<GroupRecord>
  /** Memory usage by member id. */
  readonly kept: KeptMemory
  #joiningCount = 0
  /** These three maps are created on first use: 100,000 groups without members need none. */
  #pending: Map<string, Deadline<GroupRecord>> | undefined
  #staticIds: Map<string, string> | undefined
  #supporters: Map<string, number> | undefined

  constructor(groupId: string, timeouts: GroupTimeouts, count: GroupCount) {
    this.groupId = groupId
    this.kept = new KeptMemory(count)
    this.joinDeadline = new Deadline(() => timeouts.joinPhase(this))
    this.syncDeadline = new Deadline(() => timeouts.syncPhase(this))
  }

  // Members

  add(member: Member): void {
    this.members.set(member.memberId, member)
    if (member.groupInstanceId !== null) {
      this.#staticIds ??= new Map()
      this.#staticIds.set(member.groupInstanceId, member.memberId)
    }
    this.#countProtocols(member, 1)
    this.#weigh(member)
    this.leaderId ??= member.memberId
  }

  /**
   * Removes a member whose pending requests have been answered. If it was the leader, the next
   * generation elects another one.
   */
  remove(member: Member): void {
    this.members.delete(member.memberId)
    if (member.groupInstanceId !== null) this.#staticIds?.delete(member.groupInstanceId)
    this.#countProtocols(member, -1)
    this.kept.delete(member.memberId)
  }

  #weigh(member: Member): void {
    const { memberId, clientHost, assignment } = member
    this.kept.set(memberId, { clientHost, bytes: bytesKept(member, assignment) })
  }

  /** KIP-345: replaces a static member that has restarted with its new member id. */
  replace(member: Member, successor: Member): void {
    const wasLeader = this.leaderId === member.memberId
    this.remove(member)
    this.add(successor)
    if (wasLeader) this.leaderId = successor.memberId
  }

  /** Returns the member id that belongs to an instance id. */
  staticMemberId(groupInstanceId: string): string | undefined {
    return this.#staticIds?.get(groupInstanceId)
  }

  /** Returns the member, or the error code with which to refuse its request. */
  find(memberId: string, groupInstanceId: string | null): Member | ErrorCode {
    if (groupInstanceId !== null) {
      const current = this.staticMemberId(groupInstanceId)
      if (current === undefined) return ErrorCode.UNKNOWN_MEMBER_ID
      if (current !== memberId) return ErrorCode.FENCED_INSTANCE_ID
    }
    return this.members.get(memberId) ?? ErrorCode.UNKNOWN_MEMBER_ID
  }

  get rebalanceTimeoutMs(): number {
    let longestMs = 0
    for (const member of this.members.values()) {
      longestMs = Math.max(longestMs, member.rebalanceTimeoutMs)
    }
    return longestMs
  }

  // Unused member ids (KIP-394)

  get pendingCount(): number {
    return this.#pending?.size ?? 0
  }

  get pendingDeadlines(): Iterable<Deadline<GroupRecord>> {
    return this.#pending?.values() ?? []
  }

  isPending(memberId: string): boolean {
    return this.#pending?.has(memberId) ?? false
  }

  addPending(memberId: string, clientHost: string, deadline: Deadline<GroupRecord>): void {
    this.#pending ??= new Map()
    this.#pending.set(memberId, deadline)
    this.kept.set(memberId, { clientHost, bytes: PENDING_BYTES })
  }

  /** Removes an unused member id. The caller has to clear the returned deadline. */
  removePending(memberId: string): Deadline<GroupRecord> | undefined {
    const deadline = this.#pending?.get(memberId)
    if (this.#pending?.delete(memberId)) this.kept.delete(memberId)
    return deadline
  }

  // Pending requests

  get joiningCount(): number {
    return this.#joiningCount
  }

  get allJoined(): boolean {
    return this.#joiningCount === this.members.size && this.pendingCount === 0
  }

  waitForJoin(member: Member, parked: Parked<JoinResponse>): void {
    // The client has given up on its earlier JoinGroup. If it is still waiting after all, this
    // error makes it retry.
    this.respondToJoin(member, refusedJoin(member.memberId, ErrorCode.REBALANCE_IN_PROGRESS))
    member.joining = parked
    this.#joiningCount++
  }

  respondToJoin(member: Member, response: JoinResponse): void {
    if (member.joining === undefined) return
    member.joining.respond(response)
    member.joining = undefined
    this.#joiningCount--
  }

  /** Parks a SyncGroup. An earlier one of the same member is answered first. */
  waitForSync(member: Member, parked: Parked<SyncResponse>): void {
    this.respondToSync(member, refusedSync(ErrorCode.REBALANCE_IN_PROGRESS))
    member.syncing = parked
  }

  /** Answers the parked SyncGroup. Returns false if there is none. */
  respondToSync(member: Member, response: SyncResponse): boolean {
    if (member.syncing === undefined) return false
    member.syncing.respond(response)
    member.syncing = undefined
    return true
  }

  get anySyncOwed(): boolean {
    for (const member of this.members.values()) if (member.owesSync) return true
    return false
  }

  // Protocols

  setProtocols(member: Member, protocols: readonly MemberProtocol[]): void {
    this.#countProtocols(member, -1)
    member.protocols = protocols
    this.#countProtocols(member, 1)
    this.#weigh(member)
  }

  #countProtocols(member: Member, change: 1 | -1): void {
    this.#supporters ??= new Map()
    for (const { name } of member.protocols) {
      const count = (this.#supporters.get(name) ?? 0) + change
      if (count === 0) this.#supporters.delete(name)
      else this.#supporters.set(name, count)
    }
  }

  #isSupportedByAll(protocolName: string): boolean {
    return (this.#supporters?.get(protocolName) ?? 0) === this.members.size
  }

  /** Reports whether a client with this protocol type and these protocols can join. */
  canSpeak(protocolType: string, protocols: readonly MemberProtocol[]): boolean {
    if (protocolType === '' || protocols.length === 0) return false
    if (this.members.size === 0) return true
    return (
      protocolType === this.protocolType &&
      protocols.some(({ name }) => this.#isSupportedByAll(name))
    )
  }

  /**
   * Selects the protocol of the next generation. Each member votes for the first of its
   * protocols that all members support; in a tie, the choice of the older member wins. There
   * always is a common one, since members cannot join or change their protocols without it.
   */
  selectProtocol(): string {
    const votes = new Map<string, number>()
    for (const member of this.members.values()) {
      const choice = member.protocols.find(({ name }) => this.#isSupportedByAll(name))
      if (choice !== undefined) votes.set(choice.name, (votes.get(choice.name) ?? 0) + 1)
    }
    let elected: string | undefined
    let most = 0
    for (const [name, count] of votes) {
      if (count <= most) continue
      elected = name
      most = count
    }
    assert(elected !== undefined, 'members of a group have no protocol in common')
    return elected
  }

  get usesConsumerProtocol(): boolean {
    return this.protocolType === 'consumer'
  }

  /** The topics that the group's consumers subscribe to; all if a subscription is unreadable. */
  get topicsRead(): TopicSet {
    if (!this.usesConsumerProtocol || this.members.size === 0) return NO_TOPICS
    return subscribedTopics(this) ?? ANY_TOPIC
  }

  // Leadership

  /**
   * Keeps the leader if it has rejoined, otherwise elects the first member that has. Returns false
   * if there is none.
   */
  electJoinedLeader(): boolean {
    if (this.leaderId !== null && this.members.get(this.leaderId)?.joining !== undefined)
      return true
    for (const member of this.members.values()) {
      if (member.joining === undefined) continue
      this.leaderId = member.memberId
      return true
    }
    return false
  }

  membersForLeader(): JoinedMember[] {
    return [...this.members.values()].map((member) => ({
      memberId: member.memberId,
      groupInstanceId: member.groupInstanceId,
      metadata: member.metadataFor(this.protocolName),
    }))
  }

  // Stored state

  /** Returns the stored form of the group with these assignments; a missing one is empty. */
  toStored(assignmentOf: (member: Member) => Buffer | undefined, nowMs: number): StoredGroup {
    return {
      protocolType: this.protocolType ?? '',
      generation: this.generation,
      protocolName: this.protocolName,
      leaderId: this.leaderId,
      stateTimestampMs: nowMs,
      members: [...this.members.values()].map((member) => ({
        memberId: member.memberId,
        groupInstanceId: member.groupInstanceId,
        clientId: member.clientId,
        clientHost: member.clientHost,
        rebalanceTimeoutMs: member.rebalanceTimeoutMs,
        sessionTimeoutMs: member.sessionTimeoutMs,
        subscription: member.metadataFor(this.protocolName),
        assignment: assignmentOf(member) ?? NO_BYTES,
      })),
    }
  }

  /** Returns the stored form of the group after its last member has left. */
  toStoredEmpty(nowMs: number): StoredGroup {
    return {
      protocolType: this.protocolType ?? '',
      generation: this.generation + 1,
      protocolName: null,
      leaderId: null,
      stateTimestampMs: nowMs,
      members: [],
    }
  }

  /** Applies a record. `restore` creates the members that the group does not have yet. */
  adopt(stored: StoredGroup, restore: (index: number) => Member): void {
    this.isStored = true
    // An empty record is written when a first member takes over a group of another type. It must
    // not reset the state of that member's rebalance.
    if (stored.members.length === 0 && this.members.size > 0) return
    this.state = stored.members.length === 0 ? 'Empty' : 'Stable'
    this.stateTimestampMs = stored.stateTimestampMs
    this.protocolType = stored.protocolType === '' ? null : stored.protocolType
    this.protocolName = stored.protocolName
    this.generation = stored.generation
    stored.members.forEach(({ memberId, assignment }, index) => {
      let member = this.members.get(memberId)
      if (member === undefined) {
        member = restore(index)
        this.add(member)
      }
      member.assignment = assignment
      this.#weigh(member)
    })
    this.leaderId = stored.leaderId
  }
}
