import { ErrorCode } from '#protocol'
import { BrokerError } from '../../../client/broker-error.ts'
import { listOffsets, OffsetTime } from '../../../client/offsets.ts'
import type { TopicPartition } from '../../../client/topic-partition.ts'
import {
  describeTopics,
  listTopics,
  type PartitionDescription,
  type TopicDescription,
  type TopicListing,
} from '../../../client/topics.ts'
import { ownTopic } from '../../../config/own-topics.ts'
import { authorize, may } from '../access.ts'
import { CodedError } from '../errors.ts'
import { type Call, numberIn } from './call.ts'

const UNKNOWN: ReadonlySet<number> = new Set([
  ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
  ErrorCode.INVALID_TOPIC_EXCEPTION,
])

/** Lists the user's topics without those of Ottla itself, since clean-ups delete what is listed. */
export async function visibleTopics({ gateway, user }: Call): Promise<TopicListing[]> {
  const schemasTopic = gateway.context.config.get('ottla.schema.registry.topic')
  return (await listTopics(gateway.client)).filter(
    ({ name, isInternal }) =>
      !isInternal && !ownTopic(name, schemasTopic) && may(user, 'DESCRIBE', 'TOPIC', name),
  )
}

/** Describes a topic, by default the one in the path. Rejects with `HttpError`. */
export async function topicOf(
  { gateway, user, path }: Call,
  name = path['topic'] ?? '',
): Promise<TopicDescription> {
  authorize(user, 'DESCRIBE', 'TOPIC', name)
  const [topic] = await describeTopics(gateway.client, [name]).catch((error: unknown) => {
    if (error instanceof BrokerError && UNKNOWN.has(error.code)) return []
    throw error
  })
  if (topic === undefined) throw new CodedError(40401, `there is no topic ${name}`)
  return topic
}

/** Describes the partition that the path names. Rejects with `HttpError`. */
export async function partitionOf(call: Call): Promise<PartitionDescription & TopicPartition> {
  const { name, partitions } = await topicOf(call)
  const given = call.path['partition']
  const found = partitions[numberIn(given) ?? -1]
  if (found === undefined) throw noPartition(name, given)
  return { topic: name, ...found }
}

export function noPartition(topic: string, partition: string | number | undefined): CodedError {
  return new CodedError(40402, `the topic ${topic} has no partition ${partition}`)
}

export async function boundsOf({ gateway }: Call, { topic, partition }: TopicPartition) {
  const at = async (time: number) =>
    (await listOffsets(gateway.client, [{ topic, partition, time }]))[0]?.offset
  return { beginning: await at(OffsetTime.earliest), end: await at(OffsetTime.latest) }
}
