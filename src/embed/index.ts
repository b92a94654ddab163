import { watchForStarvation } from '../env/node/process/starvation.ts'
import { OPEN_ADMIN_PORT } from './admin/open-admin-port.ts'
import type {
  ConnectBrokerOptions,
  FaultWait,
  GroupOffsets,
  IdleWait,
  RemoteBroker,
  RemoteParts,
  StartBroker,
  StartBrokerOptions,
  StartCluster,
  StartClusterOptions,
  TestIsolation,
} from './contract/contract.ts'
import { BYTES, COUNT, listOf, objectOf, required, TEXT } from './options/checked-options.ts'
import { NEW_BROKER_OPTIONS } from './options/new-broker.ts'
import { checkedArguments } from './options/signatures.ts'
import { START_OPTIONS } from './options/start-options.ts'
import { RunningBroker } from './running/running-broker.ts'
import { RunningCluster } from './running/running-cluster.ts'
import type { KafkaParts } from './running/running-kafka.ts'
import { startParts } from './running/start-kafka.ts'

export * from './contract/contract.ts'

const OF_BROKER = objectOf<StartBrokerOptions>({ snapshot: BYTES, ...START_OPTIONS })
const OF_CLUSTER = objectOf<StartClusterOptions>({
  brokers: COUNT,
  racks: listOf('strings', TEXT),
  replicationFactor: COUNT,
  ...START_OPTIONS,
})
const OF_CONNECTION = objectOf<ConnectBrokerOptions>({
  adminUrl: TEXT,
  ca: TEXT,
  user: objectOf({ username: required(TEXT), password: required(TEXT) }),
  newBroker: objectOf(NEW_BROKER_OPTIONS),
})

/**
 * Starts a broker in this process. When the promise resolves, clients can produce and consume.
 *
 * ```js
 * const broker = await startBroker({
 *   topics: ['invoices', { name: 'orders', partitions: 3 }],
 *   properties: { 'auto.create.topics.enable': false },
 *   storage: { dir: './kafka-data' },
 *   logger: 'warn',
 * })
 * console.log(broker.bootstrapServers)
 * await broker.close()
 * ```
 */
export const startBroker: StartBroker = async (...given) => {
  const [options = {}] = checkedArguments('startBroker', { options: OF_BROKER }, given)
  return startHere(RunningBroker, options)
}

/**
 * Starts a cluster in this process. When the promise resolves, all nodes are in service.
 *
 * ```js
 * const cluster = await startCluster({ brokers: 3, topics: ['orders'] })
 * const leader = await cluster.leaderOf('orders')
 * await leader.kill()
 * console.log('the new leader is', (await cluster.leaderOf('orders')).id)
 * await cluster.close()
 * ```
 */
export const startCluster: StartCluster = async (...given) => {
  const [options = {}] = checkedArguments('startCluster', { options: OF_CLUSTER }, given)
  return startHere(RunningCluster, { ...options, brokers: options.brokers ?? 3 })
}

/**
 * Connects to the admin port of a broker in another process, and resolves to its controls.
 *
 * ```js
 * // Run it with: ottla run --admin-port 0 -- node example.mjs
 * const broker = await connectBroker()
 * await broker.produce('orders', ['tea'])
 * ```
 */
export const connectBroker: (
  options?: ConnectBrokerOptions,
) => Promise<RemoteBroker & TestIsolation & IdleWait & FaultWait & GroupOffsets & RemoteParts> =
  async (...given) => {
    const [options = {}] = checkedArguments('connectBroker', { options: OF_CONNECTION }, given)
    return (await import('./remote/connect-broker.ts')).connectTo(options)
  }

/** Starts nodes in the thread of a test, which may starve them. */
async function startHere<Kafka extends RunningBroker | RunningCluster>(
  Running: new (parts: KafkaParts) => Kafka,
  options: StartBrokerOptions & StartClusterOptions,
): Promise<Kafka> {
  const parts = await startParts(options)
  const kafka = new Running(parts)
  const hasFiles = typeof options.storage === 'object'
  kafka.on('closed', watchForStarvation(parts.instruments.machineClock, hasFiles))
  const value = async () => (await import('./admin/admin-port.ts')).openAdminPort(kafka, parts)
  return Object.defineProperty(kafka, OPEN_ADMIN_PORT, { value })
}
