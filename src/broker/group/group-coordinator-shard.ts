import { ErrorCode, KafkaError } from '#protocol'
import { keyOfPartition } from '../../base/partition-key.ts'
import { pushAll } from '../../base/push-all.ts'
import type { BrokerConfig } from '../../config/broker-config.ts'
import type { GroupRules } from '../../config/like/rules/groups.ts'
import { retentionDelayMs } from '../../config/retention-delay.ts'
import type { Clock, Logger, Random } from '../../env/env.ts'
import type { CoordinatorShard, Decision, ShardHost } from '../coordinator/coordinator-shard.ts'
import { Deadline } from '../coordinator/deadlines.ts'
import type { TransactionalProducer, TransactionMarker } from '../coordinator/partition-store.ts'
import type { MetadataView } from '../metadata/image.ts'
import type { ClassicGroup } from './classic/classic-group.ts'
import { ClassicMembers } from './classic/classic-members.ts'
import { ClassicProtocol } from './classic/classic-protocol.ts'
import type {
  GroupDescription,
  JoinRequest,
  LeavingMember,
  SyncRequest,
} from './classic/classic-requests.ts'
import {
  type JoinResponse,
  refusedJoin,
  refusedSync,
  type SyncResponse,
} from './classic/classic-responses.ts'
import { ConsumerProtocol } from './consumer/consumer-protocol.ts'
import type { ResolvedPattern } from './consumer/consumer-records.ts'
import type {
  ConsumerGroupDescription,
  ConsumerHeartbeatRequest,
  ConsumerHeartbeatResponse,
  TopicFilter,
} from './consumer/consumer-requests.ts'
import { groupTombstones } from './consumer/consumer-tombstones.ts'
import { GroupMigration } from './consumer/migration.ts'
import { CountedGroups } from './counted-groups.ts'
import type { GroupListing } from './group-listing.ts'
import type { ClassicGroupRecord, GroupRecord, OffsetRecord } from './group-records.ts'
import { type EpochGroups, type Group, groupOf, isVacant } from './group-types.ts'
import type { EpochRecord } from './kept-memory.ts'
import { GROUPS_PER_SWEEP, RECORDS_PER_SWEEP } from './limits.ts'
import { NO_BYTES } from './member.ts'
import { missingGroup } from './member-epoch.ts'
import { GroupOffsets, type TopicPartitionId } from './offsets/group-offsets.ts'
import {
  type CommitRequest,
  checkOffset,
  commitRecord,
  type OffsetGroup,
  offsetTombstone,
  requireCommitAllowed,
  requireReadAllowed,
} from './offsets/offset-protocol.ts'
import type { ProtocolOptions } from './protocol-options.ts'
import { ShareOperations } from './share/share-operations.ts'
import { ShareProtocol } from './share/share-protocol.ts'
import { isShareRecord } from './share/share-records.ts'
import { StreamsOperations } from './streams/streams-operations.ts'
import { StreamsProtocol } from './streams/streams-protocol.ts'
import { isStreamsRecord } from './streams/streams-records.ts'
import { SubscriptionTimes } from './subscription-times.ts'

export interface GroupCoordinatorShardOptions extends ProtocolOptions {
  readonly random: Random
  /** Schedules all patterns to be resolved again. */
  readonly refreshPatterns: () => void
  readonly expiryTimeMs?: (() => number) | undefined
}

/** A regular expression with which members of a group subscribe. */
export interface SubscribedPattern {
  readonly groupId: string
  readonly regex: string
  readonly maySee: TopicFilter
}

/** The rules of one type of group with epochs. */
interface EpochProtocol<OfType extends EpochGroups, OwnRecord extends EpochRecord> {
  newGroup(groupId: string): OfType
  replay(group: OfType, record: OwnRecord, isLoading: boolean): void
}

/** The types of record that hold a group's epoch. A deleted group's tombstones end with one. */
const GROUP_EPOCHS: ReadonlySet<string> = new Set<EpochRecord['type']>([
  'group epoch',
  'share epoch',
  'streams epoch',
])

/** The types of record that end a rebalance of a consumer or streams group. */
const TARGET_EPOCHS: ReadonlySet<string> = new Set<EpochRecord['type']>([
  'target epoch',
  'streams target epoch',
])

