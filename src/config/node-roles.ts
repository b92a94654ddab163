import type { BrokerConfig } from './broker-config.ts'
import { ConfigError } from './config-error.ts'
import { listenersOf } from './listeners.ts'

export function hasRole(config: BrokerConfig, role: 'broker' | 'controller'): boolean {
  return config.get('process.roles').includes(role)
}

/**
 * Returns the listeners for the roles of this node. Those of the other role are ignored, so that
 * all nodes can share one configuration.
 */
export function servedListeners(config: BrokerConfig) {
  const listeners = listenersOf(config)
  const ofController = listeners.filter(({ isController }) => isController)
  const ofClients = listeners.filter(({ isController }) => !isController)
  if (hasRole(config, 'broker') && ofClients.length === 0) {
    const key = 'listeners'
    const reason = 'has no listener for clients, which a broker needs'
    throw new ConfigError(key, config.get(key) ?? '', reason, config.sourceOf(key))
  }
  return {
    ofController: hasRole(config, 'controller') ? ofController : [],
    ofClients: hasRole(config, 'broker') ? ofClients : [],
  }
}

/**
 * Reports whether this node is a single-node cluster: without a controller listener, no other node
 * could ever join.
 */
export function isAlone(config: BrokerConfig): boolean {
  if (!hasRole(config, 'broker') || !hasRole(config, 'controller')) return false
  if (config.get('controller.quorum.voters').length > 1) return false
  if (config.get('controller.quorum.bootstrap.servers').length > 0) return false
  return servedListeners(config).ofController.length === 0
}
