// The planner: gives each node of a cluster its ports, its folders and its settings.
import { join, resolve } from 'node:path'
import { randomUuid } from '#protocol'
import { hostPort } from '../base/host-port.ts'
import { countWithNoun } from '../base/plural.ts'
import { readMetaProperties } from '../broker/log/directories/meta-properties.ts'
import { BrokerConfig } from '../config/broker-config.ts'
import {
  type ClusterNode,
  CONTROLLER_PORT_DISTANCE,
  clusterNodes,
} from '../config/cluster-nodes.ts'
import type { Setting } from '../config/config-error.ts'
import { requireProtection } from '../config/ignored-protection.ts'
import { hasRole } from '../config/node-roles.ts'
import { type Disk, type Network, NetworkError, type Random } from '../env/env.ts'
import { requireFreePorts, reservedPorts } from '../env/free-ports.ts'
import { NodeDisk } from '../env/node/disk/disk.ts'
import type { EarlyPorts } from '../env/node/net/early-ports.ts'
import { NodeNetwork } from '../env/node/net/network.ts'
import { NodeRandom } from '../env/node/random.ts'
import { quietLogger } from '../env/quiet-logger.ts'
import { configuredAuthorizer } from '../security/acls/configured-authorizer.ts'
import { checkAccessRule } from './access-rule.ts'
import { checkPorts, checkServicePorts } from './check-ports.ts'
import {
  type AccessRules,
  type ClusterSpec,
  type DeclaredTopic,
  isSingle,
  type PlacedNode,
  type ScramUser,
  StartRefused,
} from './cluster-spec.ts'
import { withConsolePeers } from './console-peers.ts'
import { memberConfig } from './joining.ts'
import { LOOPBACK, membershipOf, nodeConfig, singleConfig } from './node-settings.ts'
import { storedSettings } from './stored-settings.ts'
import { unheededOptions } from './unheeded-options.ts'

/** The folder of a library's node on its disk in memory. Snapshots have this path. */
export const MEMORY_DIRECTORY = '/memory'

const OF_A_NODE =
  /^((node|broker)\.id|process\.roles|listeners|inter\.broker\.listener\.name|controller\.(listener\.names|quorum\.(voters|bootstrap\.servers)))$/

/** All that a node needs to start. It is plain data, so that another process can get it. */
export interface NodePlan {
  readonly id: number
  /** The node's addresses, unless its own settings choose them. */
  readonly place: ClusterNode | undefined
  readonly settings: readonly Setting[]
  /** The settings that an earlier start has taken over from a cluster, if one has. */
  readonly joined: readonly Setting[] | undefined
  /** Whether the node has --join or --joinable, or remembers that it had. */
  readonly isMember: boolean
  readonly dataDirs: readonly string[]
  readonly topics: readonly DeclaredTopic[]
  readonly scramUsers: readonly ScramUser[]
  readonly rules?: AccessRules | undefined
  /** The number of brokers that start together, unless the node may be part of any cluster. */
  readonly brokerCount: number | undefined
  /** The number of nodes that share the memory of the machine. Default: 1. */
  readonly nodeCount?: number
}

export interface ClusterPlan {
  readonly nodes: readonly NodePlan[]
  /** The id and the addresses for clients, if these nodes are the whole cluster. */
  readonly whole: { readonly clusterId: string; readonly brokers: readonly string[] } | undefined
  /** Lines for the user about what differs from the description. */
  readonly notes: readonly string[]
}

interface Planning {
  readonly spec: ClusterSpec
  readonly disk: Disk
  readonly network: Network
  readonly random: Random
  readonly notes: string[]
}

/**
 * Plans a cluster, and checks all that can be known before its nodes start. Rejects with
 * `ConfigError`, `NetworkError` or `StartRefused`.
 */
export async function planCluster(spec: ClusterSpec, early?: EarlyPorts): Promise<ClusterPlan> {
  const network = new NodeNetwork({ logger: quietLogger })
  const planning = { spec, network, disk: new NodeDisk(), random: new NodeRandom(), notes: [] }
  const plan = isSingle(spec) ? planSingle(spec) : await planWhole(planning)
  const configs = plan.nodes.map(({ settings }) => new BrokerConfig(settings))
  for (const config of configs) {
    checkAccessRule(config)
    configuredAuthorizer(config)
    await checkPorts(config, early)
    if (plan.whole !== undefined) await checkServicePorts(config, network)
  }
  return { ...plan, notes: [...plan.notes, ...unheededOptions(spec, configs)] }
}

