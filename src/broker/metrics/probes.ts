import type { HttpRequest, HttpResponse } from '../../env/node/http-server.ts'

/** Returns why the node cannot do its work at the moment; nothing if it can. */
export type WhyNotReady = () => readonly string[]

export function textResponse(status: number, body: string): HttpResponse {
  return { status, contentType: 'text/plain', body }
}

export function notReadyResponse(reasons: readonly string[]): HttpResponse {
  return textResponse(503, reasons.map((reason) => `not ready: ${reason}\n`).join(''))
}

/**
 * Answers the probes of an orchestrator or a load balancer. Returns undefined for any other
 * request.
 */
export function respondToProbe(
  { method, path }: HttpRequest,
  whyNotReady: WhyNotReady,
): HttpResponse | undefined {
  if (method !== 'GET' && method !== 'HEAD') return undefined
  // A restart does not help a node that waits for others, or repairs its logs.
  if (path === '/livez') return textResponse(200, 'ok\n')
  if (path === '/readyz' || path === '/healthz') {
    const reasons = whyNotReady()
    return reasons.length === 0 ? textResponse(200, 'ok\n') : notReadyResponse(reasons)
  }
  if (path !== '/v1/status/ready') return undefined
  // Redpanda's route and words, for health checks written for its image.
  const reasons = whyNotReady()
  const [status, body] =
    reasons.length === 0 ? [200, { status: 'ready' }] : [503, { status: 'booting', reasons }]
  return { status, contentType: 'application/json', body: JSON.stringify(body) }
}
