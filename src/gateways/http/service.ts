import { Publisher } from '../../client/publisher.ts'
import { BodyRoom } from '../../http/body-room.ts'
import { type Handler, openHttpPort } from '../../http/http-port.ts'
import { allowedBy } from '../../http/origin-guard.ts'
import { RequestBodies } from '../../http/request-bodies.ts'
import type { Route } from '../../http/router.ts'
import type { StartService } from '../../services/service.ts'
import { hidingSecretTopics } from './access.ts'
import { documentRoutes } from './document.ts'
import { asHttpError, errorResponse } from './errors.ts'
import { eventRoutes } from './events/routes.ts'
import type { Gateway, GatewayPart } from './gateway.ts'
import { keyRoutes } from './keys/routes.ts'
import { nativeRoutes } from './native/routes.ts'
import { restProxy } from './rest-proxy/routes.ts'
import { SlowUploads } from './slow-uploads.ts'
import { subscriptionRoutes } from './subscriptions/routes.ts'

export const PARTS: readonly ((gateway: Gateway) => GatewayPart)[] = [
  documentRoutes,
  nativeRoutes,
  keyRoutes,
  eventRoutes,
  subscriptionRoutes,
  restProxy,
]

/** Connections that are allowed on top of the subscribers, so that they cannot lock out others. */
const MAX_OTHER_CONNECTIONS = 4_096

/**
 * Starts the HTTP gateway: the REST Proxy, native routes, event streams, WebSocket and webhooks.
 */
export const start: StartService = async (context) => {
  const { env, config } = context
  const security = hidingSecretTopics(context.security)
  const client = context.client('ottla-http')
  const bodies = new RequestBodies(
    BodyRoom.of(config.memory, client.world.clock),
    config.get('ottla.http.max.body.bytes'),
  )
  const gateway: Gateway = { context, client, security, bodies, publisher: new Publisher(client) }
  const parts = PARTS.map((of) => of(gateway))
  const closeParts = async () => {
    await Promise.all(parts.map((part) => part.close?.()))
    gateway.publisher.close()
  }
  const uploads = new SlowUploads(client.world.clock, config.get('ottla.http.max.body.bytes'))
  const routes = parts.flatMap((part) => part.routes).map((route) => guarded(route, uploads))
  const subscribers = config.get('ottla.http.max.subscribers')
  const limits = {
    maxConnections: subscribers + MAX_OTHER_CONNECTIONS,
    maxConnectionsPerAddress: subscribers + MAX_OTHER_CONNECTIONS / 2,
    // Only bodies that `SlowUploads` admits get this long.
    receiveTimeoutMs: 60_000,
    headersTimeoutMs: 8_000,
  }
  const place = { host: security.host, port: config.get('ottla.http.port') ?? 0 }
  const api = { name: 'the HTTP gateway', routes, errorResponse }
  const { url, close } = await security
    .open((tls) => openHttpPort(env, api, { allowed: allowedBy(config), tls, limits, ...place }))
    .catch(async (error: unknown) => {
      await closeParts()
      throw error
    })
  return {
    url,
    offers: Object.assign({}, ...parts.map(({ offers }) => offers)),
    limits: () => parts.flatMap((part) => part.limits?.() ?? []),
    metrics: () => parts.flatMap((part) => part.metrics?.() ?? []),
    restored: (how) => {
      gateway.publisher.forget()
      for (const part of parts) part.restored?.(how)
    },
    declaring: async () => {
      for (const part of parts) await part.declaring?.()
    },
    close: () => close().finally(closeParts),
  }
}

/** Limits slow uploads, and gives errors of the cluster their status. */
function guarded([method, path, handler]: Route<Handler>, uploads: SlowUploads): Route<Handler> {
  const converting: Handler = async (request, parameters) => {
    try {
      return await uploads.watch(request, () => handler(request, parameters))
    } catch (error) {
      throw asHttpError(error)
    }
  }
  return [method, path, converting]
}
