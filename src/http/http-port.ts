import { reachableHostPort } from '../base/host-port.ts'
import type {
  Env,
  HttpLimits,
  HttpPortSharing,
  HttpRequest,
  HttpResponse,
  Listener,
  TlsServerSettings,
} from '../env/env.ts'
import { TooManyLogins } from '../security/sasl/exchange.ts'
import { healthRoutes, type Readiness } from './health.ts'
import { HttpError } from './http-error.ts'
import { type Allowed, OriginGuard, preflightResponse } from './origin-guard.ts'
import { withHeaders } from './responses.ts'
import { type PathParameters, type Route, Router } from './router.ts'
import { UnreadResponses } from './unread-responses.ts'

export type Handler = (
  request: HttpRequest,
  parameters: PathParameters,
) => HttpResponse | Promise<HttpResponse>

export interface HttpApi {
  /** The API's name in the log, such as "the schema registry". */
  readonly name: string
  readonly routes: readonly Route<Handler>[]
  /** Puts an error of a handler, of the router or of a guard in the format of this API. */
  readonly errorResponse: (error: HttpError, request: HttpRequest) => HttpResponse
}

export interface HttpEnv extends Pick<Env, 'http' | 'logger'> {
  /** Answers the health checks. Every service has it. Without it, an open port counts as ready. */
  readonly readiness?: Readiness
}

export interface HttpPortOptions extends HttpPortSharing {
  readonly host: string
  /** The port to listen on, or 0 for any free port. */
  readonly port: number
  readonly allowed: Allowed
  /** If set, the port serves HTTPS. */
  readonly tls?: TlsServerSettings | undefined
  readonly limits?: Partial<HttpLimits>
}

export interface HttpPort extends Listener {
  /** Where the port is reached from this machine. */
  readonly url: string
}

const LIMITS: HttpLimits = {
  maxConnections: 256,
  // A single client cannot lock out all others.
  maxConnectionsPerAddress: 192,
  // The URL of a page of records names an offset for each partition, and there may be thousands.
  maxHeaderBytes: 256 * 1024,
  receiveTimeoutMs: 8_000,
  receiveIdleMs: 300_000,
  sendTimeoutMs: 30_000,
}

/** Responses contain users' text, which a browser must not take for a page or a script. */
const HEADERS = { 'cache-control': 'no-store', 'x-content-type-options': 'nosniff' }
const RETRY_SOON = { 'retry-after': '1' }

/**
 * Opens a port with the guards, limits and health checks that all HTTP ports have. Rejects with
 * `NetworkError` if it is not available, and with `TlsError`.
 */
export async function openHttpPort(
  { http, logger, readiness = () => [] }: HttpEnv,
  { name, routes: own, errorResponse }: HttpApi,
  { allowed, limits, ...place }: HttpPortOptions,
): Promise<HttpPort> {
  const { host, tls } = place
  const health = healthRoutes(readiness)
  const isHealthCheck = ({ method, path }: HttpRequest) =>
    (method === 'GET' || method === 'HEAD') && health.some((route) => route[1] === path)
  // The ports for metrics and tests have their own health routes, which cover the node's start.
  const added = health.filter(([, path]) => !own.some((route) => route[1] === path))
  const routes = [...added, ...own]
  const router = new Router(routes)
  const guard = new OriginGuard(allowed, host)
  // Only HTTP/2 needs this: with HTTP/1.1, the limit on connections limits responses too.
  const unread = place.http2 === true ? new UnreadResponses() : undefined
  const failed = (error: unknown) => logger.error({ err: error }, `${name} failed`)
  const refusalFor = (error: unknown) => {
    if (error instanceof HttpError) return error
    if (error instanceof TooManyLogins) return new HttpError(503, error.message, RETRY_SOON)
    failed(error)
    return new HttpError(500, `${name} failed; its log says why`)
  }
  const route = (request: HttpRequest) => {
    const { handler, parameters } = router.match(request.method, request.path)
    return handler(request, parameters)
  }
  const respond = async (request: HttpRequest): Promise<HttpResponse> => {
    let headers: HttpResponse['headers'] = HEADERS
    try {
      headers = Object.assign({}, guard.check(request, isHealthCheck(request)), HEADERS)
      const response = preflightResponse(request) ?? (await route(request))
      unread?.hold(request, response)
      return withHeaders(response, headers)
    } catch (error) {
      const refusal = refusalFor(error)
      return withHeaders(errorResponse(refusal, request), { ...refusal.headers, ...headers })
    }
  }
  const refuse = (request: HttpRequest, reason: string) =>
    withHeaders(errorResponse(new HttpError(503, reason), request), { ...RETRY_SOON, ...HEADERS })
  const options = { respond, refuse, failed, logger, limits: { ...LIMITS, ...limits }, ...place }
  const listener = await http.listen(options)
  guard.listensOn(listener.address)
  const url = `http${tls === undefined ? '' : 's'}://${reachableHostPort(host, listener.port)}`
  const served = routes.map(([method, path]) => `${method} ${path}`)
  logger.debug({ api: name, url, routes: served }, 'an HTTP port is open')
  return {
    url,
    port: listener.port,
    renewTls: (settings) => listener.renewTls(settings),
    close: () => listener.close(),
  }
}
