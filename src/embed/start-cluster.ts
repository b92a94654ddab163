import { join } from 'node:path'
import { randomUuid } from '#protocol'
import { hostPort } from '../base/host-port.ts'
import { Broker } from '../broker/broker.ts'
import { readMetaProperties } from '../broker/log/meta-properties.ts'
import { BrokerConfig } from '../config/broker-config.ts'
import {
  type ClusterNode,
  type ClusterPlan,
  clusterNodes,
  clusterSettings,
} from '../config/cluster-nodes.ts'
import type { Setting } from '../config/config-error.ts'
import { commandLineSetting } from '../config/settings.ts'
import { ControllableNetwork } from '../env/controllable/network.ts'
import type { Disk, Logger } from '../env/env.ts'
import { freePorts } from '../env/free-ports.ts'
import { MemoryDisk } from '../env/memory/memory-disk.ts'
import { NodeClock } from '../env/node/clock.ts'
import { NodeDisk } from '../env/node/disk.ts'
import { nodeHttp } from '../env/node/http.ts'
import { keptAlive } from '../env/node/kept-alive.ts'
import { NodeNetwork } from '../env/node/network.ts'
import { NodeRandom } from '../env/node/random.ts'
import { PauseAwareClock } from '../env/pause-aware-clock.ts'
import type { RunningServices } from '../launch/service-host.ts'
import { serviceSettings, settingOfNode } from '../launch/service-settings.ts'
import { startServices } from '../launch/services.ts'
import type { ServiceUrls } from '../launch/table.ts'
import {
  COUNT,
  checkOptions,
  LOGGER,
  type OptionKinds,
  PROPERTIES,
  STORAGE,
  TEXT,
  TEXTS,
  TOPICS,
} from './checked-options.ts'
import type {
  EmbeddedCluster,
  EmbeddedNode,
  NewTopic,
  StartCluster,
  StartClusterOptions,
} from './contract.ts'
import { loggerOf } from './logger.ts'
import { limitMemory } from './memory-limit.ts'
import { addressesOf, SERVICE_OPTIONS, servicesIn } from './service-options.ts'
import { TEST_DEFAULTS } from './test-defaults.ts'
import { createTopics } from './topics.ts'

const SOURCE = 'startCluster'
const MEMORY_DIRECTORY = '/memory'

const OPTIONS: OptionKinds<StartClusterOptions> = {
  brokers: COUNT,
  host: TEXT,
  storage: STORAGE,
  racks: TEXTS,
  topics: TOPICS,
  properties: PROPERTIES,
  logger: LOGGER,
  ...SERVICE_OPTIONS,
}

/**
 * As for `startBroker`, and with short timeouts, so that the cluster notices quickly when a node
 * fails.
 */
const CLUSTER_DEFAULTS: Readonly<Record<string, string>> = {
  ...TEST_DEFAULTS,
  'offsets.topic.num.partitions': '3',
  'transaction.state.log.num.partitions': '3',
  'broker.heartbeat.interval.ms': '200',
  'broker.session.timeout.ms': '1500',
  'controller.quorum.election.timeout.ms': '300',
  'controller.quorum.fetch.timeout.ms': '800',
}

/** Starts a cluster in this process. When the promise resolves, all nodes are in service. */
export const startCluster: StartCluster = async (options = {}) => {
  checkOptions(SOURCE, options, OPTIONS)
  const { brokers: count = 3, host = '127.0.0.1' } = options
  if (!Number.isInteger(count) || count < 1) throw new RangeError('a cluster needs at least 1 node')
  const logger = loggerOf(options)
  const random = new NodeRandom()
  const services = servicesIn(options)
  const ports = await freePorts(new NodeNetwork({ logger }), host, count * (2 + services.length))
  // Chosen here, so that they stay the same when a node restarts.
  const servicePorts = ports.splice(count * 2)
  const plan: ClusterPlan = {
    clusterId: keptClusterId(options) ?? randomUuid(random),
    nodes: clusterNodes(host, ports, options.racks ?? []),
  }
  const nodes = plan.nodes.map((node) => {
    const enabling = serviceSettings(services, () => servicePorts.pop() ?? 0, SOURCE)
    return new InProcessNode([...clusterSettings(plan, node), ...enabling], node, options, logger)
  })
  const cluster = new InProcessCluster(plan.clusterId, nodes)
  try {
    await cluster.start()
    await cluster.createTopics(options.topics ?? [])
    return cluster
  } catch (error) {
    await cluster.close()
    throw error
  }
}

/**
 * Returns the cluster id in an existing directory, since a broker refuses data of another cluster.
 */
function keptClusterId({ storage = 'memory' }: StartClusterOptions): string | undefined {
  if (storage === 'memory') return undefined
  return readMetaProperties(new NodeDisk(), directoryOf(storage.dir, 0))?.clusterId
}

function directoryOf(directory: string, nodeId: number): string {
  return join(directory, `node-${nodeId}`)
}

