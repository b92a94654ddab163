import type { MetadataRecord } from '#protocol'
import { ConfigResourceType, type MetadataImage, type RegisteredBroker } from './metadata-image.ts'
import { recordKey } from './unknown-fields.ts'

/**
 * Yields the image as the records of a snapshot. Replayed onto an empty image they give an equal
 * one.
 */
export function* imageRecords(image: MetadataImage): Generator<MetadataRecord, undefined> {
  for (const record of stateRecords(image)) {
    const unknownFields =
      image.unknownFields.size === 0 ? undefined : image.unknownFields.get(recordKey(record) ?? '')
    yield unknownFields === undefined ? record : { ...record, unknownFields }
  }
}

function* stateRecords(image: MetadataImage): Generator<MetadataRecord, undefined> {
  for (const [name, level] of image.features) yield { type: 'FeatureLevelRecord', name, level }
  for (const broker of image.brokers.values()) yield registrationOf(broker)
  for (const mirror of image.mirrors.values()) yield { type: 'MirrorRecord', ...mirror }
  for (const topic of image.topicsById.values()) {
    const { name, topicId, mirrored } = topic
    yield { type: 'TopicRecord', name, topicId }
    if (mirrored !== undefined) yield { type: 'MirroredTopicRecord', topicId, ...mirrored }
    yield* configRecords(ConfigResourceType.TOPIC, name, topic.configs)
    for (const [partitionIndex, { recovering, ...partition }] of topic.partitions.entries()) {
      const leaderRecoveryState = recovering ? 1 : 0
      yield { type: 'PartitionRecord', topicId, partitionIndex, leaderRecoveryState, ...partition }
    }
  }
  for (const [brokerId, configs] of image.brokerConfigs) {
    yield* configRecords(ConfigResourceType.BROKER, brokerId, configs)
  }
  for (const [groupId, configs] of image.groupConfigs) {
    yield* configRecords(ConfigResourceType.GROUP, groupId, configs)
  }
  for (const [name, configs] of image.clientMetricsConfigs) {
    yield* configRecords(ConfigResourceType.CLIENT_METRICS, name, configs)
  }
  for (const credential of image.scramCredentials.values()) {
    yield { type: 'UserScramCredentialRecord', ...credential }
  }
  for (const { entity, limits } of image.clientQuotas.values()) {
    for (const [key, value] of limits) yield { type: 'ClientQuotaRecord', entity, key, value }
  }
  for (const token of image.delegationTokens.values()) {
    yield { type: 'DelegationTokenRecord', ...token }
  }
  for (const acl of image.acls.values()) yield { type: 'AccessControlEntryRecord', ...acl }
  if (image.nextProducerId > 0) {
    const { nextProducerId } = image
    yield { type: 'ProducerIdsRecord', brokerId: -1, brokerEpoch: -1, nextProducerId }
  }
}

function registrationOf(broker: RegisteredBroker): MetadataRecord {
  const { endpoints, supportedFeatures, directoryIds: logDirs, ...fields } = broker
  const endPoints = [...endpoints].map(([name, endpoint]) => ({ name, ...endpoint }))
  const features = [...supportedFeatures].map(([name, [lowest, highest]]) => ({
    name,
    minSupportedVersion: lowest,
    maxSupportedVersion: highest,
  }))
  return { type: 'RegisterBrokerRecord', ...fields, endPoints, features, logDirs }
}

function* configRecords(
  resourceType: number,
  resourceName: string,
  configs: ReadonlyMap<string, string>,
): Generator<MetadataRecord, undefined> {
  for (const [key, value] of configs) {
    yield { type: 'ConfigRecord', resourceType, resourceName, key, value }
  }
}
