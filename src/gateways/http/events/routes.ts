import type { Gateway, GatewayPart } from '../gateway.ts'

/** Server-sent events and WebSocket. */
export function eventRoutes(_gateway: Gateway): GatewayPart {
  return { routes: [] }
}
