import { hostPort } from '../base/host-port.ts'
import type { Setting } from './config-error.ts'

/** A node of a cluster that is started as a whole. */
export interface ClusterNode {
  readonly id: number
  readonly host: string
  /** The port for clients and other brokers. */
  readonly port: number
  readonly controllerPort: number
  readonly rack?: string | undefined
  /** False for a node of a Compose file that is only a controller. */
  readonly isBroker?: boolean | undefined
}

/** What all nodes of a cluster know of it. */
export interface Membership {
  readonly clusterId: string
  readonly nodes: readonly ClusterNode[]
  /** The names of the listeners, if the nodes talk over one of their own, on loopback. */
  readonly listeners?: { readonly ofClients: string; readonly ofNodes: string }
  /** With `listeners`, the password with which the nodes log in to each other, if they do. */
  readonly password?: string | undefined
  /** The name by which messages cite the settings. */
  readonly source?: string
}

/**
 * Returns the nodes of a cluster on these ports: first those for clients, then those for the
 * quorum. They use the racks in turn.
 */
export function clusterNodes(
  host: string,
  ports: readonly number[],
  racks: readonly string[],
): ClusterNode[] {
  const count = ports.length / 2
  return ports.slice(0, count).map((port, id) => ({
    id,
    host,
    port,
    controllerPort: ports[count + id]!,
    rack: racks.length === 0 ? undefined : racks[id % racks.length],
  }))
}

/** Distance of the controller port from the client port, unless each port was chosen. */
export const CONTROLLER_PORT_DISTANCE = 10_000

const REPLICAS = 3
const LOOPBACK = '127.0.0.1'

/**
 * Returns the settings that make a node part of its cluster. Topics get three replicas, two of
 * which must be in sync, or fewer in a smaller cluster. A dead node is noticed after three seconds
 * instead of Kafka's nine, since all nodes run on one machine and answer quickly.
 */
export function clusterSettings(cluster: Membership, node: ClusterNode): Setting[] {
  const { clusterId, nodes, listeners, password, source = 'ottla cluster' } = cluster
  const { ofClients = 'PLAINTEXT', ofNodes = ofClients } = listeners ?? {}
  const controllerOf = ({ host, controllerPort }: ClusterNode) =>
    hostPort(listeners ? LOOPBACK : host, controllerPort)
  const protocol = password === undefined ? 'PLAINTEXT' : 'SASL_PLAINTEXT'
  const replicas = String(Math.min(REPLICAS, nodes.length))
  const inSync = String(nodes.length < REPLICAS ? 1 : 2)
  const settings: Record<string, string> = {
    'ottla.cluster.id': clusterId,
    'node.id': String(node.id),
    'process.roles': 'broker,controller',
    listeners: [
      `${ofClients}://${hostPort(node.host, node.port)}`,
      ...(listeners ? [`${ofNodes}://${LOOPBACK}:0`] : []),
      `CONTROLLER://${controllerOf(node)}`,
    ].join(','),
    'controller.listener.names': 'CONTROLLER',
    'inter.broker.listener.name': ofNodes,
    'controller.quorum.voters': nodes.map((each) => `${each.id}@${controllerOf(each)}`).join(','),
    'default.replication.factor': replicas,
    'min.insync.replicas': inSync,
    'offsets.topic.replication.factor': replicas,
    'transaction.state.log.replication.factor': replicas,
    'transaction.state.log.min.isr': inSync,
    ...(node.rack === undefined ? {} : { 'broker.rack': node.rack }),
    ...(listeners && {
      'listener.security.protocol.map': `${ofNodes}:${protocol},CONTROLLER:${protocol}`,
    }),
    ...(password !== undefined && nodeLogins([ofNodes, 'CONTROLLER'], password)),
  }
  return Object.entries(settings).map(([key, value]) => ({ key, value, source }))
}

export const NODE_USER = 'ottla-node'

/** Returns the keys with which nodes log in to each other, on these listeners with SASL. */
export function nodeLogins(listeners: readonly string[], password: string): Record<string, string> {
  const values = Object.entries({
    'sasl.enabled.mechanisms': 'PLAIN',
    'ottla.sasl.users': `${NODE_USER}:${password}`,
    'plain.sasl.jaas.config': `PlainLoginModule required username="${NODE_USER}" password="${password}";`,
    'connections.max.reauth.ms': '0',
  })
  return Object.fromEntries(
    listeners.flatMap((name) =>
      values.map(([key, value]) => [`listener.name.${name.toLowerCase()}.${key}`, value]),
    ),
  )
}
