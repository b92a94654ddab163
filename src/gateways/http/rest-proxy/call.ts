import { getOrMake } from '../../../base/get-or-make.ts'
import type { BrokerConfig } from '../../../config/broker-config.ts'
import { usesTls } from '../../../config/listeners.ts'
import { servedListeners } from '../../../config/node-roles.ts'
import type { HttpRequest, HttpResponse } from '../../../env/env.ts'
import type { EndUser } from '../../../http/listener-security.ts'
import type { PathParameters, Route } from '../../../http/router.ts'
import { listenerForUsers } from '../../../services/user-listener.ts'
import type { Gateway } from '../gateway.ts'
import type { Schemas } from './schemas.ts'

/** A request of a user who has logged in. */
export interface Call {
  readonly gateway: Gateway
  readonly schemas: Schemas
  readonly request: HttpRequest
  readonly user: EndUser
  readonly path: PathParameters
}

export type ProxyHandler = (call: Call) => HttpResponse | Promise<HttpResponse>
export type ProxyRoute = Route<ProxyHandler>

export const NO_CONTENT: HttpResponse = { status: 204, headers: {}, body: '' }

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
  return getOrMake(schemes, config, () => {
    const name = (config.get('ottla.http.listener') ?? listenerForUsers(config))?.toUpperCase()
    const listener = servedListeners(config).ofClients.find((each) => each.name === name)
    return listener !== undefined && usesTls(listener.securityProtocol) ? 'https' : 'http'
  })
}

/** Undefined unless the text is a whole number that is not negative. */
export function numberIn(text: string | undefined): number | undefined {
  return /^\d{1,15}$/.test(text ?? '') ? Number(text) : undefined
}
