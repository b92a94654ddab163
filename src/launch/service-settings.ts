import { didYouMean } from '../base/nearest.ts'
import { ConfigError, type Setting } from '../config/config-error.ts'
import { SERVICES, type Service, type ServiceRow } from './table.ts'

/** Between the usual ports of a service on two nodes of one machine; usual ports are neighbours. */
const NODE_PORT_DISTANCE = 100
const MAX_PORT = 65_535

/** Throws `ConfigError` for an unknown name. `source` says where the names were written. */
export function servicesNamed(names: readonly string[], source: string): readonly Service[] {
  return names.map((name) => {
    const service = SERVICES.find((each) => each.name === name)
    if (service !== undefined) return service
    const known = SERVICES.map((each) => each.name)
    const hint = didYouMean(name, known, `; there are ${known.join(', ')}`)
    throw new ConfigError(name, '', `is not a service${hint}`, source)
  })
}

/** Returns the settings that enable the services. */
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
 * The nodes of a local cluster share an address. So of a service's port that is set for all of them,
 * node i gets the port + i.
 */
export function settingOfNode(setting: Setting, nodeId: number): Setting {
  const { key, value } = setting
  const isPort = OTHER_PORTS.includes(key) || SERVICES.some(({ portKey }) => portKey === key)
  if (!isPort || !/^[1-9]\d*$/.test(value) || Number(value) > MAX_PORT) return setting
  return { ...setting, value: String(Number(value) + nodeId) }
}
