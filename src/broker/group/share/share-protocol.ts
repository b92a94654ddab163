import { ErrorCode, KafkaError } from '#protocol'
import type { Decision } from '../../coordinator/coordinator-shard.ts'
import type { TopicImage } from '../../metadata/image.ts'
import { type Assignment, isSame } from '../assignment.ts'
import { mayAssign, noteAssignment } from '../assignment-interval.ts'
import type { AssignorMember } from '../assignor.ts'
import type { GroupRecord } from '../group-records.ts'
import { MemberDeadlines } from '../member-deadlines.ts'
import { epochAfter, requirePlace, requireStorable, unknownMember } from '../member-epoch.ts'
import { metadataHashOf } from '../metadata-hash.ts'
import { configOf, type ProtocolOptions } from '../protocol-options.ts'
import { assignShares } from './share-assignor.ts'
import { ShareGroup, ShareMember } from './share-group.ts'
import type { ShareCurrent, ShareMemberFacts, ShareRecord, StatefulTopic } from './share-records.ts'
import type {
  ShareGroupDescription,
  ShareHeartbeatRequest,
  ShareHeartbeatResponse,
  StartingTopic,
} from './share-requests.ts'

type Facts = ReadonlyMap<string, ShareMemberFacts>

/** A group as it will be after a decision is stored. */
interface ShareDraft {
  readonly members: Facts
  readonly stateful: ReadonlyMap<string, StatefulTopic>
  /** True if members have joined, changed or left. */
  readonly isChanged: boolean
}

/**
 * The rules of share groups (KIP-932) that concern members. Several members may read the same
 * partition, so nothing has to be revoked, and a member enters a new epoch with its next heartbeat.
 */
export class ShareProtocol {
  readonly #options: ProtocolOptions
  /** Metadata offset at which the topics of a group were last compared. */
  readonly #comparedAt = new WeakMap<ShareGroup, number>()

  constructor(options: ProtocolOptions) {
    this.#options = options
  }

  // Stored state

