import { type Json, withoutLayout } from '../../../../base/json/json.ts'
import { response } from '../../../../http/responses.ts'
import { membersOf } from '../../../../services/input/json-members.ts'
import { HubError, invalid } from '../hub-error.ts'
import { MAX_PAYLOAD_BYTES } from '../methods/methods.ts'
import { deviceNamed } from '../operations/registry.ts'
import { admit, objectIn, type RestHandler, textBody } from './call.ts'

const MAX_SECONDS = 300
const USUAL_SECONDS = 30

/** Calls a direct method. The HTTP status is 200, whichever status the device answers. */
export const invokeMethod: RestHandler = async (call) => {
  const { hub, deviceId, request } = call
  await admit(call, 'send')
  deviceNamed(hub, deviceId)
  const body = await textBody(call)
  const { methodName: name, responseTimeoutInSeconds, connectTimeoutInSeconds } = objectIn(body)
  // The name becomes one level of an MQTT topic.
  if (typeof name !== 'string' || !/^[^/+#?\p{Cc}\p{Cs}]{1,128}$/u.test(name)) {
    throw invalid('methodName must have 1 to 128 characters, and none of / + # ?')
  }
  // The payload is cut from the request's text, so that large integers stay exact.
  const payload = withoutLayout(membersOf(body)?.get('payload') ?? 'null')
  if (Buffer.byteLength(payload) > MAX_PAYLOAD_BYTES) {
    throw new HubError('MessageTooLarge', `a payload has at most ${MAX_PAYLOAD_BYTES} bytes`)
  }
  const timeoutMs = msIn(responseTimeoutInSeconds ?? USUAL_SECONDS, 1, 'responseTimeoutInSeconds')
  const connectMs = msIn(connectTimeoutInSeconds ?? 0, 0, 'connectTimeoutInSeconds')
  let hasLeft = false
  request.onClose(() => {
    hasLeft = true
  })
  const method = { deviceId, name, payload, timeoutMs }
  const result = await hub.methods.invoke(method, connectMs, () => hasLeft)
  if ('error' in result) throw new HubError(result.error, result.message)
  return response(
    200,
    'application/json',
    `{"status":${result.status},"payload":${result.payload}}`,
  )
}

function msIn(seconds: Json, least: number, name: string): number {
  if (typeof seconds === 'number' && seconds >= least && seconds <= MAX_SECONDS)
    return seconds * 1000
  throw invalid(`${name} must be from ${least} to ${MAX_SECONDS}`)
}
