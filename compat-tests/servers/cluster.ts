import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { BrokerProcess } from './broker-process.ts'
import { kafkaProcess, propertiesText } from './kafka-process.ts'
import { ottlaMain } from './ottla.ts'
import { freePort } from './readiness.ts'
import { type Settings, target, testSettings } from './server.ts'

const CLUSTER_ID = 'T3R0bGFDb21wYXRDbHVzdA'
const HOST = '127.0.0.1'
const SESSIONS = { 'broker.session.timeout.ms': '3000', 'broker.heartbeat.interval.ms': '500' }

export interface ClusterNode {
  readonly id: number
  readonly process: BrokerProcess
  /**
   * `host:port` of the TLS listener, which exists only if the settings contain
   * `ssl.keystore.location`, or give its name SSL a protocol with SASL.
   */
  readonly tlsAddress: string
}

export interface ClusterOptions {
  readonly kind?: 'ottla' | 'kafka'
  readonly nodes?: number
  /** The program of another build of Ottla. */
  readonly main?: string
  /** Without this, Kafka and Ottla get the same sessions of 3 s. */
  readonly hasDefaultSessions?: boolean
  /** Settings that differ between nodes, such as the port of a service. */
  readonly settingsOf?: (id: number) => Settings
  /** Called with each node's new data directory before the node starts. */
  readonly prepare?: (dataDirectory: string) => void
  /**
   * Starts a proxy for a port of a node, and returns the port of the proxy. Nodes then reach each
   * other only through proxies, and clients reach them directly.
   */
  readonly proxy?: (id: number, port: number) => Promise<number>
}

/** Several nodes of the broker named by `KAFKA`, with the same `server.properties`. */
export class ServerCluster {
  readonly nodes: readonly ClusterNode[]
  /** Addresses of all brokers, for clients. */
  readonly address: string
  /** Removed by `dispose`. */
  readonly folder: string

  constructor(nodes: readonly ClusterNode[], folder: string) {
    this.nodes = nodes
    this.folder = folder
    this.address = nodes.map(({ process }) => process.address).join(',')
  }

  async dispose(): Promise<void> {
    await Promise.all(this.nodes.map(({ process }) => process.dispose()))
    rmSync(this.folder, { recursive: true, force: true })
  }
}

export async function startCluster(
  settings: Settings = {},
  {
    kind = target() === 'real' ? 'kafka' : 'ottla',
    nodes: count = 3,
    main = ottlaMain,
    hasDefaultSessions = false,
    settingsOf,
    prepare,
    proxy,
  }: ClusterOptions = {},
): Promise<ServerCluster> {
  const ids = Array.from({ length: count }, (_, index) => index + 1)
  const folder = mkdtempSync(join(tmpdir(), 'cluster-compat-'))
  const places = await Promise.all(ids.map((id) => placeOf(id, proxy)))
  const copies = String(Math.min(count, 3))
  const isMapped = /\bSSL:SASL_/.test(settings['listener.security.protocol.map'] ?? '')
  const tls = 'ssl.keystore.location' in settings || isMapped
  const voters = places.map(({ id, voterPort }) => `${id}@${HOST}:${voterPort}`)
  const nodes = places.map(({ id, port, tlsPort, forNodes }): ClusterNode => {
    const home = join(folder, `node-${id}`)
    const dataDirectory = join(home, 'data')
    mkdirSync(dataDirectory, { recursive: true })
    prepare?.(dataDirectory)
    const tlsAddress = `${HOST}:${tlsPort}`
    const forClients = `PLAINTEXT://${HOST}:${port}${tls ? `,SSL://${tlsAddress}` : ''}`
    const properties = {
      'process.roles': 'broker,controller',
      'node.id': String(id),
      'controller.quorum.voters': voters.join(','),
      'controller.listener.names': 'CONTROLLER',
      'inter.broker.listener.name': proxy === undefined ? 'PLAINTEXT' : 'INTERNAL',
      listeners: [forClients, ...forNodes.bound].join(','),
      'advertised.listeners': [forClients, ...forNodes.advertised].join(','),
      'listener.security.protocol.map':
        'PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,INTERNAL:PLAINTEXT,SSL:SSL',
      'log.dirs': dataDirectory,
      'default.replication.factor': copies,
      'min.insync.replicas': count > 1 ? '2' : '1',
      ...(hasDefaultSessions ? {} : SESSIONS),
      'broker.rack': `rack-${id}`,
      ...testSettings,
      'offsets.topic.replication.factor': copies,
      'transaction.state.log.num.partitions': '4',
      'transaction.state.log.replication.factor': copies,
      'transaction.state.log.min.isr': count > 1 ? '2' : '1',
      ...settings,
      ...settingsOf?.(id),
    }
    return {
      id,
      process: processOf(kind, properties, port, home, { heap: count > 1 ? '512M' : '1G', main }),
      tlsAddress,
    }
  })
  const cluster = new ServerCluster(nodes, folder)
  try {
    await Promise.all(nodes.map(({ process }) => process.start()))
    return cluster
  } catch (error) {
    await cluster.dispose()
    throw error
  }
}

/** Chooses the ports of a node, and its listeners for other nodes. */
async function placeOf(id: number, proxy: ClusterOptions['proxy']) {
  const [port, controllerPort, tlsPort] = [await freePort(), await freePort(), await freePort()]
  const bound = [`CONTROLLER://${HOST}:${controllerPort}`]
  const advertised: string[] = []
  const voterPort = (await proxy?.(id, controllerPort)) ?? controllerPort
  if (proxy !== undefined) {
    const internalPort = await freePort()
    bound.push(`INTERNAL://${HOST}:${internalPort}`)
    advertised.push(`CONTROLLER://${HOST}:${voterPort}`)
    advertised.push(`INTERNAL://${HOST}:${await proxy(id, internalPort)}`)
  }
  return { id, port, tlsPort, voterPort, forNodes: { bound, advertised } }
}

function processOf(
  kind: 'ottla' | 'kafka',
  properties: Settings & { readonly 'log.dirs': string },
  port: number,
  folder: string,
  { heap, main }: { heap: string; main: string },
): BrokerProcess {
  if (kind === 'kafka') {
    return kafkaProcess({ properties, port, folder, clusterId: CLUSTER_ID, heap })
  }
  const configFile = join(folder, 'server.properties')
  writeFileSync(configFile, propertiesText({ ...properties, 'ottla.cluster.id': CLUSTER_ID }))
  return new BrokerProcess({
    kind: 'ottla',
    command: process.execPath,
    arguments: [main, 'serve', '--config', configFile],
    port,
    folder,
    dataDirectory: properties['log.dirs'],
  })
}
