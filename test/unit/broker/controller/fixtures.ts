import { ErrorCode, KafkaError, type MetadataRecord, randomUuid } from '#protocol'
import { Controller } from '../../../../src/broker/controller/controller.ts'
import type { RemoteController } from '../../../../src/broker/controller/controller-options.ts'
import { registeredFeatures } from '../../../../src/broker/controller/features.ts'
import type { NewTopic } from '../../../../src/broker/controller/new-topic.ts'
import type { PartitionsReady } from '../../../../src/broker/controller/partitions-ready.ts'
import type { Registration } from '../../../../src/broker/controller/registration.ts'
import { followBrokerConfigs } from '../../../../src/broker/metadata/broker-configs.ts'
import { MetadataStore } from '../../../../src/broker/metadata/metadata-store.ts'
import type {
  MetadataAppend,
  MetadataListener,
  MetadataLog,
} from '../../../../src/broker/quorum/metadata-log.ts'
import { AlterOperation } from '../../../../src/config/alter.ts'
import { BrokerConfig, type BrokerKey } from '../../../../src/config/broker-config.ts'
import type { Logger } from '../../../../src/env/env.ts'
import { quietLogger } from '../../../../src/env/quiet-logger.ts'
import { SeededRandom } from '../../../sim/seeded-random.ts'
import { ManualClock } from '../../manual-clock.ts'

/** The committed part of a metadata log, which survives each `MetadataLog` opened on it. */
export interface DurableLog {
  batches: MetadataRecord[][]
}

/** An in-memory metadata log whose commits a test can delay, lose or fail. */
export class MemoryMetadataLog implements MetadataLog {
  readonly nodeIds: readonly number[] = []
  leaderId = 1
  leaderEpoch = 1
  readonly isCaughtUp = false
  readonly leaderEndpoint = { host: 'localhost', port: 9093 }
  endOffset = 0
  held = false
  failed = false
  private listener: MetadataListener | undefined
  private readonly waiting: {
    records: readonly MetadataRecord[]
    baseOffset: number
    resolve: () => void
    reject: (error: Error) => void
  }[] = []

  private readonly durable: DurableLog

  constructor(durable: DurableLog) {
    this.durable = durable
  }

  async start(listener: MetadataListener): Promise<void> {
    this.listener = listener
    for (const records of this.durable.batches) {
      listener.committed(records, this.endOffset)
      this.endOffset += records.length
    }
    listener.leaderChanged(this.leaderId)
  }

  requireLeadership(): void {
    if (this.leaderId !== 1) throw new KafkaError(ErrorCode.NOT_CONTROLLER, 'not the leader')
  }

  append(records: readonly MetadataRecord[]): MetadataAppend {
    if (this.failed) throw new KafkaError(ErrorCode.KAFKA_STORAGE_ERROR, 'failed')
    this.requireLeadership()
    const baseOffset = this.endOffset
    this.endOffset += records.length
    const committed = new Promise<void>((resolve, reject) => {
      this.waiting.push({ records, baseOffset, resolve, reject })
    })
    if (!this.held) queueMicrotask(() => this.commit(1))
    return { baseOffset, committed }
  }

  async appliedEverywhere(): Promise<void> {}

  get waitingCount(): number {
    return this.waiting.length
  }

  /** Commits the oldest `count` batches. */
  commit(count: number): void {
    for (const { records, baseOffset, resolve } of this.waiting.splice(0, count)) {
      this.durable.batches.push([...records])
      this.listener?.committed(records, baseOffset)
      resolve()
    }
  }

  /** Another node becomes the leader, and does not have the uncommitted records. */
  loseLead(leaderId: number): void {
    this.leaderId = leaderId
    this.leaderEpoch++
    this.endOffset -= this.waiting.reduce((count, { records }) => count + records.length, 0)
    const error = new KafkaError(ErrorCode.NOT_CONTROLLER, 'another node leads')
    for (const { reject } of this.waiting.splice(0)) reject(error)
    this.listener?.leaderChanged(leaderId)
  }

  /** Receives records of another leader. */
  receive(...records: MetadataRecord[]): void {
    this.listener?.committed(records, this.endOffset)
    this.endOffset += records.length
  }

