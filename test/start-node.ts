import { onTestFinished } from 'vitest'
import { Broker } from '../src/broker/broker.ts'
import { BrokerConfig, type BrokerKey } from '../src/config/broker-config.ts'
import type { Env } from '../src/env/env.ts'
import { reservedPorts } from '../src/env/free-ports.ts'
import { MemoryDisk } from '../src/env/memory/memory-disk.ts'
import { NodeClock } from '../src/env/node/clock.ts'
import { NodeNetwork } from '../src/env/node/net/network.ts'
import { NodeRandom } from '../src/env/node/random.ts'
import { openObjectStore } from '../src/env/node/stores/open-store.ts'
import { PauseAwareClock } from '../src/env/pause-aware-clock.ts'
import { quietLogger } from '../src/env/quiet-logger.ts'
import { startMirroring } from '../src/launch/mirroring.ts'
import { startSchemaValidator } from '../src/launch/schema-validation.ts'
import { HOST } from './host.ts'
import { noHttp } from './no-http.ts'

export const CLUSTER_ID = 'nodes-of-a-test'
const network = new NodeNetwork({ logger: quietLogger })

/** Returns a free port of the host, which later calls do not return again. */
export async function freePort(host = HOST): Promise<number> {
  const [port = 0] = await reservedPorts(network, host, 1)
  return port
}

/**
 * Starts a node of a cluster in this process, in memory by default. It is stopped at the end of the
 * test.
 */
export async function startNode(
  settings: Partial<Record<BrokerKey, string>>,
  env: Partial<Env> = {},
): Promise<Broker> {
  const { clock = new PauseAwareClock(new NodeClock()) } = env
  const broker = await Broker.start({
    openObjectStore,
    startMirroring,
    startSchemaValidator,
    clusterClock: clock,
    env: {
      clock,
      random: new NodeRandom(),
      disk: new MemoryDisk(),
      http: noHttp,
      network,
      logger: quietLogger,
      ...env,
    },
    config: BrokerConfig.of({
      'ottla.cluster.id': CLUSTER_ID,
      'ottla.storage': 'memory',
      'controller.listener.names': 'CONTROLLER',
      'inter.broker.listener.name': 'PLAINTEXT',
      ...settings,
    }),
    dataDirs: ['/data'],
  })
  onTestFinished(() => broker.stop('alone'))
  return broker
}
