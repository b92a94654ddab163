import { BYTES, COUNT, listOf, objectOf, TEXT } from './checked-options.ts'
import { RunningCluster } from './cluster/running-cluster.ts'
import type {
  StartBroker,
  StartBrokerOptions,
  StartCluster,
  StartClusterOptions,
} from './contract.ts'
import { RunningBroker } from './running-broker.ts'
import { checkedArguments } from './signatures.ts'
import { startParts } from './start-kafka.ts'
import { START_OPTIONS } from './start-options.ts'

export * from './contract.ts'

const OF_BROKER = objectOf<StartBrokerOptions>({ snapshot: BYTES, ...START_OPTIONS })
const OF_CLUSTER = objectOf<StartClusterOptions>({
  brokers: COUNT,
  racks: listOf('strings', TEXT),
  replicationFactor: COUNT,
  ...START_OPTIONS,
})

/** Starts a broker in this process. When the promise resolves, clients can produce and consume. */
export const startBroker: StartBroker = async (...given) => {
  const [options = {}] = checkedArguments('startBroker', { options: OF_BROKER }, given)
  return new RunningBroker(await startParts(options))
}

/** Starts a cluster in this process. When the promise resolves, all nodes are in service. */
export const startCluster: StartCluster = async (...given) => {
  const [options = {}] = checkedArguments('startCluster', { options: OF_CLUSTER }, given)
  return new RunningCluster(await startParts({ ...options, brokers: options.brokers ?? 3 }))
}
