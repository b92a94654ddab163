import type { Gateway, GatewayPart } from '../gateway.ts'

/** Publishing, and the description of the gateway. */
export function nativeRoutes(_gateway: Gateway): GatewayPart {
  return { routes: [] }
}
