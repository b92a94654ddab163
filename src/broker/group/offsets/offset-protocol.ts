import { ErrorCode, KafkaError, ZERO_UUID } from '#protocol'
import type { BrokerConfig } from '../../../config/broker-config.ts'
import type { GroupRules } from '../../../config/like/rules/groups.ts'
import { BATCH_OVERHEAD_BYTES } from '../../coordinator/coordinator-context.ts'
import { isStorableText } from '../../coordinator/storable-text.ts'
import type { TopicImage } from '../../metadata/image.ts'
import type { ClassicGroup } from '../classic/classic-group.ts'
import { Member } from '../classic/classic-group-member.ts'
import type { ConsumerGroup, ConsumerMember } from '../consumer/consumer-group.ts'
import type { CommittedOffset, GroupRecord } from '../group-records.ts'
import type { StreamsGroup, StreamsMember } from '../streams/streams-group.ts'
import type { TopicSet } from '../subscribed-topics.ts'
import type { CommittedOffsets } from './committed-offsets.ts'
import type { PendingOffsets } from './pending-offsets.ts'

export interface CommitRequest {
  readonly groupId: string
  readonly memberId: string
  readonly groupInstanceId: string | null
  readonly clientHost: string
  /** The member's generation or epoch, or -1 if the client does not commit as a member. */
  readonly generation: number
  /** True from OffsetCommit v9 on: the client knows GROUP_ID_NOT_FOUND. */
  readonly knowsGroupIdNotFound: boolean
  /** How long the offsets are kept, or -1 for the broker's retention time. */
  readonly retentionTimeMs: number
  readonly offsets: readonly OffsetToCommit[]
  /** True for a commit of the test API, which need not come from a member. No request can set it. */
  readonly isForced?: true
}

export interface OffsetToCommit {
  readonly topic: string
  readonly topicId: string
  readonly partition: number
  readonly offset: number
  readonly leaderEpoch: number
  readonly metadata: string | null
}

/**
 * The lowest offset that may be committed. kafkajs 2.2 (`admin.resetOffsets`) commits -1 and -2 for
 * "latest" and "earliest", which Kafka stores like any other number.
 */
const LOWEST_OFFSET = -2

const MINUTE_MS = 60_000

export interface Expiry {
  readonly config: BrokerConfig
  /** The topics that exist. Offsets of other topics are removed. */
  readonly topics: TopicSet
  readonly nowMs: number
}

/** Groups whose members commit offsets. */
export type OffsetGroup = ClassicGroup | ConsumerGroup | StreamsGroup

/**
 * Throws unless the client may commit for the group now. `group` is undefined if it does not exist.
 */
export function requireCommitAllowed(
  group: OffsetGroup | undefined,
  request: CommitRequest,
  isTransactional: boolean,
  topicsByName: ReadonlyMap<string, TopicImage>,
  rules: GroupRules,
): void {
  const { memberId, groupInstanceId, generation } = request
  if (group?.type === 'consumer' || group?.type === 'streams') {
    requireConsumerCommitAllowed(group, request, isTransactional, topicsByName, rules)
    return
  }
  if (group === undefined) {
    if (generation < 0) return
    throw new KafkaError(refusalWithoutGroup(request, isTransactional, rules))
  }
  // Administrators, and consumers that assign their own partitions, may commit to an empty group.
  if (generation < 0 && group.state === 'Empty') return
  if (generation < 0 && memberId === '' && groupInstanceId === null) {
    // Producers before KIP-447 do not send a member id; they are fenced by their transactional id.
    if (isTransactional) return
    throw new KafkaError(ErrorCode.UNKNOWN_MEMBER_ID)
  }
  const member = group.find(memberId, groupInstanceId)
  if (!(member instanceof Member)) throw new KafkaError(member)
  if (generation !== group.generation) throw new KafkaError(ErrorCode.ILLEGAL_GENERATION)
  // The member has joined this generation, but cannot know its assignment yet.
  const isAwaited = group.state === 'CompletingRebalance' && !isTransactional
  if (isAwaited) throw new KafkaError(ErrorCode.REBALANCE_IN_PROGRESS)
}

