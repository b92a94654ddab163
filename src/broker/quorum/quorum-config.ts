import { createHash } from 'node:crypto'
import { randomUuid } from '#protocol'
import { isAllInterfaces } from '../../base/host-port.ts'
import type { BrokerConfig, BrokerKey } from '../../config/broker-config.ts'
import { ConfigError } from '../../config/config-error.ts'
import { listenersOf } from '../../config/listeners.ts'
import { hasRole, isAlone } from '../../config/node-roles.ts'
import type { AdaptiveTimeouts } from './adaptive-timeouts.ts'
import { MetadataLogError } from './metadata-log-error.ts'
import type { RaftTimes } from './raft.ts'
import { type NodeEndpoint, type Voter, VoterSet } from './voter-set.ts'

/** This node's place in the quorum, according to the configuration. */
export interface QuorumPlace {
  /**
   * Address of this node for other nodes; undefined without the controller role, in which case the
   * node never votes.
   */
  readonly endpoint: NodeEndpoint | undefined
  /** The voters until the log names others. */
  readonly voters: VoterSet
  /** Further addresses at which to look for the quorum. */
  readonly bootstrap: readonly NodeEndpoint[]
}

/** Name of the endpoints in `controller.quorum.*`. */
export const CONTROLLER_NAME = 'CONTROLLER'
/** Endpoint of a quorum of one node that no other can reach. */
const NOWHERE: NodeEndpoint = { name: CONTROLLER_NAME, host: 'localhost', port: 0 }
const LOOPBACK = ['localhost', '127.0.0.1', '::1']
export const ONE_OF_SEVERAL =
  'belongs to a cluster of several nodes. Start it with its former settings, or once with ottla serve --join and the address of a running node, and with --voter if it had that'

/** Throws `MetadataLogError` if a node that others cannot reach has a log with other voters. */
export function requireVotersToFit(
  { config, directory }: { readonly config: BrokerConfig; readonly directory: string },
  { voters: configured }: QuorumPlace,
  { voters }: VoterSet,
): void {
  if (!isAlone(config) || voters.every(({ id }) => configured.byId(id))) return
  throw new MetadataLogError(`${directory} ${ONE_OF_SEVERAL}`)
}

/**
 * Returns this node's place in the quorum. `controller.quorum.voters` names the first voters, and
 * `controller.quorum.bootstrap.servers` only where to ask for them. Without either, the node is a
 * quorum of its own. Throws `ConfigError`.
 */
export function quorumPlace(
  config: BrokerConfig,
  /** Listeners of the controller, with the ports they are bound to. */
  controllerListeners: readonly NodeEndpoint[],
  directoryId: string,
  /** The name by which other machines reach this one. */
  hostname = 'localhost',
): QuorumPlace {
  const nodeId = config.get('node.id')
  const isController = hasRole(config, 'controller')
  const configured = configuredVoters(config)
  const bootstrap = configuredServers(config)
  const own = controllerListeners[0] ?? NOWHERE
  const told = advertised(config, own)
  const named = configured.find(({ id }) => id === nodeId)
  const endpoint = isController ? (named?.endpoint ?? reachable(told, hostname)) : undefined
  if (configured.length > 0) {
    requireRoleToFit(config, isController, named)
    const alone = configured.length === 1 && named !== undefined
    const voters = alone ? [{ ...named, directoryId }] : configured
    return { endpoint, voters: new VoterSet(voters), bootstrap }
  }
  if (endpoint !== undefined && isOwnQuorum(config, bootstrap, [own, told], hostname)) {
    return { endpoint, voters: new VoterSet([{ id: nodeId, directoryId, endpoint }]), bootstrap }
  }
  if (bootstrap.length > 0) return { endpoint, voters: new VoterSet([]), bootstrap }
  const reason = 'is required for a node that is not a controller'
  const key = 'controller.quorum.bootstrap.servers'
  throw new ConfigError(key, '', reason, config.sourceOf('process.roles'))
}

/** Reports whether this node begins a metadata log of its own if it has none. */
export function isOnlyVoter(config: BrokerConfig): boolean {
  const listeners = listenersOf(config).filter(({ isController }) => isController)
  const { voters } = quorumPlace(config, listeners, '').voters
  return voters.length === 1 && voters[0]?.id === config.get('node.id')
}

/**
 * Returns the id of a new cluster with the configured controllers; undefined if none are
 * configured. All nodes find the same one, so that they can begin a cluster without a given id, as
 * in Kafka's container images.
 */
