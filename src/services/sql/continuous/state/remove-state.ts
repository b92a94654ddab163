import { ErrorCode } from '#protocol'
import { BrokerError } from '../../../../client/broker-error.ts'
import type { KafkaClient } from '../../../../client/kafka-client.ts'
import { deleteTopics } from '../../../../client/topics.ts'
import { resourcesOf } from '../contract.ts'
import { topicMetadata } from '../input/topic-offsets.ts'
import { Writer } from '../output/writer.ts'

/**
 * Fences the run of this name, and deletes its positions and open windows. Its output stays.
 * Resolves to false if it had no state.
 */
export async function removeState(client: KafkaClient, name: string): Promise<boolean> {
  const { stateTopic } = resourcesOf(name)
  const metadata = await topicMetadata(client, stateTopic)
  if (metadata === undefined) return false
  await Writer.takeOver(client, name)
  await deleteTopics(client, [stateTopic])
  // Wait until the topic is gone, or the next run could find it in a lagging broker's metadata.
  await client.withRetries(async () => {
    const isThere = (await topicMetadata(client, stateTopic))?.topicId === metadata.topicId
    if (isThere) throw new BrokerError(ErrorCode.REQUEST_TIMED_OUT, `${stateTopic} is still there`)
  })
  return true
}
