import { ErrorCode, errorName } from '#protocol'
import type { Log } from '../../src/broker/log/log.ts'
import { type Settings, SimBroker } from './broker.ts'
import type { Partition } from './client.ts'
import { SimClock } from './clock.ts'
import type { SimulatedDisk } from './disk.ts'
import { SimInternet } from './network.ts'
import { SimulatedBucket } from './object-store.ts'
import { TIERED_SETTINGS } from './tiering.ts'
import { TransactionClient } from './transaction-client.ts'
import type { World } from './world.ts'

const LIMIT_MS = 120_000

/** A client that can also send any request. */
export class DirectClient extends TransactionClient {
  readonly request = this.send.bind(this)
}

/** One broker with a bucket, for scripts that run inside `World.finish`. */
export class TieredBroker {
  readonly world: World
  readonly broker: SimBroker
  readonly bucket: SimulatedBucket
  readonly client: DirectClient
  readonly #internet: SimInternet

  constructor(world: World, settings: Settings = {}, disk?: SimulatedDisk) {
    this.world = world
    this.#internet = new SimInternet(world)
    this.bucket = new SimulatedBucket(new SimClock(world, 'bucket'), world.random.fork())
    this.bucket.maxDelayMs = 10
    this.broker = new SimBroker({
      world,
      internet: this.#internet,
      name: 'broker',
      settings: { ...TIERED_SETTINGS, ...settings },
      storeFor: (clock) => this.bucket.connect(clock),
      ...(disk === undefined ? {} : { disk }),
    })
    this.client = this.connect()
  }

  connect(): DirectClient {
    return new DirectClient({
      network: this.#internet.networkOf('client'),
      clock: new SimClock(this.world, 'client'),
      addressOf: () => this.broker.address,
      name: 'client',
      timeoutMs: LIMIT_MS,
      generation: 'new',
      isStale: false,
      seesUncommitted: false,
    })
  }

  async start(): Promise<void> {
    this.broker.start()
    await this.until('the broker starts', () => this.broker.isUp)
  }

  async until(what: string, isSo: () => boolean | Promise<boolean>): Promise<void> {
    const deadlineMs = this.world.nowMs + LIMIT_MS
    while (!(await isSo())) {
      if (this.world.nowMs > deadlineMs) throw new Error(`it does not happen that ${what}`)
      await this.world.sleep(50)
    }
  }

  /** Creates a tiered topic that keeps only its active segment on disk. */
  async create(
    topic: string,
    count: number,
    configs: Record<string, string> = {},
  ): Promise<string> {
    const all = {
      'remote.storage.enable': 'true',
      'segment.bytes': '2000',
      'local.retention.bytes': '1',
      'file.delete.delay.ms': '100',
      ...configs,
    }
    const listed = Object.entries(all).map(([name, value]) => ({ name, value }))
    const { errorCode, errorMessage, topicId } = await this.client.createTopic(topic, count, listed)
    if (errorCode !== ErrorCode.NONE) throw new Error(`${topic} is not created: ${errorMessage}`)
    return topicId
  }

  /** Resolves to the base offset. */
  async append(partition: Partition, batch: Buffer): Promise<number> {
    const { errorCode, baseOffset } = await this.client.produce(partition, -1, batch)
    if (errorCode !== ErrorCode.NONE) throw new Error(`produce: ${errorName(errorCode)}`)
    return baseOffset
  }

  logOf(partition: Partition): Log {
    const replica = this.broker.replicaOf(partition)
    if (replica === undefined) throw new Error(`the broker has no ${partition.topic}`)
    return replica.log
  }

  /** Resolves when the records below `offset` are only in the bucket. */
  untilRemote(partition: Partition, offset: number): Promise<void> {
    const isRemote = () => this.logOf(partition).localLogStartOffset >= offset
    return this.until(`the disk has nothing below ${offset}`, isRemote)
  }
}
