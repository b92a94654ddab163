import type { MetadataRecord } from '#protocol'
import { imageRecords } from '../../broker/metadata/image-records.ts'
import { ConfigResourceType } from '../../broker/metadata/metadata-image.ts'
import { firstOffsetOf } from '../../broker/tiered/owner.ts'
import { featureRecords, PRODUCER_ID_JUMP } from '../new-directory.ts'
import type { Plan, PlannedTopic } from './plan.ts'

/** Places the replicas on the brokers in turn. */
export class Placement {
  readonly #brokerIds: readonly number[]
  /** For each topic id, the position in the brokers' rotation of its first partition. */
  readonly #firsts = new Map<string, number>()

  constructor(topics: readonly PlannedTopic[], brokerIds: readonly number[]) {
    this.#brokerIds = brokerIds
    let next = 0
    for (const { topicId, partitionCount } of topics) {
      this.#firsts.set(topicId, next)
      next += partitionCount
    }
  }

  replicasOf({ topicId, replicationFactor }: PlannedTopic, index: number): number[] {
    const ids = this.#brokerIds
    const first = ((this.#firsts.get(topicId) ?? 0) + index) % ids.length
    return [...ids.slice(first), ...ids.slice(0, first)].slice(0, replicationFactor)
  }
}

/** Yields the metadata of the restored cluster, without the registrations of its brokers. */
export function* restoredRecords(
  { backup: { image }, topics }: Plan,
  generation: number,
  brokerIds: readonly number[],
  /** True for a single node, which holds no elections and so must be named as the leader. */
  isAlone: boolean,
): Generator<MetadataRecord, undefined> {
  yield* featureRecords(image.features)
  const placement = new Placement(topics, brokerIds)
  for (const topic of topics) {
    const { name, topicId } = topic
    yield { type: 'TopicRecord', name, topicId }
    const resourceType = ConfigResourceType.TOPIC
    for (const [key, value] of topic.configs) {
      yield { type: 'ConfigRecord', resourceType, resourceName: name, key, value }
    }
    for (const { index: partitionIndex, leaderEpoch } of topic.partitions) {
      const replicas = placement.replicasOf(topic, partitionIndex)
      const leaderId = isAlone ? replicas[0]! : -1
      const state = { replicas, inSyncReplicas: replicas, leaderId, leaderEpoch, partitionEpoch: 0 }
      yield { type: 'PartitionRecord', topicId, partitionIndex, ...state }
    }
  }
  for (const record of imageRecords(image)) if (isKept(record, brokerIds)) yield record
  // Even without a backup of the metadata, producer ids exceed those of all earlier generations.
  const nextProducerId = Math.max(
    image.nextProducerId + PRODUCER_ID_JUMP,
    firstOffsetOf(generation),
  )
  yield { type: 'ProducerIdsRecord', brokerId: -1, brokerEpoch: -1, nextProducerId }
}

const REPLACED: readonly MetadataRecord['type'][] = [
  'FeatureLevelRecord',
  'TopicRecord',
  'PartitionRecord',
  'ProducerIdsRecord',
]

function isKept(record: MetadataRecord, brokerIds: readonly number[]): boolean {
  if (record.type !== 'ConfigRecord') return !REPLACED.includes(record.type)
  const { resourceType, resourceName } = record
  if (resourceType !== ConfigResourceType.BROKER) return resourceType !== ConfigResourceType.TOPIC
  const isDefaultReplicas = record.key === 'default.replication.factor'
  if (isDefaultReplicas && Number(record.value) > brokerIds.length) return false
  return resourceName === '' || brokerIds.includes(Number(resourceName))
}
