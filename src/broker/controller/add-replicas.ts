import type { BrokerConfig } from '../../config/broker-config.ts'
import type { MetadataImage } from '../metadata/metadata-image.ts'
import type { Decision, Outcome } from './decision.ts'
import { decideReassignments, type Reassignment } from './reassignments.ts'
import { withMoreReplicas } from './replica-placement.ts'

export interface WantedReplicas {
  readonly name: string
  readonly replicationFactor: number
}

/**
 * Starts the reassignments that give topics more replicas. It removes none, and leaves a partition
 * alone that is moving off a broker, or has no leader to copy from.
 */
export function decideAddReplicas(
  image: MetadataImage,
  config: BrokerConfig,
  topics: readonly WantedReplicas[],
): Decision<readonly Outcome<undefined>[]> {
  const moves = topics.flatMap(({ name: topic, replicationFactor }, place) => {
    const partitions = image.topicsByName.get(topic)?.partitions ?? []
    return partitions.flatMap((partition, partitionIndex): Reassignment[] => {
      const { replicas: before, removingReplicas, leaderId } = partition
      if (removingReplicas.length > 0 || leaderId === -1) return []
      const replicas = withMoreReplicas(image, before, replicationFactor, place + partitionIndex)
      return replicas.length > before.length ? [{ topic, partitionIndex, replicas }] : []
    })
  })
  return decideReassignments(image, config, moves, { allowReplicationFactorChange: true })
}