  /**
   * This node becomes the leader again. The first record of its epoch, which does not change the
   * image, waits for its commit.
   */
  winLead(): void {
    this.leaderId = 1
    this.leaderEpoch++
    this.endOffset++
    this.listener?.leaderChanged(1)
  }

  fail(): void {
    this.failed = true
    const error = new KafkaError(ErrorCode.KAFKA_STORAGE_ERROR, 'failed')
    for (const { reject } of this.waiting.splice(0)) reject(error)
  }

  async stop(): Promise<boolean> {
    return true
  }
}

/** Partitions that open at once, or when the test says so. */
export class ManualPartitions implements PartitionsReady {
  slow = false
  failure: KafkaError | undefined
  private readonly waiting: (() => void)[] = []

  whenReady(): Promise<void> {
    if (this.failure !== undefined) return Promise.reject(this.failure)
    if (!this.slow) return Promise.resolve()
    return new Promise((resolve) => this.waiting.push(resolve))
  }

  openAll(): void {
    while (this.waiting.length > 0) this.openOne()
  }

  /** Opens the partitions that have been awaited for longest. */
  openOne(): void {
    this.waiting.shift()?.()
  }
}

export interface Node {
  readonly controller: Controller
  readonly store: MetadataStore
  readonly metadataLog: MemoryMetadataLog
  readonly partitions: ManualPartitions
  readonly clock: ManualClock
  readonly config: BrokerConfig
}

export interface NodeOptions {
  readonly logger?: Logger
  readonly durable?: DurableLog
  readonly configs?: Partial<Record<BrokerKey, string>>
  readonly cleanShutdown?: boolean
  readonly seed?: number
  readonly remote?: RemoteController
}

export async function startNode(options: NodeOptions = {}): Promise<Node> {
  const clock = new ManualClock()
  const store = new MetadataStore('hEJPdJv4TGKzEwfe9YnAJA')
  const metadataLog = new MemoryMetadataLog(options.durable ?? { batches: [] })
  const partitions = new ManualPartitions()
  const config = BrokerConfig.of({ 'ottla.storage': 'disk', ...options.configs })
  followBrokerConfigs(store, config, { brokerId: 1, logger: quietLogger })
  const controller = new Controller({
    clock,
    random: new SeededRandom(options.seed ?? 1),
    logger: options.logger ?? quietLogger,
    config,
    brokerId: 1,
    metadataLog,
    store,
    partitions,
    remote: options.remote,
  })
  await controller.start()
  const incarnationId = randomUuid(new SeededRandom(options.seed ?? 1))
  await controller.brokers.registerAlone(
    registration(1, { incarnationId }),
    options.cleanShutdown ?? true,
  )
  return { controller, store, metadataLog, partitions, clock, config }
}

export function registration(brokerId: number, change: Partial<Registration> = {}): Registration {
  return {
    brokerId,
    rack: null,
    incarnationId: Buffer.alloc(16, brokerId).toString('base64url'),
    endpoints: [
      { name: 'PLAINTEXT', host: `b${brokerId}`, port: 9092, securityProtocol: 'PLAINTEXT' },
    ],
    supportedFeatures: registeredFeatures,
    directoryIds: [Buffer.alloc(16, 100 + brokerId).toString('base64url')],
    mayHaveLost: false,
    ...change,
  }
}

export function topic(name: string, change: Partial<NewTopic> = {}): NewTopic {
  return { name, partitionCount: 1, replicationFactor: 1, assignments: [], configs: [], ...change }
}

export const now = { validateOnly: false, timeoutMs: 1_000 }

/** Sets configs of a resource, in addition to those that it has. */
export async function setConfigs(
  { controller }: Node,
  type: number,
  name: string,
  configs: Readonly<Record<string, string>>,
): Promise<void> {
  const alterations = Object.entries(configs).map(([key, value]) => {
    return { name: key, operation: AlterOperation.set, value }
  })
  const change = { resource: { type, name }, alterations, replaceAll: false }
  const [outcome] = await controller.alterConfigs([change], false)
  if (outcome?.error !== undefined) throw outcome.error
}