/** Plans a node that its own settings place. `found` is what it has learned of its cluster. */
export function planSingle(spec: ClusterSpec, found?: readonly Setting[]): ClusterPlan {
  const node = nodePlanOf(spec, singleConfig(spec, found), spec.dataDir, new NodeDisk(), found)
  return { nodes: [node], whole: undefined, notes: [] }
}

async function planWhole(planning: Planning): Promise<ClusterPlan> {
  const { disk, notes } = planning
  const spec = { ...planning.spec, settings: sharedSettings(planning) }
  const placed =
    typeof spec.nodes === 'number' ? await placeNodes(planning, spec.nodes) : spec.nodes
  const own = placed.map((node, index) =>
    nodeConfig(spec, { index, membership: node.settings, dataDir: folderOf(spec, node) }),
  )
  const configs = spec.entry.hasFixedPorts
    ? await withConsolePeers(own, planning.network, spec.host ?? LOOPBACK)
    : own
  const brokerCount = configs.filter((config) => hasRole(config, 'broker')).length
  const nodes = placed.map((node, index): NodePlan => {
    const { id, host, port, controllerPort, isBroker } = node
    const config = configs[index]!
    const rack = config.get('broker.rack') ?? undefined
    const place = { id, host, port, controllerPort, rack, isBroker }
    return {
      ...nodePlanOf(spec, config, folderOf(spec, node), disk),
      place,
      brokerCount,
      nodeCount: configs.length,
    }
  })
  const brokers = placed.flatMap(({ bootstrapServer }) => bootstrapServer ?? [])
  return { nodes, whole: { clusterId: configs[0]?.get('ottla.cluster.id') ?? '', brokers }, notes }
}

/** Returns the user's settings, except for those that the planner gives each node. */
function sharedSettings({ spec: { entry, nodes, settings }, notes }: Planning): Setting[] {
  const isLeftAside = ({ key, value, source }: Setting) => {
    if (/^log\.dirs?$/.test(key)) return true
    // A file is written for one node of another cluster, but a flag is meant for this one.
    if (nodes === 1 && (source === '--set' || source === entry.name)) return false
    return key === 'advertised.listeners' ? /:[1-9]\d*\s*(,|$)/.test(value) : OF_A_NODE.test(key)
  }
  const keys = new Set(settings.filter(isLeftAside).map(({ key }) => key))
  const list = [...keys].join(', ')
  if (list !== '') notes.push(`warning: each node has its own ${list}, so yours are left aside`)
  return settings.filter((setting) => !isLeftAside(setting))
}

function nodePlanOf(
  spec: ClusterSpec,
  given: BrokerConfig,
  folder: string | undefined,
  disk: Disk,
  found: readonly Setting[] = [],
): NodePlan {
  const dataDirs = spec.entry.isLibrary
    ? [folder ?? MEMORY_DIRECTORY]
    : given.get('log.dirs').map((path) => resolve(path))
  // What a node has stored or has learned of its cluster is checked where it was written.
  if (found.length === 0) requireProtection(given)
  const stored = storedSettings(disk, dataDirs, given)
  const ofMember = isSingle(spec) ? memberConfig(spec, found, given, stored) : undefined
  const config = ofMember ?? given
  const isBroker = hasRole(config, 'broker')
  return {
    id: config.get('node.id'),
    place: undefined,
    settings: [...stored.all, ...config.settings, ...config.notices.unknown],
    joined: stored.joined,
    isMember: ofMember !== undefined,
    dataDirs,
    topics: isBroker || isSingle(spec) ? spec.topics : [],
    scramUsers: isBroker ? (spec.scramUsers ?? []) : [],
    rules: isBroker ? spec.rules : undefined,
    brokerCount: undefined,
  }
}

/** Returns the folder with the data of one of several nodes, or undefined if it has none. */
function folderOf(
  { entry, dataDir, isInMemory }: ClusterSpec,
  { id, folder }: Pick<PlacedNode, 'id' | 'folder'>,
): string | undefined {
  if (dataDir === undefined || isInMemory) return undefined
  return join(dataDir, folder ?? join(`node-${id}`, entry.isLibrary ? '' : 'data'))
}

