import { type DescribeLogDirsResponse, ErrorCode } from '#protocol'
import { accepted } from './broker-error.ts'
import type { KafkaClient } from './kafka-client.ts'
import type { TopicPartition } from './topic-partition.ts'

export type LogDirectory = DescribeLogDirsResponse['results'][number]

export interface BrokerDirectories {
  readonly brokerId: number
  readonly directories: readonly LogDirectory[]
}

/** Describes the log directories of these brokers, or of all. */
export async function describeLogDirs(
  cluster: KafkaClient,
  brokerIds?: readonly number[],
): Promise<BrokerDirectories[]> {
  const ids = brokerIds ?? (await cluster.withRetries(() => cluster.nodes())).map(({ id }) => id)
  return Promise.all(
    ids.map((brokerId) =>
      cluster.withRetries(async () => {
        const response = await cluster.sendToBroker(brokerId, 'DescribeLogDirs', { topics: null })
        accepted(response)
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
export async function moveReplica(cluster: KafkaClient, placement: Placement): Promise<void> {
  const { topic, partition, brokerId, logDir } = placement
  const request = { dirs: [{ path: logDir, topics: [{ name: topic, partitions: [partition] }] }] }
  const { results } = await cluster.withRetries(() =>
    cluster.sendToBroker(brokerId, 'AlterReplicaLogDirs', request),
  )
  for (const response of results.flatMap(({ partitions }) => partitions)) {
    // The broker will create a replica that it does not have yet in this directory.
    if (response.errorCode !== ErrorCode.REPLICA_NOT_AVAILABLE) accepted(response)
  }
}
