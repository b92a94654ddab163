import type { BrokerConfig } from '../../../config/broker-config.ts'
import { usesTls } from '../../../config/listeners.ts'
import { servedListeners } from '../../../config/node-roles.ts'
import type { HttpRequest, HttpResponse } from '../../../env/env.ts'
import { HttpError } from '../../../http/http-error.ts'
import type { EndUser, Quota } from '../../../http/listener-security.ts'
import type { PathParameters, Route } from '../../../http/router.ts'
import { CLUSTER_NAME, Operation, ResourceType } from '../../../security/acls/acl.ts'
import { listenerForUsers } from '../../../services/user-listener.ts'
import { CodedError } from '../errors.ts'
import type { Gateway } from '../gateway.ts'
import type { Schemas } from './schemas.ts'

/** A request of a user who has logged in. */
export interface Call {
  readonly gateway: Gateway
  readonly schemas: Schemas
  /** For the large ones, which have records. */
  readonly request: HttpRequest
  readonly user: EndUser
  readonly path: PathParameters
}

export type ProxyHandler = (call: Call) => HttpResponse | Promise<HttpResponse>
export type ProxyRoute = Route<ProxyHandler>

export const NO_CONTENT: HttpResponse = { status: 204, headers: {}, body: '' }

const VERBS = {
  READ: 'read',
  WRITE: 'write to',
  CREATE: 'create',
  DELETE: 'delete',
  ALTER: 'alter',
  DESCRIBE: 'describe',
  DESCRIBE_CONFIGS: 'describe the configuration of',
  ALTER_CONFIGS: 'alter the configuration of',
} as const

type Action = keyof typeof VERBS
type Resource = 'TOPIC' | 'GROUP' | 'CLUSTER'

export function may(user: EndUser, action: Action, type: Resource, name = CLUSTER_NAME): boolean {
  return user.may(Operation[action], ResourceType[type], name)
}

/** Throws `HttpError`, the same whether the resource exists or not. */
export function authorize(user: EndUser, action: Action, type: Resource, name?: string): void {
  if (may(user, action, type, name)) return
  const resource = name === undefined ? type.toLowerCase() : `${type.toLowerCase()} ${name}`
  throw new CodedError(40301, `you may not ${VERBS[action]} the ${resource}`)
}

/** Throws `HttpError` if the user has a quota, and `take` finds it used up. */
export function charge({ gateway, user }: Call, purpose: string, take: (quota: Quota) => boolean) {
  const quota = user.quota(gateway.client.settings.clientId)
  if (quota === undefined || take(quota)) return
  const seconds = String(Math.max(1, Math.ceil(quota.throttleMs / 1_000)))
  const reason = `your quota for ${purpose} is used up; try again in ${seconds} s`
  throw new HttpError(429, reason, { 'retry-after': seconds })
}

/** The address of this node as the caller reaches it, followed by these segments. */
export function urlOf(call: Call, segments: readonly (string | number)[]): string {
  return `${baseUrlOf(call)}/${segments.map(encodeURIComponent).join('/')}`
}

function baseUrlOf({ gateway, request }: Call): string {
  const { config } = gateway.context
  const advertised = config.get('ottla.http.advertised.url')
  if (advertised !== null) return advertised.replace(/\/+$/, '')
  return `${schemeOf(config)}://${request.header('host') ?? 'localhost'}`
}

const schemes = new WeakMap<BrokerConfig, string>()

function schemeOf(config: BrokerConfig): string {
  const known = schemes.get(config)
  if (known !== undefined) return known
  const name = (config.get('ottla.http.listener') ?? listenerForUsers(config))?.toUpperCase()
  const listener = servedListeners(config).ofClients.find((each) => each.name === name)
  const scheme = listener !== undefined && usesTls(listener.securityProtocol) ? 'https' : 'http'
  schemes.set(config, scheme)
  return scheme
}

/** Undefined unless the text is a whole number that is not negative. */
export function numberIn(text: string | undefined): number | undefined {
  return /^\d{1,15}$/.test(text ?? '') ? Number(text) : undefined
}
