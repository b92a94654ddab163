import { ErrorCode, KafkaError } from '#protocol'
import type { BrokerContext } from '../../broker/api/request-context.ts'
import { NetworkError } from '../../env/env.ts'

const TIMEOUT_MS = 2_000

/**
 * Moves a partition's leader away from this node, which gets another partition of the topic in
 * return: kafkajs pauses for seconds if a node leads none of its partitions.
 */
export async function swapLeaders(broker: BrokerContext, topic: string, index: number) {
  const partitions = broker.metadata.current.topicsByName.get(topic)?.partitions ?? []
  const next = await moveLeader(broker, topic, index)
  const other = partitions.findIndex(({ leaderId }) => leaderId === next)
  if (next !== undefined) await moveLeader(broker, topic, other, broker.brokerId)
  return next
}

/**
 * Hands a partition to the replica `to`, or else from this node to the next one in sync. Resolves
 * to the new leader, or to undefined if it stays. The node asks itself as an administrator would,
 * since the controller may be in another process. The order of the replicas is restored afterwards.
 */
export async function moveLeader(
  { brokerId, metadata, coordinatorAt }: BrokerContext,
  topic: string,
  index: number,
  to?: number,
): Promise<number | undefined> {
  const partition = metadata.current.topicsByName.get(topic)?.partitions[index]
  if (partition === undefined || (partition.leaderId === brokerId) !== (to === undefined))
    return undefined
  const { replicas, inSyncReplicas, addingReplicas, removingReplicas } = partition
  const next = replicas.find(
    (id) => (to === undefined ? id !== brokerId : id === to) && inSyncReplicas.includes(id),
  )
  if (next === undefined || addingReplicas.length + removingReplicas.length > 0) return undefined
  const timeoutMs = TIMEOUT_MS
  const reorder = (order: readonly number[]) => {
    const topics = [{ name: topic, partitions: [{ partitionIndex: index, replicas: order }] }]
    const request = { timeoutMs, topics }
    return coordinatorAt(brokerId).request('AlterPartitionReassignments', 0, request, 2 * timeoutMs)
  }
  try {
    await reorder([next, ...replicas.filter((id) => id !== next)])
    const election = { timeoutMs, topicPartitions: [{ topic, partitions: [index] }] }
    const { replicaElectionResults: results } = await coordinatorAt(brokerId)
      .request('ElectLeaders', 1, election, 2 * timeoutMs)
      .finally(() => reorder(replicas))
    return results[0]?.partitionResult[0]?.errorCode === ErrorCode.NONE ? next : undefined
  } catch (error) {
    // A test may have stopped nodes, so that there is no controller.
    if (error instanceof NetworkError || error instanceof KafkaError) return undefined
    throw error
  }
}

/** Reports whether another node could take over the partition at once. */
export function canMove({ metadata }: BrokerContext, topic: string, index: number): boolean {
  const partition = metadata.current.topicsByName.get(topic)?.partitions[index]
  return (partition?.inSyncReplicas.length ?? 0) > 1
}