  newGroup(groupId: string): ShareGroup {
    return new ShareGroup(groupId, this.#options.groupCount)
  }

  replay(group: ShareGroup, record: ShareRecord, isLoading: boolean): void {
    group.replay(record, (memberId, facts) => {
      const member = this.#newMember(group, memberId, facts)
      if (!isLoading) this.#touch(group, member)
      return member
    })
    if (!isLoading && record.type === 'share target epoch') noteAssignment(this.#options, group)
  }

  startSessions(group: ShareGroup): void {
    group.loaded()
    for (const member of group.members.values()) this.#touch(group, member)
  }

  #newMember(group: ShareGroup, memberId: string, facts: ShareMemberFacts): ShareMember {
    const names = { groupId: group.groupId, memberId }
    const deadlines = new MemberDeadlines(this.#options, names, () => this.#remove(group, memberId))
    return new ShareMember(memberId, facts, deadlines)
  }

  #touch(group: ShareGroup, { deadlines }: ShareMember): void {
    deadlines.restartSession(configOf(this.#options, group)['share.session.timeout.ms'])
  }

  // ShareGroupHeartbeat

  /**
   * Returns partitions that the member would read and that may have no state: those that the group
   * does not list, and for an empty group also those that it lists, since an interrupted deletion
   * may have removed the state of some. The configuration determines where a topic begins that is
   * new to the group. As in Kafka 4.4, other new partitions are read from their first record: they
   * were added to the topic, or an administrator has set the offsets of others.
   */
  unprepared(group: ShareGroup, request: ShareHeartbeatRequest): StartingTopic[] {
    const member = this.#admit(group, request)
    const names = request.subscribedTopicNames ?? member?.facts.subscribedTopicNames
    const { topicsByName } = this.#options.metadata.current
    return [...new Set(names)].flatMap((name) => {
      const topic = topicsByName.get(name)
      if (topic === undefined || topic.internal) return []
      const listed = group.stateful.get(topic.topicId)
      const again = listed === undefined || group.members.size > 0 ? [] : [listed]
      const configured = again.map((known) => ({ ...known, startOffset: -1 }))
      if (listed?.partitions.length === topic.partitions.length) return configured
      const whole = {
        topicId: topic.topicId,
        topicName: name,
        partitions: [...topic.partitions.keys()],
      }
      const added = dropListedPartitions(group.stateful, whole)
      return [...configured, { ...added, startOffset: listed === undefined ? -1 : 0 }]
    })
  }

  /** Handles a heartbeat, or throws `KafkaError`. `prepared` has the partitions with new state. */
  heartbeat(
    group: ShareGroup,
    request: ShareHeartbeatRequest,
    prepared: readonly StatefulTopic[],
  ): Decision<GroupRecord, ShareHeartbeatResponse> {
    const { groupId, memberId, memberEpoch } = request
    const member = this.#admit(group, request)
    const facts = updatedFacts(member?.facts, request)
    const records: ShareRecord[] = []
    const stateful = withPrepared(
      group.stateful,
      prepared,
      this.#options.metadata.current.topicsById,
    )
    if (stateful !== group.stateful) {
      records.push({ type: 'share partitions', groupId, value: [...stateful.values()] })
    }
    const isNew = member === undefined || !isSameFacts(member.facts, facts)
    if (isNew) records.push({ type: 'share member', groupId, memberId, value: facts })
    const members = new Map([...factsOf(group), [memberId, facts]])
    const draft = { members, stateful, isChanged: isNew }
    const { epoch, target } = this.#nextTargets(group, draft, request, records)
    const next = nextCurrent(member?.current, memberEpoch, epoch, target)
    if (next !== member?.current)
      records.push({ type: 'share current', groupId, memberId, value: next })
    requireStorable(this.#options.host, records, 'the subscription')
    group.kept.requireRoom(facts.clientHost, records)
    if (member !== undefined) this.#touch(group, member)
    const knowsAll = memberEpoch === next.memberEpoch && request.subscribedTopicNames === null
    return {
      records,
      mayBeSplit: true,
      response: {
        memberId,
        memberEpoch: next.memberEpoch,
        heartbeatIntervalMs: configOf(this.#options, group)['share.heartbeat.interval.ms'],
        assignment: knowsAll ? undefined : next.assigned,
      },
    }
  }

  /** Returns the member, or undefined for a new one. Throws if the request is refused. */
  #admit(
    group: ShareGroup,
    { memberId, memberEpoch }: ShareHeartbeatRequest,
  ): ShareMember | undefined {
    const member = group.members.get(memberId)
    if (member !== undefined) {
      if (memberEpoch !== 0) requireEpoch(member, memberEpoch)
      return member
    }
    if (memberEpoch !== 0) throw unknownMember(group.groupId, memberId)
    requirePlace(group, this.#options.config.get('group.share.max.size'))
    return undefined
  }

  /**
   * Raises the group epoch and computes new targets if something has changed. Returns the epoch and
   * the target of `memberId`.
   */
  #nextTargets(
    group: ShareGroup,
    draft: ShareDraft,
    { memberId, isOwn }: Pick<ShareHeartbeatRequest, 'memberId' | 'isOwn'>,
    records: ShareRecord[],
  ): { readonly epoch: number; readonly target: Assignment } {
    const { groupId } = group
    const { members, stateful, isChanged } = draft
    const { offset, topicsByName } = this.#options.metadata.current
    const isSameGroup = !isChanged && stateful === group.stateful
    let { epoch } = group
    // The hash requires reading all subscriptions, so it is not computed for each heartbeat.
    if (!isSameGroup || this.#comparedAt.get(group) !== offset) {
      const names = [...members.values()].flatMap((facts) => facts.subscribedTopicNames)
      const metadataHash = metadataHashOf(names, topicsByName)
      if (isSameGroup && metadataHash === group.metadataHash) this.#comparedAt.set(group, offset)
      else {
        epoch = epochAfter(epoch)
        records.push({ type: 'share epoch', groupId, value: { epoch, metadataHash } })
      }
    }
    if (epoch <= group.assignmentEpoch || (!isOwn && !mayAssign(this.#options, group))) {
      return { epoch: group.assignmentEpoch, target: group.target(memberId) }
    }
    const targets = targetsOf(group, draft, topicsByName)
    for (const [id, target] of targets) {
      if (target === group.target(id)) continue
      records.push({ type: 'share target', groupId, memberId: id, value: target })
    }
    records.push({ type: 'share target epoch', groupId, value: epoch })
    return { epoch, target: targets.get(memberId) ?? group.target(memberId) }
  }

  // Members that leave

  leave(
    group: ShareGroup,
    { memberId, memberEpoch }: ShareHeartbeatRequest,
  ): Decision<GroupRecord, ShareHeartbeatResponse> {
    const member = group.members.get(memberId)
    if (member === undefined) throw unknownMember(group.groupId, memberId)
    const response = { memberId, memberEpoch, heartbeatIntervalMs: 0, assignment: undefined }
    return { records: this.#remove(group, memberId), mayBeSplit: true, response }
  }

  /** Removes a member. Others take over its partitions with their next heartbeats. */
  #remove(group: ShareGroup, memberId: string): readonly ShareRecord[] {
    const { groupId } = group
    const records: ShareRecord[] = [
      { type: 'share current', groupId, memberId, value: null },
      { type: 'share target', groupId, memberId, value: null },
      { type: 'share member', groupId, memberId, value: null },
    ]
    const members = new Map([...factsOf(group)].filter(([id]) => id !== memberId))
    const draft = { members, stateful: group.stateful, isChanged: true }
    this.#nextTargets(group, draft, { memberId }, records)
    return records
  }

  // Groups

  /** Replaces the topics of an empty group. Responds with an epoch that no earlier state has. */
  changeTopics(
    { groupId, epoch, metadataHash }: ShareGroup,
    topics: readonly StatefulTopic[],
  ): Decision<GroupRecord, number> {
    const value = { epoch: epochAfter(epoch), metadataHash }
    return {
      records: [
        { type: 'share partitions', groupId, value: topics },
        { type: 'share epoch', groupId, value },
        { type: 'share target epoch', groupId, value: value.epoch },
      ],
      response: value.epoch,
    }
  }

  describe(group: ShareGroup): ShareGroupDescription {
    const { groupId, state, epoch, assignmentEpoch } = group
    const members = [...group.members.values()].map(({ memberId, facts, current }) => ({
      memberId,
      memberEpoch: current.memberEpoch,
      assigned: current.assigned,
      ...facts,
    }))
    return { groupId, state, epoch, assignmentEpoch, members }
  }

  /** Returns tombstones for all records of an empty group. */
  tombstones({ groupId }: ShareGroup): readonly ShareRecord[] {
    return [
      { type: 'share partitions', groupId, value: null },
      { type: 'share target epoch', groupId, value: null },
      { type: 'share epoch', groupId, value: null },
    ]
  }
}

function factsOf({ members }: ShareGroup): Facts {
  return new Map([...members.values()].map(({ memberId, facts }) => [memberId, facts]))
}

function targetsOf(
  group: ShareGroup,
  { members, stateful }: ShareDraft,
  topicsByName: ReadonlyMap<string, TopicImage>,
): ReadonlyMap<string, Assignment> {
  const partitionCounts = new Map<string, number>()
  // Members with equal subscriptions share one set of topic ids, as assignors expect.
  const kinds = new Map<string, ReadonlySet<string>>()
  const assignorMembers = [...members].map(
    ([memberId, { subscribedTopicNames }]): AssignorMember => {
      const topicIds = kinds.getOrInsertComputed(JSON.stringify(subscribedTopicNames), () => {
        const ids = subscribedTopicNames.flatMap((name) => topicsByName.get(name)?.topicId ?? [])
        for (const id of ids) {
          const count = readableIn(stateful.get(id))
          if (count > 0) partitionCounts.set(id, count)
        }
        return new Set(ids.filter((id) => partitionCounts.has(id)))
      })
      return { memberId, instanceId: null, topicIds, assigned: group.target(memberId) }
    },
  )
  return assignShares(assignorMembers, partitionCounts)
}

/**
 * Returns the number of partitions before the first one without state. An administrator may have
 * begun with any partition.
 */
function readableIn(topic: StatefulTopic | undefined): number {
  const partitions = new Set(topic?.partitions)
  let count = 0
  while (partitions.has(count)) count++
  return count
}

/** Returns the topic with only those partitions that the group does not list yet. */
export function dropListedPartitions(
  stateful: ReadonlyMap<string, StatefulTopic> | undefined,
  topic: StatefulTopic,
): StatefulTopic {
  const known = new Set(stateful?.get(topic.topicId)?.partitions)
  return { ...topic, partitions: topic.partitions.filter((partition) => !known.has(partition)) }
}

/** Adds partitions and drops deleted topics. Returns the same map if nothing is added. */
export function withPrepared(
  stateful: ReadonlyMap<string, StatefulTopic>,
  prepared: readonly StatefulTopic[],
  topicsById: ReadonlyMap<string, TopicImage>,
): ReadonlyMap<string, StatefulTopic> {
  const added = prepared.flatMap((topic) => {
    // Another member may have added some of the partitions already.
    const { topicId, topicName, partitions } = dropListedPartitions(stateful, topic)
    if (partitions.length === 0) return []
    const all = new Set([...(stateful.get(topicId)?.partitions ?? []), ...partitions])
    return [{ topicId, topicName, partitions: [...all].sort((a, b) => a - b) }]
  })
  if (added.length === 0) return stateful
  const all = new Map([...stateful].filter(([topicId]) => topicsById.has(topicId)))
  for (const topic of added) all.set(topic.topicId, topic)
  return all
}

/**
 * Returns a member's next assignment. `knownEpoch`, the epoch in its heartbeat, stays valid however
 * many responses are lost in a row.
 */
function nextCurrent(
  current: ShareCurrent | undefined,
  knownEpoch: number,
  epoch: number,
  assigned: Assignment,
): ShareCurrent {
  const isThere = current?.memberEpoch === epoch && isSame(current.assigned, assigned)
  if (current !== undefined && isThere) return current
  return { memberEpoch: epoch, previousMemberEpoch: knownEpoch, assigned }
}

/**
 * Checks the epoch of a heartbeat. The previous epoch is accepted too, since the response with the
 * new one may have been lost.
 */
function requireEpoch({ memberId, current }: ShareMember, memberEpoch: number): void {
  if (memberEpoch === current.memberEpoch || memberEpoch === current.previousMemberEpoch) return
  throw new KafkaError(
    ErrorCode.FENCED_MEMBER_EPOCH,
    `Member ${memberId} has epoch ${current.memberEpoch}, not ${memberEpoch}; it must rejoin.`,
  )
}

function updatedFacts(
  before: ShareMemberFacts | undefined,
  { rackId, clientId, clientHost, subscribedTopicNames: names }: ShareHeartbeatRequest,
): ShareMemberFacts {
  return {
    rackId: rackId ?? before?.rackId ?? null,
    clientId,
    clientHost,
    subscribedTopicNames:
      names === null ? (before?.subscribedTopicNames ?? []) : [...new Set(names)].sort(),
  }
}

function isSameFacts(left: ShareMemberFacts, right: ShareMemberFacts): boolean {
  const { subscribedTopicNames: names } = right
  return (
    left.rackId === right.rackId &&
    left.clientId === right.clientId &&
    left.clientHost === right.clientHost &&
    left.subscribedTopicNames.length === names.length &&
    left.subscribedTopicNames.every((name, index) => name === names[index])
  )
}
