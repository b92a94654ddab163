/** The topics that connectors create. */
import { BrokerError } from '../../../client/broker-error.ts'
import { describeConfigs, ResourceType } from '../../../client/configs.ts'
import type { KafkaClient } from '../../../client/kafka-client.ts'

/** As many as there are brokers for. */
export async function possibleReplicas(client: KafkaClient, wanted: number): Promise<number> {
  return Math.min(wanted, (await client.withRetries(() => client.nodes())).length)
}

/** Undefined if the login may not see it, or the broker that is asked does not know the topic yet. */
export async function topicConfig(
  client: KafkaClient,
  topic: string,
  key: string,
): Promise<string | undefined> {
  try {
    const [entries] = await describeConfigs(client, [{ type: ResourceType.topic, name: topic }])
    return entries?.find(({ name }) => name === key)?.value ?? undefined
  } catch (error) {
    if (error instanceof BrokerError && !error.isRetriable) return undefined
    throw error
  }
}
