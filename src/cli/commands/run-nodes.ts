// Starts the nodes of `ottla run`, all in this process.
import { randomUuid } from '#protocol'
import { errorText } from '../../base/error-text.ts'
import { clusterNodes, clusterSettings } from '../../config/cluster-nodes.ts'
import { hasRole } from '../../config/node-roles.ts'
import { ClusterView } from '../../embed/cluster-view.ts'
import { NetworkError } from '../../env/env.ts'
import { requireFreePorts, reservedPorts } from '../../env/free-ports.ts'
import { NodeClock } from '../../env/node/clock.ts'
import { keptAlive } from '../../env/node/kept-alive.ts'
import { NodeNetwork } from '../../env/node/network.ts'
import { NodeRandom } from '../../env/node/random.ts'
import { quietLogger } from '../../env/quiet-logger.ts'
import { NotYet, poll } from '../../env/until.ts'
import { FirstClient } from '../../launch/first-client.ts'
import { portsOfNode } from '../../launch/service-settings.ts'
import type { Configuration } from './configuration.ts'
import { ReadyFile } from './ready-file.ts'
import { type Started, start } from './start.ts'
import { usersIn } from './start-init.ts'
import { instrumentsFor } from './start-instruments.ts'

/** The program starts after this time, with a warning, even if a node or a topic is not ready. */
const READY_MS = 60_000

type Note = (text: string) => void

export interface Nodes {
  /** The node whose services the program is told of. */
  readonly first: Started
  readonly all: readonly Started[]
  readonly bootstrapServers: string
  /** Resolves to whether a client has used a broker or a service since all were ready. */
  readonly hasHadClient: () => Promise<boolean>
  readonly stop: () => Promise<void>
}

/** Starts `count` nodes. Several get the settings of `ottla cluster`. */
export async function startNodes(
  configuration: Configuration,
  count: number,
  note: Note,
): Promise<Nodes> {
  const readyFile = new ReadyFile(configuration.options.readyFile)
  readyFile.clear()
  const configurations = count === 1 ? [configuration] : await ofCluster(configuration, count, note)
  const nodes = await startTogether(configurations, note)
  if (count > 1) readyFile.write([nodes.bootstrapServers])
  return { ...nodes, stop: () => nodes.stop().then(() => readyFile.remove()) }
}

/**
 * Starts a node for each configuration. Resolves when all brokers serve, and all replicas are in
 * sync. If a node fails to start, the others are stopped, and its error is thrown. The
 * requests of `prepare`, which runs last, do not count as those of a client.
 */
export async function startTogether(
  configurations: readonly Configuration[],
  note: Note,
  prepare?: () => Promise<void>,
): Promise<Nodes> {
  const count = configurations.length
  const brokerCount = configurations.filter(({ config }) => hasRole(config, 'broker')).length
  const firstClient = new FirstClient()
  const shared = await instrumentsFor(configurations[0]!)
  const options = { mayFail: () => false, wrapApis: firstClient.around, brokerCount, shared }
  const starts = configurations.map((each) => start(each, options))
  const all = (await Promise.allSettled(starts)).flatMap((each) =>
    each.status === 'fulfilled' ? [each.value] : [],
  )
  const stop = async () => {
    await Promise.all(all.map((node) => node.stop(count === 1 ? 'in order' : 'alone')))
  }
  if (all.length < count) await stop().then(() => Promise.all(starts))
  const brokers = all.filter(({ broker }) => hasRole(broker.context.config, 'broker'))
  if (count > 1) await keptAlive(untilReady(brokers, note))
  await prepare?.()
  firstClient.hasCome = false
  shared?.chaosAndCheck?.begin({ hasAllNodes: true })
  const hasHadClient = async () =>
    firstClient.hasCome ||
    (await Promise.all(all.map((node) => node.haveServicesHadClient()))).includes(true)
  const shown = brokers.length > 0 ? brokers : all
  const bootstrapServers = shown.map(({ addresses }) => addresses[0] ?? '').join(',')
  return { first: shown[0]!, all, bootstrapServers, hasHadClient, stop }
}

async function untilReady(brokers: readonly Started[], note: Note): Promise<void> {
  const clock = new NodeClock()
  const nodes = brokers.map(({ broker }) => {
    return { id: broker.context.brokerId, state: 'running' as const, broker }
  })
  const view = new ClusterView('cluster', nodes, clock)
  const found = await poll(clock, READY_MS, () => obstacleIn(view))
  if (found instanceof NotYet) note(`warning: the program starts although ${found.complaint()}`)
}

/** Returns what a client could still notice of the cluster's start, if anything. */
function obstacleIn(view: ClusterView): NotYet | undefined {
  for (const { brokerId, metadata } of view.running) {
    const { brokers, topicsByName } = metadata.current
    const absent = view.nodes.find(({ id }) => brokers.get(id)?.fenced !== false)
    if (absent !== undefined) return new NotYet(`node ${brokerId} does not list node ${absent.id}`)
    for (const topic of topicsByName.values()) {
      for (const [index, { replicas, inSyncReplicas }] of topic.partitions.entries()) {
        if (inSyncReplicas.length < replicas.length) {
          return new NotYet(`${topic.name}-${index} has replicas that are not in sync`)
        }
        const leader = view.leader(topic, index)
        if (leader instanceof NotYet) return leader
      }
    }
  }
  return undefined
}

async function ofCluster(configuration: Configuration, count: number, note: Note) {
  const { options, config, withMembership } = configuration
  const host = options.host ?? '127.0.0.1'
  const ports = await portsOf(host, options.port ?? 0, count, note)
  const plan = {
    clusterId: randomUuid(new NodeRandom()),
    nodes: clusterNodes(host, ports, []),
    hasLogins: (await usersIn(configuration.initFile)).length > 0,
  }
  return plan.nodes.map((node): Configuration => {
    const set = [...options.set, ...portsOfNode(config, node.id)]
    if (node.id > 0) set.push(COLD_REGISTRY)
    // The plan has the address, which --host and --port could not move among several listeners.
    const own = { ...options, set, readyFile: undefined, host: undefined, port: undefined }
    return {
      ...configuration,
      options: own,
      config: withMembership(clusterSettings(plan, node), own),
    }
  })
}

/** The program is told only of the first node's registry, so the others need not warm up. */
const COLD_REGISTRY = 'ottla.schema.registry.warm.up=false'

/**
 * Returns the ports for `clusterNodes`. Those for clients count up from `first`, unless that is 0.
 * Only the first of them has to be free.
 */
async function portsOf(host: string, first: number, count: number, note: Note): Promise<number[]> {
  const network = new NodeNetwork({ logger: quietLogger })
  if (first === 0) return reservedPorts(network, host, count * 2)
  const isWanted = (port: number) => port >= first && port < first + count
  const spare = (await reservedPorts(network, host, count * 3)).filter((port) => !isWanted(port))
  const ports = [first]
  for (let id = 1; id < count; id++) {
    const port = await requireFreePorts(network, host, [first + id]).then(
      () => first + id,
      (error: unknown) => {
        if (!(error instanceof NetworkError)) throw error
        note(`warning: node ${id} listens on ${spare.at(-1)}: ${errorText(error)}`)
        return spare.pop() ?? 0
      },
    )
    ports.push(port)
  }
  return [...ports, ...spare.slice(0, count)]
}
