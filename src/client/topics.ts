import { type DescribeTopicPartitionsResponse, ErrorCode } from '#protocol'
import { BrokerError, throwIfError } from './broker-error.ts'
import type { KafkaClient } from './kafka-client.ts'

export interface TopicListing {
  readonly name: string
  readonly topicId: string
  readonly isInternal: boolean
  readonly partitionCount: number
  readonly replicationFactor: number
}

export interface PartitionDescription {
  readonly partition: number
  /** -1 if the partition has no leader. */
  readonly leader: number
  readonly leaderEpoch: number
  readonly replicas: readonly number[]
  readonly isr: readonly number[]
  /** Undefined if the broker does not support eligible leader replicas (KIP-966). */
  readonly elr: readonly number[] | undefined
  readonly lastKnownElr: readonly number[] | undefined
}

export interface TopicDescription {
  readonly name: string
  readonly topicId: string
  readonly isInternal: boolean
  readonly partitions: readonly PartitionDescription[]
}

export interface TopicToCreate {
  readonly name: string
  /** Each count may be undefined, which selects the cluster's default. */
  readonly partitionCount?: number | undefined
  readonly replicationFactor?: number | undefined
  /** The replicas of each partition. Replaces the counts. */
  readonly assignment?: readonly (readonly number[])[]
  readonly configs?: ReadonlyMap<string, string>
}

/** How long the cluster may take to open the partitions. */
const TIMEOUT_MS = 30_000
/** The count that asks CreateTopics for the cluster's default. */
const DEFAULT_COUNT = -1
const PAGE_PARTITIONS = 2_000

/** Returns all topics, sorted by name. */
export async function listTopics(client: KafkaClient): Promise<TopicListing[]> {
  const { topics } = await client.withRetries(() => client.metadata(undefined))
  return topics
    .map(({ name, topicId, isInternal, partitions }) => ({
      name: name ?? '',
      topicId,
      isInternal,
      partitionCount: partitions.length,
      replicationFactor: partitions[0]?.replicaNodes.length ?? 0,
    }))
    .sort((left, right) => (left.name < right.name ? -1 : 1))
}

/**
 * Returns the topics in the order of `names`. Rejects with UNKNOWN_TOPIC_OR_PARTITION if one does
 * not exist.
 */
export async function describeTopics(
  client: KafkaClient,
  names: readonly string[],
  pagePartitions = PAGE_PARTITIONS,
): Promise<TopicDescription[]> {
  const connection = await client.withRetries(() => client.anyBroker())
  const described =
    connection.versionOf('DescribeTopicPartitions') === undefined
      ? await describeByMetadata(client, names)
      : await describeByPages(client, names, pagePartitions)
  return names.flatMap((name) => described.get(name) ?? [])
}

async function describeByPages(
  client: KafkaClient,
  names: readonly string[],
  responsePartitionLimit: number,
): Promise<Map<string, TopicDescription>> {
  const described = new Map<string, TopicDescription & { partitions: PartitionDescription[] }>()
  const topics = [...names].sort().map((name) => ({ name }))
  let cursor: DescribeTopicPartitionsResponse['nextCursor'] = null
  while (topics.length > 0) {
    const request = { topics, responsePartitionLimit, cursor }
    const page: DescribeTopicPartitionsResponse = await client.withRetries(() =>
      client.send('DescribeTopicPartitions', request),
    )
    for (const { errorCode, name: given, topicId, isInternal, partitions } of page.topics) {
      const name = given ?? ''
      if (errorCode !== ErrorCode.NONE) throw new BrokerError(errorCode, missing(errorCode, name))
      const topic = described.get(name) ?? { name, topicId, isInternal, partitions: [] }
      for (const each of partitions) {
        topic.partitions.push({
          partition: each.partitionIndex,
          leader: each.leaderId,
          leaderEpoch: each.leaderEpoch,
          replicas: each.replicaNodes,
          isr: each.isrNodes,
          elr: each.eligibleLeaderReplicas ?? undefined,
          lastKnownElr: each.lastKnownElr ?? undefined,
        })
      }
      described.set(name, topic)
    }
    cursor = page.nextCursor
    if (cursor === null) break
  }
  for (const { partitions } of described.values()) {
    partitions.sort((left, right) => left.partition - right.partition)
  }
  return described
}

