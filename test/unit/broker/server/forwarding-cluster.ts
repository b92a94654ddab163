import {
  type ControlRequestBody,
  type ControlResponse,
  ErrorCode,
  KafkaError,
  type MetadataRecord,
} from '#protocol'
import type { ApiTable } from '../../../../src/broker/api/api-row.ts'
import type { BrokerContext } from '../../../../src/broker/api/request-context.ts'
import { apis as allApis } from '../../../../src/broker/api/table.ts'
import { Controller } from '../../../../src/broker/controller/controller.ts'
import { ControllerChannel } from '../../../../src/broker/controller/controller-channel.ts'
import { followBrokerConfigs } from '../../../../src/broker/metadata/broker-configs.ts'
import { MetadataStore } from '../../../../src/broker/metadata/metadata-store.ts'
import { Peers } from '../../../../src/broker/peer/peers.ts'
import type {
  MetadataAppend,
  MetadataListener,
  MetadataLog,
} from '../../../../src/broker/quorum/metadata-log.ts'
import { ClientQuotas } from '../../../../src/broker/quota/client-quotas.ts'
import { ForwardedRequests } from '../../../../src/broker/server/forwarded-requests.ts'
import { Forwarder } from '../../../../src/broker/server/forwarder.ts'
import { Server } from '../../../../src/broker/server/server.ts'
import { BrokerConfig } from '../../../../src/config/broker-config.ts'
import { NetworkError } from '../../../../src/env/env.ts'
import { NodeClock } from '../../../../src/env/node/clock.ts'
import { NodeNetwork } from '../../../../src/env/node/net/network.ts'
import { quietLogger } from '../../../../src/env/quiet-logger.ts'
import { RawClient } from '../../../raw-client.ts'
import { SeededRandom } from '../../../sim/seeded-random.ts'
import { ManualPartitions, registration } from '../controller/fixtures.ts'

export const CLUSTER_ID = 'hEJPdJv4TGKzEwfe9YnAJA'

/** A metadata log shared by all nodes. Commits can be delayed, and replicas can lag. */
export class SharedLog {
  leaderId = 1
  epoch = 1
  held = false
  readonly replicas: LogReplica[] = []
  readonly batches: { readonly records: readonly MetadataRecord[]; readonly baseOffset: number }[] =
    []
  endOffset = 0
  #waiting: { readonly commit: () => void; readonly lose: () => void; readonly count: number }[] =
    []

  get waitingCount(): number {
    return this.#waiting.length
  }

  append(records: readonly MetadataRecord[]): MetadataAppend {
    const baseOffset = this.endOffset
    this.endOffset += records.length
    const committed = new Promise<void>((resolve, reject) => {
      const commit = () => {
        this.batches.push({ records, baseOffset })
        for (const replica of this.replicas) replica.catchUp()
        resolve()
      }
      const lose = () => reject(notController())
      this.#waiting.push({ commit, lose, count: records.length })
    })
    if (!this.held) queueMicrotask(() => this.commit())
    return { baseOffset, committed }
  }

  commit(): void {
    for (const { commit } of this.#waiting.splice(0)) commit()
  }

  /** Makes another node the leader, or none (-1). Uncommitted records are lost. */
  elect(nodeId: number): void {
    this.leaderId = nodeId
    this.epoch++
    for (const { lose, count } of this.#waiting.splice(0)) {
      this.endOffset -= count
      lose()
    }
    for (const replica of this.replicas) replica.leaderChanged()
  }
}

export class LogReplica implements MetadataLog {
  readonly nodeIds: readonly number[] = []
  lags = false
  readonly #log: SharedLog
  readonly #nodeId: number
  #listener: MetadataListener | undefined
  #applied = 0

  constructor(log: SharedLog, nodeId: number) {
    this.#log = log
    this.#nodeId = nodeId
    log.replicas.push(this)
  }

  get leaderId(): number {
    return this.#log.leaderId
  }

  get leaderEpoch(): number {
    return this.#log.epoch
  }

  get endOffset(): number {
    return this.#log.endOffset
  }

