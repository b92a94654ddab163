import {
  readGroupMetadataKey,
  readGroupMetadataValue,
  readOffsetCommitKey,
  readOffsetCommitValue,
  writeGroupMetadataKey,
  writeGroupMetadataValue,
  writeOffsetCommitKey,
  writeOffsetCommitValue,
  ZERO_UUID,
} from '#protocol'
import { ownBytes } from '../../base/own-bytes.ts'
import type { RecordCodec } from '../coordinator/coordinator-shard.ts'
import type { StoredRecord } from '../coordinator/partition-store.ts'
import { KEY_VERSION, prefixOf, withPrefix } from '../coordinator/prefixed.ts'
import {
  type ConsumerRecord,
  decodeConsumerRecord,
  encodeConsumerRecord,
} from './consumer/consumer-records.ts'
import {
  decodeShareRecord,
  encodeShareRecord,
  isShareRecord,
  type ShareRecord,
} from './share/share-records.ts'
import {
  decodeStreamsRecord,
  encodeStreamsRecord,
  isStreamsRecord,
  type StreamsRecord,
} from './streams/streams-records.ts'

/** Records of `__consumer_offsets`. A null value is a tombstone. */
export type GroupRecord =
  OffsetRecord | ClassicGroupRecord | ConsumerRecord | ShareRecord | StreamsRecord

export interface OffsetRecord {
  readonly type: 'offset'
  readonly groupId: string
  readonly topic: string
  readonly partition: number
  readonly committed: CommittedOffset | null
}

export interface CommittedOffset {
  readonly offset: number
  /** The leader epoch that the client committed with the offset, or -1 if it sent none. */
  readonly leaderEpoch: number
  readonly metadata: string
  readonly commitTimestampMs: number
  /** When the offset expires, or -1 unless the client set a retention time (before v5). */
  readonly expireTimestampMs: number
  /** The id of the topic, or `ZERO_UUID` if the client committed by topic name. */
  readonly topicId: string
}

export interface ClassicGroupRecord {
  readonly type: 'group'
  readonly groupId: string
  readonly group: StoredGroup | null
}

/** A classic group whose members have their assignments, or an empty one. */
export interface StoredGroup {
  /** The members' protocol type, or '' if the group never had members. */
  readonly protocolType: string
  readonly generation: number
  readonly protocolName: string | null
  readonly leaderId: string | null
  /** Time of the last state change; -1 in records of very old brokers. */
  readonly stateTimestampMs: number
  readonly members: readonly StoredMember[]
}

export interface StoredMember {
  readonly memberId: string
  readonly groupInstanceId: string | null
  readonly clientId: string
  readonly clientHost: string
  readonly rebalanceTimeoutMs: number
  readonly sessionTimeoutMs: number
  readonly subscription: Buffer
  readonly assignment: Buffer
}

/** Record types. Each key starts with its type. */
const LEGACY_OFFSET_KEY = 0
const OFFSET_KEY = 1
const GROUP_KEY = 2

/**
 * Value versions. Each value starts with its version. For offsets, all tools that read this topic
 * know version 3; 1 is the only version with an expiry time, and 4 the first one with a topic id.
 */
const OFFSET_VALUE_WITH_EXPIRY = 1
const OFFSET_VALUE = 3
const OFFSET_VALUE_WITH_TOPIC_ID = 4
const GROUP_VALUE = 3

export const groupRecordCodec: RecordCodec<GroupRecord> = {
  encode(record) {
    switch (record.type) {
      case 'offset':
        return encodeOffset(record)
      case 'group':
        return encodeGroup(record)
      default:
        if (isShareRecord(record)) return encodeShareRecord(record)
        return isStreamsRecord(record) ? encodeStreamsRecord(record) : encodeConsumerRecord(record)
    }
  },

  decode(stored) {
    const { key, value } = stored
    const type = prefixOf(key)
    if (type === OFFSET_KEY || type === LEGACY_OFFSET_KEY) return decodeOffset(key, value)
    if (type === GROUP_KEY) return decodeGroup(key, value)
    return decodeConsumerRecord(stored) ?? decodeShareRecord(stored) ?? decodeStreamsRecord(stored)
  },
}

