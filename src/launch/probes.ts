import { healthRoutes } from '../http/health.ts'
import type { Handler } from '../http/http-port.ts'
import { jsonResponse } from '../http/responses.ts'
import type { Route } from '../http/router.ts'

/** Returns why the node cannot do its work at the moment; nothing if it can. */
export type WhyNotReady = () => readonly string[]

/** The probes of an orchestrator or a load balancer. */
export function probeRoutes(whyNotReady: WhyNotReady): readonly Route<Handler>[] {
  // This route and its words are Redpanda's, for health checks that were written for its image.
  const status = () => {
    const reasons = whyNotReady()
    return reasons.length === 0
      ? jsonResponse(200, { status: 'ready' })
      : jsonResponse(503, { status: 'booting', reasons })
  }
  return [...healthRoutes(whyNotReady), ['GET', '/v1/status/ready', status]]
}
