import { ErrorCode } from '#protocol'
import { ResourceType } from '../../../client/configs.ts'
import type { KafkaClient } from '../../../client/kafka-client.ts'
import { SCHEMAS_TOPIC } from '../../../config/own-topics.ts'

const TOPIC_KEY = 'ottla.schema.registry.topic'
const FACTOR_KEY = 'ottla.schema.registry.topic.replication.factor'
const LEVEL_KEY = 'ottla.schema.registry.compatibility.level'

export interface RegistrySettings {
  readonly topic: string
  readonly replicationFactor: number | undefined
  readonly level: string | undefined
}

/**
 * Reads the registry's settings from a broker. It returns the defaults for Apache Kafka, and for a
 * user who may not see the configuration of brokers.
 */
export async function registrySettings(client: KafkaClient): Promise<RegistrySettings> {
  const { results } = await client.withRetries(async () => {
    const { id } = await client.nodeAt((await client.anyBroker()).endpoint)
    const nodeId = id >= 0 ? id : ((await client.nodes())[0]?.id ?? id)
    const configurationKeys = [TOPIC_KEY, FACTOR_KEY, LEVEL_KEY]
    return client.sendToBroker(nodeId, 'DescribeConfigs', {
      resources: [
        { resourceType: ResourceType.broker, resourceName: `${nodeId}`, configurationKeys },
      ],
    })
  })
  const configs = results.flatMap((each) => (each.errorCode === ErrorCode.NONE ? each.configs : []))
  const settings = new Map(configs.map(({ name, value }) => [name, value]))
  return {
    topic: settings.get(TOPIC_KEY) ?? SCHEMAS_TOPIC,
    replicationFactor: Number(settings.get(FACTOR_KEY)) || undefined,
    level: settings.get(LEVEL_KEY) ?? undefined,
  }
}
