import type { ConfigRecord, MetadataRecord } from '#protocol'
import { ConfigResourceType } from '../../broker/metadata/metadata-image.ts'
import { SHARE_STATE_TOPIC } from '../../config/internal-topics.ts'
import { featureRecords, type NewNode, registrationOf } from '../new-directory.ts'
import type { KafkaMetadata, KafkaTopic } from './kafka-metadata.ts'

/** Yields the metadata of a cluster whose partitions are all on the new node. */
export function* recordsOfOneNode(
  metadata: KafkaMetadata,
  node: NewNode,
): Generator<MetadataRecord, undefined> {
  const levels: [string, number][] = []
  for (const record of metadata.others()) {
    if (record.type === 'FeatureLevelRecord') levels.push([record.name, record.level])
    else if (!isOfOtherBroker(record, node.nodeId)) yield record
  }
  yield* featureRecords(levels)
  yield registrationOf(node, metadata.endOffset)
  for (const topic of metadata.topics.values()) yield* topicRecords(topic, metadata, node.nodeId)
}

function* topicRecords(
  { name, topicId, partitions }: KafkaTopic,
  metadata: KafkaMetadata,
  nodeId: number,
): Generator<MetadataRecord, undefined> {
  yield { type: 'TopicRecord', name, topicId }
  const configs = new Map(metadata.configsOf(name))
  // Kafka trims the share state topic with DeleteRecords, but Ottla compacts it.
  if (name === SHARE_STATE_TOPIC) configs.set('cleanup.policy', 'compact')
  for (const [key, value] of configs) {
    const resourceType = ConfigResourceType.TOPIC
    yield { type: 'ConfigRecord', resourceType, resourceName: name, key, value }
  }
  const inOrder = [...partitions].sort(([left], [right]) => left - right)
  for (const [partitionIndex, { leaderEpoch, partitionEpoch }] of inOrder) {
    yield {
      type: 'PartitionRecord',
      topicId,
      partitionIndex,
      replicas: [nodeId],
      inSyncReplicas: [nodeId],
      leaderId: nodeId,
      // Clients notice the new leader by its epoch.
      leaderEpoch: leaderEpoch + 1,
      partitionEpoch: partitionEpoch + 1,
    }
  }
}

/** Describes what the new node cannot have. */
export function leftOut(metadata: KafkaMetadata, nodeId: number): string[] {
  const found: string[] = []
  for (const record of metadata.others()) {
    if (!isOfOtherBroker(record, nodeId)) continue
    found.push(`the config ${record.key} of broker ${record.resourceName}`)
  }
  for (const { name } of metadata.topics.values()) {
    const isTiered = metadata.configsOf(name).get('remote.storage.enable') === 'true'
    if (isTiered) found.push(`records of ${name} that are only in tiered storage`)
  }
  return found
}

/** Reports whether a config describes another machine, for example the path of its key store. */
function isOfOtherBroker(record: MetadataRecord, nodeId: number): record is ConfigRecord {
  return (
    record.type === 'ConfigRecord' &&
    record.resourceType === ConfigResourceType.BROKER &&
    (!['', String(nodeId)].includes(record.resourceName) || record.key === 'advertised.listeners')
  )
}
