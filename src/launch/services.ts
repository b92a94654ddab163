import { reachableHostPort } from '../base/host-port.ts'
import type { Broker } from '../broker/broker.ts'
import type { BrokerConfig } from '../config/broker-config.ts'
import { ConfigError } from '../config/config-error.ts'
import { EVENT_HUBS } from '../config/event-hubs.ts'
import { hasRole } from '../config/node-roles.ts'
import { isOpenToOthers } from '../config/open-listener.ts'
import type { Clock, Env, StartWorker } from '../env/env.ts'
import { listenerForUsers } from '../services/user-listener.ts'
import type { RunningServices } from './service-host.ts'
import { enabledServices, type Service } from './table.ts'

const ALLOW_ANONYMOUS = 'ottla.gateways.allow.anonymous'

export interface NodeOfServices {
  readonly env: Env
  readonly config: BrokerConfig
  /** The clock of the broker's connections, if that is not the one of `env`. */
  readonly connectionClock?: Clock | undefined
  /** A function, because a test may replace the broker while its services go on. */
  readonly broker: () => Broker
  /** Default: a child process. */
  readonly startWorker?: StartWorker | undefined
}

const NONE: RunningServices = {
  urls: {},
  metrics: () => [],
  restored: () => {},
  declared: async () => {},
  close: async () => {},
}

/**
 * Starts the services that the configuration enables, and loads nothing without any. Rejects with
 * `ConfigError`; none is left running then.
 */
export async function startServices(node: NodeOfServices): Promise<RunningServices> {
  const { config, broker } = node
  // All nodes may share one configuration, but a controller has no clients.
  if (!hasRole(config, 'broker')) return NONE
  requireSecuredGateways(config)
  const services = enabledServices(config).filter((service) => 'load' in service)
  const running = services.length === 0 ? NONE : await startLoaded(services, node)
  const own = broker().listeners.find(({ name }) => name === EVENT_HUBS)
  if (own === undefined || config.get('ottla.eventhubs.port') === null) return running
  const eventhubs = `sb://${reachableHostPort(own.host, own.port)}`
  return { ...running, urls: { ...running.urls, eventhubs } }
}

/** Throws `ConfigError` if a gateway would let other machines do everything without a login. */
export function requireSecuredGateways(config: BrokerConfig): void {
  if (config.get(ALLOW_ANONYMOUS)) return
  for (const service of enabledServices(config)) {
    const { name, portKey, listenerKey } = service
    if (!('needsSecurity' in service)) continue
    if (!isOpenToOthers(config, config.get(listenerKey) ?? listenerForUsers(config))) continue
    const reason = `would open ${name} to other machines without a login; add users, or set ${ALLOW_ANONYMOUS}=true (OTTLA_GATEWAYS_ALLOW_ANONYMOUS=true)`
    throw new ConfigError(portKey, String(config.get(portKey)), reason, config.sourceOf(portKey))
  }
}

async function startLoaded(
  services: readonly Service[],
  { env, config, connectionClock: clock = env.clock, broker, startWorker }: NodeOfServices,
): Promise<RunningServices> {
  const { BrokerSecurity } = await import('./broker-security.ts')
  const { startBesideBroker } = await import('./service-host.ts')
  const security = new BrokerSecurity(broker, config, clock, env.random)
  for (const { listenerKey } of services) security.check(listenerKey)
  return startBesideBroker(
    services.map(({ name }) => name),
    {
      env,
      startWorker,
      whyNotReady: () => broker().whyNotReady(),
      topicVersion: (name) => broker().context.metadata.current.topicsByName.get(name),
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
