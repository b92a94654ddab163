import { CONTROL_VERSION } from '#protocol'
import { type Endpoint, hostPort } from '../base/host-port.ts'
import { nodeListeners } from '../config/listeners.ts'
import { NetworkError } from '../env/env.ts'
import { quietLogger } from '../env/quiet-logger.ts'
import type { NodeLogin } from '../security/node-login.ts'
import { COMMIT_REPORTS_FEATURE } from './controller/features.ts'
import { nodeLogins } from './node.ts'
import type { BrokerOptions } from './options.ts'
import { OlderNode, type Release } from './peer/older-node.ts'
import { Peers } from './peer/peers.ts'
import { configuredServers, configuredVoters } from './quorum/quorum-config.ts'
import { type StoredNodes, storedNodes } from './quorum/stored-nodes.ts'

/** A start waits this long for a node that is silent. */
const ANSWER_MS = 1_000

/**
 * Rejects with `OlderNode` if a running node of the cluster is older than the previous release. It
 * changes nothing, so that the former release of this node can go on. `clusterId` is empty if the
 * folder of the metadata log is new.
 */
export async function requireRecentNodes(
  options: BrokerOptions,
  folder: string,
  clusterId: string,
): Promise<void> {
  const { env, config, connectionClock: clock = env.clock } = options
  // The nodes of one process have the same release.
  if (CONTROL_VERSION === 0 || options.clusterClock !== undefined) return
  const nodeId = config.get('node.id')
  const stored = storedNodes(env.disk, clock, folder)
  const voters = [...configuredVoters(config), ...stored.voters]
  const ofVoters = voters.filter(({ id }) => id !== nodeId).map(({ endpoint }) => endpoint)
  const listener = nodeListeners(config).ofBrokers?.name
  const ofBrokers = [...stored.brokers.values()]
    .filter(({ brokerId }) => brokerId !== nodeId && voters.every(({ id }) => id !== brokerId))
    .flatMap(({ endPoints }) => endPoints?.find(({ name }) => name === listener) ?? [])
  const ask = (login: NodeLogin | undefined, endpoints: readonly Endpoint[], releaseAt: Probe) => {
    const own = { config, clusterId, nodeId, login }
    const peers = new Peers({ clock, network: env.network, logger: quietLogger, ...own })
    const places = new Map(endpoints.map((each) => [hostPort(each.host, each.port), each]))
    return [...places].map(async ([address, endpoint]) => {
      return { address, release: await releaseAt(peers, endpoint) }
    })
  }
  const { toBrokers, toControllers } = nodeLogins(options)
  // A separate controller has no login for brokers. As the only voter, it has their registrations.
  const isOnlyWitness = listener === undefined && ofVoters.length === 0
  const answers = await Promise.all([
    ...ask(toControllers, [...ofVoters, ...configuredServers(config)], askForRelease),
    ...ask(toBrokers, ofBrokers, askForRelease),
    ...ask(undefined, isOnlyWitness ? olderBrokersIn(stored) : [], olderIfRunning),
  ])
  // In a cluster that is upgraded already, the older node is the one to keep out.
  if (answers.some(({ release }) => release === 'current')) return
  const older = answers.find(({ release }) => release === 'older')
  if (older !== undefined) throw new OlderNode(`the node at ${older.address}`)
}

type Probe = (peers: Peers, endpoint: Endpoint) => Promise<Release | undefined>

const askForRelease: Probe = (peers, endpoint) => peers.releaseAt(endpoint, ANSWER_MS)

/** A broker answers only once it has registered. This request needs no login. */
const olderIfRunning: Probe = async (peers, endpoint) => {
  const peer = peers.to(endpoint)
  try {
    await peer.request('SaslHandshake', 1, { mechanism: '' }, ANSWER_MS)
    return 'older'
  } catch (error) {
    if (error instanceof NetworkError) return undefined
    throw error
  } finally {
    peer.close()
  }
}

/** Returns the addresses of the brokers that have last registered with a release before 0.8. */
function olderBrokersIn({ brokers }: StoredNodes): Endpoint[] {
  return [...brokers.values()]
    .filter(({ features }) => !features?.some(({ name }) => name === COMMIT_REPORTS_FEATURE))
    .flatMap(({ endPoints }) => endPoints ?? [])
}
