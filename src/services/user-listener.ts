import type { BrokerConfig } from '../config/broker-config.ts'
import { servedListeners } from '../config/node-roles.ts'

/** Names the listener for a service that shows records, and so is never more open than one. */
export function listenerForUsers(config: BrokerConfig): string | null {
  const listeners = servedListeners(config).ofClients
  return (listeners.find(({ internal }) => !internal) ?? listeners[0])?.name ?? null
}
