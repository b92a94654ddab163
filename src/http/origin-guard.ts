import type { BrokerConfig } from '../config/broker-config.ts'
import type { HttpRequest, HttpResponse } from '../env/env.ts'
import { HttpError } from './http-error.ts'

/** What a port accepts besides its own origin and names. `*` stands for all. */
export interface Allowed {
  readonly origins: readonly string[]
  readonly hosts: readonly string[]
}

export function allowedBy(config: BrokerConfig): Allowed {
  return {
    origins: config.get('ottla.http.allowed.origins'),
    hosts: config.get('ottla.http.allowed.hosts'),
  }
}

const LOOPBACK_ADDRESS = /^((::ffff:)?127(\.\d+){3}|::1)$/
/** Matches names that no site can own, including those by which containers reach their host. */
const LOCAL_NAME =
  /^((.+\.)?localhost|127(\.\d+){3}|0\.0\.0\.0|::1?|host\.(docker|containers|testcontainers)\.internal)$/
const PREFLIGHT_SECONDS = 600

/**
 * Keeps web pages of other sites from using a port through their visitor's browser, which reaches
 * loopback and private networks. Browsers send `Origin` with all requests but the GET of an image,
 * a script or a link, which `Sec-Fetch-Site` tells apart. Other programs send neither.
 */
export class OriginGuard {
  readonly #origins: ReadonlySet<string>
  readonly #hosts: ReadonlySet<string>
  /** Whether the port listens on loopback. It is true, the stricter case, until that is known. */
  #isLoopback = true
  /** The last Host header that passed the check. Most requests have the same one. */
  #goodHost: string | undefined

  /** `host` is the name or address that the port was told to listen on. */
  constructor({ origins, hosts }: Allowed, host: string) {
    this.#origins = new Set(origins.map((origin) => asBrowsersSend(origin)))
    this.#hosts = new Set([...hosts, host].map(nameIn))
  }

  listensOn(address: string): void {
    this.#isLoopback = LOOPBACK_ADDRESS.test(address)
    this.#goodHost = undefined
  }

  /**
   * Throws `HttpError` for a foreign origin or host. Returns the headers with which an allowed
   * origin may read the response (CORS). A health check may name any host, as load balancers do.
   */
  check(request: HttpRequest, isHealthCheck = false): HttpResponse['headers'] {
    const host = request.header('host')
    if (host !== undefined && host !== this.#goodHost && !isHealthCheck) {
      this.#checkHost(host)
      this.#goodHost = host
    }
    const origin = request.header('origin')
    if (origin === undefined) this.#checkSite(request)
    if (origin === undefined || isSameOrigin(origin, host)) return {}
    const cors = { 'access-control-expose-headers': '*', vary: 'origin' }
    if (this.#origins.has(origin)) {
      const credentials = { 'access-control-allow-credentials': 'true' }
      return { 'access-control-allow-origin': origin, ...credentials, ...cors }
    }
    if (this.#origins.has('*')) return { 'access-control-allow-origin': '*', ...cors }
    const reason = `pages from ${origin} may not use this port; see ottla.http.allowed.origins`
    throw new HttpError(403, reason)
  }

  /**
   * Refuses a request without `Origin` from another site's page. The page could not read the
   * response, but a consumer's poll would take records all the same. Links to `/` are allowed.
   */
  #checkSite(request: HttpRequest): void {
    const site = request.header('sec-fetch-site')
    if (site !== 'cross-site' && site !== 'same-site') return
    if (request.path === '/' && request.header('sec-fetch-mode') === 'navigate') return
    const page = asBrowsersSend(request.header('referer') ?? '')
    if (this.#origins.has(page) || this.#origins.has('*')) return
    const reason = 'pages of other sites may only link to / of this port'
    throw new HttpError(403, `${reason}; see ottla.http.allowed.origins`)
  }

  /**
   * Refuses foreign host names on a loopback port. A site can point its own name at 127.0.0.1 to
   * get this port's origin (DNS rebinding), but the browser still sends that name. Other ports are
   * not checked, because their names are not known here.
   */
  #checkHost(host: string): void {
    if (!this.#isLoopback || this.#hosts.has('*')) return
    const name = nameIn(host)
    if (LOCAL_NAME.test(name) || this.#hosts.has(name)) return
    const reason = `this port is for localhost, not for ${host}; see ottla.http.allowed.hosts`
    throw new HttpError(421, reason)
  }
}

/** Returns the response to a browser that asks whether it may send a request; else undefined. */
export function preflightResponse(request: HttpRequest): HttpResponse | undefined {
  const method = request.header('access-control-request-method')
  if (request.method !== 'OPTIONS' || method === undefined) return undefined
  const headers = {
    'access-control-allow-methods': method,
    'access-control-allow-headers': request.header('access-control-request-headers') ?? '',
    'access-control-max-age': String(PREFLIGHT_SECONDS),
  }
  return { status: 204, headers, body: '' }
}

/** Normalizes an origin. `URL` would turn a browser extension's into `null`, like any file's. */
function asBrowsersSend(origin: string): string {
  const normal = URL.parse(origin)?.origin ?? 'null'
  return normal === 'null' ? origin.replace(/\/$/, '') : normal
}

/** Compares an origin with the Host header. The scheme is ignored, since a TLS proxy changes it. */
function isSameOrigin(origin: string, host: string | undefined): boolean {
  const url = URL.parse(origin)
  if (url === null || host === undefined || !/^https?:$/.test(url.protocol)) return false
  return URL.parse(`${url.protocol}//${host}`)?.host === url.host
}

/** Removes the port, the brackets of an IPv6 address, and the dot at the end of a name. */
function nameIn(host: string): string {
  const [, address, name] = /^(?:\[(.*)\]|([^:]*?)\.?)(?::\d*)?$/.exec(host) ?? []
  return (address ?? name ?? host).toLowerCase()
}