/** All groups of one partition of `__consumer_offsets`, with their committed offsets. */
export class GroupCoordinatorShard implements CoordinatorShard<GroupRecord> {
  readonly offsets: GroupOffsets
  readonly subscriptionTimes: SubscriptionTimes
  readonly share: ShareOperations
  readonly streams: StreamsOperations
  readonly #host: ShardHost<GroupRecord>
  readonly #clock: Clock
  readonly #expiryTimeMs: () => number
  readonly #logger: Logger
  readonly #config: BrokerConfig
  readonly #rules: GroupRules
  readonly #metadata: MetadataView
  readonly #classic: ClassicProtocol
  readonly #migration: GroupMigration
  readonly #consumer: ConsumerProtocol
  readonly #classicMembers: ClassicMembers
  readonly #share: ShareProtocol
  readonly #streams: StreamsProtocol
  readonly #refreshPatterns: () => void
  readonly #groups: CountedGroups<Group>
  readonly #sweepDeadline = new Deadline<GroupRecord>(() => this.#sweep(), {
    waitsForReplicas: true,
  })
  /** The groups that the running check for expired offsets has yet to visit. */
  #sweepRest: Iterator<Group> | undefined
  /** The groups that have lost offsets in that check. */
  readonly #sweptIds: string[] = []
  #isLoading = true

  constructor(options: GroupCoordinatorShardOptions) {
    this.#host = options.host
    this.#clock = options.clock
    this.#expiryTimeMs = options.expiryTimeMs ?? (() => options.clock.now())
    this.#logger = options.logger
    this.#config = options.config
    this.#rules = options.rules
    this.#metadata = options.metadata
    this.#groups = new CountedGroups(options.groupCount)
    this.offsets = new GroupOffsets(options.groupCount)
    this.subscriptionTimes = new SubscriptionTimes(options.metadata)
    this.#classic = new ClassicProtocol({
      ...options,
      maybeUnused: (group) => this.#forgetUnused(group),
    })
    this.#migration = new GroupMigration(options)
    this.#consumer = new ConsumerProtocol({ ...options, migration: this.#migration })
    this.#classicMembers = new ClassicMembers({
      ...options,
      migration: this.#migration,
      consumer: this.#consumer,
    })
    this.#share = new ShareProtocol(options)
    this.#streams = new StreamsProtocol(options)
    this.share = new ShareOperations(this.#groups, this.#share, this.#rules)
    this.streams = new StreamsOperations(this.#groups, this.#streams, this.#classic, this.#rules)
    this.#refreshPatterns = options.refreshPatterns
  }

  // Stored state

  replay(record: GroupRecord, timestampMs: number, producer?: TransactionalProducer): void {
    if (record.type === 'group') this.#replayGroup(record, timestampMs)
    else if (record.type === 'offset') this.#replayOffset(record, producer)
    else if (isShareRecord(record)) {
      const group = groupOf(this.#groups, 'share', record.groupId)
      this.#replayEpochs(this.#share, group, record, timestampMs)
    } else if (isStreamsRecord(record)) {
      const group = groupOf(this.#groups, 'streams', record.groupId)
      this.#replayEpochs(this.#streams, group, record, timestampMs)
    } else {
      const group = groupOf(this.#groups, 'consumer', record.groupId)
      this.#replayEpochs(this.#consumer, group, record, timestampMs)
    }
  }

  #replayOffset(record: OffsetRecord, producer?: TransactionalProducer): void {
    this.offsets.replay(record, producer)
    if (record.committed !== null) this.#addSimpleGroup(record.groupId)
    const group = this.#groups.get(record.groupId)
    if (group) this.subscriptionTimes.offsetChanged(group, record.topic, record.committed)
  }

  replayMarker(marker: TransactionMarker): void {
    for (const { record } of this.offsets.replayMarker(marker)) this.#addSimpleGroup(record.groupId)
  }

  /** Adds a group without members for the offsets of a group that does not exist. */
  #addSimpleGroup(groupId: string): void {
    if (!this.#groups.has(groupId)) this.#groups.set(groupId, this.#classic.newGroup(groupId))
  }

  #replayGroup({ groupId, group: stored }: ClassicGroupRecord, timestampMs: number): void {
    const existing = this.#groups.get(groupId)
    if (stored === null) {
      this.subscriptionTimes.forget(groupId)
      // A consumer group may have replaced the classic one.
      if (existing?.type !== 'classic') return
      this.#classic.discard(existing)
      this.#removeGroup(groupId)
      return
    }
    // While loading, each record replaces everything that earlier ones contained about members.
    const group =
      existing?.type !== 'classic' || this.#isLoading ? this.#classic.newGroup(groupId) : existing
    const wasEmpty = group.members.size === 0
    group.adopt(stored, (index) =>
      this.#classic.restoredMember(group, stored.members[index]!, stored.protocolName),
    )
    this.#groups.set(groupId, group)
    if (group.members.size === stored.members.length) {
      this.subscriptionTimes.rebalanced(group, timestampMs)
    }
    if (wasEmpty && !this.#isLoading) this.#classic.startSessions(group)
  }

  /**
   * Removes a group. If it still has offsets, a simple group remains: compaction may have changed
   * the order of the tombstones.
   */
  #removeGroup(groupId: string): void {
    this.subscriptionTimes.forget(groupId)
    if (this.offsets.hasAny(groupId)) this.#groups.set(groupId, this.#classic.newGroup(groupId))
    else this.#groups.delete(groupId)
  }

  /** Applies a record to a consumer, share or streams group, which it may create or remove. */
  #replayEpochs<OfType extends EpochGroups, OwnRecord extends EpochRecord>(
    protocol: EpochProtocol<OfType, OwnRecord>,
    existing: OfType | undefined,
    record: OwnRecord,
    timestampMs: number,
  ): void {
    const { groupId } = record
    // This tombstone belongs to a group that a group of another type has replaced.
    if (existing === undefined && record.value === null) return
    const group = existing ?? protocol.newGroup(groupId)
    if (existing === undefined) this.#groups.set(groupId, group)
    protocol.replay(group, record, this.#isLoading)
    group.kept.replay(record)
    if (TARGET_EPOCHS.has(record.type)) this.subscriptionTimes.rebalanced(group, timestampMs)
    if (!GROUP_EPOCHS.has(record.type)) return
    group.epochTimestampMs = timestampMs
    if (group.isGone) this.#removeGroup(groupId)
  }

  loaded(): void {
    this.#isLoading = false
    for (const [groupId, group] of this.#groups) {
      // After a compaction, the records of members may come after that of their rebalance.
      if (group.type !== 'classic') this.subscriptionTimes.rebalanced(group, group.epochTimestampMs)
      const isGone =
        group.type === 'classic' ? !group.isStored && !this.offsets.hasAny(groupId) : group.isGone
      if (isGone) this.#removeGroup(groupId)
      else if (group.type === 'consumer') this.#consumer.startSessions(group)
      else if (group.type === 'share') this.#share.startSessions(group)
      else if (group.type === 'streams') this.#streams.startSessions(group)
      else this.#classic.startSessions(group)
    }
    this.#scheduleSweep(retentionDelayMs(this.#config))
  }

  dropped(): void {
    this.#groups.clear()
    this.offsets.dropped()
  }

  // Members of consumer groups

  /** Handles ConsumerGroupHeartbeat. `pattern` has the topics that match the request's regex. */
  consumerHeartbeat(
    request: ConsumerHeartbeatRequest,
    pattern: ResolvedPattern | undefined,
  ): Decision<GroupRecord, ConsumerHeartbeatResponse> {
    const { groupId, memberEpoch } = request
    const existing = this.#groups.get(groupId)
    if (existing?.type === 'consumer') {
      if (memberEpoch < 0) return this.#consumer.leave(existing, request)
      const decision = this.#consumer.heartbeat(existing, request, pattern)
      // Patterns are resolved again at the first heartbeat after a load: topics may have been
      // created before it, and only a member's request shows which of them the group may see.
      if (existing.maySee === undefined && existing.patterns.size > 0) this.#refreshPatterns()
      existing.maySee = request.maySee
      return decision
    }
    if (existing === undefined && memberEpoch === 0) {
      this.#groups.requireRoom(groupId, request.clientHost)
      const group = this.#consumer.newGroup(groupId)
      const decision = this.#consumer.heartbeat(group, request, pattern)
      group.maySee = request.maySee
      this.#groups.set(groupId, group)
      return decision
    }
    if (memberEpoch !== 0) throw missingGroup(this.#rules, groupId, request.memberId)
    if (existing?.type === 'classic') return this.#upgrade(existing, request, pattern)
    throw new KafkaError(ErrorCode.GROUP_ID_NOT_FOUND, `Group ${groupId} is not a consumer group.`)
  }

  /** Replaces a classic group by a consumer group when a member with that protocol joins. */
  #upgrade(
    classic: ClassicGroup,
    request: ConsumerHeartbeatRequest,
    pattern: ResolvedPattern | undefined,
  ): Decision<GroupRecord, ConsumerHeartbeatResponse> {
    const { groupId, isStored } = classic
    const group = this.#consumer.newGroup(groupId)
    const taken = isVacant(classic) ? [] : this.#migration.upgrade(classic)
    for (const record of taken) this.#consumer.replay(group, record, true)
    const { records, ...decision } = this.#consumer.heartbeat(group, request, pattern)
    this.#classic.handOver(classic)
    this.#consumer.startSessions(group)
    group.maySee = request.maySee
    this.#groups.set(groupId, group)
    const tombstone: GroupRecord[] = isStored ? [{ type: 'group', groupId, group: null }] : []
    return { ...decision, records: [...tombstone, ...taken, ...records] }
  }

  has(groupId: string): boolean {
    return this.#groups.has(groupId)
  }

  hasMembers(groupId: string): boolean {
    return (this.#groups.get(groupId)?.members.size ?? 0) > 0
  }

  describeConsumer(groupId: string): ConsumerGroupDescription | undefined {
    const group = groupOf(this.#groups, 'consumer', groupId)
    return group && this.#consumer.describe(group)
  }

  /** Throws unless the client may read the group's offsets. Members must send their epoch. */
  requireReadAllowed(groupId: string, memberId: string | null, memberEpoch: number): void {
    const group = this.#groups.get(groupId)
    if (group?.type === 'consumer' || group?.type === 'streams') {
      requireReadAllowed(group, memberId, memberEpoch)
    }
  }

  /** Returns the patterns of all groups that have had a heartbeat since they were loaded. */
  patterns(): SubscribedPattern[] {
    return [...this.#groups.values()].flatMap((group) => {
      if (group.type !== 'consumer' || group.maySee === undefined) return []
      const { groupId, maySee } = group
      return [...group.patterns.keys()].map((regex) => ({ groupId, regex, maySee }))
    })
  }

  patternResolved(
    groupId: string,
    regex: string,
    resolved: ResolvedPattern,
  ): Decision<GroupRecord, undefined> {
    const group = groupOf(this.#groups, 'consumer', groupId)
    if (group === undefined) return { records: [], response: undefined }
    return this.#consumer.patternResolved(group, regex, resolved)
  }

  // Members of classic groups

  join(request: JoinRequest): Decision<GroupRecord, JoinResponse> {
    const { groupId, memberId } = request
    const existing = this.#groups.get(groupId)
    if (existing?.type === 'classic') return this.#classic.join(existing, request)
    if (existing?.type === 'consumer' && existing.members.size > 0) {
      return this.#classicMembers.join(existing, request)
    }
    if (existing?.type === 'share' || (existing !== undefined && existing.members.size > 0)) {
      const response = refusedJoin(memberId, ErrorCode.INCONSISTENT_GROUP_PROTOCOL)
      return { records: [], response }
    }
    if (memberId !== '') {
      return { records: [], response: refusedJoin(memberId, ErrorCode.UNKNOWN_MEMBER_ID) }
    }
    if (existing === undefined) this.#groups.requireRoom(groupId, request.clientHost)
    const group = this.#classic.newGroup(groupId)
    this.#groups.set(groupId, group)
    const decision = this.#classic.join(group, request)
    this.#forgetUnused(group)
    if (existing === undefined) return decision
    // Until the first generation is stored, the offsets expire as if the group had been a classic
    // one when it became empty.
    const empty = {
      ...group.toStoredEmpty(existing.epochTimestampMs),
      protocolType: existing.protocolType,
    }
    const replaced: GroupRecord[] = [
      ...this.#tombstones(existing),
      { type: 'group', groupId, group: empty },
    ]
    return { ...decision, records: [...replaced, ...decision.records] }
  }

  sync(request: SyncRequest): Decision<GroupRecord, SyncResponse> {
    const group = this.#groups.get(request.groupId)
    if (group?.type === 'classic') return this.#classic.sync(group, request)
    const response =
      group?.type === 'consumer'
        ? this.#classicMembers.sync(group, request)
        : refusedSync(ErrorCode.UNKNOWN_MEMBER_ID)
    return { records: [], response }
  }

  heartbeat(
    groupId: string,
    memberId: string,
    groupInstanceId: string | null,
    generation: number,
  ): ErrorCode {
    const group = this.#groups.get(groupId)
    if (group?.type === 'classic') {
      return this.#classic.heartbeat(group, memberId, groupInstanceId, generation)
    }
    return group?.type === 'consumer'
      ? this.#classicMembers.heartbeat(group, memberId, groupInstanceId, generation)
      : ErrorCode.UNKNOWN_MEMBER_ID
  }

  leave(
    groupId: string,
    leaving: readonly LeavingMember[],
  ): Decision<GroupRecord, readonly ErrorCode[]> {
    const group = this.#groups.get(groupId)
    if (group?.type === 'classic') return this.#classic.leave(group, leaving)
    if (group?.type === 'consumer') return this.#consumer.removeMembers(group, leaving)
    return { records: [], response: leaving.map(() => ErrorCode.UNKNOWN_MEMBER_ID) }
  }

  // Offsets

  /** Returns the group, if it exists. Throws for a share group, which has no committed offsets. */
  #offsetGroup(groupId: string): OffsetGroup | undefined {
    const group = this.#groups.get(groupId)
    if (group?.type !== 'share') return group
    throw new KafkaError(ErrorCode.GROUP_ID_NOT_FOUND, `Group ${groupId} is a share group.`)
  }

  /** Commits offsets. With a `producer`, they take effect when its transaction is committed. */
  commit(
    request: CommitRequest,
    producer?: TransactionalProducer,
  ): Decision<GroupRecord, readonly ErrorCode[]> {
    const group = this.#offsetGroup(request.groupId)
    const { topicsByName } = this.#metadata.current
    if (!request.isForced) {
      requireCommitAllowed(group, request, producer !== undefined, topicsByName, this.#rules)
    }
    if (group === undefined) this.#groups.requireRoom(request.groupId, request.clientHost)
    const nowMs = this.#clock.now()
    const hasRoom = this.offsets.roomFor(request, producer)
    const codes = request.offsets.map((offset) => {
      const code = checkOffset(offset, this.#config, this.#rules)
      return code !== ErrorCode.NONE || hasRoom(offset)
        ? code
        : ErrorCode.INVALID_COMMIT_OFFSET_SIZE
    })
    const records = request.offsets
      .filter((_, index) => codes[index] === ErrorCode.NONE)
      .map((offset) => commitRecord(request, offset, nowMs))
    const member = groupOf(this.#groups, 'classic', request.groupId)?.members.get(request.memberId)
    if (member !== undefined) this.#classic.touch(member)
    return { records, mayBeSplit: true, canBeRefused: true, response: codes }
  }

  deleteOffsets(
    groupId: string,
    partitions: readonly TopicPartitionId[],
  ): Decision<GroupRecord, readonly ErrorCode[]> {
    const group = this.#offsetGroup(groupId)
    if (group === undefined) throw new KafkaError(ErrorCode.GROUP_ID_NOT_FOUND)
    if (group.state !== 'Empty' && !group.usesConsumerProtocol) {
      throw new KafkaError(ErrorCode.NON_EMPTY_GROUP)
    }
    const { topicsRead } = group
    const codes = partitions.map(({ topic }) =>
      topicsRead.has(topic) ? ErrorCode.GROUP_SUBSCRIBED_TO_TOPIC : ErrorCode.NONE,
    )
    const gone = partitions.filter(
      (each, index) => codes[index] === ErrorCode.NONE && this.offsets.has(groupId, each),
    )
    const records: GroupRecord[] = gone.map((each) =>
      offsetTombstone(groupId, each.topic, each.partition),
    )
    const isIdle = group.type === 'classic' && group.state === 'Empty' && group.pendingCount === 0
    if (isIdle && this.#rules.deletesGroupWithLastOffset) {
      const count = new Set(gone.map(({ topic, partition }) => keyOfPartition(topic, partition)))
        .size
      if (count === this.offsets.tombstones(groupId).length)
        pushAll(records, this.#tombstones(group))
    }
    return { records, mayBeSplit: true, canBeRefused: true, response: codes }
  }

  // Groups

  list(): GroupListing[] {
    return [...this.#groups.values()].map(listing)
  }

  /** Describes a classic group. Returns undefined for other types, which DescribeGroups omits. */
  describe(groupId: string): GroupDescription | undefined {
    const group = groupOf(this.#groups, 'classic', groupId)
    if (group === undefined) return undefined
    const isStable = group.state === 'Stable'
    return {
      ...listing(group),
      protocolName: isStable ? (group.protocolName ?? '') : '',
      members: [...group.members.values()].map((member) => ({
        memberId: member.memberId,
        groupInstanceId: member.groupInstanceId,
        clientId: member.clientId,
        clientHost: member.clientHost,
        metadata: isStable ? member.metadataFor(group.protocolName) : NO_BYTES,
        assignment: member.assignment,
      })),
    }
  }

  delete(groupId: string): Decision<GroupRecord, ErrorCode> {
    const group = this.#groups.get(groupId)
    if (group === undefined) return { records: [], response: ErrorCode.GROUP_ID_NOT_FOUND }
    if (group.state !== 'Empty') return { records: [], response: ErrorCode.NON_EMPTY_GROUP }
    const records = [...this.offsets.tombstones(groupId), ...this.#tombstones(group)]
    return { records, mayBeSplit: true, canBeRefused: true, response: ErrorCode.NONE }
  }

  #tombstones(group: Group): readonly GroupRecord[] {
    if (group.type === 'consumer') return groupTombstones(group)
    if (group.type === 'share') return this.#share.tombstones(group)
    if (group.type === 'streams') return this.#streams.tombstones(group)
    return [{ type: 'group', groupId: group.groupId, group: null }]
  }

  // Expiry

  #scheduleSweep(leastMs = 0): void {
    const delayMs = Math.max(leastMs, this.#config.get('offsets.retention.check.interval.ms'))
    this.#host.deadlines.set(this.#sweepDeadline, this.#clock.monotonicMs() + delayMs)
  }

  /** Expires the offsets of a slice of the groups. The next slice follows at once. */
  #sweep(): readonly GroupRecord[] {
    this.#sweepRest ??= this.#groups.values()
    const nowMs = this.#expiryTimeMs()
    const records: GroupRecord[] = []
    for (let count = 0; count < GROUPS_PER_SWEEP && records.length < RECORDS_PER_SWEEP; count++) {
      const next = this.#sweepRest.next()
      if (next.done) {
        this.#sweepRest = undefined
        this.#reportSweep()
        this.#scheduleSweep()
        return records
      }
      for (const record of this.#expired(next.value, nowMs)) records.push(record)
    }
    this.#host.deadlines.set(this.#sweepDeadline, this.#clock.monotonicMs())
    return records
  }

  #reportSweep(): void {
    const ids = this.#sweptIds.splice(0)
    if (ids.length === 0) return
    const reason = `offsets.retention.minutes=${this.#config.get('offsets.retention.minutes')}`
    const fields = { groups: ids.length, examples: ids.slice(0, 3), reason }
    this.#logger.info(fields, 'retention deleted offsets of groups')
  }

  /** Returns tombstones for expired offsets, and for an empty group that loses its last ones. */
  #expired(group: Group, nowMs: number): readonly GroupRecord[] {
    // A share group never expires, as in Kafka, because it would lose its positions.
    if (group.type === 'share') return []
    const topics = this.#metadata.current.topicsByName
    const expiry = { config: this.#config, topics, nowMs }
    const { records, areAll } = this.offsets.expired(group, expiry)
    const hasExpired = records.some((each) => each.type === 'offset' && topics.has(each.topic))
    if (hasExpired) this.#sweptIds.push(group.groupId)
    const isAwaited = group.type === 'classic' && group.pendingCount > 0
    const isUnused = group.state === 'Empty' && !isAwaited
    if (areAll && isUnused) pushAll(records, this.#tombstones(group))
    return records
  }

  /** Removes a group without members or stored data, as a refused or abandoned join leaves it. */
  #forgetUnused(group: ClassicGroup): void {
    const { groupId } = group
    if (group.isStored || group.members.size > 0 || group.pendingCount > 0) return
    if (group.state !== 'Empty' || this.offsets.hasAny(groupId)) return
    this.#classic.discard(group)
    this.#groups.delete(groupId)
  }
}

function listing(group: Group): GroupListing {
  const { groupId, type, state, protocolType } = group
  return { groupId, type, state, protocolType: protocolType ?? '' }
}
