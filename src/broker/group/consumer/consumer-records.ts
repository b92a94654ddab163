import {
  readConsumerGroupCurrentMemberAssignmentKey,
  readConsumerGroupCurrentMemberAssignmentValue,
  readConsumerGroupMemberMetadataKey,
  readConsumerGroupMemberMetadataValue,
  readConsumerGroupMetadataKey,
  readConsumerGroupMetadataValue,
  readConsumerGroupRegularExpressionKey,
  readConsumerGroupRegularExpressionValue,
  readConsumerGroupTargetAssignmentMemberKey,
  readConsumerGroupTargetAssignmentMemberValue,
  readConsumerGroupTargetAssignmentMetadataKey,
  readConsumerGroupTargetAssignmentMetadataValue,
  type Writer,
  writeConsumerGroupCurrentMemberAssignmentKey,
  writeConsumerGroupCurrentMemberAssignmentValue,
  writeConsumerGroupMemberMetadataKey,
  writeConsumerGroupMemberMetadataValue,
  writeConsumerGroupMetadataKey,
  writeConsumerGroupMetadataValue,
  writeConsumerGroupRegularExpressionKey,
  writeConsumerGroupRegularExpressionValue,
  writeConsumerGroupTargetAssignmentMemberKey,
  writeConsumerGroupTargetAssignmentMemberValue,
  writeConsumerGroupTargetAssignmentMetadataKey,
  writeConsumerGroupTargetAssignmentMetadataValue,
} from '#protocol'
import type { StoredRecord } from '../../coordinator/partition-store.ts'
import { KEY_VERSION, prefixOf, withPrefix } from '../../coordinator/prefixed.ts'
import { type Assignment, assignmentOf, topicPartitionsOf } from '../assignment.ts'
import { type MemberProtocol, ownProtocols } from '../member.ts'
import type { CurrentAssignment, MemberState } from './reconciliation.ts'

/** Records of consumer groups in `__consumer_offsets` (KIP-848). A null value is a tombstone. */
export type ConsumerRecord =
  GroupEpochRecord | MemberRecord | TargetEpochRecord | TargetRecord | CurrentRecord | PatternRecord

export interface GroupEpochRecord {
  readonly type: 'group epoch'
  readonly groupId: string
  readonly value: GroupEpoch | null
}

export interface GroupEpoch {
  readonly epoch: number
  /** A hash of the subscribed topics, with which a new coordinator detects changes to them. */
  readonly metadataHash: number
}

export interface MemberRecord {
  readonly type: 'member'
  readonly groupId: string
  readonly memberId: string
  readonly value: MemberFacts | null
}

/** Metadata reported by a member. */
export interface MemberFacts {
  /** KIP-345: the instance id of a static member, which survives restarts. */
  readonly instanceId: string | null
  readonly rackId: string | null
  readonly clientId: string
  readonly clientHost: string
  /** The names of the subscribed topics, in ascending order. */
  readonly subscribedTopicNames: readonly string[]
  /** The subscribed regular expression, or null or '' if there is none. */
  readonly subscribedTopicRegex: string | null
  readonly rebalanceTimeoutMs: number
  /** The assignor that the member prefers, or null if it has no preference. */
  readonly serverAssignor: string | null
  /** The data of a classic member, or null for a member with the consumer protocol. */
  readonly classic: ClassicFacts | null
}

/** Metadata of a classic member, in a group that is being migrated. */
export interface ClassicFacts {
  readonly sessionTimeoutMs: number
  /** The protocols that the member supports, in order of preference. */
  readonly protocols: readonly MemberProtocol[]
}

export interface TargetEpochRecord {
  readonly type: 'target epoch'
  readonly groupId: string
  /** The group epoch for which the targets were computed. */
  readonly value: number | null
}

export interface TargetRecord {
  readonly type: 'target'
  readonly groupId: string
  readonly memberId: string
  readonly value: Assignment | null
}

export interface CurrentRecord {
  readonly type: 'current'
  readonly groupId: string
  readonly memberId: string
  readonly value: CurrentAssignment | null
}

export interface PatternRecord {
  readonly type: 'pattern'
  readonly groupId: string
  readonly regex: string
  readonly value: ResolvedPattern | null
}

/** The topics that matched a pattern when it was last resolved. */
export interface ResolvedPattern {
  /** The names of the matching topics, in ascending order. */
  readonly topics: readonly string[]
  /** The offset of the metadata image in which the topics were looked up. */
  readonly version: number
  readonly timestampMs: number
}

const VALUE_VERSION = 0

const keyTypes: Readonly<Record<ConsumerRecord['type'], number>> = {
  'group epoch': 3,
  member: 5,
  'target epoch': 6,
  target: 7,
  current: 8,
  pattern: 16,
}

export const stateCodes: Readonly<Record<MemberState, number>> = {
  stable: 1,
  unrevoked: 2,
  unreleased: 3,
}

export function encodeConsumerRecord(record: ConsumerRecord): StoredRecord {
  const key = withPrefix(keyTypes[record.type], (writer) => writeKey(writer, record))
  if (record.value === null) return { key, value: null }
  return { key, value: withPrefix(VALUE_VERSION, (writer) => writeValue(writer, record)) }
}

function writeKey(writer: Writer, record: ConsumerRecord): void {
  switch (record.type) {
    case 'group epoch':
      writeConsumerGroupMetadataKey(writer, record, KEY_VERSION)
      break
    case 'member':
      writeConsumerGroupMemberMetadataKey(writer, record, KEY_VERSION)
      break
    case 'target epoch':
      writeConsumerGroupTargetAssignmentMetadataKey(writer, record, KEY_VERSION)
      break
    case 'target':
      writeConsumerGroupTargetAssignmentMemberKey(writer, record, KEY_VERSION)
      break
    case 'current':
      writeConsumerGroupCurrentMemberAssignmentKey(writer, record, KEY_VERSION)
      break
    case 'pattern': {
      const names = { groupId: record.groupId, regularExpression: record.regex }
      writeConsumerGroupRegularExpressionKey(writer, names, KEY_VERSION)
      break
    }
  }
}

