import { join } from 'node:path'
import { randomUuid } from '#protocol'
import { hostPort } from '../base/host-port.ts'
import { readMetaProperties } from '../broker/log/directories/meta-properties.ts'
import { BrokerConfig } from '../config/broker-config.ts'
import { type ClusterPlan, clusterNodes, clusterSettings } from '../config/cluster-nodes.ts'
import type { Setting } from '../config/config-error.ts'
import { commandLineSetting } from '../config/settings.ts'
import type { Logger } from '../env/env.ts'
import { reservedPorts } from '../env/free-ports.ts'
import { MemoryDisk } from '../env/memory/memory-disk.ts'
import { NodeClock } from '../env/node/clock.ts'
import { NodeDisk } from '../env/node/disk.ts'
import { NodeNetwork } from '../env/node/network.ts'
import { NodeRandom } from '../env/node/random.ts'
import { warn } from '../env/node/warning.ts'
import { PauseAwareClock } from '../env/pause-aware-clock.ts'
import { otherSizeIn } from '../launch/cluster-size.ts'
import { serviceSettings, settingOfNode } from '../launch/service-settings.ts'
import { COUNT, listOf, objectOf, TEXT } from './checked-options.ts'
import { type ClientListener, clientListener } from './client-listener.ts'
import { RunningCluster } from './cluster/running-cluster.ts'
import { RunningNode } from './cluster/running-node.ts'
import type { StartCluster, StartClusterOptions } from './contract.ts'
import { withInit } from './init-option.ts'
import { Instruments } from './instruments.ts'
import { loggerOf } from './logger.ts'
import { servicesIn } from './service-options.ts'
import { checkedArguments } from './signatures.ts'
import { START_OPTIONS, testDefaults } from './start-options.ts'

const SOURCE = 'startCluster'
const LOOPBACK = '127.0.0.1'
const MEMORY_DIRECTORY = '/memory'

const OPTIONS = objectOf<StartClusterOptions>({
  brokers: COUNT,
  racks: listOf('strings', TEXT),
  replicationFactor: COUNT,
  ...START_OPTIONS,
})

/** Short timeouts, so that the cluster notices quickly when a node fails. */
const CLUSTER_DEFAULTS: Readonly<Record<string, string>> = {
  'offsets.topic.num.partitions': '3',
  'transaction.state.log.num.partitions': '3',
  'broker.heartbeat.interval.ms': '200',
  'broker.session.timeout.ms': '1500',
  'controller.quorum.election.timeout.ms': '300',
  'controller.quorum.election.backoff.max.ms': '50',
  'controller.quorum.fetch.timeout.ms': '800',
}

