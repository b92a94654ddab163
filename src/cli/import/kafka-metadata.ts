import {
  type MetadataRecord,
  readKafkaClearElrRecord,
  readKafkaConfigRecord,
  readKafkaPartitionChangeRecord,
  readKafkaPartitionRecord,
  readKafkaRemoveTopicRecord,
  readKafkaTopicRecord,
} from '#protocol'
import { imageRecords } from '../../broker/metadata/image-records.ts'
import { MetadataDelta } from '../../broker/metadata/metadata-delta.ts'
import { ConfigResourceType, emptyImage } from '../../broker/metadata/metadata-image.ts'
import { ImportError } from './import-error.ts'
import { FRAME_BYTES, KafkaRecordType, readSharedRecord } from './kafka-records.ts'

export interface KafkaPartition {
  readonly replicas: readonly number[]
  readonly inSyncReplicas: readonly number[]
  readonly elr: readonly number[]
  readonly leaderId: number
  readonly leaderEpoch: number
  readonly partitionEpoch: number
}

export interface KafkaTopic {
  readonly name: string
  readonly topicId: string
  readonly partitions: Map<number, KafkaPartition>
}

const KNOWN_TYPES: ReadonlySet<number | undefined> = new Set(Object.values(KafkaRecordType))
const FRAME_VERSION = 1

/** What the metadata log of an Apache Kafka says about its cluster. Nodes are left out. */
export class KafkaMetadata {
  /** End of the log (exclusive), and the epoch of its last record. */
  endOffset = 0
  epoch = 0
  /** The topics by id. */
  readonly topics = new Map<string, KafkaTopic>()
  /** The configs by topic name. They are apart, since Kafka 3.3 wrote them before their topic. */
  readonly #topicConfigs = new Map<string, Map<string, string>>()
  readonly #others = new MetadataDelta(emptyImage(''))
  /** The records of an unfinished transaction (KIP-868). */
  #transaction: Buffer[] | undefined

  /**
   * Applies one record. Throws `ImportError` if its type is unknown, and `ProtocolError` if it is
   * damaged.
   */
  replay(value: Buffer): void {
    const [frameVersion, type] = value
    if (frameVersion !== FRAME_VERSION || !KNOWN_TYPES.has(type)) {
      throw new ImportError(
        'the metadata was written by Ottla, or by a Kafka that this version does not know',
      )
    }
    if (type === KafkaRecordType.BeginTransaction) this.#transaction = []
    else if (type === KafkaRecordType.AbortTransaction) this.#transaction = undefined
    else if (type === KafkaRecordType.EndTransaction) {
      const records = this.#transaction ?? []
      this.#transaction = undefined
      for (const record of records) this.#apply(record)
    } else if (this.#transaction === undefined) this.#apply(value)
    else this.#transaction.push(value)
  }

  configsOf(topicName: string): ReadonlyMap<string, string> {
    return this.#topicConfigs.get(topicName) ?? new Map()
  }

  /**
   * Returns features, ACLs, quotas, users, tokens, producer ids, and the configs of everything but
   * topics.
   */
  others(): Iterable<MetadataRecord> {
    return imageRecords(this.#others.finish(this.endOffset).image)
  }

  #apply(value: Buffer): void {
    const shared = readSharedRecord(value)
    if (shared !== undefined) {
      this.#others.replay(shared, 0)
      return
    }
    const [, type, version = 0] = value
    const end = value.length
    switch (type) {
      case KafkaRecordType.Topic: {
        const topic = readKafkaTopicRecord(value, FRAME_BYTES, end, version)
        this.topics.set(topic.topicId, { ...topic, partitions: new Map() })
        break
      }
      case KafkaRecordType.RemoveTopic: {
        const { topicId } = readKafkaRemoveTopicRecord(value, FRAME_BYTES, end, version)
        this.#topicConfigs.delete(this.#topicOf(topicId).name)
        this.topics.delete(topicId)
        break
      }
      case KafkaRecordType.Partition:
        this.#addPartition(value, version)
        break
      case KafkaRecordType.PartitionChange:
        this.#changePartition(value, version)
        break
      case KafkaRecordType.ClearElr: {
        const { topicName } = readKafkaClearElrRecord(value, FRAME_BYTES, end, version)
        this.#clearElr(topicName)
        break
      }
      case KafkaRecordType.Config:
        this.#changeConfig(value, version)
    }
  }

  #topicOf(topicId: string): KafkaTopic {
    const topic = this.topics.get(topicId)
    if (topic === undefined) throw new ImportError('the metadata names a topic that does not exist')
    return topic
  }

  #addPartition(value: Buffer, version: number): void {
    const record = readKafkaPartitionRecord(value, FRAME_BYTES, value.length, version)
    const { topicId, partitionId, replicas, isr: inSyncReplicas, leader: leaderId } = record
    const { eligibleLeaderReplicas, leaderEpoch, partitionEpoch } = record
    this.#topicOf(topicId).partitions.set(partitionId, {
      replicas,
      inSyncReplicas,
      elr: eligibleLeaderReplicas ?? [],
      leaderId,
      leaderEpoch,
      partitionEpoch,
    })
  }

  #changePartition(value: Buffer, version: number): void {
    const record = readKafkaPartitionChangeRecord(value, FRAME_BYTES, value.length, version)
    const { topicId, partitionId, replicas, isr, eligibleLeaderReplicas, leader } = record
    const { partitions } = this.#topicOf(topicId)
    const before = partitions.get(partitionId)
    if (before === undefined) throw new ImportError('the metadata names a partition too early')
    const isNewLeader = leader !== UNCHANGED
    partitions.set(partitionId, {
      replicas: replicas ?? before.replicas,
      inSyncReplicas: isr ?? before.inSyncReplicas,
      elr: eligibleLeaderReplicas ?? before.elr,
      leaderId: isNewLeader ? leader : before.leaderId,
      leaderEpoch: before.leaderEpoch + (isNewLeader ? 1 : 0),
      partitionEpoch: before.partitionEpoch + 1,
    })
  }

  #clearElr(topicName: string): void {
    for (const { name, partitions } of this.topics.values()) {
      if (topicName !== '' && topicName !== name) continue
      for (const [index, partition] of partitions) partitions.set(index, { ...partition, elr: [] })
    }
  }

  #changeConfig(value: Buffer, version: number): void {
    const record = readKafkaConfigRecord(value, FRAME_BYTES, value.length, version)
    const { resourceType, resourceName, name: key, value: text } = record
    if (resourceType !== ConfigResourceType.TOPIC) {
      const config = { type: 'ConfigRecord', resourceType, resourceName, key, value: text } as const
      this.#others.replay(config, 0)
      return
    }
    const configs = this.#topicConfigs.getOrInsertComputed(resourceName, () => new Map())
    if (text === null) configs.delete(key)
    else configs.set(key, text)
  }
}

/** The value of `leader` in a PartitionChange record that keeps the leader. */
const UNCHANGED = -2
