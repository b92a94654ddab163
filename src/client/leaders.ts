import { ErrorCode } from '#protocol'
import type { BrokerConnection } from './broker-connection.ts'
import { BrokerError } from './broker-error.ts'
import type { KafkaClient } from './kafka-client.ts'
import { partitionKey, type TopicPartition } from './topic-partition.ts'

/** The leaders of partitions, from one metadata response. */
export class Leaders {
  /** Partition numbers by topic, in ascending order. */
  readonly partitionsOf: ReadonlyMap<string, readonly number[]>
  /** Topic ids by topic name. */
  readonly topicIds: ReadonlyMap<string, string>
  readonly #leaders: ReadonlyMap<string, number>

  private constructor(
    partitionsOf: ReadonlyMap<string, readonly number[]>,
    topicIds: ReadonlyMap<string, string>,
    leaders: ReadonlyMap<string, number>,
  ) {
    this.partitionsOf = partitionsOf
    this.topicIds = topicIds
    this.#leaders = leaders
  }

  /**
   * Looks up the leaders of these topics. Rejects with a `BrokerError` if a topic does not exist.
   * With `creating`, the request may create the topic, and the error is retriable.
   */
  static async of(
    client: KafkaClient,
    topics: readonly string[],
    options: { readonly creating?: boolean } = {},
  ): Promise<Leaders> {
    const partitionsOf = new Map<string, readonly number[]>()
    const topicIds = new Map<string, string>()
    const leaders = new Map<string, number>()
    const names = [...new Set(topics)]
    const response = names.length === 0 ? undefined : await client.metadata(names, options)
    for (const { errorCode, name, topicId, partitions } of response?.topics ?? []) {
      const topic = name ?? ''
      if (errorCode === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION) {
        const code = options.creating === true ? ErrorCode.LEADER_NOT_AVAILABLE : errorCode
        throw new BrokerError(code, `there is no topic ${topic}`)
      }
      if (errorCode === ErrorCode.INVALID_TOPIC_EXCEPTION && options.creating === true) {
        throw await refusalOfName(client, topic)
      }
      if (errorCode !== ErrorCode.NONE) throw new BrokerError(errorCode)
      topicIds.set(topic, topicId)
      const indexes = partitions.map(({ partitionIndex }) => partitionIndex)
      partitionsOf.set(
        topic,
        indexes.sort((left, right) => left - right),
      )
      for (const { partitionIndex: partition, leaderId } of partitions) {
        leaders.set(partitionKey({ topic, partition }), leaderId)
      }
    }
    return new Leaders(partitionsOf, topicIds, leaders)
  }

  get partitions(): TopicPartition[] {
    return [...this.partitionsOf].flatMap(([topic, partitions]) =>
      partitions.map((partition) => ({ topic, partition })),
    )
  }

  /**
   * Returns the leader's id. Throws a `BrokerError` if the partition does not exist or has no
   * leader.
   */
  of(partition: TopicPartition): number {
    const leader = this.idOf(partition)
    if (leader >= 0) return leader
    throw new BrokerError(
      ErrorCode.LEADER_NOT_AVAILABLE,
      `${partitionKey(partition)} has no leader`,
    )
  }

  /** Like `of`, but returns -1 for a partition without a leader. */
  idOf(partition: TopicPartition): number {
    const name = partitionKey(partition)
    const leader = this.#leaders.get(name)
    if (leader !== undefined) return leader
    throw new BrokerError(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, `there is no partition ${name}`)
  }

  byLeader<Each extends TopicPartition>(
    partitions: readonly Each[],
  ): ReadonlyMap<number, readonly Each[]> {
    return Map.groupBy(partitions, (each) => this.of(each))
  }
}

/** A leader that has left the cluster is a temporary error: new metadata names its successor. */
export async function connectToLeader(
  client: KafkaClient,
  nodeId: number,
): Promise<BrokerConnection> {
  try {
    return await client.broker(nodeId)
  } catch (error) {
    const isGone = error instanceof BrokerError && error.code === ErrorCode.BROKER_NOT_AVAILABLE
    throw isGone ? new BrokerError(ErrorCode.LEADER_NOT_AVAILABLE, error.message) : error
  }
}

/** Finds out why a topic's name is invalid. Metadata gives no cause, but CreateTopics does. */
async function refusalOfName(client: KafkaClient, name: string): Promise<BrokerError> {
  const code = ErrorCode.INVALID_TOPIC_EXCEPTION
  const topics = [{ name, numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] }]
  const response = await client.send('CreateTopics', { topics, validateOnly: true })
  const cause = response.topics.find(({ errorCode }) => errorCode === code)?.errorMessage
  const error = new BrokerError(code)
  return cause ? new BrokerError(code, `${error.message}: ${cause}`) : error
}
