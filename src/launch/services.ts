import { reachableHostPort } from '../base/host-port.ts'
import type { RelayTarget } from '../broker/server/relay.ts'
import type { BrokerConfig } from '../config/broker-config.ts'
import { EVENT_HUBS } from '../config/event-hubs.ts'
import { hasRole } from '../config/node-roles.ts'
import { socketPair } from '../env/memory/socket-pair.ts'
import { checkAccessRule, warnOfOpenPorts } from './access-rule.ts'
import type { NodeOfServices } from './node-of-services.ts'
import type { RunningServices } from './service-host.ts'
import type { ServiceSupervisor } from './service-process/supervisor.ts'
import { enabledServices, type Service } from './table.ts'

const NONE: RunningServices = {
  urls: {},
  whyNotReady: () => [],
  metrics: async () => [],
  restored: async () => {},
  declared: async () => {},
  close: async () => {},
}

/**
 * Starts the process for the services that the configuration enables, to be passed to
 * `startServices`. Returns undefined, and loads nothing, without any. It must be closed.
 */
export async function serviceProcessFor(
  config: BrokerConfig,
): Promise<ServiceSupervisor | undefined> {
  const names = hostedServices(config)
  if (names.length === 0) return undefined
  const { ServiceSupervisor } = await import('./service-process/supervisor.ts')
  return new ServiceSupervisor(names, config)
}

/** Returns the enabled services, but none on a pure controller, which has no clients. */
export function hostedServices(config: BrokerConfig): readonly Service['name'][] {
  if (!hasRole(config, 'broker')) return []
  return enabledServices(config).map(({ name }) => name)
}

/**
 * Starts the services that the configuration enables: in the process of `supervisor`, or else in
 * this one. Rejects with `ConfigError`; none is left running then.
 */
export async function startServices(
  node: NodeOfServices,
  supervisor?: ServiceSupervisor,
): Promise<RunningServices> {
  const { config, broker } = node
  if (!hasRole(config, 'broker')) return NONE
  warnOfOpenPorts(checkAccessRule(config), node.env.logger)
  const running = await (supervisor?.start(node) ?? startHere(node))
  const own = broker().listeners.find(({ name }) => name === EVENT_HUBS)
  if (own === undefined || config.get('ottla.eventhubs.port') === null) return running
  const eventhubs = `sb://${reachableHostPort(own.host, own.port)}`
  const relay: RelayTarget = async (client) => {
    if (supervisor !== undefined) return supervisor.relay(client)
    const [ours, theirs] = socketPair(node.connectionClock ?? node.env.clock)
    running.accept?.(theirs, client)
    return ours
  }
  broker().relayTo(relay)
  const restored: RunningServices['restored'] = (how) => {
    broker().relayTo(relay)
    return running.restored(how)
  }
  return { ...running, restored, urls: { ...running.urls, eventhubs } }
}

async function startHere(node: NodeOfServices): Promise<RunningServices> {
  const { env, config, connectionClock: clock = env.clock, startWorker } = node
  const names = hostedServices(config)
  if (names.length === 0) return NONE
  const { brokerInProcess } = await import('./local-broker.ts')
  const { startBesideBroker } = await import('./service-host.ts')
  const broker = brokerInProcess(node.broker, clock, env.random)
  return startBesideBroker(names, { env, config, clock, broker, startWorker })
}
