import type { HttpRequest } from '../../env/env.ts'

type Sender = Pick<HttpRequest, 'remoteAddress' | 'header'>

const LOOPBACK_ADDRESS = /^((::ffff:)?127(\.\d+){3}|::1)$/
const LOOPBACK_HOST = /^((.+\.)?localhost\.?|127(\.\d+){3}|0\.0\.0\.0|\[::1?\])(:\d+)?$/i
const PROXY_HEADERS = ['forwarded', 'x-forwarded-for', 'x-forwarded-host', 'x-real-ip', 'via']

/**
 * Reports whether a request comes from this machine. The address alone does not tell: a reverse
 * proxy has it too, and so has the visitor of a site that gives its name the address 127.0.0.1.
 */
export function isLocal(request: Sender): boolean {
  const origin = request.header('origin')
  return (
    LOOPBACK_ADDRESS.test(request.remoteAddress) &&
    LOOPBACK_HOST.test(request.header('host') ?? 'localhost') &&
    (origin === undefined || LOOPBACK_HOST.test(URL.parse(origin)?.host ?? '')) &&
    PROXY_HEADERS.every((name) => request.header(name) === undefined)
  )
}

/**
 * Reports whether a browser sent the request for a page other than the console's. The origins that
 * the port allows may only read.
 */
export function isForeign(request: Sender): boolean {
  const site = request.header('sec-fetch-site')
  if (site !== undefined) return site !== 'same-origin'
  // Fall back to Origin: over plain HTTP, browsers send Sec-Fetch-Site only to localhost.
  const origin = request.header('origin')
  return origin !== undefined && URL.parse(origin)?.host !== request.header('host')?.toLowerCase()
}
