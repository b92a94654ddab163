import { type DescribeLogDirsResponse, ErrorCode } from '#protocol'
import { throwIfError } from './broker-error.ts'
import type { KafkaClient } from './kafka-client.ts'
import { byTopic, numbersOf, type TopicPartition } from './topic-partition.ts'

export type LogDirectory = DescribeLogDirsResponse['results'][number]

export interface BrokerDirectories {
  readonly brokerId: number
  readonly directories: readonly LogDirectory[]
}

/** Describes the log directories of these brokers, or of all, with these partitions or all. */
export async function describeLogDirs(
  client: KafkaClient,
  brokerIds?: readonly number[],
  partitions?: readonly TopicPartition[],
): Promise<BrokerDirectories[]> {
  const topics =
    partitions === undefined
      ? null
      : byTopic(partitions).map(([topic, own]) => ({ topic, partitions: numbersOf(own) }))
  const ids = brokerIds ?? (await client.withRetries(() => client.nodes())).map(({ id }) => id)
  return Promise.all(
    ids.map((brokerId) =>
      client.withRetries(async () => {
        const response = await client.sendToBroker(brokerId, 'DescribeLogDirs', { topics })
        throwIfError(response)
        return { brokerId, directories: response.results }
      }),
    ),
  )
}

/** A replica, and the log directory of its broker in which it should be. */
export interface Placement extends TopicPartition {
  readonly brokerId: number
  readonly logDir: string
}

/** Starts to move a replica to another log directory of its broker. */
export async function moveReplica(client: KafkaClient, placement: Placement): Promise<void> {
  const { topic, partition, brokerId, logDir } = placement
  const request = { dirs: [{ path: logDir, topics: [{ name: topic, partitions: [partition] }] }] }
  const { results } = await client.withRetries(() =>
    client.sendToBroker(brokerId, 'AlterReplicaLogDirs', request),
  )
  for (const response of results.flatMap(({ partitions }) => partitions)) {
    // The broker will create a replica that it does not have yet in this directory.
    if (response.errorCode !== ErrorCode.REPLICA_NOT_AVAILABLE) throwIfError(response)
  }
}