/** Starts a cluster in this process. When the promise resolves, all nodes are in service. */
export const startCluster: StartCluster = async (...given) => {
  const [own = {}] = checkedArguments(SOURCE, { options: OPTIONS }, given)
  const [options, init] = await withInit(own)
  const { brokers: count = 3, host = LOOPBACK, storage = 'memory' } = options
  if (count < 1) throw new RangeError('a cluster needs at least 1 node')
  const defaults = defaultsOf(options, count)
  const logger = loggerOf(options)
  checkSize(options, count, logger)
  const services = servicesIn(options)
  const listener = await clientListener(options, host, SOURCE)
  const network = new NodeNetwork({ logger })
  // With TLS or users, clients get a listener of their own. The listeners between nodes ask for no
  // login, so they stay on loopback.
  const isSecured = listener.protocol !== 'PLAINTEXT'
  const nodeHost = isSecured ? LOOPBACK : host
  const nodePorts = await reservedPorts(network, nodeHost, count * 2)
  const securedPorts = await reservedPorts(network, host, isSecured ? count : 0)
  // The services' ports are chosen here, so that they stay the same when a node restarts.
  const servicePorts = await reservedPorts(network, host, count * services.length)
  const plan: ClusterPlan = {
    clusterId: keptClusterId(options) ?? randomUuid(new NodeRandom()),
    nodes: clusterNodes(nodeHost, nodePorts, options.racks ?? []),
  }
  const machineClock = new PauseAwareClock(new NodeClock())
  const instruments = new Instruments(machineClock, { ...options, sparesNodes: true })
  const configs: (() => BrokerConfig)[] = []
  const nodes: RunningNode[] = plan.nodes.map((node) => {
    const address = hostPort(host, securedPorts[node.id] ?? node.port)
    const ofCluster = clusterSettings(plan, node)
    const settings = isSecured ? withListener(ofCluster, listener, address) : ofCluster
    const enabling = serviceSettings(services, () => servicePorts.pop() ?? 0, SOURCE)
    const properties = Object.entries(options.properties ?? {}).map(([key, value]) =>
      settingOfNode(commandLineSetting(`${key}=${value}`, SOURCE), node.id),
    )
    const config = () => new BrokerConfig([...settings, ...enabling], defaults, properties)
    configs.push(config)
    return new RunningNode({
      id: node.id,
      bootstrapServers: address,
      config,
      disk: storage === 'memory' ? new MemoryDisk() : new NodeDisk(),
      dataDir: storage === 'memory' ? MEMORY_DIRECTORY : directoryOf(storage.dir, node.id),
      logger: logger.child({ node: node.id }),
      instruments,
      mayFail: (id) => nodes[id]?.state !== 'running',
    })
  })
  await instruments.configure(configs[0]!())
  const declared = { ...options, init }
  const cluster = new RunningCluster(plan.clusterId, nodes, instruments, listener.access, declared)
  try {
    await cluster.start(declared)
    await cluster.createGroups(options.groups ?? [])
    instruments.chaosAndCheck?.begin({ hasAllNodes: true })
    return cluster
  } catch (error) {
    await cluster.close()
    throw error
  }
}

function withListener(settings: readonly Setting[], added: ClientListener, address: string) {
  const extended = (setting: Setting) =>
    setting.key === 'listeners'
      ? { ...setting, value: `${added.protocol}://${address},${setting.value}` }
      : setting
  return [...settings.map(extended), ...added.settings]
}

function defaultsOf(options: StartClusterOptions, count: number): Setting[] {
  const { replicationFactor: replicas } = options
  const defaults = { ...testDefaults(options), ...CLUSTER_DEFAULTS }
  if (replicas !== undefined) {
    if (replicas < 1 || replicas > count) {
      throw new RangeError(`${SOURCE}: replicationFactor must be from 1 to the ${count} nodes`)
    }
    defaults['default.replication.factor'] = String(replicas)
    // One replica in sync is enough, so that a topic with two stays writable when one fails.
    if (replicas < 3) defaults['min.insync.replicas'] = '1'
  }
  return Object.entries(defaults).map(([key, value]) => ({ key, value, source: SOURCE }))
}

/**
 * Returns the cluster id in an existing directory, since a broker refuses another's data. Warns if
 * the directory has only the data of `ottla cluster`, which lies one folder deeper.
 */
function keptClusterId({ storage = 'memory' }: StartClusterOptions): string | undefined {
  if (storage === 'memory') return undefined
  const idIn = (folder: string) => readMetaProperties(new NodeDisk(), folder)?.clusterId
  const first = directoryOf(storage.dir, 0)
  const clusterId = idIn(first)
  if (clusterId !== undefined || idIn(join(first, 'data')) === undefined) return clusterId
  const reason = `${storage.dir} has nodes of ottla cluster, whose records this cluster does not have`
  warn(`${SOURCE}: ${reason}; start them with that command, or use another storage.dir`)
  return undefined
}

/** Throws if too few nodes of the cluster in an existing directory would start. */
function checkSize({ storage = 'memory' }: StartClusterOptions, count: number, logger: Logger) {
  if (storage === 'memory') return
  const other = otherSizeIn(
    new NodeDisk(),
    storage.dir,
    (id) => directoryOf(storage.dir, id),
    count,
  )
  if (other === undefined) return
  const text = `${other.text}; use brokers: ${other.nodeCount}, or another storage.dir`
  if (other.lacksQuorum) throw new RangeError(`${SOURCE}: ${text}`)
  logger.warn({}, text)
}

function directoryOf(directory: string, nodeId: number): string {
  return join(directory, `node-${nodeId}`)
}
