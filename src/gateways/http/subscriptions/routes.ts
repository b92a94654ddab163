import type { Gateway, GatewayPart } from '../gateway.ts'

/** Webhooks and their management. */
export function subscriptionRoutes(_gateway: Gateway): GatewayPart {
  return { routes: [] }
}
