import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { dirname, join } from 'node:path'
import type { StartBroker } from '../../src/embed/contract/contract.ts'
import { reservedPorts } from '../../src/env/free-ports.ts'
import { NodeNetwork } from '../../src/env/node/net/network.ts'
import { quietLogger } from '../../src/env/quiet-logger.ts'
import { HOST } from '../host.ts'
import { OttlaProcess } from '../unit/cli/process.ts'

/** Brokers of some build that run on the data in a folder. */
export interface Deployment {
  /** Runs a command of that build against them. */
  ottla(...argv: string[]): OttlaProcess
  /** Whoever connects here may do everything. */
  readonly brokers: string[]
  /** Needs a login with SCRAM. */
  readonly saslBrokers: string[]
  readonly registryUrl: string
  /** Ends them in the way that this kind of data is about, and leaves the data in the folder. */
  end(): Promise<void>
}

/** `main` is the dist/main.js of a build. */
export type Deploy = (main: string, folder: string) => Promise<Deployment>

export const SETTINGS = {
  'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'super.users': 'User:ANONYMOUS',
  'sasl.enabled.mechanisms': 'SCRAM-SHA-512',
  'ottla.schema.registry.listener': 'PLAINTEXT',
  'group.initial.rebalance.delay.ms': '0',
  'offsets.topic.num.partitions': '1',
  'transaction.state.log.num.partitions': '1',
  'share.coordinator.state.topic.num.partitions': '1',
  'metadata.log.max.record.bytes.between.snapshots': '2000',
  'log.cleaner.backoff.ms': '100',
  // So that a batch that cannot be read gets into the data.
  'ottla.compression.validation.enable': 'false',
  // The data is read years after it was written.
  'log.retention.ms': '-1',
  'offsets.retention.minutes': '2147483647',
}

const portsFor = (count: number) =>
  reservedPorts(new NodeNetwork({ logger: quietLogger }), HOST, count)

const listenersAt = (plain: number, sasl: number) =>
  `PLAINTEXT://${HOST}:${plain},SASL_PLAINTEXT://${HOST}:${sasl}`

function clientsOf(main: string, folder: string, plain: number[], sasl: number[]) {
  const brokers = plain.map((port) => `${HOST}:${port}`)
  const variables = { KAFKA_BROKERS: brokers.join(',') }
  return {
    brokers,
    saslBrokers: sasl.map((port) => `${HOST}:${port}`),
    ottla: (...argv: string[]) => new OttlaProcess(argv, folder, variables, main),
  }
}

export function nodes(count: number, signal: NodeJS.Signals): Deploy {
  return async (main, folder) => {
    const [registryPort, ...ports] = await portsFor(1 + 3 * count)
    const [plain, sasl, quorum] = [ports.splice(0, count), ports.splice(0, count), ports]
    const clients = clientsOf(main, folder, plain, sasl)
    const processes = plain.map((port, id) => {
      const listeners = listenersAt(port, sasl[id]!)
      const ofCluster = {
        'ottla.cluster.id': 'cluster-of-a-release',
        'node.id': id,
        'controller.listener.names': 'CONTROLLER',
        'listener.security.protocol.map': 'CONTROLLER:PLAINTEXT',
        'controller.quorum.voters': quorum.map((at, voter) => `${voter}@${HOST}:${at}`).join(','),
        'default.replication.factor': count,
        listeners: `${listeners},CONTROLLER://${HOST}:${quorum[id]}`,
      }
      const settings = Object.entries({
        ...SETTINGS,
        ...(count === 1 ? { listeners } : ofCluster),
        ...(id === 0 ? { 'ottla.schema.registry.port': registryPort } : {}),
      }).map(([key, value]) => `--set=${key}=${value}`)
      return clients.ottla('serve', '--data-dir', `node-${id}`, ...settings)
    })
    const end = async (how = signal) => {
      for (const node of processes) node.process.kill(how)
      await Promise.all(processes.map((node) => node.end()))
    }
    await Promise.all(processes.map((node) => node.ready())).catch(async (error: unknown) => {
      await end('SIGKILL')
      throw error
    })
    return { ...clients, registryUrl: `http://${HOST}:${registryPort}`, end }
  }
}

export function libraryOf(main: string): { startBroker: StartBroker } {
  return createRequire(main)(join(dirname(main), 'index.js'))
}

const embedded: Deploy = async (main, folder) => {
  const { startBroker } = libraryOf(main)
  const [plain = 0, sasl = 0] = await portsFor(2)
  const file = join(folder, 'snapshot')
  const broker = await startBroker({
    host: HOST,
    schemaRegistry: true,
    properties: { ...SETTINGS, listeners: listenersAt(plain, sasl) },
    ...(existsSync(file) ? { snapshot: readFileSync(file) } : {}),
  })
  return {
    ...clientsOf(main, folder, [plain], [sasl]),
    registryUrl: broker.schemaRegistryUrl!,
    async end() {
      writeFileSync(file, broker.snapshot())
      await broker.close()
    },
  }
}

/** By the name of their archive. */
export const DEPLOYMENTS: Readonly<Record<string, Deploy>> = {
  'one-node-killed': nodes(1, 'SIGKILL'),
  'three-nodes': nodes(3, 'SIGTERM'),
  'embed-snapshot': embedded,
}
