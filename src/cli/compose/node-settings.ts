// Puts together the settings of a node. The nodes of a cluster talk over listeners of their own,
// with a login that is drawn at each start, so that the file's listeners keep their security.
import { hostPort } from '../../base/host-port.ts'
import { NODE_USER, nodeLogins } from '../../config/cluster-nodes.ts'
import type { Setting } from '../../config/config-error.ts'
import { type Endpoint, printEndpoint } from '../../config/listeners.ts'
import type { Member } from './clusters.ts'
import type { HostListener } from './host-listeners.ts'

const OF_BROKERS = 'OTTLA_NODES'
const OF_CONTROLLERS = 'OTTLA_QUORUM'
const PREFIX = 'listener.name.'

export interface PlacedNode {
  readonly member: Member
  readonly listeners: readonly HostListener[]
  /** The address for other brokers and for registries, unless the node is only a controller. */
  readonly forBrokers: Endpoint | undefined
  /** The address for the quorum, if the node is one of several and a controller. */
  readonly forQuorum: Endpoint | undefined
}

export interface PlacedCluster {
  readonly id: string
  readonly password: string
  readonly nodes: readonly PlacedNode[]
}

/** Returns the properties of a client that may do everything in the cluster. */
export function clientPropertiesOf({ nodes, password }: PlacedCluster): Map<string, string> {
  const servers = nodes.flatMap(({ forBrokers: at }) => (at ? hostPort(at.host, at.port) : []))
  return new Map([
    ['bootstrap.servers', servers.join(',')],
    ['security.protocol', 'SASL_PLAINTEXT'],
    ['sasl.mechanism', 'PLAIN'],
    ['sasl.username', NODE_USER],
    ['sasl.password', password],
  ])
}

/** Returns all settings of a node. `kept` are those of its service and of the command line. */
export function nodeSettings(
  cluster: PlacedCluster,
  node: PlacedNode,
  kept: readonly Setting[],
): Setting[] {
  const { member, listeners } = node
  const values = [
    ...listeners.flatMap(({ name, security }) => [...security].map(forListener(name))),
    ...Object.entries(placeValues(cluster, node)),
    ...Object.entries(nodeLogins([OF_BROKERS, OF_CONTROLLERS], cluster.password)),
  ]
  // The keys of a listener go to each of its ports, and are dropped if it has none.
  const ofListeners = listeners.flatMap(({ name, inFile }) => {
    const prefix = `${PREFIX}${inFile.name.toLowerCase()}.`
    return kept
      .filter(({ key }) => key.startsWith(prefix))
      .map((it) => ({
        ...it,
        key: `${PREFIX}${name.toLowerCase()}.${it.key.slice(prefix.length)}`,
      }))
  })
  return [
    ...kept.filter(({ key }) => !key.startsWith(PREFIX)),
    ...ofListeners,
    ...values.map(([key, value]) => ({ key, value, source: member.container.place })),
  ]
}

function forListener(name: string) {
  return ([key, value]: readonly [string, string]) =>
    [`${PREFIX}${name.toLowerCase()}.${key}`, value] as const
}

function placeValues({ id, nodes }: PlacedCluster, node: PlacedNode): Record<string, string> {
  const { member, listeners, forBrokers, forQuorum } = node
  const own = [
    ...(forBrokers ? [{ name: OF_BROKERS, ...forBrokers }] : []),
    ...(forQuorum ? [{ name: OF_CONTROLLERS, ...forQuorum }] : []),
  ]
  const advertised = listeners.map((it) => printEndpoint({ ...it, host: it.advertisedHost }))
  const protocols = [
    ...listeners.map(({ name, inFile }) => `${name}:${inFile.securityProtocol}`),
    ...[OF_BROKERS, OF_CONTROLLERS].map((name) => `${name}:SASL_PLAINTEXT`),
  ]
  const voters = nodes.flatMap(({ member, forQuorum: at }) =>
    at ? `${member.id}@${hostPort(at.host, at.port)}` : [],
  )
  const roles = [member.isBroker ? 'broker' : [], member.isController ? 'controller' : []]
  return {
    'ottla.cluster.id': id,
    'node.id': String(member.id),
    'process.roles': roles.flat().join(','),
    listeners: [...listeners, ...own].map(printEndpoint).join(','),
    'listener.security.protocol.map': protocols.join(','),
    'inter.broker.listener.name': OF_BROKERS,
    ...(advertised.length > 0 && { 'advertised.listeners': advertised.join(',') }),
    ...(voters.length > 0 && {
      'controller.listener.names': OF_CONTROLLERS,
      'controller.quorum.voters': voters.join(','),
    }),
  }
}