  requireLeadership(): void {
    if (this.leaderId !== this.#nodeId) throw new KafkaError(ErrorCode.NOT_CONTROLLER)
  }

  get leaderEndpoint(): undefined {
    return undefined
  }

  get isCaughtUp(): boolean {
    return this.#applied === this.#log.batches.length
  }

  async start(listener: MetadataListener): Promise<void> {
    this.#listener = listener
    this.catchUp()
    this.leaderChanged()
  }

  append(records: readonly MetadataRecord[]): MetadataAppend {
    if (this.leaderId !== this.#nodeId) throw notController()
    return this.#log.append(records)
  }

  async appliedEverywhere(): Promise<void> {}

  catchUp(): void {
    const isBehind = this.lags && this.leaderId !== this.#nodeId
    if (isBehind) return
    for (const { records, baseOffset } of this.#log.batches.slice(this.#applied)) {
      this.#applied++
      this.#listener?.committed(records, baseOffset)
    }
  }

  leaderChanged(): void {
    this.#listener?.leaderChanged(this.leaderId)
  }

  async stop(): Promise<boolean> {
    return true
  }
}

export interface ClusterNode {
  readonly nodeId: number
  readonly store: MetadataStore
  readonly controller: Controller
  readonly partitions: ManualPartitions
  readonly metadataLog: LogReplica
  /** Number of responses of the controller that have reached this node. */
  answered: number
  /** While true, the controller's answers are lost on the way to this node. */
  losesResponses: boolean
  /** Why the node cannot use the key and trust stores of its listeners, whatever their configs. */
  configProblem: string | undefined
  readonly peers: Peers
  readonly clientPort: number
  readonly nodePort: number
  connect(): Promise<RawClient>
}

export interface Cluster {
  readonly log: SharedLog
  readonly node: (nodeId: number) => ClusterNode
  close(): Promise<void>
}

/**
 * Starts three controllers behind real sockets, of which the first is the leader. All are
 * registered as unfenced brokers. `timeoutMs` applies to requests without a timeout of their own.
 */
export async function startCluster(apis: ApiTable = allApis, timeoutMs = 30_000): Promise<Cluster> {
  const log = new SharedLog()
  const nodes = new Map<number, ClusterNode>()
  const closers: (() => unknown)[] = []
  const node = (nodeId: number): ClusterNode => {
    const found = nodes.get(nodeId)
    if (found === undefined) throw new Error(`there is no node ${nodeId}`)
    return found
  }
  const leaderEndpoint = () => {
    if (log.leaderId === -1) return undefined
    return { host: '127.0.0.1', port: node(log.leaderId).nodePort }
  }
  for (const nodeId of [1, 2, 3]) {
    nodes.set(nodeId, await startNode({ nodeId, apis, log, leaderEndpoint, closers, timeoutMs }))
  }
  for (const nodeId of nodes.keys()) {
    const { controller } = node(1)
    const brokerEpoch = await controller.brokers.register(registration(nodeId))
    const metadataOffset = log.endOffset
    const wants = { wantFence: false, wantShutDown: false }
    await controller.brokers.heartbeat({ brokerId: nodeId, brokerEpoch, metadataOffset, ...wants })
  }
  return {
    log,
    node,
    close: async () => {
      for (const close of closers.reverse()) await close()
    },
  }
}

interface NodeSettings {
  readonly nodeId: number
  readonly apis: ApiTable
  readonly log: SharedLog
  readonly leaderEndpoint: () => { readonly host: string; readonly port: number } | undefined
  readonly closers: (() => unknown)[]
  readonly timeoutMs: number
}

async function startNode(settings: NodeSettings) {
  const { nodeId, apis, log, leaderEndpoint, closers, timeoutMs: retryTimeoutMs } = settings
  const clock = new NodeClock()
  const network = new NodeNetwork({ logger: quietLogger })
  const config = BrokerConfig.of({
    'ottla.storage': 'disk',
    'broker.session.timeout.ms': '3600000',
    'request.timeout.ms': String(retryTimeoutMs),
  })
  const store = new MetadataStore(CLUSTER_ID)
  followBrokerConfigs(store, config, { brokerId: nodeId, logger: quietLogger })
  const metadataLog = new LogReplica(log, nodeId)
  const partitions = new ManualPartitions()
  const controller = new Controller({
    clock,
    // The same seed on all nodes, so that every controller generates the same ids.
    random: new SeededRandom(1),
    logger: quietLogger,
    config,
    brokerId: nodeId,
    metadataLog,
    store,
    partitions,
  })
  await controller.start()
  store.announce()
  const peers = new Peers({
    clock,
    network,
    logger: quietLogger,
    config,
    clusterId: CLUSTER_ID,
    nodeId,
  })
  const state: Pick<ClusterNode, 'answered' | 'losesResponses' | 'configProblem'> = {
    answered: 0,
    losesResponses: false,
    configProblem: undefined,
  }
  const channel = new ControllerChannel({
    clock,
    brokerId: nodeId,
    metadata: store,
    controller: () => controller,
    leaderEndpoint,
    peers: {
      to: (endpoint) => {
        const peer = peers.to(endpoint)
        const control = async (
          body: ControlRequestBody,
          timeoutMs: number,
        ): Promise<ControlResponse> => {
          const response = await peer.control(body, timeoutMs)
          state.answered++
          if (state.losesResponses) throw new NetworkError('ECONNRESET', 'lost')
          return response
        }
        return { endpoint, control, close: () => peer.close() }
      },
    },
    requestTimeoutMs: () => 30_000,
  })
  const quotas = new ClientQuotas(config, clock)
  store.subscribe(({ clientQuotas }) => quotas.setLimits(clientQuotas))
  const broker: Partial<BrokerContext> = {
    brokerId: nodeId,
    clock,
    logger: quietLogger,
    config,
    metadata: store,
    controller,
    control: [new ForwardedRequests(apis, quotas, () => broker as BrokerContext)],
    configProblem: async () => state.configProblem,
  }
  const plain = { host: '127.0.0.1', port: 0, securityProtocol: 'PLAINTEXT' } as const
  const server = new Server({
    clock,
    network,
    logger: quietLogger,
    config,
    apis,
    // The missing modules throw when accessed. Forwarded requests do not need them.
    context: broker as BrokerContext,
    quotas,
    forwarder: new Forwarder({ clock, config, metadata: store, controller, channel, partitions }),
    listeners: [
      { ...plain, name: 'CLIENTS' },
      { ...plain, name: 'NODES', acceptsNodes: true, internal: true },
    ],
    onBrokenInvariant: (error) => {
      throw error
    },
  })
  const [clients, ofNodes] = await server.start()
  const clientPort = clients!.port
  closers.push(() => server.stop(0))
  closers.push(() => controller.stop())
  closers.push(() => peers.close())
  return Object.assign(state, {
    nodeId,
    store,
    controller,
    partitions,
    metadataLog,
    peers,
    clientPort,
    nodePort: ofNodes!.port,
    connect: async () => {
      const client = await RawClient.connect(clientPort)
      closers.push(() => client.destroy())
      return client
    },
  })
}

function notController(): KafkaError {
  return new KafkaError(ErrorCode.NOT_CONTROLLER, 'another node leads')
}
