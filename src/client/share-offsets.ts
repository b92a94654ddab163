import { ErrorCode } from '#protocol'
import { type BrokerError, errorIn, throwIfError } from './broker-error.ts'
import type { KafkaClient } from './kafka-client.ts'
import { byTopic, type Position, type TopicPartition } from './topic-partition.ts'

export interface ShareProgress extends TopicPartition {
  /**
   * The first offset that the group has not completed. Undefined if it has not read the partition
   * yet.
   */
  readonly offset: number | undefined
  readonly leaderEpoch: number
  /** Records that wait for delivery. Undefined if the broker does not know. */
  readonly lag: number | undefined
  /** Says how many records wait for their dead letters, and why. Only Ottla reports that. */
  readonly problem?: string
}

const DELETED: ReadonlySet<number> = new Set([
  ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
  ErrorCode.UNKNOWN_TOPIC_ID,
])

const readers = new WeakMap<KafkaClient, KafkaClient>()

/**
 * Returns the client for DescribeShareGroupOffsets. It has connections of its own, since a broker
 * holds that request, and all behind it, for seconds while the state of a group has no leader.
 */
function shareStateReader(client: KafkaClient): KafkaClient {
  return readers.getOrInsertComputed(client, () => client.fork())
}

/**
 * Returns the partitions of all topics that a share group has subscribed to. A group that does not
 * exist has none. Rejects if the state of a partition cannot be read, unless its topic is deleted.
 */
export async function shareProgress(
  client: KafkaClient,
  groupId: string,
): Promise<ShareProgress[]> {
  const reader = shareStateReader(client)
  const topics = await reader.withRetries(async () => {
    const request = { groups: [{ groupId, topics: null }] }
    const { groups } = await reader.sendToCoordinator(groupId, 'DescribeShareGroupOffsets', request)
    for (const group of groups) throwIfError(group)
    return groups.flatMap((group) => group.topics)
  })
  return topics.flatMap(({ topicName: topic, partitions }) => {
    const existing = partitions.filter(({ errorCode }) => !DELETED.has(errorCode))
    // The errors of partitions are not retried, since the coordinator has done that already.
    for (const partition of existing) throwIfError(partition)
    return existing.map(
      ({ partitionIndex: partition, startOffset, leaderEpoch, lag, errorMessage }) => ({
        topic,
        partition,
        offset: startOffset < 0 ? undefined : startOffset,
        leaderEpoch,
        lag: lag < 0 ? undefined : lag,
        ...(errorMessage && { problem: errorMessage }),
      }),
    )
  })
}

/** Returns the start offsets of the partitions that a share group has read. */
export async function shareOffsets(client: KafkaClient, groupId: string) {
  return (await shareProgress(client, groupId)).flatMap(({ offset, ...each }) =>
    offset === undefined ? [] : [{ ...each, offset }],
  )
}

/**
 * Sets where a share group without members continues. Rejects with the first `BrokerError`. Other
 * partitions may have been changed nevertheless.
 */
export async function moveShareGroup(
  client: KafkaClient,
  groupId: string,
  positions: readonly Position[],
): Promise<void> {
  const topics = byTopic(positions).map(([topicName, own]) => ({
    topicName,
    partitions: own.map(({ partition, offset }) => ({
      partitionIndex: partition,
      startOffset: offset,
    })),
  }))
  await client.withRetries(async () => {
    const request = { groupId, topics }
    const response = await client.sendToCoordinator(groupId, 'AlterShareGroupOffsets', request)
    throwIfError(response)
    for (const partition of response.responses.flatMap(({ partitions }) => partitions)) {
      throwIfError(partition)
    }
  })
}

export interface ForgottenTopic {
  readonly topic: string
  readonly refusal: BrokerError | undefined
}

/**
 * Deletes the offsets of a share group without members. Rejects with a `BrokerError` if the whole
 * request is refused.
 */
export async function forgetShareOffsets(
  client: KafkaClient,
  groupId: string,
  topics: readonly string[],
): Promise<ForgottenTopic[]> {
  return client.withRetries(async () => {
    const request = { groupId, topics: topics.map((topicName) => ({ topicName })) }
    const response = await client.sendToCoordinator(groupId, 'DeleteShareGroupOffsets', request)
    throwIfError(response)
    return response.responses.map((response) => ({
      topic: response.topicName,
      refusal: errorIn(response),
    }))
  })
}
