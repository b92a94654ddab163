import {
  readShareGroupCurrentMemberAssignmentKey,
  readShareGroupCurrentMemberAssignmentValue,
  readShareGroupMemberMetadataKey,
  readShareGroupMemberMetadataValue,
  readShareGroupMetadataKey,
  readShareGroupMetadataValue,
  readShareGroupStatePartitionMetadataKey,
  readShareGroupStatePartitionMetadataValue,
  readShareGroupTargetAssignmentMemberKey,
  readShareGroupTargetAssignmentMemberValue,
  readShareGroupTargetAssignmentMetadataKey,
  readShareGroupTargetAssignmentMetadataValue,
  type Writer,
  writeShareGroupCurrentMemberAssignmentKey,
  writeShareGroupCurrentMemberAssignmentValue,
  writeShareGroupMemberMetadataKey,
  writeShareGroupMemberMetadataValue,
  writeShareGroupMetadataKey,
  writeShareGroupMetadataValue,
  writeShareGroupStatePartitionMetadataKey,
  writeShareGroupStatePartitionMetadataValue,
  writeShareGroupTargetAssignmentMemberKey,
  writeShareGroupTargetAssignmentMemberValue,
  writeShareGroupTargetAssignmentMetadataKey,
  writeShareGroupTargetAssignmentMetadataValue,
} from '#protocol'
import type { StoredRecord } from '../../coordinator/partition-store.ts'
import { KEY_VERSION, prefixOf, withPrefix } from '../../coordinator/prefixed.ts'
import { type Assignment, assignmentOf, topicPartitionsOf } from '../assignment.ts'
import type { GroupEpoch } from '../consumer/consumer-records.ts'

/** Records of share groups in `__consumer_offsets` (KIP-932). A null value is a tombstone. */
export type ShareRecord =
  | ShareEpochRecord
  | ShareMemberRecord
  | ShareTargetEpochRecord
  | ShareTargetRecord
  | ShareCurrentRecord
  | SharePartitionsRecord

export interface ShareEpochRecord {
  readonly type: 'share epoch'
  readonly groupId: string
  readonly value: GroupEpoch | null
}

export interface ShareMemberRecord {
  readonly type: 'share member'
  readonly groupId: string
  readonly memberId: string
  readonly value: ShareMemberFacts | null
}

/** Metadata reported by a member. */
export interface ShareMemberFacts {
  readonly rackId: string | null
  readonly clientId: string
  readonly clientHost: string
  /** The names of the subscribed topics, in ascending order. */
  readonly subscribedTopicNames: readonly string[]
}

export interface ShareTargetEpochRecord {
  readonly type: 'share target epoch'
  readonly groupId: string
  /** The group epoch for which the targets were computed. */
  readonly value: number | null
}

export interface ShareTargetRecord {
  readonly type: 'share target'
  readonly groupId: string
  readonly memberId: string
  readonly value: Assignment | null
}

export interface ShareCurrentRecord {
  readonly type: 'share current'
  readonly groupId: string
  readonly memberId: string
  readonly value: ShareCurrent | null
}

export interface ShareCurrent {
  readonly memberEpoch: number
  readonly previousMemberEpoch: number
  readonly assigned: Assignment
}

export interface SharePartitionsRecord {
  readonly type: 'share partitions'
  readonly groupId: string
  /** Partitions for which the share coordinator stores state. */
  readonly value: readonly StatefulTopic[] | null
}

export interface StatefulTopic {
  readonly topicId: string
  readonly topicName: string
  /** The partitions that have delivery state, in ascending order. */
  readonly partitions: readonly number[]
}

const VALUE_VERSION = 0
/** Kafka's only member state in share groups: the member has the assignment of its epoch. */
const STABLE = 0

const keyTypes: Readonly<Record<ShareRecord['type'], number>> = {
  'share member': 10,
  'share epoch': 11,
  'share target epoch': 12,
  'share target': 13,
  'share current': 14,
  'share partitions': 15,
}

export function isShareRecord(record: { readonly type: string }): record is ShareRecord {
  return record.type in keyTypes
}

export function encodeShareRecord(record: ShareRecord): StoredRecord {
  const key = withPrefix(keyTypes[record.type], (writer) => writeKey(writer, record))
  if (record.value === null) return { key, value: null }
  return { key, value: withPrefix(VALUE_VERSION, (writer) => writeValue(writer, record)) }
}

