import { ErrorCode } from '#protocol'
import { CLUSTER_OPERATIONS, OPERATIONS_NOT_REQUESTED } from '../authorized-operations.ts'
import { controllerForClients, reachableBrokers } from '../broker-endpoints.ts'
import type { Call, Handler } from '../request-context.ts'

const BROKERS = 1
const CONTROLLERS = 2

// DescribeCluster v0–2
// Returns the cluster id, the controller, and the brokers that the client can reach on this listener (KIP-700).
// v1: endpoint type (KIP-919): listeners for controllers return controllers, all others brokers. v2: fenced brokers on
// request (KIP-1073).
export const describeCluster: Handler<'DescribeCluster'> = (call, request) => {
  const image = call.rooms.metadata.current
  const { endpointType } = request
  const answer = { throttleTimeMs: 0, endpointType, clusterId: image.clusterId, brokers: [] }
  const names = call.rooms.config.get('controller.listener.names')
  if (names.some((name) => name.toUpperCase() === call.caller.listenerName)) {
    return { ...answer, ...controllersOf(call, endpointType) }
  }
  if (endpointType === CONTROLLERS) {
    const errorMessage = 'this is a broker: ask a controller for controllers'
    return { ...answer, errorCode: ErrorCode.MISMATCHED_ENDPOINT_TYPE, errorMessage }
  }
  if (endpointType !== BROKERS) {
    const errorMessage = `there is no endpoint type ${endpointType}`
    return { ...answer, errorCode: ErrorCode.UNSUPPORTED_ENDPOINT_TYPE, errorMessage }
  }
  return {
    ...answer,
    errorCode: ErrorCode.NONE,
    controllerId: controllerForClients(image),
    brokers: reachableBrokers(call, request.includeFencedBrokers).map(
      ({ brokerId, host, port, rack, fenced }) => ({
        brokerId,
        host,
        port,
        rack,
        isFenced: fenced,
      }),
    ),
    clusterAuthorizedOperations: request.includeClusterAuthorizedOperations
      ? CLUSTER_OPERATIONS
      : OPERATIONS_NOT_REQUESTED,
  }
}

function controllersOf({ rooms }: Call, endpointType: number) {
  if (endpointType !== CONTROLLERS) {
    const errorMessage = 'this is a controller: ask a broker for brokers'
    return { errorCode: ErrorCode.MISMATCHED_ENDPOINT_TYPE, errorMessage }
  }
  const { leaderId, endpoints } = rooms.quorum.controllers
  return {
    errorCode: ErrorCode.NONE,
    controllerId: leaderId,
    brokers: endpoints.map(({ nodeId, endpoint: { host, port } }) => {
      return { brokerId: nodeId, host, port, rack: null, isFenced: false }
    }),
  }
}
