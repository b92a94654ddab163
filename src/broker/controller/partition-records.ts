import type { PartitionRecord } from '#protocol'
import type { BrokerImage } from '../metadata/image.ts'
import type { MetadataImage } from '../metadata/metadata-image.ts'

/**
 * Reports whether the broker is registered, not fenced and not shutting down. Only such brokers can
 * be leaders or in the ISR.
 */
export function isInService(broker: BrokerImage | undefined): boolean {
  return broker !== undefined && !broker.fenced && !broker.inControlledShutdown
}

/** Returns those of the brokers that have disk space, or all if none has. */
export function preferRoom(image: MetadataImage, brokerIds: readonly number[]): readonly number[] {
  const withSpace = brokerIds.filter((brokerId) => image.brokers.get(brokerId)?.lacksRoom === false)
  return withSpace.length > 0 ? withSpace : brokerIds
}

/**
 * Creates a partition. Its ISR contains all replicas that are in service and have disk space; the
 * first one is the leader. Replicas beyond `replicationFactor` are temporary: the partition begins
 * in a reassignment from them to those that are away, which ends when these are in sync.
 */
export function newPartitionRecord(
  image: MetadataImage,
  topicId: string,
  partitionIndex: number,
  replicas: readonly number[],
  leaderEpoch = 0,
  replicationFactor = replicas.length,
): PartitionRecord {
  const living = replicas.filter((brokerId) => isInService(image.brokers.get(brokerId)))
  const inSyncReplicas = preferRoom(image, living)
  const removingReplicas = replicas.slice(replicationFactor)
  const away = replicas.filter((brokerId) => !inSyncReplicas.includes(brokerId))
  const addingReplicas = away.slice(0, removingReplicas.length)
  return {
    type: 'PartitionRecord',
    topicId,
    partitionIndex,
    replicas,
    inSyncReplicas,
    leaderId: inSyncReplicas[0] ?? -1,
    leaderEpoch,
    partitionEpoch: 0,
    ...(removingReplicas.length > 0 ? { addingReplicas, removingReplicas } : undefined),
  }
}
