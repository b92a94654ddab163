/** The topics that connectors create. */
import { ErrorCode } from '#protocol'
import { accepted, BrokerError } from '../../../client/broker-error.ts'
import { describeConfigs, ResourceType } from '../../../client/configs.ts'
import type { KafkaClient } from '../../../client/kafka-client.ts'
import { createTopic, type TopicToCreate } from '../../../client/topics.ts'

export function topicExists(client: KafkaClient, name: string): Promise<boolean> {
  return client.withRetries(async () => {
    const [found] = (await client.metadata([name])).topics
    if (found === undefined || found.errorCode === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
      return false
    accepted(found)
    return true
  })
}

/** Resolves when the broker that is asked knows it. It is no error if another was faster. */
export async function createAndAwait(client: KafkaClient, topic: TopicToCreate): Promise<void> {
  try {
    await createTopic(client, topic)
  } catch (error) {
    if (!(error instanceof BrokerError)) throw error
    if (error.code !== ErrorCode.TOPIC_ALREADY_EXISTS) {
      throw new BrokerError(error.code, `cannot create the topic ${topic.name}: ${error.message}`)
    }
  }
  await client.withRetries(async () => {
    if (!(await topicExists(client, topic.name)))
      throw new BrokerError(ErrorCode.LEADER_NOT_AVAILABLE)
  })
}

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
