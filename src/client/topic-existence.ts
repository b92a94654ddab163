import { ErrorCode } from '#protocol'
import { BrokerError, throwIfError } from './broker-error.ts'
import type { KafkaClient } from './kafka-client.ts'
import { createTopic, type TopicToCreate } from './topics.ts'

export function topicExists(client: KafkaClient, name: string): Promise<boolean> {
  return client.withRetries(async () => {
    const [found] = (await client.metadata([name])).topics
    if (found === undefined || found.errorCode === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
      return false
    throwIfError(found)
    return true
  })
}

/** Creates a topic unless it exists, and resolves when a broker's metadata shows it. */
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
