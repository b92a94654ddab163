import { pino } from 'pino'
import { Broker } from '../src/broker/broker.ts'
import type { BrokerOptions } from '../src/broker/options.ts'
import { BrokerConfig } from '../src/config/broker-config.ts'
import type { Clock, Disk, Logger } from '../src/env/env.ts'
import { MemoryDisk } from '../src/env/memory/memory-disk.ts'
import { NodeClock } from '../src/env/node/clock.ts'
import { readConfigFile, readConfigFileAsync } from '../src/env/node/disk/config-file.ts'
import { nodeHttp } from '../src/env/node/http/http.ts'
import { NodeNetwork } from '../src/env/node/net/network.ts'
import { NodeRandom } from '../src/env/node/random.ts'
import { openObjectStore } from '../src/env/node/stores/open-store.ts'
import { startMirroring } from '../src/launch/mirroring.ts'
import { startSchemaValidator } from '../src/launch/schema-validation.ts'
import { noHttp } from './no-http.ts'

export interface TestBroker {
  readonly host: string
  /** Port of the first listener. */
  readonly port: number
  readonly ports: readonly number[]
  readonly context: Broker['context']
  close(): Promise<void>
}

/**
 * Starts a broker in this process, in memory, on a free port of 127.0.0.1. `overrides` are broker
 * settings as text.
 */
export async function startTestBroker(
  overrides: Readonly<Record<string, string>> = {},
  logger: Logger = pino({ level: process.env['OTTLA_TEST_LOG'] ?? 'silent' }),
  clock: Clock = new NodeClock(),
  disk: Disk = new MemoryDisk(),
  machine: Pick<BrokerOptions, 'startChecker' | 'cores'> = {},
): Promise<TestBroker> {
  const settings = { listeners: 'PLAINTEXT://127.0.0.1:0', 'ottla.storage': 'memory', ...overrides }
  const config = new BrokerConfig(
    Object.entries(settings).map(([key, value]) => ({ key, value, source: 'test' })),
  )
  const broker = await Broker.start({
    openObjectStore,
    startMirroring,
    startSchemaValidator,
    env: {
      clock,
      random: new NodeRandom(),
      disk,
      http: { ...noHttp, client: nodeHttp.client },
      network: new NodeNetwork({ logger }),
      logger,
    },
    config,
    dataDirs: overrides['log.dirs']?.split(',') ?? ['/data'],
    readFile: readConfigFile,
    readFileAsync: readConfigFileAsync,
    ...machine,
  })
  const [listener] = broker.listeners
  if (listener === undefined) throw new Error('the broker has no listener')
  return {
    host: '127.0.0.1',
    port: listener.port,
    ports: broker.listeners.map(({ port }) => port),
    context: broker.context,
    close: () => broker.stop(),
  }
}
