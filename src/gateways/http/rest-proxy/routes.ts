import type { Gateway, GatewayPart } from '../gateway.ts'

/** Confluent's REST Proxy: v2, and parts of v3. */
export function restProxy(_gateway: Gateway): GatewayPart {
  return { routes: [] }
}
