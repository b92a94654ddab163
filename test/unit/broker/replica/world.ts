import { ErrorCode, type MetadataRecord } from '#protocol'
import type {
  BrokerContext,
  Caller,
  RequestContext,
} from '../../../../src/broker/api/request-context.ts'
import { LogManager } from '../../../../src/broker/log/log-manager.ts'
import { MetadataStore } from '../../../../src/broker/metadata/metadata-store.ts'
import { FetchSessions } from '../../../../src/broker/replica/fetch/fetch-sessions.ts'
import { ACKS_NONE, type Partition } from '../../../../src/broker/replica/partition.ts'
import { AppendRequest } from '../../../../src/broker/replica/produce/append-request.ts'
import { ReplicaManager } from '../../../../src/broker/replica/replica-manager.ts'
import { BrokerConfig, type BrokerKey } from '../../../../src/config/broker-config.ts'
import { type Disk, type Logger, NetworkError } from '../../../../src/env/env.ts'
import { MemoryDisk } from '../../../../src/env/memory/memory-disk.ts'
import { type BatchToBuild, buildBatch } from '../../../../src/records/build.ts'
import { ANONYMOUS } from '../../../../src/security/principal.ts'
import { SeededRandom } from '../../../sim/seeded-random.ts'
import { SettlingClock, turns } from '../../manual-clock.ts'
import { type LogLine, recordingLogger } from '../../recording-logger.ts'
import { topicRecords } from '../../topic-records.ts'
import { advertised } from '../api/handler-client.ts'

export const BROKER_ID = 1

const RESOURCE_TOPIC = 2

export interface WorldOptions {
  readonly config?: Partial<Record<BrokerKey, string>>
  readonly disk?: Disk
  readonly directories?: readonly string[]
  readonly clock?: SettlingClock
}

/**
 * The data plane of one broker: real logs, metadata and handlers on an in-memory disk, with a clock
 * controlled by the test.
 */
export class World {
  readonly clock: SettlingClock
  readonly disk: Disk
  readonly config: BrokerConfig
  readonly metadata = new MetadataStore('cluster')
  readonly lines: LogLine[]
  readonly logs: LogManager
  readonly replicas: ReplicaManager
  readonly fetchSessions: FetchSessions
  readonly logger: Logger
  #nextOffset = 0
  #nextTopic = 1
  #nextConnection = 1

  private constructor(
    env: { clock: SettlingClock; disk: Disk; logger: Logger },
    lines: LogLine[],
    config: BrokerConfig,
    logs: LogManager,
  ) {
    const { clock, disk, logger } = env
    const { metadata } = this
    this.clock = clock
    this.disk = disk
    this.logger = logger
    this.lines = lines
    this.config = config
    this.logs = logs
    this.replicas = new ReplicaManager({
      ...{ clock, logger, config, logs, metadata, brokerId: BROKER_ID },
      alterations: { alterPartition: nobody },
      isInTouch: () => true,
      hasYielded: () => false,
      connect: () => ({ fetch: nobody, interrupt: () => {}, close: () => {} }),
    })
    this.fetchSessions = new FetchSessions(config, clock, new SeededRandom(3))
  }

  static async open(options: WorldOptions = {}): Promise<World> {
    const clock = options.clock ?? new SettlingClock()
    const disk = options.disk ?? new MemoryDisk()
    const config = BrokerConfig.of({ 'ottla.flush.policy': 'os', ...options.config })
    const lines: LogLine[] = []
    const logger = recordingLogger(lines)
    const env = { clock, disk, logger, random: new SeededRandom(5) }
    const { directories = ['/data'] } = options
    const logs = await LogManager.open({ env, config, directories, nodeId: BROKER_ID })
    const world = new World(env, lines, config, logs)
    world.replicas.start()
    return world
  }

  /** Returns a broker that has started and has these topics. */
  static async with(topics: Record<string, number>, options: WorldOptions = {}): Promise<World> {
    const world = await World.open(options)
    world.metadata.announce()
    await world.replicas.caughtUp()
    for (const [name, partitions] of Object.entries(topics)) await world.create(name, partitions)
    return world
  }

