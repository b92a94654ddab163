import { randomUuid } from '#protocol'
import { clusterNodes, clusterSettings } from '../../config/cluster-nodes.ts'
import { ClusterView } from '../../embed/cluster-view.ts'
import { createMissingTopics } from '../../embed/topics.ts'
import { reservedPorts } from '../../env/free-ports.ts'
import { NodeClock } from '../../env/node/clock.ts'
import { NodeNetwork } from '../../env/node/network.ts'
import { NodeRandom } from '../../env/node/random.ts'
import { quietLogger } from '../../env/quiet-logger.ts'
import type { Configuration } from './configuration.ts'
import { ReadyFile } from './ready-file.ts'
import { type Started, start, topicRefused } from './start.ts'

export interface Nodes {
  /** Its services are those that the program is told of. */
  readonly first: Started
  readonly all: readonly Started[]
  readonly bootstrapServers: string
  readonly stop: () => Promise<void>
}

/** Starts the nodes of `ottla run` in this process. Several get the settings of `ottla cluster`. */
export async function startNodes(configuration: Configuration, count: number): Promise<Nodes> {
  const readyFile = new ReadyFile(configuration.options.readyFile)
  readyFile.remove()
  const configurations = count === 1 ? [configuration] : await ofCluster(configuration, count)
  const all = await Promise.all(configurations.map((each) => start(each)))
  const first = all[0]!
  const bootstrapServers = all.map(({ addresses }) => addresses[0] ?? '').join(',')
  const stop = async () => {
    await Promise.all(all.map((node) => node.stop(count === 1 ? 'in order' : 'alone')))
    readyFile.remove()
  }
  if (count > 1) {
    await createTopics(all, configuration.topics).catch(async (error: unknown) => {
      await stop()
      throw error
    })
    readyFile.write([bootstrapServers])
  }
  return { first, all, bootstrapServers, stop }
}

/** Only the active controller creates topics, and it needs all nodes for their replicas. */
function createTopics(all: readonly Started[], topics: Configuration['topics']): Promise<void> {
  const nodes = all.map(({ broker }, id) => ({ id, broker, state: 'running' as const }))
  const view = new ClusterView('cluster', nodes, new NodeClock())
  return view.change((active) => createMissingTopics(active, topics, topicRefused))
}

async function ofCluster(configuration: Configuration, count: number): Promise<Configuration[]> {
  const { options, withMembership } = configuration
  const host = options.host ?? '127.0.0.1'
  const ports = await reservedPorts(new NodeNetwork({ logger: quietLogger }), host, count * 2)
  const plan = { clusterId: randomUuid(new NodeRandom()), nodes: clusterNodes(host, ports, []) }
  return plan.nodes.map((node) => {
    const own = { ...options, readyFile: undefined, port: node.id === 0 ? options.port : 0 }
    const config = withMembership(clusterSettings(plan, node), own)
    return { ...configuration, options: own, config, topics: [] }
  })
}
