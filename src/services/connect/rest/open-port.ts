import type { BrokerConfig } from '../../../config/broker-config.ts'
import { servedListeners } from '../../../config/node-roles.ts'
import { isLoopback } from '../runtime/limits/hosts.ts'

/** Whether other machines may do everything on this listener, without saying who they are. */
export function isOpenToOthers(config: BrokerConfig, listenerName: string | null): boolean {
  const listener = servedListeners(config).ofClients.find(
    ({ name }) => name === listenerName?.toUpperCase(),
  )
  if (listener === undefined || isLoopback(listener.host)) return false
  if (config.get('authorizer.class.name') !== '') return false
  const { name, securityProtocol } = listener
  if (securityProtocol === 'SSL') return config.getFor(name, 'ssl.client.auth') !== 'required'
  return securityProtocol === 'PLAINTEXT'
}