class InProcessCluster implements EmbeddedCluster {
  readonly clusterId: string
  readonly brokers: string[]
  readonly bootstrapServers: string
  readonly nodes: readonly InProcessNode[]
  #closed: Promise<void> | undefined

  constructor(clusterId: string, nodes: readonly InProcessNode[]) {
    this.clusterId = clusterId
    this.nodes = nodes
    this.brokers = nodes.map(({ bootstrapServers }) => bootstrapServers)
    this.bootstrapServers = this.brokers.join(',')
  }

  async start(): Promise<void> {
    const starts = await Promise.allSettled(this.nodes.map((node) => node.start()))
    for (const start of starts) if (start.status === 'rejected') throw start.reason
    Object.assign(this, addressesOf(this.nodes[0]?.serviceUrls ?? {}))
  }

  async createTopics(topics: readonly NewTopic[]): Promise<void> {
    if (topics.length === 0) return
    const brokers = this.nodes.flatMap(({ broker }) => (broker === undefined ? [] : [broker]))
    const active = brokers.find(({ context }) => context.controller.isActive)
    if (active === undefined) throw new Error('the cluster has no active controller')
    await createTopics(active.context, topics)
    // Clients may ask any of the nodes.
    await active.context.controller.appliedEverywhere()
  }

  close(): Promise<void> {
    this.#closed ??= Promise.all(this.nodes.map((node) => node.stop())).then(() => undefined)
    return this.#closed
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }
}

class InProcessNode implements EmbeddedNode {
  readonly id: number
  readonly bootstrapServers: string
  readonly #network: ControllableNetwork
  readonly #disk: Disk
  readonly #config: () => BrokerConfig
  readonly #dataDir: string
  readonly #logger: Logger
  /** Serializes starts and stops. */
  #turn: Promise<void> = Promise.resolve()
  #broker: Broker | undefined
  #services: RunningServices | undefined

  constructor(
    settings: readonly Setting[],
    node: ClusterNode,
    { storage = 'memory', properties = {} }: StartClusterOptions,
    logger: Logger,
  ) {
    this.id = node.id
    this.bootstrapServers = hostPort(node.host, node.port)
    this.#logger = logger.child({ node: node.id })
    this.#network = new ControllableNetwork(new NodeNetwork({ logger: this.#logger }))
    this.#disk = storage === 'memory' ? new MemoryDisk() : new NodeDisk()
    this.#dataDir = storage === 'memory' ? MEMORY_DIRECTORY : directoryOf(storage.dir, node.id)
    const defaults = {
      ...CLUSTER_DEFAULTS,
      'ottla.storage': storage === 'memory' ? 'memory' : 'disk',
    }
    const given = Object.entries(properties).map(([key, value]) =>
      settingOfNode(commandLineSetting(`${key}=${value}`, SOURCE), node.id),
    )
    this.#config = () =>
      new BrokerConfig(
        settings,
        Object.entries(defaults).map(([key, value]) => ({ key, value, source: SOURCE })),
        given,
      )
  }

  get broker(): Broker | undefined {
    return this.#broker
  }

  get serviceUrls(): ServiceUrls {
    return this.#services?.urls ?? {}
  }

  get state(): EmbeddedNode['state'] {
    if (this.#broker === undefined) return 'stopped'
    return this.#network.isCut ? 'isolated' : 'running'
  }

  start(): Promise<void> {
    return this.#inTurn(async () => {
      if (this.#broker !== undefined) return
      this.#network.heal()
      const config = this.#config()
      limitMemory(this.#disk, config)
      const env = {
        clock: new PauseAwareClock(new NodeClock()),
        random: new NodeRandom(),
        disk: this.#disk,
        network: this.#network,
        http: nodeHttp,
        logger: this.#logger,
      }
      const broker = await keptAlive(Broker.start({ env, config, dataDirs: [this.#dataDir] }))
      try {
        this.#services = await startServices({ env, config, broker: () => broker })
      } catch (error) {
        await broker.stop()
        throw error
      }
      Object.assign(this, addressesOf(this.serviceUrls))
      this.#broker = broker
    })
  }

  stop(): Promise<void> {
    return this.#end('in order')
  }

  kill(): Promise<void> {
    this.#network.cut()
    return this.#end('alone')
  }

  isolate(): void {
    this.#network.cut()
  }

  heal(): void {
    this.#network.heal()
  }

  #end(how: 'in order' | 'alone'): Promise<void> {
    return this.#inTurn(async () => {
      const broker = this.#broker
      this.#broker = undefined
      await this.#services?.close()
      await broker?.stop(how)
    })
  }

  #inTurn(run: () => Promise<void>): Promise<void> {
    const done = this.#turn.then(run)
    // The caller receives a failure; the next operation runs regardless.
    this.#turn = Promise.allSettled([done]).then(() => undefined)
    return done
  }
}