export function newClusterIdOf(config: BrokerConfig): string | undefined {
  const voters = config.get('controller.quorum.voters')
  const places = voters.length > 0 ? voters : config.get('controller.quorum.bootstrap.servers')
  if (places.length === 0) return undefined
  let hash: Buffer = Buffer.from([...places].sort().join())
  const bytes = (length: number) => {
    hash = createHash('sha256').update(hash).digest()
    return hash.subarray(0, length)
  }
  return randomUuid({ bytes })
}

/**
 * Reports whether the node is a quorum of its own: the bootstrap servers are empty or, as in
 * Kafka's example configuration, name only the node itself.
 */
function isOwnQuorum(
  config: BrokerConfig,
  bootstrap: readonly NodeEndpoint[],
  own: readonly NodeEndpoint[],
  hostname: string,
): boolean {
  const [server, ...others] = bootstrap
  if (server === undefined) return true
  // A node that has joined has the id and the address from its cluster, and never begins another.
  if (config.get('ottla.joinable.enable') && config.isSet('ottla.cluster.id')) return false
  if (others.length > 0 || own.every(({ port }) => port !== server.port)) return false
  const host = server.host.toLowerCase()
  const ownHosts = own.map(({ host }) => host.toLowerCase())
  if ([...LOOPBACK, hostname.toLowerCase(), ...ownHosts].includes(host)) return true
  // A node that listens on all interfaces may have any name, so the server is taken to be itself,
  // unless the node is configured to join a quorum.
  return ownHosts.every(isAllInterfaces) && !config.get('controller.quorum.auto.join.enable')
}

/**
 * Returns the address of a listener in `advertised.listeners`, or else the one that it is bound to.
 */
function advertised(config: BrokerConfig, bound: NodeEndpoint): NodeEndpoint {
  const told = listenersOf(config).find(({ name }) => name === bound.name)?.advertised
  return { name: bound.name, host: told?.host ?? bound.host, port: told?.port || bound.port }
}

function requireRoleToFit(
  config: BrokerConfig,
  isController: boolean,
  named: Voter | undefined,
): void {
  if (isController === (named !== undefined)) return
  const key = 'controller.quorum.voters'
  const nodeId = config.get('node.id')
  const reason = isController
    ? `does not name this node (${nodeId}), which has the controller role`
    : `names this node (${nodeId}), which has no controller role`
  throw new ConfigError(key, config.get(key).join(','), reason, config.sourceOf(key))
}

export function configuredVoters(config: BrokerConfig): Voter[] {
  const key = 'controller.quorum.voters'
  const voters = config.get(key).map((text): Voter => {
    const match = /^(\d+)@(.+)$/.exec(text)
    const endpoint = match?.[2] === undefined ? undefined : parseEndpoint(match[2])
    if (match === null || endpoint === undefined) refuse(config, key, text, 'ID@HOST:PORT')
    return { id: Number(match[1]), directoryId: '', endpoint }
  })
  const ids = new Set(voters.map(({ id }) => id))
  if (ids.size < voters.length) refuse(config, key, config.get(key).join(','), 'one voter per id')
  return voters
}

export function configuredServers(config: BrokerConfig): NodeEndpoint[] {
  const key = 'controller.quorum.bootstrap.servers'
  return config
    .get(key)
    .map((text) => parseEndpoint(text) ?? refuse(config, key, text, 'HOST:PORT'))
}

function parseEndpoint(text: string): NodeEndpoint | undefined {
  const match = /^(?:\[([0-9A-Fa-f:.%]+)\]|([^[\]/:\s]+)):(\d{1,5})$/.exec(text.trim())
  if (match === null) return undefined
  const port = Number(match[3])
  const host = match[1] ?? match[2] ?? ''
  return port > 65_535 ? undefined : { name: CONTROLLER_NAME, host, port }
}

function refuse(config: BrokerConfig, key: BrokerKey, text: string, form: string): never {
  throw new ConfigError(key, text, `is not ${form}`, config.sourceOf(key))
}

/** Replaces a wildcard address, to which no other node can connect. */
function reachable({ name, host, port }: NodeEndpoint, hostname: string): NodeEndpoint {
  return { name, host: isAllInterfaces(host) ? hostname : host, port }
}

export function raftTimes(
  config: BrokerConfig,
  persistMs: number,
  timeouts: AdaptiveTimeouts | undefined,
): RaftTimes {
  return {
    electionTimeoutMs: config.get('controller.quorum.election.timeout.ms'),
    fetchTimeoutMs: config.get('controller.quorum.fetch.timeout.ms'),
    fetchTimeoutMsOf: timeouts && ((nodeId) => timeouts.fetchTimeoutMsOf(nodeId)),
    electionBackoffMaxMs: config.get('controller.quorum.election.backoff.max.ms'),
    retryBackoffMs: config.get('controller.quorum.retry.backoff.ms'),
    persistMs,
  }
}