function writeValue(writer: Writer, { type, value }: ConsumerRecord): void {
  if (value === null) return
  switch (type) {
    case 'group epoch':
      writeConsumerGroupMetadataValue(writer, value, VALUE_VERSION)
      break
    case 'member': {
      const { classic, ...facts } = value
      const classicMemberMetadata = classic && {
        sessionTimeoutMs: classic.sessionTimeoutMs,
        supportedProtocols: classic.protocols,
      }
      const member = { classicMemberMetadata, ...facts }
      writeConsumerGroupMemberMetadataValue(writer, member, VALUE_VERSION)
      break
    }
    case 'target epoch': {
      const target = { assignmentEpoch: value }
      writeConsumerGroupTargetAssignmentMetadataValue(writer, target, VALUE_VERSION)
      break
    }
    case 'target': {
      const target = { topicPartitions: topicPartitionsOf(value) }
      writeConsumerGroupTargetAssignmentMemberValue(writer, target, VALUE_VERSION)
      break
    }
    case 'current': {
      const { assigned, pendingRevocation, state, ...epochs } = value
      const current = {
        state: stateCodes[state],
        assignedPartitions: topicPartitionsOf(assigned),
        partitionsPendingRevocation: topicPartitionsOf(pendingRevocation),
        ...epochs,
      }
      writeConsumerGroupCurrentMemberAssignmentValue(writer, current, VALUE_VERSION)
      break
    }
    case 'pattern': {
      const { timestampMs: timestamp, ...resolved } = value
      writeConsumerGroupRegularExpressionValue(writer, { timestamp, ...resolved }, VALUE_VERSION)
      break
    }
  }
}

/** Decodes a record. Returns undefined for other key types, and throws if the data is malformed. */
export function decodeConsumerRecord({ key, value }: StoredRecord): ConsumerRecord | undefined {
  const end = key.length
  const at = [2, value?.length ?? 0, value === null ? VALUE_VERSION : prefixOf(value)] as const
  switch (prefixOf(key)) {
    case keyTypes['group epoch']: {
      const { groupId } = readConsumerGroupMetadataKey(key, 2, end, KEY_VERSION)
      const epoch = value && readConsumerGroupMetadataValue(value, ...at)
      return { type: 'group epoch', groupId, value: epoch }
    }
    case keyTypes.member: {
      const names = readConsumerGroupMemberMetadataKey(key, 2, end, KEY_VERSION)
      if (value === null) return { type: 'member', ...names, value }
      const stored = readConsumerGroupMemberMetadataValue(value, ...at)
      const { classicMemberMetadata, ...facts } = stored
      const classic = classicMemberMetadata && {
        sessionTimeoutMs: classicMemberMetadata.sessionTimeoutMs,
        protocols: ownProtocols(classicMemberMetadata.supportedProtocols),
      }
      return { type: 'member', ...names, value: { classic, ...facts } }
    }
    case keyTypes['target epoch']: {
      const names = readConsumerGroupTargetAssignmentMetadataKey(key, 2, end, KEY_VERSION)
      const stored = value && readConsumerGroupTargetAssignmentMetadataValue(value, ...at)
      return { type: 'target epoch', ...names, value: stored?.assignmentEpoch ?? null }
    }
    case keyTypes.target: {
      const names = readConsumerGroupTargetAssignmentMemberKey(key, 2, end, KEY_VERSION)
      const stored = value && readConsumerGroupTargetAssignmentMemberValue(value, ...at)
      return { type: 'target', ...names, value: stored && assignmentOf(stored.topicPartitions) }
    }
    case keyTypes.current: {
      const names = readConsumerGroupCurrentMemberAssignmentKey(key, 2, end, KEY_VERSION)
      if (value === null) return { type: 'current', ...names, value }
      const stored = readConsumerGroupCurrentMemberAssignmentValue(value, ...at)
      const current = {
        memberEpoch: stored.memberEpoch,
        previousMemberEpoch: stored.previousMemberEpoch,
        // Kafka numbers the states from 0 in these records, so its `unrevoked` reads as `stable`.
        state: stored.partitionsPendingRevocation.length > 0 ? 'unrevoked' : stateOf(stored.state),
        assigned: assignmentOf(stored.assignedPartitions),
        pendingRevocation: assignmentOf(stored.partitionsPendingRevocation),
      }
      return { type: 'current', ...names, value: current }
    }
    case keyTypes.pattern: {
      const names = readConsumerGroupRegularExpressionKey(key, 2, end, KEY_VERSION)
      const { groupId, regularExpression: regex } = names
      if (value === null) return { type: 'pattern', groupId, regex, value }
      const stored = readConsumerGroupRegularExpressionValue(value, ...at)
      const { timestamp: timestampMs, ...resolved } = stored
      return { type: 'pattern', groupId, regex, value: { timestampMs, ...resolved } }
    }
    default:
      return undefined
  }
}

/**
 * Converts a state code. Unknown codes of newer brokers become
 * `unreleased`: looking for missing partitions again is safe in any state.
 */
export function stateOf(code: number): MemberState {
  switch (code) {
    case stateCodes.stable:
      return 'stable'
    case stateCodes.unrevoked:
      return 'unrevoked'
    default:
      return 'unreleased'
  }
}
