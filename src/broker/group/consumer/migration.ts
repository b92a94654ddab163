import { ErrorCode, KafkaError } from '#protocol'
import type { TopicImage } from '../../metadata/image.ts'
import {
  type Assignment,
  assignmentOf,
  difference,
  heldBy,
  isEmpty,
  topicPartitionsOf,
  union,
} from '../assignment.ts'
import { classicFacts, commonProtocols } from '../classic/classic-facts.ts'
import type { ClassicGroup } from '../classic/classic-group.ts'
import type { Member } from '../classic/classic-group-member.ts'
import type { GroupRecord, StoredGroup, StoredMember } from '../group-records.ts'
import { metadataHashOf } from '../metadata-hash.ts'
import type { ProtocolOptions } from '../protocol-options.ts'
import { type ConsumerGroup, type ConsumerMember, subscriptionKey } from './consumer-group.ts'
import type { ClassicFacts, ConsumerRecord, MemberFacts } from './consumer-records.ts'
import { groupTombstones } from './consumer-tombstones.ts'
import {
  readAssignment,
  readSubscription,
  withTopicIds,
  writeAssignment,
} from './embedded-protocol.ts'

/** A classic member in the form that consumer groups use. */
interface ClassicMember {
  readonly memberId: string
  readonly facts: MemberFacts
  readonly classic: ClassicFacts
  readonly assigned: Assignment
}

/** A member of a classic group that is being upgraded. */
interface ConvertedMember extends ClassicMember {
  /** Partitions that the member had when it last joined. */
  readonly owned: Assignment
}

/** The values of `group.consumer.migration.policy` that allow upgrades and downgrades. */
const UPGRADES: readonly string[] = ['upgrade', 'bidirectional']
const DOWNGRADES: readonly string[] = ['downgrade', 'bidirectional']

/**
 * Converts groups with members between the classic and the consumer protocol (KIP-848), as
 * far as `group.consumer.migration.policy` allows. A classic group is upgraded when the
 * first member with the consumer protocol joins, and downgraded when the last one has left.
 */
export class GroupMigration {
  readonly #options: ProtocolOptions

  constructor(options: ProtocolOptions) {
    this.#options = options
  }

