import { ErrorCode } from '#protocol'
import { CLUSTER_OPERATIONS, OPERATIONS_NOT_REQUESTED } from '../authorized-operations.ts'
import { controllerForClients, reachableBrokers } from '../broker-endpoints.ts'
import type { Handler, RequestContext } from '../request-context.ts'

const BROKERS = 1
const CONTROLLERS = 2

// DescribeCluster v0–2
// Returns the cluster id, the controller, and the brokers that the client can reach on this
// listener (KIP-700).
// v1: endpoint type (KIP-919): listeners for controllers return controllers, all others brokers.
// v2: fenced brokers on request (KIP-1073).
export const describeCluster: Handler<'DescribeCluster'> = (context, request) => {
  const image = context.broker.metadata.current
  const { endpointType } = request
  const response = { throttleTimeMs: 0, endpointType, clusterId: image.clusterId, brokers: [] }
  const names = context.broker.config.get('controller.listener.names')
  if (names.some((name) => name.toUpperCase() === context.caller.listenerName)) {
    return { ...response, ...controllersOf(context, endpointType) }
  }
  if (endpointType === CONTROLLERS) {
    const errorMessage = 'this is a broker: ask a controller for controllers'
    return { ...response, errorCode: ErrorCode.MISMATCHED_ENDPOINT_TYPE, errorMessage }
  }
  if (endpointType !== BROKERS) {
    const errorMessage = `there is no endpoint type ${endpointType}`
    return { ...response, errorCode: ErrorCode.UNSUPPORTED_ENDPOINT_TYPE, errorMessage }
  }
  return {
    ...response,
    errorCode: ErrorCode.NONE,
    controllerId: controllerForClients(image),
    brokers: reachableBrokers(context, () => request.includeFencedBrokers).map(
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

function controllersOf({ broker }: RequestContext, endpointType: number) {
  if (endpointType !== CONTROLLERS) {
    const errorMessage = 'this is a controller: ask a broker for brokers'
    return { errorCode: ErrorCode.MISMATCHED_ENDPOINT_TYPE, errorMessage }
  }
  const { leaderId, endpoints } = broker.quorum.controllers
  return {
    errorCode: ErrorCode.NONE,
    controllerId: leaderId,
    brokers: endpoints.map(({ nodeId, endpoint: { host, port } }) => {
      return { brokerId: nodeId, host, port, rack: null, isFenced: false }
    }),
  }
}
