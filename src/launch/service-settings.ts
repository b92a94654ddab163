import { didYouMean } from '../base/nearest.ts'
import type { BrokerConfig } from '../config/broker-config.ts'
import { ConfigError, type Setting } from '../config/config-error.ts'
import { enabledServices, SERVICES, type Service, type ServiceRow } from './table.ts'

/** The distance between a service's ports on two local nodes. With 1, services would collide. */
const NODE_PORT_DISTANCE = 100
const MAX_PORT = 65_535

/** Looks up services. Throws `ConfigError` for an unknown name, citing `source` as its origin. */
export function servicesNamed(names: readonly string[], source: string): readonly Service[] {
  return names.map((name) => {
    const service = SERVICES.find((each) => each.name === name)
    if (service !== undefined) return service
    const known = SERVICES.map((each) => each.name)
    const hint = didYouMean(name, known, `; there are ${known.join(', ')}`)
    throw new ConfigError(name, '', `is not a service${hint}`, source)
  })
}

export function serviceSettings(
  services: readonly Service[],
  portOf: (service: Service) => number,
  source: string,
): Setting[] {
  return services.map((service) => ({
    key: service.portKey,
    value: String(portOf(service)),
    source,
  }))
}

export function usualPortOfNode({ usualPort, clusterPort }: ServiceRow, nodeId: number): number {
  return (clusterPort ?? usualPort) + NODE_PORT_DISTANCE * nodeId
}

const OTHER_PORTS = ['ottla.metrics.port', 'ottla.mqtt.tls.port', 'ottla.eventhubs.amqp.port']

/**
 * Returns the settings of a further node whose services nobody is told of. They get free ports, and
 * the registry does not warm up. The node's other ports count up.
 */
export function portsOfNode(config: BrokerConfig, nodeId: number): Setting[] {
  const others = config.settings.filter(({ key }) => OTHER_PORTS.includes(key))
  return [
    ...serviceSettings(enabledServices(config), () => 0, '--nodes'),
    ...others.map((setting) => settingOfNode(setting, nodeId)),
    { key: 'ottla.schema.registry.warm.up', value: 'false', source: '--nodes' },
  ]
}

/**
 * Adapts a setting to one node of a local cluster. The nodes share an address, so node i gets a
 * service's port + i.
 */
export function settingOfNode(setting: Setting, nodeId: number): Setting {
  const { key, value } = setting
  const isPort = OTHER_PORTS.includes(key) || SERVICES.some(({ portKey }) => portKey === key)
  if (!isPort || !/^[1-9]\d*$/.test(value) || Number(value) > MAX_PORT) return setting
  return { ...setting, value: String(Number(value) + nodeId) }
}
