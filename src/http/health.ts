import type { HttpResponse } from '../env/env.ts'
import { textResponse } from './responses.ts'
import type { Route } from './router.ts'

/** Returns the reasons why a port cannot work now, if any. They are shown without a login. */
export type Readiness = () => readonly string[] | Promise<readonly string[]>

export function notReadyResponse(reasons: readonly string[]): HttpResponse {
  return textResponse(503, reasons.map((reason) => `not ready: ${reason}\n`).join(''))
}

export function readinessResponse(reasons: readonly string[]): HttpResponse {
  return reasons.length === 0 ? textResponse(200, 'ok\n') : notReadyResponse(reasons)
}

/** The health checks of an orchestrator or a load balancer, which every port answers. */
export function healthRoutes(readiness: Readiness): readonly Route<() => Promise<HttpResponse>>[] {
  const ready = async () => readinessResponse(await readiness())
  return [
    // Liveness always passes: a restart does not help a node that waits for others or repairs logs.
    ['GET', '/livez', async () => readinessResponse([])],
    ['GET', '/readyz', ready],
    ['GET', '/healthz', ready],
  ]
}