  commit(...records: MetadataRecord[]): void {
    this.metadata.committed(records, this.#nextOffset)
    this.#nextOffset += records.length
  }

  /** Returns the records that create a topic led by this broker. */
  topicRecords(
    name: string,
    partitions: number,
    configs: Record<string, string> = {},
  ): MetadataRecord[] {
    const replicas = Array.from({ length: partitions }, () => [BROKER_ID])
    return topicRecords(name, topicIdOf(this.#nextTopic++), replicas, { configs })
  }

  /** Returns the topic id. */
  async create(
    name: string,
    partitions: number,
    configs: Record<string, string> = {},
  ): Promise<string> {
    this.commit(...this.topicRecords(name, partitions, configs))
    const topicId = this.idOf(name)
    await this.replicas.whenReady(topicId)
    return topicId
  }

  /**
   * Creates a topic of one partition with a second replica, which does not exist and is not in
   * sync.
   */
  async createShorthanded(name: string, configs: Record<string, string>): Promise<void> {
    const records = this.topicRecords(name, 1, configs).map((record) =>
      record.type === 'PartitionRecord' ? { ...record, replicas: [BROKER_ID, 2] } : record,
    )
    this.commit(...records)
    await this.replicas.whenReady(this.idOf(name))
  }

  setConfig(name: string, key: string, value: string | null): void {
    const resource = { resourceType: RESOURCE_TOPIC, resourceName: name }
    this.commit({ type: 'ConfigRecord', ...resource, key, value })
  }

  delete(name: string): void {
    this.commit({ type: 'RemoveTopicRecord', topicId: this.idOf(name) })
  }

  /** Makes another broker, which does not exist, the leader, or this one again. */
  moveLeader(name: string, partitionIndex: number, leaderId: number): void {
    const topicId = this.idOf(name)
    this.commit({ type: 'PartitionChangeRecord', topicId, partitionIndex, leaderId })
  }

  /**
   * Makes another broker the leader and then this one again, which increments the leader epoch
   * twice.
   */
  reelect(name: string): void {
    this.moveLeader(name, 0, 2)
    this.moveLeader(name, 0, BROKER_ID)
  }

  /** Appends batches in this turn, and waits until they are written. */
  async append(name: string, index: number, ...batches: readonly Buffer[]): Promise<void> {
    const appends = new AppendRequest(ACKS_NONE, 0, this.clock)
    for (const batch of batches) {
      const { errorCode } = appends.append(this.partition(name, index), batch)
      if (errorCode !== ErrorCode.NONE) throw new Error(`nothing was appended: error ${errorCode}`)
    }
    await turns()
  }

  /** Adds replicas on brokers that do not exist. This one stays the only one in sync. */
  assignReplicas(name: string, partitionIndex: number, replicas: number[]): void {
    const topicId = this.idOf(name)
    this.commit({ type: 'PartitionChangeRecord', topicId, partitionIndex, replicas })
  }

  idOf(name: string): string {
    const topic = this.metadata.current.topicsByName.get(name)
    if (topic === undefined) throw new Error(`no topic ${name}`)
    return topic.topicId
  }

  partition(name: string, index = 0): Partition {
    return this.replicas.leaderOf(name, index)
  }

  caller(): TestCaller {
    return new TestCaller(this.#nextConnection++)
  }

  call(
    apiVersion: number,
    clientId: string | null = 'app',
    caller: Caller = this.caller(),
  ): RequestContext {
    const broker: Partial<BrokerContext> = {
      brokerId: BROKER_ID,
      clock: this.clock,
      logger: this.logger,
      config: this.config,
      metadata: this.metadata,
      replicas: this.replicas,
      fetchSessions: this.fetchSessions,
    }
    // Missing modules throw when they are used, since the data plane must not need them.
    return { apiVersion, clientId, caller, broker: broker as BrokerContext }
  }

  /**
   * Stops and starts again on the same disk, in the order of a real restart. The metadata is
   * replayed from its log.
   */
  async restart(options: WorldOptions = {}): Promise<World> {
    this.replicas.stop()
    await this.logs.close()
    const next = await World.open({ ...options, disk: this.disk, clock: this.clock })
    next.metadata.load(this.metadata.snapshot().records, this.#nextOffset)
    next.#nextOffset = this.#nextOffset
    next.#nextTopic = this.#nextTopic
    next.metadata.announce()
    await next.replicas.caughtUp()
    return next
  }
}

export class TestCaller implements Caller {
  sendsFiles = false
  readonly principal = ANONYMOUS
  readonly sasl = undefined
  readonly connectionId: number
  readonly listenerName = 'PLAINTEXT'
  readonly remoteAddress = '127.0.0.1'
  readonly advertised = advertised
  closed = false
  readonly #onClose = new Set<() => void>()

  constructor(connectionId: number) {
    this.connectionId = connectionId
  }

  get listenerCount(): number {
    return this.#onClose.size
  }

  closeBehindResponse(): void {}

  onClose(run: () => void): () => void {
    this.#onClose.add(run)
    return () => this.#onClose.delete(run)
  }

  close(): void {
    this.closed = true
    for (const run of [...this.#onClose]) run()
  }
}

/** This broker has no others to talk to. */
function nobody(): Promise<never> {
  return Promise.reject(new NetworkError('ECONNREFUSED', 'nobody is there'))
}

export function topicIdOf(number: number): string {
  return Buffer.alloc(16, number).toString('base64url')
}

/** Builds a batch with these values, as a producer sends it. */
export function batchOf(values: readonly string[], options: Partial<BatchToBuild> = {}): Buffer {
  return buildBatch({
    records: values.map((value) => ({ key: Buffer.from('key'), value: Buffer.from(value) })),
    timestampMs: 1_000_000,
    ...options,
  })
}
