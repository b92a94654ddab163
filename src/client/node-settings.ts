import type { Difference } from '../config/cluster/differences.ts'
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

export interface NodeDifferences {
  /** The nodes whose wall clocks are far from that of the majority. */
  readonly wrongClocks: readonly { readonly nodeId: number; readonly aheadMs: number }[]
  /** Null if the broker could not ask all others, or is Kafka's. */
  readonly differences: readonly Difference[] | null
}

/** Asks a broker for the clocks and keys in which nodes differ, including controllers and secrets. */
export async function describeDifferences(client: KafkaClient): Promise<NodeDifferences> {
  const resources = [{ resourceType: ResourceType.broker, resourceName: '', configurationKeys: [] }]
  const { results, differences, wrongClocks } = await client.withRetries(() =>
    client.send('DescribeConfigs', { resources, includeDifferences: true }),
  )
  for (const result of results) throwIfError(result)
  return { wrongClocks, differences }
}
