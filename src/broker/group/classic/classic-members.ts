import { type ConsumerProtocolSubscription, ErrorCode } from '#protocol'
import type { GroupRules } from '../../../config/like/rules/groups.ts'
import type { Random } from '../../../env/env.ts'
import type { Decision } from '../../coordinator/coordinator-shard.ts'
import { isStorableText } from '../../coordinator/storable-text.ts'
import type { MetadataView } from '../../metadata/image.ts'
import { difference, isEmpty, onlyWhere } from '../assignment.ts'
import { type ConsumerGroup, ConsumerMember } from '../consumer/consumer-group.ts'
import {
  type ConsumerProtocol,
  resumeAssignment,
  type Sender,
} from '../consumer/consumer-protocol.ts'
import { readSubscription, withTopicIds, writeAssignment } from '../consumer/embedded-protocol.ts'
import type { GroupMigration } from '../consumer/migration.ts'
import { NEW_MEMBER } from '../consumer/reconciliation.ts'
import type { GroupRecord } from '../group-records.ts'
import { type MemberProtocol, NO_BYTES, ownProtocols } from '../member.ts'
import { newMemberId } from '../member-id.ts'
import { classicFacts, commonProtocols } from './classic-facts.ts'
import type { JoinRequest, SyncRequest } from './classic-requests.ts'
import {
  type JoinResponse,
  refusedJoin,
  refusedSync,
  type SyncResponse,
} from './classic-responses.ts'

export interface ClassicMembersOptions {
  readonly rules: GroupRules
  readonly random: Random
  readonly metadata: MetadataView
  readonly migration: GroupMigration
  readonly consumer: ConsumerProtocol
}

const PROTOCOL_TYPE = 'consumer'

/**
 * Serves members of a consumer group that use the classic protocol. The broker assigns their
 * partitions, and their generation is their member epoch. JoinGroup is a step towards the target
 * assignment, and is answered at once and without a leader. SyncGroup returns the current
 * assignment. Heartbeat returns REBALANCE_IN_PROGRESS when another step is due.
 */
export class ClassicMembers {
  readonly #rules: GroupRules
  readonly #random: Random
  readonly #metadata: MetadataView
  readonly #migration: GroupMigration
  readonly #consumer: ConsumerProtocol

  constructor(options: ClassicMembersOptions) {
    this.#rules = options.rules
    this.#random = options.random
    this.#metadata = options.metadata
    this.#migration = options.migration
    this.#consumer = options.consumer
  }

  // JoinGroup

  join(group: ConsumerGroup, request: JoinRequest): Decision<GroupRecord, JoinResponse> {
    const { memberId, groupInstanceId, requireKnownMemberId } = request
    const refusedId = this.#rules.repeatsRefusedMemberId ? memberId : ''
    const inconsistent = respondWith(refusedJoin(refusedId, ErrorCode.INCONSISTENT_GROUP_PROTOCOL))
    if (!this.#isWelcome(group, request)) return inconsistent
    if (memberId === '' && groupInstanceId === null && requireKnownMemberId) {
      // The new id need not be remembered: this group lets members join with ids of their own.
      const newId = newMemberId(request, this.#random)
      return respondWith(refusedJoin(newId, ErrorCode.MEMBER_ID_REQUIRED))
    }
    const subscription = readSubscription(request.protocols[0]?.metadata ?? NO_BYTES)
    if (subscription === undefined) return inconsistent
    const sender = this.#admit(group, request)
    return typeof sender === 'number'
      ? respondWith(refusedJoin(refusedId, sender))
      : this.#step(group, sender, request, subscription)
  }

  /** Reports whether the member may join: all classic members must have a protocol in common. */
  #isWelcome(group: ConsumerGroup, { memberId, protocolType, protocols }: JoinRequest): boolean {
    if (!this.#migration.isEnabled || protocolType !== PROTOCOL_TYPE) return false
    const others = [...group.members.values()].flatMap(({ memberId: otherId, facts }) =>
      facts.classic === null || otherId === memberId ? [] : [facts.classic.protocols],
    )
    return commonProtocols([protocols, ...others]).length > 0
  }

  /** Returns the sender of the request, or an error code if it is refused. */
  #admit(group: ConsumerGroup, request: JoinRequest): Sender | ErrorCode {
    const { groupInstanceId } = request
    const holder = groupInstanceId === null ? undefined : group.staticMember(groupInstanceId)
    if (request.memberId === '' && holder !== undefined) {
      const memberId = newMemberId(request, this.#random)
      return {
        memberId,
        member: undefined,
        predecessor: holder,
        current: resumeAssignment(holder.current),
      }
    }
    if (request.memberId !== '' && groupInstanceId !== null) {
      if (holder === undefined) return ErrorCode.UNKNOWN_MEMBER_ID
      if (holder.memberId !== request.memberId) return ErrorCode.FENCED_INSTANCE_ID
    }
    const memberId = request.memberId || newMemberId(request, this.#random)
    if (!isStorableText(memberId)) return ErrorCode.UNKNOWN_MEMBER_ID
    const member = group.members.get(memberId)
    if (member === undefined) this.#consumer.requireRoom(group)
    return { memberId, member, predecessor: undefined, current: member?.current ?? NEW_MEMBER }
  }

  #step(
    group: ConsumerGroup,
    sender: Sender,
    request: JoinRequest,
    subscription: ConsumerProtocolSubscription,
  ): Decision<GroupRecord, JoinResponse> {
    const { memberId, member, predecessor } = sender
    const { sessionTimeoutMs } = request
    const classic = { sessionTimeoutMs, protocols: ownProtocols(request.protocols) }
    const facts = classicFacts(request, classic, subscription)
    const downgrade =
      predecessor && this.#migration.downgradeWith(group, predecessor, { memberId, facts, classic })
    if (downgrade !== undefined) {
      const { generation, protocolName } = downgrade.group
      const response = joined(memberId, generation, protocolName)
      return { records: downgrade.records, mayBeSplit: true, response }
    }
    const { topicsByName } = this.#metadata.current
    const { records, next } = this.#consumer.advance(group, sender, {
      facts,
      pattern: undefined,
      owned: withTopicIds(subscription.ownedPartitions, topicsByName),
    })
    member?.deadlines.limitStep(member.facts)
    const response = joined(memberId, next.memberEpoch, nameOf(classic.protocols))
    return { records, mayBeSplit: true, response }
  }

