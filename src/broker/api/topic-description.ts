import { ErrorCode } from '#protocol'
import type { ClusterImage, PartitionImage } from '../metadata/image.ts'
import { refuseTopicName } from '../metadata/topic-name.ts'
import { endpointOf } from './broker-endpoints.ts'
import type { RequestContext } from './request-context.ts'

const NO_LEADER = -1

/**
 * Returns the state of a partition as Metadata and DescribeTopicPartitions show it to this client.
 * If the client cannot reach the leader through its listener, the partition has no leader; replicas
 * it cannot reach are offline.
 */
export function partitionState(
  context: RequestContext,
  { brokers }: ClusterImage,
  partition: PartitionImage,
  partitionIndex: number,
) {
  const { leaderId, leaderEpoch, replicas, inSyncReplicas } = partition
  const isReachable = endpointOf(context, leaderId) !== undefined
  return {
    errorCode: isReachable ? ErrorCode.NONE : unreachableError(brokers.has(leaderId)),
    partitionIndex,
    leaderId: isReachable ? leaderId : NO_LEADER,
    leaderEpoch,
    replicaNodes: replicas,
    isrNodes: inSyncReplicas,
    offlineReplicas: replicas.filter((id) => {
      return brokers.get(id)?.fenced !== false || endpointOf(context, id) === undefined
    }),
  }
}

function unreachableError(isBroker: boolean): ErrorCode {
  return isBroker ? ErrorCode.LISTENER_NOT_FOUND : ErrorCode.LEADER_NOT_AVAILABLE
}

/** Returns the error for an unknown topic: it does not exist, or its name is invalid. */
export function unknownTopicError(name: string): ErrorCode {
  return refuseTopicName(name) === undefined
    ? ErrorCode.UNKNOWN_TOPIC_OR_PARTITION
    : ErrorCode.INVALID_TOPIC_EXCEPTION
}
