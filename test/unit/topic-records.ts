import type { MetadataRecord } from '#protocol'
import { ConfigResourceType } from '../../src/broker/metadata/metadata-image.ts'

/** The records of a new topic. `replicas` lists those of each partition, the leader first. */
export function topicRecords(
  name: string,
  topicId: string,
  replicas: readonly (readonly number[])[],
  {
    configs = {},
    leaderEpoch = 0,
  }: { configs?: Record<string, string>; leaderEpoch?: number } = {},
): MetadataRecord[] {
  const resource = { resourceType: ConfigResourceType.TOPIC, resourceName: name }
  return [
    { type: 'TopicRecord', name, topicId },
    ...replicas.map(
      (brokerIds, partitionIndex): MetadataRecord => ({
        type: 'PartitionRecord',
        topicId,
        partitionIndex,
        replicas: brokerIds,
        inSyncReplicas: brokerIds,
        leaderId: brokerIds[0]!,
        leaderEpoch,
        partitionEpoch: 0,
      }),
    ),
    ...Object.entries(configs).map(
      ([key, value]): MetadataRecord => ({ type: 'ConfigRecord', ...resource, key, value }),
    ),
  ]
}
