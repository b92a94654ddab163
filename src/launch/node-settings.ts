// Puts the settings of one node together from the description of its cluster.
import { hostPort } from '../base/host-port.ts'
import { BrokerConfig } from '../config/broker-config.ts'
import { type ClusterNode, clusterSettings, type Membership } from '../config/cluster-nodes.ts'
import { ConfigError, type Setting } from '../config/config-error.ts'
import { moveAdvertised, moveListener } from '../config/listeners.ts'
import { type ClusterSpec, isSingle } from './cluster-spec.ts'
import { securedBy } from './secured-listeners.ts'
import { portsOfNode, settingOfNode, usualPortOfNode } from './service-settings.ts'

export const LOOPBACK = '127.0.0.1'

export interface NodePlace {
  /** The node's number among those that start together, from 0. */
  readonly index: number
  /** The settings that give the node its id and its listeners. */
  readonly membership: readonly Setting[]
  readonly dataDir: string | undefined
  /** What a node has learned from the cluster that it joins. The user's settings override it. */
  readonly found?: readonly Setting[] | undefined
}

/** Returns the configuration of a node. Throws `ConfigError` or `StartRefused`. */
export function nodeConfig(spec: ClusterSpec, place: NodePlace): BrokerConfig {
  const { index, membership, found = [] } = place
  const { entry, racks } = spec
  const rack = racks[index % racks.length]
  const layers: (readonly Setting[])[] = [
    [...membership, ...servicePorts(spec, index)],
    rack === undefined ? [] : [{ key: 'broker.rack', value: rack, source: entry.name }],
    [...spec.defaults, ...found],
    entry.isAlwaysCluster ? spec.settings.map((it) => settingOfNode(it, index)) : spec.settings,
    storageSettings(spec, place.dataDir),
  ]
  const configOf = () => new BrokerConfig(...layers)
  layers.unshift(spec.fallbacks?.(configOf) ?? [])
  // The program of `ottla run` is told only of the first node's services.
  if (index > 0 && !entry.isAlwaysCluster) layers.push(portsOfNode(configOf(), index))
  for (const step of securedBy(spec)) layers.push(step(configOf()))
  if (isSingle(spec) && !entry.isLibrary) layers.push(movedListener(spec, configOf))
  if ((entry.isLibrary || spec.hasAdminPort) && configOf().get('ottla.console.port') !== null) {
    layers.unshift([{ key: 'ottla.console.watch.enable', value: 'false', source: entry.name }])
  }
  return configOf()
}

/** Returns the configuration of a node that the planner does not place in a cluster. */
export function singleConfig(spec: ClusterSpec, found?: readonly Setting[]): BrokerConfig {
  const { entry, host = LOOPBACK, port = 0, dataDir } = spec
  const value = `${protocolOf(spec)}://${hostPort(host, port)}`
  const membership = entry.isLibrary ? [{ key: 'listeners', value, source: entry.name }] : []
  return nodeConfig(spec, { index: 0, membership, dataDir, found })
}

/** Returns the settings that make a node part of its cluster. */
export function membershipOf(
  spec: ClusterSpec,
  cluster: Omit<Membership, 'listeners' | 'source'>,
  node: ClusterNode,
): Setting[] {
  const { entry, hasUsers, certificate, init } = spec
  const hasLogins = hasUsers || (init?.users.length ?? 0) > 0
  const isGuarded = hasLogins || certificate !== undefined || cluster.password !== undefined
  const listeners = {
    ofClients: entry.isLibrary ? protocolOf(spec) : 'PLAINTEXT',
    ofNodes: entry.isLibrary && cluster.password === undefined ? 'PLAINTEXT' : 'NODES',
  }
  return clusterSettings({ ...cluster, source: entry.name, ...(isGuarded && { listeners }) }, node)
}

function protocolOf({ certificate, hasUsers }: ClusterSpec): string {
  return `${hasUsers ? 'SASL_' : ''}${certificate === undefined ? 'PLAINTEXT' : 'SSL'}`
}

/** With the port 0, the services get free ports too, so that clusters can run side by side. */
function servicePorts({ entry, services, port }: ClusterSpec, index: number): Setting[] {
  return services.map(({ service, source }) => {
    const usual = entry.hasFixedPorts ? usualPortOfNode(service, index) : service.usualPort
    return { key: service.portKey, value: `${port === 0 || entry.isLibrary ? 0 : usual}`, source }
  })
}

function storageSettings({ entry, isInMemory }: ClusterSpec, dataDir?: string): Setting[] {
  // The library gives its nodes their folders directly, so that a path may contain a comma.
  if (entry.isLibrary) return []
  if (isInMemory) return [{ key: 'ottla.storage', value: 'memory', source: '--memory' }]
  if (dataDir === undefined) return []
  // log.dirs is a list, so a comma would split the path.
  if (!dataDir.includes(',')) return [{ key: 'log.dirs', value: dataDir, source: '--data-dir' }]
  throw new ConfigError('log.dirs', dataDir, 'contains a comma', '--data-dir')
}

/** Returns the settings for --host and --port, which move the listener that the user has set. */
function movedListener({ host, port }: ClusterSpec, configOf: () => BrokerConfig): Setting[] {
  if (host === undefined && port === undefined) return []
  const config = configOf()
  const source = host === undefined ? '--port' : '--host'
  const moved = [{ key: 'listeners', value: moveListener(config, host, port), source }]
  const value = port === undefined ? undefined : moveAdvertised(config, port)
  if (value !== undefined) moved.push({ key: 'advertised.listeners', value, source: '--port' })
  return moved
}
