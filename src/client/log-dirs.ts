import { type DescribeLogDirsResponse, ErrorCode } from '#protocol'
import { accepted } from './broker-error.ts'
import type { Cluster } from './kafka-client.ts'
import type { TopicPartition } from './topic-partition.ts'

export type LogDirectory = DescribeLogDirsResponse['results'][number]

export interface BrokerDirectories {
  readonly brokerId: number
  readonly directories: readonly LogDirectory[]
}

/** Describes the log directories of these brokers, or of all. */
export async function describeLogDirs(
  cluster: Cluster,
  brokerIds?: readonly number[],
): Promise<BrokerDirectories[]> {
  const ids = brokerIds ?? (await cluster.patiently(() => cluster.nodes())).map(({ id }) => id)
  return Promise.all(
    ids.map((brokerId) =>
      cluster.patiently(async () => {
        const response = await cluster.askBroker(brokerId, 'DescribeLogDirs', { topics: null })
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
export async function moveReplica(cluster: Cluster, placement: Placement): Promise<void> {
  const { topic, partition, brokerId, logDir } = placement
  const request = { dirs: [{ path: logDir, topics: [{ name: topic, partitions: [partition] }] }] }
  const { results } = await cluster.patiently(() =>
    cluster.askBroker(brokerId, 'AlterReplicaLogDirs', request),
  )
  for (const answer of results.flatMap(({ partitions }) => partitions)) {
    // The broker will create a replica that it does not have yet in this directory.
    if (answer.errorCode !== ErrorCode.REPLICA_NOT_AVAILABLE) accepted(answer)
  }
}
