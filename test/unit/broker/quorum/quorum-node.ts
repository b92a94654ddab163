import type { MetadataRecord } from '#protocol'
import { controllerApis } from '../../../../src/broker/api/table.ts'
import { MetadataStore } from '../../../../src/broker/metadata/metadata-store.ts'
import { Peers } from '../../../../src/broker/peer/peers.ts'
import { QuorumAdministration } from '../../../../src/broker/quorum/quorum-administration.ts'
import { RaftDriver } from '../../../../src/broker/quorum/raft-driver.ts'
import { type NodeEndpoint, VoterSet } from '../../../../src/broker/quorum/voter-set.ts'
import { Server } from '../../../../src/broker/server/server.ts'
import { BrokerConfig, type BrokerKey } from '../../../../src/config/broker-config.ts'
import type { Env } from '../../../../src/env/env.ts'
import { refusingContext } from './refusing-context.ts'

export const CLUSTER = 'hEJPdJv4TGKzEwfe9YnAJA'

export interface QuorumNodeOptions {
  readonly id: number
  readonly env: Env
  /** Host of all nodes, 127.0.0.1 by default. */
  readonly host?: string
  /** 0 for any free port. */
  readonly port: number
  readonly settings?: Partial<Record<BrokerKey, string>>
  readonly clusterId?: string
  /** Ids and ports of the first voters. Called when all listeners are open. */
  readonly voters: () => ReadonlyMap<number, number>
  readonly disk?: string
  readonly isController?: boolean
}

/** The quorum's part of a node: listener, metadata log and metadata, with real or simulated I/O. */
export class QuorumNode {
  readonly id: number
  readonly store: MetadataStore
  readonly metadataLog: RaftDriver
  readonly failures: Error[] = []
  readonly #server: Server
  readonly #peers: Peers
  port: number

  constructor(options: QuorumNodeOptions) {
    const { id, env, port, host = '127.0.0.1', clusterId = CLUSTER } = options
    const endpointAt = (at: number): NodeEndpoint => ({ name: 'CONTROLLER', host, port: at })
    const { clock, network, logger } = env
    const config = BrokerConfig.of({
      'controller.quorum.election.timeout.ms': '300',
      'controller.quorum.fetch.timeout.ms': '600',
      'controller.quorum.election.backoff.max.ms': '100',
      'node.id': String(id),
      ...options.settings,
    })
    this.id = id
    this.port = port
    this.store = new MetadataStore(clusterId)
    this.#peers = new Peers({ clock, network, logger, config, clusterId, nodeId: id })
    this.metadataLog = new RaftDriver({
      env,
      config,
      directory: '/data',
      clusterId,
      nodeId: id,
      directoryId: directoryIdOf(options.disk ?? `disk-${id}`),
      place: () => {
        const voters = [...options.voters()].map(([voter, at]) => ({
          id: voter,
          directoryId: '',
          endpoint: endpointAt(at),
        }))
        const ownPort = options.voters().get(id) ?? this.port
        const endpoint = options.isController === false ? undefined : endpointAt(ownPort)
        return { endpoint, voters: new VoterSet(voters), bootstrap: [] }
      },
      peers: this.#peers,
      failed: (error) => this.failures.push(error),
    })
    this.#server = new Server({
      clock,
      network,
      logger,
      config,
      apis: controllerApis,
      context: refusingContext({
        metadata: this.store,
        control: [this.metadataLog, new QuorumAdministration(this.metadataLog, clock)],
      }),
      listeners: [
        { name: 'CONTROLLER', host, port, securityProtocol: 'PLAINTEXT', acceptsNodes: true },
      ],
      onBrokenInvariant: (error) => this.failures.push(error),
    })
  }

  async listen(): Promise<void> {
    const [listener] = await this.#server.start()
    this.port = listener?.port ?? 0
  }

  /** Resolves when the node knows its leader and has everything that the leader has committed. */
  async start(): Promise<void> {
    await this.metadataLog.start(this.store)
    this.store.announce()
  }

  async stop(): Promise<void> {
    await this.metadataLog.stop()
    this.#peers.close()
    await this.#server.stop(1_000)
  }

  get leads(): boolean {
    return this.metadataLog.leaderId === this.id
  }

  get features(): readonly string[] {
    return [...this.store.current.features.keys()].sort()
  }
}

export function directoryIdOf(disk: string): string {
  return Buffer.from(disk.padEnd(16, '-')).toString('base64url')
}

/** Returns a record that has no effect except being visible in the image. */
export function feature(name: string): MetadataRecord[] {
  return [{ type: 'FeatureLevelRecord', name, level: 1 }]
}
