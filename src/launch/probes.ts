import type { BrokerConfig } from '../config/broker-config.ts'
import { acceptsUnknownHosts } from '../config/listeners.ts'
import { isUnknownName } from '../env/env.ts'
import { healthRoutes } from '../http/health.ts'
import type { Handler, HttpPortOptions } from '../http/http-port.ts'
import { allowedBy } from '../http/origin-guard.ts'
import { jsonResponse } from '../http/responses.ts'
import type { Route } from '../http/router.ts'
import { firstHost } from './access-rule.ts'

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

/**
 * Opens the port for metrics or for tests on the address of the first listener. Unlike services,
 * these answer probes from before the broker starts until it has stopped.
 */
export function openProbePort(
  config: BrokerConfig,
  open: (place: Omit<HttpPortOptions, 'port'>) => Promise<string>,
): Promise<string> {
  const allowed = allowedBy(config)
  return open({ host: firstHost(config), allowed }).catch((error: unknown) => {
    // Like the listener, the port falls back to all interfaces if its host name does not resolve.
    if (!isUnknownName(error) || !acceptsUnknownHosts(config)) throw error
    return open({ host: '0.0.0.0', allowed })
  })
}
