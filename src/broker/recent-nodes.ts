import { CONTROL_VERSION } from '#protocol'
import { type Endpoint, hostPort } from '../base/host-port.ts'
import { nodeListeners } from '../config/listeners.ts'
import { quietLogger } from '../env/quiet-logger.ts'
import type { NodeLogin } from '../security/node-login.ts'
import { nodeLogins } from './node.ts'
import type { BrokerOptions } from './options.ts'
import { OlderNode } from './peer/older-node.ts'
import { Peers } from './peer/peers.ts'
import { configuredServers, configuredVoters } from './quorum/quorum-config.ts'
import { storedNodes } from './quorum/stored-nodes.ts'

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
  const ask = (login: NodeLogin | undefined, endpoints: readonly Endpoint[]) => {
    const own = { config, clusterId, nodeId, login }
    const peers = new Peers({ clock, network: env.network, logger: quietLogger, ...own })
    const places = new Map(endpoints.map((each) => [hostPort(each.host, each.port), each]))
    return [...places].map(async ([address, endpoint]) => {
      if (await peers.isOlderAt(endpoint, ANSWER_MS)) throw new OlderNode(`the node at ${address}`)
    })
  }
  const { toBrokers, toControllers } = nodeLogins(options)
  await Promise.all([
    ...ask(toControllers, [...ofVoters, ...configuredServers(config)]),
    ...ask(toBrokers, ofBrokers),
  ])
}