/**
 * Returns the error for a member whose group does not exist. UNKNOWN_MEMBER_ID makes it rejoin, as
 * with heartbeats; Java consumers terminate on GROUP_ID_NOT_FOUND, which Kafka returns. Producers
 * handle that one, and abort.
 */
function refusalWithoutGroup(
  { knowsGroupIdNotFound }: CommitRequest,
  isTransactional: boolean,
  rules: GroupRules,
): ErrorCode {
  if (!knowsGroupIdNotFound) return ErrorCode.ILLEGAL_GENERATION
  const rejoins = !isTransactional && rules.asksToRejoinMissingGroup
  return rejoins ? ErrorCode.UNKNOWN_MEMBER_ID : ErrorCode.GROUP_ID_NOT_FOUND
}

function requireConsumerCommitAllowed(
  group: ConsumerGroup | StreamsGroup,
  request: CommitRequest,
  isTransactional: boolean,
  topicsByName: ReadonlyMap<string, TopicImage>,
  rules: GroupRules,
): void {
  const { memberId, groupInstanceId, generation: memberEpoch } = request
  if (memberEpoch < 0 && group.members.size === 0) return
  if (isTransactional && memberEpoch < 0 && memberId === '' && groupInstanceId === null) return
  const member = group.members.get(memberId)
  if (member === undefined) throw new KafkaError(ErrorCode.UNKNOWN_MEMBER_ID)
  const isClassic = speaksClassicProtocol(member)
  // Before version 9, clients know only generations, and no error for a member epoch.
  if (!isTransactional && !isClassic && !request.knowsGroupIdNotFound) {
    throw new KafkaError(ErrorCode.UNSUPPORTED_VERSION)
  }
  if (memberEpoch === member.current.memberEpoch) return
  const isStillRight =
    group.type === 'streams'
      ? group.hadTasksIn(request)
      : group.hadPartitionsIn(request, topicsByName)
  if (isStillRight && rules.takesCommitWithPreviousEpoch) return
  const knowsEpochs = !isClassic && request.knowsGroupIdNotFound
  throw new KafkaError(knowsEpochs ? ErrorCode.STALE_MEMBER_EPOCH : ErrorCode.ILLEGAL_GENERATION)
}

function speaksClassicProtocol({ facts }: ConsumerMember | StreamsMember): boolean {
  return 'classic' in facts && facts.classic !== null
}

/**
 * Throws unless the client may read the offsets of the group. Members
 * must send their current epoch; other clients are not restricted.
 */
export function requireReadAllowed(
  group: ConsumerGroup | StreamsGroup,
  memberId: string | null,
  memberEpoch: number,
): void {
  if (memberId === null && memberEpoch < 0) return
  const member = group.members.get(memberId ?? '')
  if (member === undefined) throw new KafkaError(ErrorCode.UNKNOWN_MEMBER_ID)
  if (member.current.memberEpoch === memberEpoch) return
  throw new KafkaError(
    speaksClassicProtocol(member) ? ErrorCode.ILLEGAL_GENERATION : ErrorCode.STALE_MEMBER_EPOCH,
  )
}

/** Returns the error code for one offset, or `NONE`. */
export function checkOffset(
  offset: OffsetToCommit,
  config: BrokerConfig,
  rules: GroupRules,
): ErrorCode {
  const metadata = offset.metadata ?? ''
  if (metadata.length > config.get('offset.metadata.max.bytes') || !isStorableText(metadata)) {
    return ErrorCode.OFFSET_METADATA_TOO_LARGE
  }
  const isTooLow = offset.offset < LOWEST_OFFSET && rules.refusesLowOffsets
  return Number.isSafeInteger(offset.offset) && !isTooLow
    ? ErrorCode.NONE
    : ErrorCode.INVALID_REQUEST
}

/** Least size of a stored offset in a batch, without its strings. */
const MIN_OFFSET_BYTES = 66

