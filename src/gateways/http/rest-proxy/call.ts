import { usesTls } from '../../../config/listeners.ts'
import type { HttpRequest, HttpResponse } from '../../../env/env.ts'
import type { EndUser } from '../../../http/listener-security.ts'
import type { PathParameters, Route } from '../../../http/router.ts'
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

/** Returns the URL of these path segments on this node, as the caller reaches it. */
export function urlOf(call: Call, segments: readonly (string | number)[]): string {
  return `${baseUrlOf(call)}/${segments.map(encodeURIComponent).join('/')}`
}

function baseUrlOf({ gateway, request }: Call): string {
  const { config, listener } = gateway.context
  const advertised = config.get('ottla.http.advertised.url')
  if (advertised !== null) return advertised.replace(/(?<!\/)\/+$/, '')
  const scheme = listener !== undefined && usesTls(listener.securityProtocol) ? 'https' : 'http'
  return `${scheme}://${request.header('host') ?? 'localhost'}`
}

/** Parses a whole number that is not negative. Returns undefined for any other text. */
export function numberIn(text: string | undefined): number | undefined {
  return /^\d{1,15}$/.test(text ?? '') ? Number(text) : undefined
}
