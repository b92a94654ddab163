import { type BrokerError, errorIn, throwIfError } from './broker-error.ts'
import type { KafkaClient } from './kafka-client.ts'
import { byTopic, numbersOf, type TopicPartition } from './topic-partition.ts'

const TYPES = { preferred: 0, unclean: 1 } as const
export type ElectionType = keyof typeof TYPES

export interface Election extends TopicPartition {
  readonly refusal: BrokerError | undefined
}

const TIMEOUT_MS = 30_000

/**
 * Elects leaders for these partitions, or for all. In the latter case the result contains only
 * partitions that needed an election.
 */
export async function electLeaders(
  client: KafkaClient,
  type: ElectionType,
  partitions?: readonly TopicPartition[],
): Promise<Election[]> {
  const topicPartitions =
    partitions === undefined
      ? null
      : byTopic(partitions).map(([topic, own]) => ({ topic, partitions: numbersOf(own) }))
  const request = { electionType: TYPES[type], topicPartitions, timeoutMs: TIMEOUT_MS }
  return client.withRetries(async () => {
    const response = await client.send('ElectLeaders', request)
    throwIfError(response)
    return response.replicaElectionResults.flatMap(({ topic, partitionResult }) =>
      partitionResult.map((response) => ({
        topic,
        partition: response.partitionId,
        refusal: errorIn(response),
      })),
    )
  })
}