  // SyncGroup

  sync(group: ConsumerGroup, request: SyncRequest): SyncResponse {
    const { protocolType, protocolName } = request
    const member = find(group, request)
    if (!(member instanceof ConsumerMember)) return refusedSync(member)
    const protocols = member.facts.classic?.protocols ?? []
    if (
      (protocolType !== null && protocolType !== PROTOCOL_TYPE) ||
      (protocolName !== null && protocolName !== nameOf(protocols))
    ) {
      return refusedSync(ErrorCode.INCONSISTENT_GROUP_PROTOCOL)
    }
    const { memberEpoch, state, assigned } = member.current
    // A member that has to revoke partitions receives its reduced assignment here, and then
    // rejoins.
    if (memberEpoch < group.epoch && state !== 'unrevoked') {
      return refusedSync(ErrorCode.REBALANCE_IN_PROGRESS)
    }
    member.deadlines.stepTaken()
    this.#consumer.touch(group, member)
    const { topicsById } = this.#metadata.current
    const assignment = writeAssignment(assigned, protocols[0]?.metadata ?? NO_BYTES, topicsById)
    return { errorCode: ErrorCode.NONE, protocolType, protocolName, assignment }
  }

  // Heartbeat

  heartbeat(
    group: ConsumerGroup,
    memberId: string,
    groupInstanceId: string | null,
    generation: number,
  ): ErrorCode {
    const member = find(group, { memberId, groupInstanceId, generation })
    if (!(member instanceof ConsumerMember)) return member
    this.#consumer.touch(group, member)
    if (!this.#mustJoin(group, member)) return ErrorCode.NONE
    if (!member.deadlines.isStepLimited) member.deadlines.limitStep(member.facts)
    return ErrorCode.REBALANCE_IN_PROGRESS
  }

  #mustJoin(group: ConsumerGroup, { memberId, current }: ConsumerMember): boolean {
    if (current.memberEpoch < group.epoch || this.#consumer.topicsChanged(group)) return true
    if (current.state !== 'unreleased') return current.state === 'unrevoked'
    // The member rejoins only when no other member has any of its missing partitions, so that it
    // needs one rebalance for all of them.
    const missing = difference(group.target(memberId), current.assigned)
    const held = onlyWhere(missing, (topicId, partition) => !group.isFree(topicId, partition))
    return isEmpty(held)
  }
}

/** Returns the member if it is a classic one in this generation, otherwise an error code. */
function find(
  group: ConsumerGroup,
  {
    memberId,
    groupInstanceId,
    generation,
  }: Pick<SyncRequest, 'memberId' | 'groupInstanceId' | 'generation'>,
): ConsumerMember | ErrorCode {
  if (groupInstanceId !== null) {
    const holder = group.staticMember(groupInstanceId)
    if (holder === undefined) return ErrorCode.UNKNOWN_MEMBER_ID
    if (holder.memberId !== memberId) return ErrorCode.FENCED_INSTANCE_ID
  }
  const member = group.members.get(memberId)
  if (member === undefined || member.facts.classic === null) return ErrorCode.UNKNOWN_MEMBER_ID
  return member.current.memberEpoch === generation ? member : ErrorCode.ILLEGAL_GENERATION
}

/**
 * Returns the name of the first protocol. They all contain the same subscription, and the broker
 * does not use them to assign.
 */
function nameOf(protocols: readonly MemberProtocol[]): string | null {
  return protocols[0]?.name ?? null
}

function joined(memberId: string, generation: number, protocolName: string | null): JoinResponse {
  return {
    errorCode: ErrorCode.NONE,
    memberId,
    generation,
    protocolType: PROTOCOL_TYPE,
    protocolName,
    leaderId: '',
    skipAssignment: false,
    members: [],
  }
}

function respondWith(response: JoinResponse): Decision<GroupRecord, JoinResponse> {
  return { records: [], response }
}
