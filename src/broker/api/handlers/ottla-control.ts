import {
  type ControlRequest,
  type ControlResponseBody,
  decodeControlRequest,
  ErrorCode,
  encodeControlResponse,
  KafkaError,
} from '#protocol'
import type { Handler, RequestContext } from '../request-context.ts'

// OttlaControl v0
// Passes a message of control.proto from another node to the module that handles it. Messages from
// other clusters and from older releases are rejected first. Only quorum_state may come without a
// cluster id, to ask which cluster this is.
export const ottlaControl: Handler<'OttlaControl'> = async (context, { message }) => ({
  message: encodeControlResponse(await respond(context, decodeControlRequest(message))),
})

async function respond(
  context: RequestContext,
  request: ControlRequest,
): Promise<ControlResponseBody> {
  const { metadata, control } = context.broker
  const { clusterId } = metadata.current
  const asksForCluster = request.request === 'quorumState' && !request.clusterId
  try {
    for (const receiver of control) receiver.inspect?.(request)
    if (request.clusterId !== clusterId && !asksForCluster) {
      return failure(ErrorCode.INCONSISTENT_CLUSTER_ID, `this is the cluster ${clusterId}`)
    }
    for (const receiver of control) {
      const admitted = receiver.admit?.(request, context.caller)
      if (admitted !== undefined) await admitted
    }
    for (const receiver of control) {
      const response = receiver.receive?.(request, context.caller)
      if (response !== undefined) return await response
    }
  } catch (error) {
    if (!(error instanceof KafkaError)) throw error
    return failure(error.code, error.message)
  }
  return failure(ErrorCode.UNSUPPORTED_VERSION, 'this node does not support the request')
}

function failure(errorCode: number, errorMessage: string): ControlResponseBody {
  return { errorCode, errorMessage }
}
