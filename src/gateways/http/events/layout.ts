import { ErrorCode } from '#protocol'
import { BrokerError } from '../../../client/broker-error.ts'
import type { KafkaClient } from '../../../client/kafka-client.ts'
import { HttpError } from '../../../http/http-error.ts'
import { CodedError } from '../errors.ts'

/** A topic's id and the leaders of its partitions. */
export interface Layout {
  readonly topic: string
  readonly topicId: string
  /** The leader of each partition, or a negative number if it has none. */
  readonly leaders: readonly number[]
}

/** Looks up a topic in the metadata. Rejects with `HttpError` if it does not exist. */
export async function layoutOf(client: KafkaClient, topic: string): Promise<Layout> {
  const [found] = (await client.metadata([topic])).topics
  if (found === undefined || found.errorCode === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION) {
    throw new CodedError(40401, `there is no topic ${topic}`)
  }
  if (found.errorCode === ErrorCode.INVALID_TOPIC_EXCEPTION) {
    throw new HttpError(400, `${JSON.stringify(topic)} is not a valid name of a topic`)
  }
  if (found.errorCode !== ErrorCode.NONE) throw new BrokerError(found.errorCode)
  const partitions = found.partitions.toSorted((a, b) => a.partitionIndex - b.partitionIndex)
  return { topic, topicId: found.topicId, leaders: partitions.map(({ leaderId }) => leaderId) }
}
