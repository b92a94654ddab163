import { ErrorCode, KafkaError, type MirrorChange, type OttlaMirrorRequest } from '#protocol'
import { NODE } from '../../../security/principal.ts'
import { isOfService } from '../authorization/authorization.ts'
import type { Handler, RequestContext } from '../request-context.ts'

const NO_DETAILS = Buffer.alloc(0)

// OttlaMirror v0
// Creates, describes, stops and deletes mirrors. The broker that gets the request asks the source
// and the other brokers (`status`), and has the active controller store the result (`alter`). Only
// nodes may send those two.
export const ottlaMirror: Handler<'OttlaMirror'> = async (context, request) => {
  try {
    if (request.action === 'alter') {
      return { errorCode: ErrorCode.NONE, details: await alter(context, request) }
    }
    if (request.action === 'status' && !isOfService(context)) throw onlyNodes()
    const { mirrors } = context.broker
    if (mirrors === undefined) {
      throw new KafkaError(ErrorCode.UNSUPPORTED_VERSION, 'this broker cannot run mirrors')
    }
    if (context.broker.config.get('ottla.rehearsal')) {
      throw new KafkaError(ErrorCode.POLICY_VIOLATION, 'a rehearsal runs no mirrors')
    }
    const mirroring = await mirrors.load()
    if (mirroring !== undefined) return await mirroring.handle(request)
    throw new KafkaError(ErrorCode.COORDINATOR_NOT_AVAILABLE, 'the broker is starting or stopping')
  } catch (error) {
    if (!(error instanceof KafkaError)) throw error
    return { errorCode: error.code, errorMessage: error.message, details: NO_DETAILS }
  }
}

async function alter(
  { broker, caller }: RequestContext,
  { name, details }: OttlaMirrorRequest,
): Promise<Buffer> {
  // Nodes send `alter` over a connection within their own process, from where it is forwarded.
  if (caller.principal.type !== NODE.type) throw onlyNodes()
  const change: MirrorChange = JSON.parse(details.toString())
  return Buffer.from(JSON.stringify(await broker.controller.alterMirror(name, change)))
}

function onlyNodes(): KafkaError {
  return new KafkaError(ErrorCode.CLUSTER_AUTHORIZATION_FAILED, 'only nodes may ask for this')
}
