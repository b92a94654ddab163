import { randomUuid } from '#protocol'
import { clusterNodes, clusterSettings } from '../../config/cluster-nodes.ts'
import { reservedPorts } from '../../env/free-ports.ts'
import { NodeNetwork } from '../../env/node/network.ts'
import { NodeRandom } from '../../env/node/random.ts'
import { quietLogger } from '../../env/quiet-logger.ts'
import type { Configuration } from './configuration.ts'
import { ReadyFile } from './ready-file.ts'
import { type Started, start } from './start.ts'

export interface Nodes {
  /** The node whose services the program is told of. */
  readonly first: Started
  readonly all: readonly Started[]
  readonly bootstrapServers: string
  readonly stop: () => Promise<void>
}

/** Starts the nodes of `ottla run` in this process. Several get the settings of `ottla cluster`. */
export async function startNodes(configuration: Configuration, count: number): Promise<Nodes> {
  const readyFile = new ReadyFile(configuration.options.readyFile)
  readyFile.clear()
  const configurations = count === 1 ? [configuration] : await ofCluster(configuration, count)
  const starts = configurations.map((each) => start(each, { mayFail: () => false }))
  const all = (await Promise.allSettled(starts)).flatMap((each) =>
    each.status === 'fulfilled' ? [each.value] : [],
  )
  const stop = async () => {
    await Promise.all(all.map((node) => node.stop(count === 1 ? 'in order' : 'alone')))
    readyFile.remove()
  }
  // If a node failed to start, stop the others and throw its error, so the caller can try again.
  if (all.length < count) await stop().then(() => Promise.all(starts))
  const bootstrapServers = all.map(({ addresses }) => addresses[0] ?? '').join(',')
  if (count > 1) readyFile.write([bootstrapServers])
  return { first: all[0]!, all, bootstrapServers, stop }
}

async function ofCluster(configuration: Configuration, count: number): Promise<Configuration[]> {
  const { options, withMembership } = configuration
  const host = options.host ?? '127.0.0.1'
  const ports = await reservedPorts(new NodeNetwork({ logger: quietLogger }), host, count * 2)
  const plan = { clusterId: randomUuid(new NodeRandom()), nodes: clusterNodes(host, ports, []) }
  return plan.nodes.map((node) => {
    const own = { ...options, readyFile: undefined, port: node.id === 0 ? options.port : 0 }
    const config = withMembership(clusterSettings(plan, node), own)
    return { ...configuration, options: own, config }
  })
}