async function placeNodes(planning: Planning, count: number): Promise<PlacedNode[]> {
  const { spec, random } = planning
  const clusterId = storedClusterId(planning, count) ?? spec.clusterId ?? randomUuid(random)
  const host = spec.host ?? LOOPBACK
  const ports = await portsOf(planning, host, count)
  const nodes = clusterNodes(host, ports, [])
  const password = mustLogIn(spec, count) ? randomUuid(random) : undefined
  return nodes.map((node) => ({
    ...node,
    bootstrapServer: hostPort(host, node.port),
    settings: membershipOf(spec, { clusterId, nodes, password }, node),
  }))
}

/** Reports whether nodes log in to each other: if clients do, or if ACLs would keep them out. */
function mustLogIn({ hasUsers, init, defaults, settings }: ClusterSpec, count: number): boolean {
  const config = new BrokerConfig(defaults, settings)
  // A user who chooses the protocols also gives the nodes their login.
  if (config.isSet('listener.security.protocol.map')) return false
  if (hasUsers || (init?.users.length ?? 0) > 0) return true
  if (config.get('super.users').includes('User:ANONYMOUS')) return false
  const isStrict = count > 1 && !config.get('allow.everyone.if.no.acl.found')
  return init?.hasAcls === true || (isStrict && config.get('authorizer.class.name') !== '')
}

/**
 * Returns the id of the cluster whose data is in the folder, since a broker refuses another's.
 * Throws if too few of its nodes would start, which would wait for a quorum forever.
 */
function storedClusterId({ spec, disk, notes }: Planning, count: number): string | undefined {
  const { entry, dataDir } = spec
  if (dataDir === undefined || spec.isInMemory) return undefined
  const ids = disk.list(dataDir).flatMap(({ name, isDirectory }) => {
    return isDirectory && /^node-\d+$/.test(name) ? Number(name.slice('node-'.length)) : []
  })
  const idIn = (folder = '') => readMetaProperties(disk, folder)?.clusterId
  const stored = ids.filter((id) => idIn(folderOf(spec, { id }))).sort((a, b) => a - b)
  const advice = `another ${entry.words.dataDir}`
  if (stored[0] === undefined) {
    const other = entry.isLibrary ? 'ottla cluster' : 'startCluster'
    if (idIn(join(dataDir, 'node-0', entry.isLibrary ? 'data' : ''))) {
      const reason = `${dataDir} has nodes of ${other}, whose records this cluster does not have`
      notes.push(`${reason}; start them with that, or use ${advice}`)
    }
    return undefined
  }
  const size = Math.max(...stored) + 1
  if (size !== count) {
    const reason = `${dataDir} has the data of a cluster of ${countWithNoun(size, 'node')}, not of ${count}`
    const text = `${reason}; use ${entry.words.nodes} ${size}, or ${advice}`
    if (count * 2 <= size) throw new StartRefused(entry.isLibrary ? `${entry.name}: ${text}` : text)
    notes.push(text)
  }
  return idIn(folderOf(spec, { id: stored[0] }))
}

/** Returns the ports of the nodes for clients, and then those for the quorum. */
async function portsOf({ spec, network, notes }: Planning, host: string, count: number) {
  const { port: first = 0 } = spec
  if (first === 0) return reservedPorts(network, host, count * 2)
  const from = (port: number) => Array.from({ length: count }, (_, id) => port + id)
  const whyTaken = (ports: readonly number[]) =>
    requireFreePorts(network, host, ports).catch((error: unknown) => {
      if (error instanceof NetworkError) return error.message
      throw error
    })
  if (spec.entry.hasFixedPorts) {
    const ports = [...from(first), ...from(first + CONTROLLER_PORT_DISTANCE)]
    const why = await whyTaken(ports)
    if (why) throw new StartRefused(`${why}; choose others with --base-port`)
    return ports
  }
  const ports = from(first)
  const spare = (await reservedPorts(network, host, count * 3)).filter((it) => !ports.includes(it))
  for (let id = 1; id < count; id++) {
    const why = await whyTaken([first + id])
    if (!why) continue
    ports[id] = spare.pop() ?? 0
    notes.push(`warning: node ${id} listens on ${ports[id]}: ${why}`)
  }
  return [...ports, ...spare.slice(0, count)]
}
