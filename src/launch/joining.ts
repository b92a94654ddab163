// The roles and the controller listener of a node that joins a cluster, or lets others join.
import { hostPort } from '../base/host-port.ts'
import { BrokerConfig } from '../config/broker-config.ts'
import { CONTROLLER_PORT_DISTANCE } from '../config/cluster-nodes.ts'
import type { Setting } from '../config/config-error.ts'
import { listenersOf, printEndpoint } from '../config/listeners.ts'
import { hasRole } from '../config/node-roles.ts'
import { type ClusterSpec, StartRefused } from './cluster-spec.ts'
import { LOOPBACK, singleConfig } from './node-settings.ts'
import type { StoredSettings } from './stored-settings.ts'

type Address = Pick<ClusterSpec, 'host' | 'port'>

const JOIN = '--join'
const JOINABLE = 'ottla.joinable.enable'
const AUTO_JOIN = 'controller.quorum.auto.join.enable'
const SERVERS = 'controller.quorum.bootstrap.servers'
const NAMES = 'controller.listener.names'
const CONTROLLER = 'CONTROLLER'
const CLIENT_PORT = 9092
const LAST_PORT = 65_535 - CONTROLLER_PORT_DISTANCE

/** Returns the settings for --join. All other sources take precedence. */
export function joiningSettings(
  flags: Address & { readonly join: readonly string[]; readonly voter: boolean },
): Setting[] {
  if (flags.join.length === 0) return []
  return settingsOf(JOIN, {
    'process.roles': flags.voter ? 'broker,controller' : 'broker',
    [NAMES]: CONTROLLER,
    [SERVERS]: flags.join.join(','),
    ...(flags.voter && { listeners: listenersOfVoter(flags), [AUTO_JOIN]: 'true' }),
  })
}

function listenersOfVoter({ host = LOOPBACK, port = CLIENT_PORT }: Address): string {
  const ofController = hostPort(host, port + CONTROLLER_PORT_DISTANCE)
  return `PLAINTEXT://${hostPort(host, port)},${CONTROLLER}://${ofController}`
}

/**
 * Returns the configuration of a node that has --join or --joinable, or remembers that it had. For
 * any other node, it returns undefined. `given` is the result of `singleConfig(spec, found)`.
 */
export function memberConfig(
  spec: ClusterSpec,
  found: readonly Setting[],
  given: BrokerConfig,
  { joined = [], membership }: StoredSettings,
): BrokerConfig | undefined {
  // A test or a rehearsal may run on a copy of a directory, which must not meet the real cluster.
  if (spec.entry.isLibrary || given.get('ottla.rehearsal')) return undefined
  const namesQuorum = given.isSet(SERVERS) || given.isSet('controller.quorum.voters')
  const kept = namesQuorum
    ? [...joined, ...membership].filter(({ key }) => key === JOINABLE)
    : membership
  if (kept.length === 0 && !given.get(JOINABLE)) {
    return given.sourceOf(SERVERS) === JOIN ? given : undefined
  }
  // A node in memory or on a random port may never come back, and the quorum would miss its vote.
  const isLasting = given.get('ottla.storage') !== 'memory' && isFixed(ofBrokers(given)?.port ?? 0)
  const isJoinable = given.withDefaults(kept).get(JOINABLE)
  const hadVoter = new BrokerConfig(kept).get(AUTO_JOIN)
  const defaults = settingsOf('--joinable', {
    ...(!given.isSet(NAMES) && { [NAMES]: CONTROLLER }),
    ...(isJoinable && isLasting && { 'process.roles': 'broker,controller' }),
    ...(hadVoter && spec.port !== 0 && { listeners: listenersOfVoter(spec) }),
  })
  const config = singleConfig(spec, [...defaults, ...kept, ...found])
  const listeners = settingsOf('--joinable', addedListener(config))
  return new BrokerConfig(config.settings, config.notices.unknown, listeners)
}

/** Returns the keys that give a controller its listener, next to that for other brokers. */
function addedListener(config: BrokerConfig): Record<string, string> {
  const all = listenersOf(config).filter(({ lender }) => lender === undefined)
  const lacksOne = hasRole(config, 'controller') && !all.some(({ isController }) => isController)
  const next = ofBrokers(config)
  if (!lacksOne || next === undefined) return {}
  const [name = CONTROLLER] = config.get(NAMES)
  const added = { name, host: next.host, port: controllerPortOf(next.port) }
  const listeners = [...all, added].map(printEndpoint).join(',')
  if (next.advertised === undefined) return { listeners }
  // Of two advertised addresses for one listener the first counts, which is the user's.
  const told = printEndpoint({ ...added, host: next.advertised.host })
  return { listeners, 'advertised.listeners': `${config.get('advertised.listeners')},${told}` }
}

function ofBrokers(config: BrokerConfig) {
  return listenersOf(config).find(({ acceptsNodes, isController }) => acceptsNodes && !isController)
}

function isFixed(port: number): boolean {
  return port > 0 && port <= LAST_PORT
}

function controllerPortOf(port: number): number {
  if (isFixed(port)) return port + CONTROLLER_PORT_DISTANCE
  throw new StartRefused(
    `this node needs a fixed --port up to ${LAST_PORT}, because the other nodes look for its controller ${CONTROLLER_PORT_DISTANCE} above`,
  )
}

function settingsOf(source: string, values: Record<string, string>): Setting[] {
  return Object.entries(values).map(([key, value]) => ({ key, value, source }))
}
