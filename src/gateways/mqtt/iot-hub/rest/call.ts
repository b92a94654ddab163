import { isObject, type JsonObject } from '../../../../base/json/json.ts'
import { NEEDS } from '../../../../base/known-phrases.ts'
import type { HttpRequest, HttpResponse } from '../../../../env/env.ts'
import type { EndUser } from '../../../../http/listener-security.ts'
import { jsonOfBody, readText } from '../../../../http/request-body.ts'
import { jsonResponse, withHeaders } from '../../../../http/responses.ts'
import { CLUSTER_NAME, Operation, ResourceType } from '../../../../security/acls/acl.ts'
import { printPrincipal } from '../../../../security/principal.ts'
import type { Hub } from '../hub.ts'
import { HubError, invalid } from '../hub-error.ts'

/** A request of a back end that has logged in. */
export interface Call {
  readonly hub: Hub
  readonly request: HttpRequest
  readonly user: EndUser
  /** The device id in the path, or the empty string if the route has none. */
  readonly deviceId: string
}

export type RestHandler = (call: Call) => Promise<HttpResponse>

/** `manage` shows and sets keys, so it gives all the rights of the devices' creators. */
export type Right = 'manage' | 'list' | 'read' | 'send'

const MAX_BODY_BYTES = 1024 * 1024
const CLIENT_ID = 'iot-hub'

function needs({ hub }: Call, right: Right): [keyof typeof Operation, ResourceType, string] {
  if (right === 'manage') return ['ALTER_CONFIGS', ResourceType.CLUSTER, CLUSTER_NAME]
  if (right === 'list') return ['DESCRIBE_CONFIGS', ResourceType.CLUSTER, CLUSTER_NAME]
  if (right === 'read') return ['READ', ResourceType.TOPIC, hub.telemetryTopic]
  return ['WRITE', ResourceType.TOPIC, hub.commands.topic]
}

export function may(call: Call, right: Right): boolean {
  const [operation, type, name] = needs(call, right)
  return call.user.may(Operation[operation], type, name)
}

/** Throws unless the user has the right. Then resolves when the hub knows the present state. */
export async function admit(call: Call, right: Right): Promise<void> {
  demand(call.user, ...needs(call, right))
  await call.hub.store.catchUp()
}

/** Throws unless the user has the ACL. As in IoT Hub, a missing right gives the status 401. */
export function demand(
  user: EndUser,
  operation: keyof typeof Operation,
  type: ResourceType,
  name: string,
): void {
  if (user.may(Operation[operation], type, name)) return
  const resource = type === ResourceType.CLUSTER ? 'the cluster' : `the topic ${name}`
  const message = `${printPrincipal(user.principal)}${NEEDS}${operation} on ${resource} for this`
  throw new HubError('IotHubUnauthorizedAccess', message)
}

/** Charges what a back end sends, or throws if its quota is used up. */
export function charge({ user }: Call, bytes: number): void {
  const quota = user.quota(CLIENT_ID)
  if (quota === undefined) return
  quota.produced(0)
  if (quota.throttleMs > 0) {
    const headers = { 'retry-after': String(Math.ceil(quota.throttleMs / 1000)) }
    throw new HubError('ThrottlingException', 'your producer_byte_rate is used up', headers)
  }
  quota.produced(bytes)
}

export async function textBody(call: Call): Promise<string> {
  const text = await readText(call.request, MAX_BODY_BYTES)
  charge(call, text.length)
  return text
}

/** Parses a body as a JSON object. An empty body counts as an empty object. */
export function objectIn(body: string): JsonObject {
  const json = body.trim() === '' ? {} : jsonOfBody(body)
  if (!isObject(json)) throw invalid('the body must be a JSON object')
  return json
}

export async function jsonBody(call: Call): Promise<JsonObject> {
  return objectIn(await textBody(call))
}

export function taggedResponse(body: { readonly etag: string }): HttpResponse {
  return withHeaders(jsonResponse(200, body), { etag: `"${body.etag}"` })
}

export const NO_CONTENT: HttpResponse = { status: 204, headers: {}, body: '' }