function writeKey(writer: Writer, record: ShareRecord): void {
  switch (record.type) {
    case 'share member':
      writeShareGroupMemberMetadataKey(writer, record, KEY_VERSION)
      break
    case 'share epoch':
      writeShareGroupMetadataKey(writer, record, KEY_VERSION)
      break
    case 'share target epoch':
      writeShareGroupTargetAssignmentMetadataKey(writer, record, KEY_VERSION)
      break
    case 'share target':
      writeShareGroupTargetAssignmentMemberKey(writer, record, KEY_VERSION)
      break
    case 'share current':
      writeShareGroupCurrentMemberAssignmentKey(writer, record, KEY_VERSION)
      break
    case 'share partitions':
      writeShareGroupStatePartitionMetadataKey(writer, record, KEY_VERSION)
      break
  }
}

function writeValue(writer: Writer, { type, value }: ShareRecord): void {
  if (value === null) return
  switch (type) {
    case 'share member':
      writeShareGroupMemberMetadataValue(writer, value, VALUE_VERSION)
      break
    case 'share epoch':
      writeShareGroupMetadataValue(writer, value, VALUE_VERSION)
      break
    case 'share target epoch': {
      const target = { assignmentEpoch: value }
      writeShareGroupTargetAssignmentMetadataValue(writer, target, VALUE_VERSION)
      break
    }
    case 'share target': {
      const target = { topicPartitions: topicPartitionsOf(value) }
      writeShareGroupTargetAssignmentMemberValue(writer, target, VALUE_VERSION)
      break
    }
    case 'share current': {
      const { assigned, ...epochs } = value
      const current = { ...epochs, state: STABLE, assignedPartitions: topicPartitionsOf(assigned) }
      writeShareGroupCurrentMemberAssignmentValue(writer, current, VALUE_VERSION)
      break
    }
    case 'share partitions': {
      const partitions = { initializingTopics: [], initializedTopics: value, deletingTopics: [] }
      writeShareGroupStatePartitionMetadataValue(writer, partitions, VALUE_VERSION)
      break
    }
  }
}

/** Decodes a record. Returns undefined for other key types, and throws if the data is malformed. */
export function decodeShareRecord({ key, value }: StoredRecord): ShareRecord | undefined {
  const end = key.length
  const at = [2, value?.length ?? 0, value === null ? VALUE_VERSION : prefixOf(value)] as const
  switch (prefixOf(key)) {
    case keyTypes['share member']: {
      const names = readShareGroupMemberMetadataKey(key, 2, end, KEY_VERSION)
      const facts = value && readShareGroupMemberMetadataValue(value, ...at)
      return { type: 'share member', ...names, value: facts }
    }
    case keyTypes['share epoch']: {
      const names = readShareGroupMetadataKey(key, 2, end, KEY_VERSION)
      const epoch = value && readShareGroupMetadataValue(value, ...at)
      return { type: 'share epoch', ...names, value: epoch }
    }
    case keyTypes['share target epoch']: {
      const names = readShareGroupTargetAssignmentMetadataKey(key, 2, end, KEY_VERSION)
      const stored = value && readShareGroupTargetAssignmentMetadataValue(value, ...at)
      return { type: 'share target epoch', ...names, value: stored?.assignmentEpoch ?? null }
    }
    case keyTypes['share target']: {
      const names = readShareGroupTargetAssignmentMemberKey(key, 2, end, KEY_VERSION)
      const stored = value && readShareGroupTargetAssignmentMemberValue(value, ...at)
      return {
        type: 'share target',
        ...names,
        value: stored && assignmentOf(stored.topicPartitions),
      }
    }
    case keyTypes['share current']: {
      const names = readShareGroupCurrentMemberAssignmentKey(key, 2, end, KEY_VERSION)
      if (value === null) return { type: 'share current', ...names, value }
      const stored = readShareGroupCurrentMemberAssignmentValue(value, ...at)
      const { memberEpoch, previousMemberEpoch, assignedPartitions } = stored
      const assigned = assignmentOf(assignedPartitions)
      const current = { memberEpoch, previousMemberEpoch, assigned }
      return { type: 'share current', ...names, value: current }
    }
    case keyTypes['share partitions']: {
      const names = readShareGroupStatePartitionMetadataKey(key, 2, end, KEY_VERSION)
      const stored = value && readShareGroupStatePartitionMetadataValue(value, ...at)
      return { type: 'share partitions', ...names, value: stored?.initializedTopics ?? null }
    }
    default:
      return undefined
  }
}
