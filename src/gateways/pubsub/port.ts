import { once } from '../../base/once.ts'
import type { Clock, HttpLimits } from '../../env/env.ts'
import { BodyRoom } from '../../http/body-room.ts'
import { type Handler, type HttpApi, type HttpPort, openHttpPort } from '../../http/http-port.ts'
import type { ListenerSecurity } from '../../http/listener-security.ts'
import { allowedBy } from '../../http/origin-guard.ts'
import { textResponse } from '../../http/responses.ts'
import type { Route } from '../../http/router.ts'
import type { ServiceContext } from '../../services/service.ts'
import { Calls, MAX_CALLS } from './calls.ts'
import { GrpcServer, isGrpc } from './grpc/server.ts'
import { statusResponse } from './grpc/status-headers.ts'
import type { Method } from './methods.ts'
import { errorResponse } from './rest/error-response.ts'

const LIMITS: Partial<HttpLimits> = {
  maxConnections: 4_096,
  maxConnectionsPerAddress: 3_072,
  // The limit is high, so that a call beyond `MAX_CALLS` still arrives and can be refused.
  maxStreams: 2 * MAX_CALLS + 1_000,
  maxHeaderBytes: 32 * 1024,
  headersTimeoutMs: 10_000,
  receiveTimeoutMs: 60_000,
  // The window is small, because hundreds of large requests may wait for memory.
  streamWindowBytes: 256 * 1024,
  // A subscriber that is busy stops reading, and one that has nothing to say may be silent.
  sendTimeoutMs: 600_000,
  receiveIdleMs: 3_600_000,
}

export interface PortOptions {
  readonly security: ListenerSecurity
  /** The machine's clock, which tests do not move, since callers set their deadlines by it. */
  readonly clock: Clock
  readonly methods: readonly Method[]
}

/** Serves the methods by gRPC and REST on `ottla.pubsub.port`. Rejects like `openHttpPort`. */
export function openPubSubPort(
  { env, config }: Pick<ServiceContext, 'env' | 'config'>,
  { security, clock, methods }: PortOptions,
): Promise<HttpPort> {
  const calls = new Calls({ clock, logger: env.logger }, security)
  const grpc = new GrpcServer(methods, calls, clock)
  const room = BodyRoom.of(config.memory, clock)
  const rest = once(
    async () => new (await import('./rest/server.ts')).RestServer(methods, calls, room),
  )
  const serve: Handler = async (request) =>
    isGrpc(request) ? grpc.serve(request) : (await rest()).serve(request)
  const routes: Route<Handler>[] = [
    // Health checks that were written for Google's emulator ask for this.
    ['GET', '/', () => textResponse(200, 'Ok\n')],
    ...(['POST', 'GET', 'PUT', 'PATCH', 'DELETE'] as const).map(
      (method): Route<Handler> => [method, '/*path', serve],
    ),
  ]
  const api: HttpApi = {
    name: 'the Pub/Sub gateway',
    routes,
    errorResponse: (error, request) => {
      const status = calls.statusOf(error)
      return isGrpc(request) ? statusResponse(status, request) : errorResponse(status)
    },
  }
  const place = { host: security.host, port: config.get('ottla.pubsub.port') ?? 0 }
  const options = { allowed: allowedBy(config), http2: true, limits: LIMITS, ...place }
  return security.open((tls) => openHttpPort(env, api, { tls, ...options }))
}
