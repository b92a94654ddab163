import type { Broker } from '../broker/broker.ts'
import type { BrokerConfig } from '../config/broker-config.ts'
import { hasRole } from '../config/node-roles.ts'
import type { Clock, Env } from '../env/env.ts'
import type { RunningServices } from './service-host.ts'
import { enabledServices } from './table.ts'

export interface NodeOfServices {
  readonly env: Env
  readonly config: BrokerConfig
  /** The clock of the broker's connections, if that is not the one of `env`. */
  readonly connectionClock?: Clock | undefined
  /** A function, because a test may replace the broker while its services go on. */
  readonly broker: () => Broker
}

const NONE: RunningServices = {
  urls: {},
  metrics: () => [],
  restored: () => {},
  close: async () => {},
}

/**
 * Starts the services that the configuration enables, and loads nothing without any. Rejects with
 * `ConfigError`; none is left running then.
 */
export async function startServices(node: NodeOfServices): Promise<RunningServices> {
  const { env, config, connectionClock: clock = env.clock, broker } = node
  const services = enabledServices(config)
  // All nodes may share one configuration, but a controller has no clients.
  if (services.length === 0 || !hasRole(config, 'broker')) return NONE
  const { BrokerSecurity } = await import('./broker-security.ts')
  const { startBesideBroker } = await import('./service-host.ts')
  const security = new BrokerSecurity(broker, config, clock, env.random)
  for (const { listenerKey } of services) security.check(listenerKey)
  return startBesideBroker(
    services.map(({ name }) => name),
    {
      env,
      whyNotReady: () => broker().whyNotReady(),
      config,
      clock,
      connect: () => broker().connect(),
      incarnationId: () =>
        broker().context.metadata.current.brokers.get(config.get('node.id'))?.incarnationId,
      security: (name) => security.of(name),
      userOf: (principal, remoteAddress) => security.userOf(principal, remoteAddress),
    },
  )
}
