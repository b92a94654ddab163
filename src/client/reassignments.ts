import { type BrokerError, errorIn, throwIfError } from './broker-error.ts'
import { activeController } from './cluster-info.ts'
import type { KafkaClient } from './kafka-client.ts'
import { byTopic, type TopicPartition } from './topic-partition.ts'

export interface Assigned extends TopicPartition {
  readonly replicas: readonly number[]
}

export interface Reassignment extends Assigned {
  readonly addingReplicas: readonly number[]
  readonly removingReplicas: readonly number[]
}

/** The new replicas of a partition. Null cancels its reassignment. */
export interface Move extends TopicPartition {
  readonly replicas: readonly number[] | null
}

export interface Moved extends TopicPartition {
  readonly refusal: BrokerError | undefined
}

const TIMEOUT_MS = 30_000

/**
 * Starts reassignments, which then continue by themselves. Each partition is accepted or refused
 * independently.
 */
export async function reassignPartitions(
  client: KafkaClient,
  moves: readonly Move[],
  allowReplicationFactorChange = true,
): Promise<Moved[]> {
  const request = {
    allowReplicationFactorChange,
    timeoutMs: TIMEOUT_MS,
    topics: byTopic(moves).map(([name, own]) => ({
      name,
      partitions: own.map(({ partition, replicas }) => ({ partitionIndex: partition, replicas })),
    })),
  }
  return client.withRetries(async () => {
    const controller = await activeController(client)
    const response = await controller.request('AlterPartitionReassignments', request)
    throwIfError(response)
    return response.responses.flatMap(({ name: topic, partitions }) =>
      partitions.map((response) => ({
        topic,
        partition: response.partitionIndex,
        refusal: errorIn(response),
      })),
    )
  })
}

export function listReassignments(client: KafkaClient): Promise<readonly Reassignment[]> {
  return client.withRetries(async () => {
    const request = { timeoutMs: TIMEOUT_MS, topics: null }
    const controller = await activeController(client)
    const response = await controller.request('ListPartitionReassignments', request)
    throwIfError(response)
    return response.topics.flatMap(({ name, partitions }) =>
      partitions.map(({ partitionIndex, replicas, addingReplicas, removingReplicas }) => ({
        topic: name,
        partition: partitionIndex,
        replicas,
        addingReplicas,
        removingReplicas,
      })),
    )
  })
}
