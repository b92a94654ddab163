import type { MetadataRecord } from '#protocol'
import { ConfigResourceType, type MetadataImage } from '../metadata/metadata-image.ts'
import type { Decision } from './decision.ts'

/** Removes all topics, mirrors, configs and quotas. ACLs, users and tokens stay. */
export function decideRemoveEverything(image: MetadataImage): Decision<undefined> {
  const records: MetadataRecord[] = []
  for (const topicId of image.topicsById.keys())
    records.push({ type: 'RemoveTopicRecord', topicId })
  for (const name of image.mirrors.keys()) records.push({ type: 'RemoveMirrorRecord', name })
  const { BROKER, GROUP, CLIENT_METRICS } = ConfigResourceType
  const overridden = [
    [BROKER, image.brokerConfigs],
    [GROUP, image.groupConfigs],
    [CLIENT_METRICS, image.clientMetricsConfigs],
  ] as const
  for (const [resourceType, resources] of overridden) {
    for (const [resourceName, configs] of resources) {
      for (const key of configs.keys()) {
        records.push({ type: 'ConfigRecord', resourceType, resourceName, key, value: null })
      }
    }
  }
  for (const { entity, limits } of image.clientQuotas.values()) {
    for (const key of limits.keys()) {
      records.push({ type: 'ClientQuotaRecord', entity, key, value: null })
    }
  }
  return { records, response: undefined }
}
