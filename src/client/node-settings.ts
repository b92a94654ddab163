import { type Difference, differencesOf } from '../config/cluster/differences.ts'
import { type NodeSettings, settingsOfEntries } from '../config/cluster/node-settings.ts'
import { throwIfError } from './broker-error.ts'
import { describeConfigs, ResourceType } from './configs.ts'
import type { KafkaClient } from './kafka-client.ts'

/** Returns the cluster-wide settings of each of these nodes. */
export async function describeNodeSettings(
  client: KafkaClient,
  nodeIds: readonly number[],
): Promise<NodeSettings[]> {
  const resources = nodeIds.map((id) => ({ type: ResourceType.broker, name: String(id) }))
  const entries = await describeConfigs(client, resources)
  return nodeIds.map((id, at) => settingsOfEntries(id, entries[at] ?? []))
}

/**
 * Returns the cluster-wide keys in which nodes differ. A broker of Ottla answers that itself, also
 * for controllers and secrets. If it cannot, or is Kafka's, the configs of `nodeIds` are compared.
 */
export async function describeDifferences(
  client: KafkaClient,
  nodeIds: readonly number[] | Promise<readonly number[]>,
): Promise<readonly Difference[]> {
  const resources = [{ resourceType: ResourceType.broker, resourceName: '', configurationKeys: [] }]
  const { results, differences } = await client.withRetries(() =>
    client.send('DescribeConfigs', { resources, includeDifferences: true }),
  )
  for (const result of results) throwIfError(result)
  return differences ?? differencesOf(await describeNodeSettings(client, await nodeIds))
}