async function describeByMetadata(
  client: KafkaClient,
  names: readonly string[],
): Promise<Map<string, TopicDescription>> {
  const { topics } = await client.withRetries(() => client.metadata(names))
  return new Map(
    topics.map(({ errorCode, name: given, topicId, isInternal, partitions }) => {
      const name = given ?? ''
      if (errorCode !== ErrorCode.NONE) throw new BrokerError(errorCode, missing(errorCode, name))
      const ordered = partitions
        .map((each) => ({
          partition: each.partitionIndex,
          leader: each.leaderId,
          leaderEpoch: each.leaderEpoch,
          replicas: each.replicaNodes,
          isr: each.isrNodes,
          elr: undefined,
          lastKnownElr: undefined,
        }))
        .sort((left, right) => left.partition - right.partition)
      return [name, { name, topicId, isInternal, partitions: ordered }]
    }),
  )
}

function missing(errorCode: number, name: string): string | undefined {
  if (errorCode !== ErrorCode.UNKNOWN_TOPIC_OR_PARTITION) return undefined
  return `there is no topic ${name}`
}

export async function createTopic(client: KafkaClient, topic: TopicToCreate): Promise<void> {
  const { name, partitionCount, replicationFactor, assignment = [], configs = new Map() } = topic
  const request = {
    topics: [
      {
        name,
        numPartitions: partitionCount ?? DEFAULT_COUNT,
        replicationFactor: replicationFactor ?? DEFAULT_COUNT,
        assignments: assignment.map((brokerIds, partitionIndex) => ({ partitionIndex, brokerIds })),
        configs: [...configs].map(([key, value]) => ({ name: key, value })),
      },
    ],
    timeoutMs: TIMEOUT_MS,
  }
  await client.withRetries(async () => {
    const { topics } = await client.send('CreateTopics', request)
    for (const result of topics) throwIfError(result)
  })
}

export async function deleteTopics(client: KafkaClient, names: readonly string[]): Promise<void> {
  if (names.length === 0) return
  const request = {
    topics: names.map((name) => ({ name })),
    topicNames: names,
    timeoutMs: TIMEOUT_MS,
  }
  await client.withRetries(async () => {
    const { responses } = await client.send('DeleteTopics', request)
    for (const result of responses) throwIfError(result)
  })
}

/** Deletes a topic but no later one of the same name. Rejects with UNKNOWN_TOPIC_ID if gone. */
export async function deleteTopicById(client: KafkaClient, topicId: string): Promise<void> {
  const request = { topics: [{ name: null, topicId }], topicNames: [], timeoutMs: TIMEOUT_MS }
  await client.withRetries(async () => {
    const { responses } = await client.send('DeleteTopics', request)
    for (const result of responses) throwIfError(result)
  })
}

export interface MorePartitions {
  readonly name: string
  /** The number of partitions that the topic has afterwards. */
  readonly partitionCount: number
  /** The replicas of each new partition. Undefined to let the cluster choose. */
  readonly assignment?: readonly (readonly number[])[]
}

export async function createPartitions(
  client: KafkaClient,
  topics: readonly MorePartitions[],
): Promise<void> {
  const request = {
    topics: topics.map(({ name, partitionCount, assignment }) => ({
      name,
      count: partitionCount,
      assignments: assignment?.map((brokerIds) => ({ brokerIds })) ?? null,
    })),
    timeoutMs: TIMEOUT_MS,
    validateOnly: false,
  }
  await client.withRetries(async () => {
    const { results } = await client.send('CreatePartitions', request)
    for (const result of results) throwIfError(result)
  })
}