/** Divides the offsets of a commit into chunks. Offsets that fit into one batch stay together. */
export function chunksOf(
  { groupId, offsets }: CommitRequest,
  maxBatchBytes: number,
): readonly (readonly OffsetToCommit[])[] {
  const chunks: (readonly OffsetToCommit[])[] = []
  let start = 0
  let bytes = BATCH_OVERHEAD_BYTES
  for (let index = 0; index < offsets.length; index++) {
    const { topic, metadata } = offsets[index]!
    const size = MIN_OFFSET_BYTES + groupId.length + topic.length + (metadata?.length ?? 0)
    if (index > start && bytes + size > maxBatchBytes) {
      chunks.push(offsets.slice(start, index))
      start = index
      bytes = BATCH_OVERHEAD_BYTES
    }
    bytes += size
  }
  return [...chunks, start === 0 ? offsets : offsets.slice(start)]
}

export function commitRecord(
  request: CommitRequest,
  { topic, partition, offset, leaderEpoch, metadata, topicId }: OffsetToCommit,
  nowMs: number,
): GroupRecord {
  const { groupId, retentionTimeMs } = request
  return {
    type: 'offset',
    groupId,
    topic,
    partition,
    committed: {
      offset,
      leaderEpoch: Math.max(-1, leaderEpoch),
      metadata: metadata ?? '',
      commitTimestampMs: nowMs,
      expireTimestampMs:
        retentionTimeMs < 0 ? -1 : Math.min(nowMs + retentionTimeMs, Number.MAX_SAFE_INTEGER),
      topicId,
    },
  }
}

/**
 * Reports whether the offset was committed for this topic, and not for an earlier one with the same
 * name (KIP-516).
 */
export function isOfTopic(committed: CommittedOffset, topicId: string): boolean {
  return topicId === ZERO_UUID || committed.topicId === ZERO_UUID || committed.topicId === topicId
}

/**
 * Returns a function that computes when the retention of an offset starts (KIP-211), or undefined
 * while offsets are kept.
 */
function retentionStart(group: OffsetGroup): ((committed: CommittedOffset) => number) | undefined {
  const sinceCommit = ({ commitTimestampMs }: CommittedOffset) => commitTimestampMs
  if (group.type === 'classic' && group.protocolType === null) return sinceCommit
  if (group.state === 'Empty') {
    // The members may have had nothing to commit for long, and other clients may have committed
    // since they left.
    const emptySinceMs = group.type === 'classic' ? group.stateTimestampMs : group.epochTimestampMs
    return ({ commitTimestampMs }) => Math.max(commitTimestampMs, emptySinceMs)
  }
  if (group.type !== 'classic') return sinceCommit
  return group.usesConsumerProtocol && group.state === 'Stable' ? sinceCommit : undefined
}

/**
 * Returns tombstones for expired offsets, and for those of deleted topics, whose coordinator may
 * have failed before it removed them. Partitions with `pending` offsets are skipped, since a
 * tombstone would drop those as well.
 */
export function expiredOffsets(
  group: OffsetGroup,
  offsets: CommittedOffsets,
  pending: PendingOffsets,
  { config, topics, nowMs }: Expiry,
): GroupRecord[] {
  const startOf = retentionStart(group)
  const retentionMs = config.get('offsets.retention.minutes') * MINUTE_MS
  const isOver = (committed: CommittedOffset) => {
    if (startOf === undefined) return false
    const { expireTimestampMs } = committed
    return (
      nowMs >= (expireTimestampMs === -1 ? startOf(committed) + retentionMs : expireTimestampMs)
    )
  }
  // The subscribed topics are found once and only if needed, since that parses all subscriptions.
  let topicsRead: TopicSet | undefined
  const isRead = (topic: string) => {
    topicsRead ??= group.topicsRead
    return topicsRead.has(topic)
  }
  const records: GroupRecord[] = []
  for (const [topic, partitions] of offsets.ofGroup(group.groupId)) {
    const isGone = !topics.has(topic)
    for (const [partition, committed] of partitions) {
      if (pending.has(group.groupId, topic, partition)) continue
      if (!isGone && (!isOver(committed) || isRead(topic))) continue
      records.push(offsetTombstone(group.groupId, topic, partition))
    }
  }
  return records
}

export function offsetTombstone(groupId: string, topic: string, partition: number): GroupRecord {
  return { type: 'offset', groupId, topic, partition, committed: null }
}