function encodeOffset(record: OffsetRecord): StoredRecord {
  const { groupId, topic, partition, committed } = record
  const key = withPrefix(OFFSET_KEY, (writer) =>
    writeOffsetCommitKey(writer, { group: groupId, topic, partition }, KEY_VERSION),
  )
  if (committed === null) return { key, value: null }
  const version = offsetValueVersion(committed)
  const value = withPrefix(version, (writer) =>
    writeOffsetCommitValue(
      writer,
      {
        offset: committed.offset,
        leaderEpoch: committed.leaderEpoch,
        metadata: committed.metadata,
        commitTimestamp: committed.commitTimestampMs,
        expireTimestamp: committed.expireTimestampMs,
        topicId: committed.topicId,
      },
      version,
    ),
  )
  return { key, value }
}

function offsetValueVersion({ expireTimestampMs, topicId }: CommittedOffset): number {
  if (expireTimestampMs !== -1) return OFFSET_VALUE_WITH_EXPIRY
  return topicId === ZERO_UUID ? OFFSET_VALUE : OFFSET_VALUE_WITH_TOPIC_ID
}

function decodeOffset(key: Buffer, value: Buffer | null): OffsetRecord {
  const { group: groupId, topic, partition } = readOffsetCommitKey(key, 2, key.length, KEY_VERSION)
  const stored = value && readOffsetCommitValue(value, 2, value.length, prefixOf(value))
  const committed = stored && {
    offset: stored.offset,
    leaderEpoch: stored.leaderEpoch,
    metadata: stored.metadata,
    commitTimestampMs: stored.commitTimestamp,
    expireTimestampMs: stored.expireTimestamp,
    topicId: stored.topicId,
  }
  return { type: 'offset', groupId, topic, partition, committed }
}

function encodeGroup({ groupId, group }: ClassicGroupRecord): StoredRecord {
  const key = withPrefix(GROUP_KEY, (writer) =>
    writeGroupMetadataKey(writer, { group: groupId }, KEY_VERSION),
  )
  if (group === null) return { key, value: null }
  const value = withPrefix(GROUP_VALUE, (writer) =>
    writeGroupMetadataValue(
      writer,
      {
        protocolType: group.protocolType,
        generation: group.generation,
        protocol: group.protocolName,
        leader: group.leaderId,
        currentStateTimestamp: group.stateTimestampMs,
        members: group.members.map((member) => ({
          memberId: member.memberId,
          groupInstanceId: member.groupInstanceId,
          clientId: member.clientId,
          clientHost: member.clientHost,
          rebalanceTimeout: member.rebalanceTimeoutMs,
          sessionTimeout: member.sessionTimeoutMs,
          subscription: member.subscription,
          assignment: member.assignment,
        })),
      },
      GROUP_VALUE,
    ),
  )
  return { key, value }
}

function decodeGroup(key: Buffer, value: Buffer | null): ClassicGroupRecord {
  const { group: groupId } = readGroupMetadataKey(key, 2, key.length, KEY_VERSION)
  if (value === null) return { type: 'group', groupId, group: null }
  const stored = readGroupMetadataValue(value, 2, value.length, prefixOf(value))
  return {
    type: 'group',
    groupId,
    group: {
      protocolType: stored.protocolType,
      generation: stored.generation,
      protocolName: stored.protocol,
      leaderId: stored.leader,
      stateTimestampMs: stored.currentStateTimestamp,
      members: stored.members.map((member) => ({
        memberId: member.memberId,
        groupInstanceId: member.groupInstanceId,
        clientId: member.clientId,
        clientHost: member.clientHost,
        // Version 0 has no rebalance timeout, and uses the session timeout for it.
        rebalanceTimeoutMs:
          member.rebalanceTimeout === -1 ? member.sessionTimeout : member.rebalanceTimeout,
        sessionTimeoutMs: member.sessionTimeout,
        subscription: ownBytes(member.subscription),
        assignment: ownBytes(member.assignment),
      })),
    },
  }
}