  get #policy(): string {
    return this.#options.config.get('group.consumer.migration.policy')
  }

  /** Reports whether classic members may join a consumer group. */
  get isEnabled(): boolean {
    return this.#policy !== 'disabled'
  }

  /**
   * Returns the records of the consumer group that replaces a classic one. All members keep their
   * partitions; the new member that causes the upgrade then raises the epoch. Throws
   * GROUP_ID_NOT_FOUND, as Kafka does, if the group cannot be upgraded.
   */
  upgrade(group: ClassicGroup): readonly ConsumerRecord[] {
    const { groupId, generation } = group
    this.#requireUpgradeAllowed(group)
    // Members that wait for their first generation are told to rejoin, and do so as new members.
    const members = [...group.members.values()]
      .filter(({ isNew }) => !isNew)
      .map((member) => this.#converted(group, member))
    if (members.length === 0) return []
    const { topicsByName } = this.#options.metadata.current
    const topics = members.flatMap(({ facts }) => facts.subscribedTopicNames)
    const metadataHash = metadataHashOf(topics, topicsByName)
    // A returning static member does not raise the epoch. If a rebalance
    // has left partitions unassigned, raise it here, or they would stay so.
    const isComplete = isAllAssigned(topics, members, topicsByName)
    const epoch = isComplete ? generation : generation + 1
    const records: ConsumerRecord[] = members.map(({ memberId, facts }) => ({
      type: 'member',
      groupId,
      memberId,
      value: facts,
    }))
    records.push({ type: 'group epoch', groupId, value: { epoch, metadataHash } })
    for (const { memberId, assigned } of members) {
      records.push({ type: 'target', groupId, memberId, value: assigned })
    }
    records.push({ type: 'target epoch', groupId, value: generation })
    let held = assignmentOf(members.flatMap(({ assigned }) => topicPartitionsOf(assigned)))
    for (const { memberId, assigned, owned } of members) {
      // KIP-429: a partition that moves is assigned to nobody for one generation, while its owner
      // revokes it.
      const pendingRevocation = difference(difference(owned, assigned), held)
      held = union(held, pendingRevocation)
      const value = {
        memberEpoch: generation,
        previousMemberEpoch: generation,
        state: isEmpty(pendingRevocation) ? 'stable' : 'unrevoked',
        assigned,
        pendingRevocation,
      } as const
      records.push({ type: 'current', groupId, memberId, value })
    }
    if (records.every((record) => this.#options.host.fits([record]))) return records
    throw noUpgrade(groupId, 'a member is too large to be stored')
  }

  #requireUpgradeAllowed({ groupId, members, usesConsumerProtocol }: ClassicGroup): void {
    if (!UPGRADES.includes(this.#policy)) throw noUpgrade(groupId, 'online upgrade is disabled')
    if (!usesConsumerProtocol) {
      throw noUpgrade(groupId, 'the group does not use the consumer embedded protocol')
    }
    if (members.size > this.#options.config.get('group.consumer.max.size')) {
      throw noUpgrade(groupId, 'the group size exceeds the consumer group maximum size')
    }
  }

  #converted({ groupId, protocolName }: ClassicGroup, member: Member): ConvertedMember {
    const { memberId, assignment, sessionTimeoutMs, protocols } = member
    const subscription = readSubscription(member.subscriptionFor(protocolName))
    const last =
      assignment.length === 0
        ? { assignedPartitions: [], userData: null }
        : readAssignment(assignment)
    if (subscription === undefined || last === undefined) {
      throw noUpgrade(groupId, 'the embedded consumer protocol is malformed')
    }
    if (last.userData !== null && last.userData.length > 0) {
      throw noUpgrade(groupId, 'an unsupported custom assignor is in use')
    }
    const classic = { sessionTimeoutMs, protocols }
    const { topicsByName } = this.#options.metadata.current
    return {
      memberId,
      facts: classicFacts(member, classic, subscription),
      classic,
      assigned: withTopicIds(last.assignedPartitions, topicsByName),
      owned: withTopicIds(subscription.ownedPartitions, topicsByName),
    }
  }

  /**
   * Returns the records that turn the group into a classic one without the leaving members, or
   * undefined if it stays a consumer group. The remaining members keep their partitions until all
   * have rejoined.
   */
  downgrade(
    group: ConsumerGroup,
    leaving: ReadonlySet<string>,
  ): readonly GroupRecord[] | undefined {
    if (!group.isClassicWithout(leaving)) return undefined
    const stored = this.#classicForm(group, staying(group, leaving), null)
    return stored && replaced(group, stored)
  }

  /**
   * Same as `downgrade`, for a static member that returns with the classic protocol and replaces
   * the last one with the consumer protocol. If all members have their target assignments, none of
   * the others has to rejoin.
   */
  downgradeWith(
    group: ConsumerGroup,
    predecessor: ConsumerMember,
    successor: Omit<ClassicMember, 'assigned'>,
  ): { readonly records: readonly GroupRecord[]; readonly group: StoredGroup } | undefined {
    const leaving = new Set([predecessor.memberId])
    const others = staying(group, leaving)
    if (predecessor.facts.classic !== null || others.length < group.members.size - 1) {
      return undefined
    }
    const isSettled =
      group.isSettledWithout(leaving) &&
      subscriptionKey(predecessor.facts) === subscriptionKey(successor.facts)
    const assigned = isSettled ? group.target(predecessor.memberId) : heldBy(predecessor.current)
    const members = [...others, { ...successor, assigned }]
    const stored = this.#classicForm(group, members, isSettled ? successor.memberId : null)
    return stored && { records: replaced(group, stored), group: stored }
  }

  /**
   * Returns the classic form of the group, or undefined if it must stay
   * a consumer group. If `leaderId` is null, all members have to rejoin.
   */
  #classicForm(
    { groupId, epoch }: ConsumerGroup,
    members: readonly ClassicMember[],
    leaderId: string | null,
  ): StoredGroup | undefined {
    const { config, clock, host, logger } = this.#options
    const [protocolName] = commonProtocols(members.map(({ classic }) => classic.protocols))
    const isAllowed =
      DOWNGRADES.includes(this.#policy) && members.length <= config.get('group.max.size')
    if (isAllowed && protocolName !== undefined) {
      const group: StoredGroup = {
        protocolType: 'consumer',
        generation: epoch,
        protocolName,
        leaderId,
        stateTimestampMs: clock.now(),
        members: members.map((member) => this.#storedMember(member, protocolName)),
      }
      if (host.fits([{ type: 'group', groupId, group }])) return group
    }
    logger.info(
      { groupId, members: members.length, policy: this.#policy },
      'group keeps the consumer protocol, although all its members use the classic one',
    )
    return undefined
  }

  #storedMember(
    { memberId, facts, classic, assigned }: ClassicMember,
    protocolName: string,
  ): StoredMember {
    const subscription = classic.protocols.find(({ name }) => name === protocolName)!.metadata
    const { topicsById } = this.#options.metadata.current
    return {
      memberId,
      groupInstanceId: facts.instanceId,
      clientId: facts.clientId,
      clientHost: facts.clientHost,
      rebalanceTimeoutMs: facts.rebalanceTimeoutMs,
      sessionTimeoutMs: classic.sessionTimeoutMs,
      subscription,
      assignment: writeAssignment(assigned, subscription, topicsById),
    }
  }
}

function staying(group: ConsumerGroup, leaving: ReadonlySet<string>): ClassicMember[] {
  return [...group.members.values()].flatMap((member) => {
    const { memberId, facts } = member
    if (leaving.has(memberId) || facts.classic === null) return []
    return [{ memberId, facts, classic: facts.classic, assigned: heldBy(member.current) }]
  })
}

function isAllAssigned(
  topics: readonly string[],
  members: readonly ClassicMember[],
  topicsByName: ReadonlyMap<string, TopicImage>,
): boolean {
  const counts = new Map<string, number>()
  for (const { assigned } of members) {
    for (const [topicId, { length }] of assigned) {
      counts.set(topicId, (counts.get(topicId) ?? 0) + length)
    }
  }
  return topics.every((name) => {
    const topic = topicsByName.get(name)
    return topic === undefined || counts.get(topic.topicId) === topic.partitions.length
  })
}

function replaced(group: ConsumerGroup, stored: StoredGroup): readonly GroupRecord[] {
  return [...groupTombstones(group), { type: 'group', groupId: group.groupId, group: stored }]
}

function noUpgrade(groupId: string, reason: string): KafkaError {
  return new KafkaError(
    ErrorCode.GROUP_ID_NOT_FOUND,
    `Cannot upgrade classic group ${groupId} to consumer group because ${reason}.`,
  )
}
