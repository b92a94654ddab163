import { ErrorCode, type ListConfigResourcesResponseDraft } from '#protocol'
import { ConfigResourceType } from '../../metadata/metadata-image.ts'
import type { Handler } from '../request-context.ts'

// ListConfigResources v0–1
// Lists the resources that can have configs.
// v0: client metrics subscriptions only (ListClientMetricsResources, KIP-714). v1: all types
// (KIP-1142).
export const listConfigResources: Handler<'ListConfigResources'> = (context, request) => {
  const { brokers, topicsByName, groupConfigs, clientMetricsConfigs } =
    context.broker.metadata.current
  const brokerNames = [...brokers.keys()].map(String)
  const namesByType = new Map<number, readonly string[]>([
    [ConfigResourceType.TOPIC, context.apiVersion >= 1 ? [...topicsByName.keys()] : []],
    [ConfigResourceType.BROKER, brokerNames],
    [ConfigResourceType.BROKER_LOGGER, brokerNames],
    [ConfigResourceType.CLIENT_METRICS, [...clientMetricsConfigs.keys()]],
    [ConfigResourceType.GROUP, [...groupConfigs.keys()]],
  ])
  const requested =
    context.apiVersion === 0 ? [ConfigResourceType.CLIENT_METRICS] : request.resourceTypes
  const types = requested.length === 0 ? [...namesByType.keys()] : [...new Set(requested)]
  const configResources: ListConfigResourcesResponseDraft['configResources'][number][] = []
  for (const resourceType of types) {
    const names = namesByType.get(resourceType)
    if (names === undefined) {
      return { throttleTimeMs: 0, errorCode: ErrorCode.UNSUPPORTED_VERSION, configResources: [] }
    }
    for (const resourceName of names) configResources.push({ resourceName, resourceType })
  }
  return { throttleTimeMs: 0, errorCode: ErrorCode.NONE, configResources }
}
