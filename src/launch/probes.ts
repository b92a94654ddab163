import type { HttpResponse } from '../env/env.ts'
import type { Handler } from '../http/http-port.ts'
import { jsonResponse, textResponse } from '../http/responses.ts'
import type { Route } from '../http/router.ts'

/** Returns why the node cannot do its work at the moment; nothing if it can. */
export type WhyNotReady = () => readonly string[]

export function notReadyResponse(reasons: readonly string[]): HttpResponse {
  return textResponse(503, reasons.map((reason) => `not ready: ${reason}\n`).join(''))
}

export function readinessResponse(reasons: readonly string[]): HttpResponse {
  return reasons.length === 0 ? textResponse(200, 'ok\n') : notReadyResponse(reasons)
}

/** The probes of an orchestrator or a load balancer. */
export function probeRoutes(whyNotReady: WhyNotReady): readonly Route<Handler>[] {
  const readiness = () => readinessResponse(whyNotReady())
  // Redpanda's words, for health checks written for its image.
  const status = () => {
    const reasons = whyNotReady()
    return reasons.length === 0
      ? jsonResponse(200, { status: 'ready' })
      : jsonResponse(503, { status: 'booting', reasons })
  }
  return [
    // A restart does not help a node that waits for others, or repairs its logs.
    ['GET', '/livez', () => textResponse(200, 'ok\n')],
    ['GET', '/readyz', readiness],
    ['GET', '/healthz', readiness],
    ['GET', '/v1/status/ready', status],
  ]
}
