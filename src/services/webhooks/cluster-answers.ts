import { ErrorCode } from '#protocol'
import { errorOfLeader, hasCode } from '../../client/broker-error.ts'
import type { KafkaClient } from '../../client/kafka-client.ts'

export function isUnknownTopic(error: unknown): boolean {
  return hasCode(error, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, ErrorCode.UNKNOWN_TOPIC_ID)
}

/** Repeats `run` while a node has not yet heard of a new topic. */
export function whenTopicIsKnown<Value>(client: KafkaClient, run: () => Promise<Value>) {
  return client.withRetries(() =>
    run().catch((error: Error) => {
      if (!isUnknownTopic(error)) throw error
      throw errorOfLeader(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, error.message)
    }),
  )
}
