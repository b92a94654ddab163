import type { KeyPage, KeyQuery } from '../../../../../src/broker/log/keys/key-query.ts'
import type { AppendResult, Log, LogOwner } from '../../../../../src/broker/log/log.ts'
import { LogManager } from '../../../../../src/broker/log/log-manager.ts'
import { BrokerConfig } from '../../../../../src/config/broker-config.ts'
import type { TopicConfig } from '../../../../../src/config/topic-config.ts'
import {
  type BatchToBuild,
  buildBatch,
  type RecordToBuild,
} from '../../../../../src/records/build.ts'
import { DEFAULT_DECOMPRESSION_LIMITS } from '../../../../../src/records/codecs/codec.ts'
import { recompress } from '../../../../../src/records/decompress.ts'
import { expectedOffsetHeader } from '../../../../../src/records/expected-offset.ts'
import { buildMarker } from '../../../../../src/records/transaction-marker.ts'
import { SimClock } from '../../../../sim/clock.ts'
import type { SimulatedDisk } from '../../../../sim/disk.ts'
import { SimLogger } from '../../../../sim/logger.ts'
import { NORMAL_PACE, pacedDisk } from '../../../../sim/paced-disk.ts'
import { World } from '../../../../sim/world.ts'
import { TOPIC_ID, topicConfig } from '../harness.ts'

export const GZIP = 1

export function record(key: string, value: string | null = 'v', expected?: number): RecordToBuild {
  const headers = expected === undefined ? [] : [expectedOffsetHeader(expected)]
  return { key: Buffer.from(key), value: value === null ? null : Buffer.from(value), headers }
}

type Options = Partial<BatchToBuild> & { readonly codec?: number }

/** One partition with a key index on a simulated machine with two log directories. */
export class Indexed {
  readonly world: World
  readonly disk: SimulatedDisk
  readonly logger: SimLogger
  clock!: SimClock
  logs!: LogManager
  log!: Log
  epoch = 0
  partitionCount = 1
  /** Default: the log end. */
  highWatermark: number | undefined
  flushPolicy: 'sync' | 'os' = 'sync'
  #overrides: Record<string, string> = { 'ottla.key.index': 'true' }
  #config!: TopicConfig

  constructor(seed: number) {
    this.world = new World(seed)
    this.disk = pacedDisk(this.world, 'broker', () => NORMAL_PACE)
    this.logger = new SimLogger(() => this.world.nowMs)
  }

  /** Runs the script in virtual time. */
  static run(
    overrides: Record<string, string>,
    script: (indexed: Indexed) => Promise<void>,
    seed = 1,
  ): Promise<void> {
    const indexed = new Indexed(seed)
    const { world } = indexed
    indexed.configure(overrides)
    const work = () => indexed.start().then(() => script(indexed))
    return world.failingOnRejections(() => world.finish(work(), 36e6, 'the end of the script'))
  }

  /** Without `knowsIndex`, it is a release that leaves the files of the index alone. */
  async start(knowsIndex = true): Promise<void> {
    const { world, disk, logger } = this
    this.clock = new SimClock(world, 'broker')
    const env = { clock: this.clock, random: world.random.fork(), disk, logger }
    const config = BrokerConfig.of({
      'log.segment.delete.delay.ms': '0',
      'log.cleaner.dedupe.buffer.size': '100000',
    })
    this.logs = await LogManager.open({ env, config, directories: ['/a', '/b'], nodeId: 1 })
    const keySource = {
      partitionCount: () => this.partitionCount,
      read: async (offset: number, maxBytes: number) =>
        this.log.read(offset, maxBytes, this.log.logEndOffset, true),
    }
    const owner: LogOwner = {
      config: () => this.#config,
      flushPolicy: () => this.flushPolicy,
      onProgress: () => undefined,
      highWatermark: () => this.highWatermark ?? this.log.writtenOffset,
      onMoved: (log) => {
        this.log = log
        log.attach(owner)
      },
      keySource: knowsIndex ? keySource : undefined,
    }
    const { keySource: _, ...atFirst } = owner
    this.log = await this.logs.create('t', 0, TOPIC_ID, atFirst)
    this.log.attach(owner)
  }

  async stop(how: 'clean' | 'process' | 'power' = 'clean'): Promise<void> {
    if (how === 'clean') await this.logs.close()
    // Promises that are about to settle would outlive the process.
    await this.world.sleep(0)
    this.clock.stop()
    if (how === 'power') this.disk.cutPower()
    else this.disk.killProcess()
  }

  configure(overrides: Record<string, string>): void {
    this.#overrides = { ...this.#overrides, ...overrides }
    this.#config = topicConfig(this.#overrides)
    this.log?.reviewKeyIndex()
  }

  async until(what: string, isSo: () => boolean): Promise<void> {
    for (let tries = 0; !isSo(); tries++) {
      if (tries === 5_000) throw new Error(`it does not happen that ${what}`)
      await this.world.sleep(10)
    }
  }

  ready(): Promise<void> {
    return this.until('the index is ready', () => this.log.keyIndex?.isReady === true)
  }

  /** Lets all work in the background end. */
  settle(): Promise<void> {
    return this.world.sleep(2_000)
  }

  batch(records: readonly RecordToBuild[], { codec = 0, ...options }: Options = {}): Buffer {
    const batch = buildBatch({ records, timestampMs: this.clock.now(), ...options })
    return codec === 0 ? batch : recompress(batch, codec, 1, DEFAULT_DECOMPRESSION_LIMITS)
  }

  append(records: readonly RecordToBuild[], options: Options = {}): AppendResult {
    return this.log.append(this.batch(records, options), 'client', this.epoch)
  }

  /** Appends single records with the keys `k0`, `k1` … in turn, and waits for the disk. */
  async fill(count: number, keyCount: number): Promise<void> {
    for (let index = 0; index < count; index++) {
      this.append([record(`k${index % keyCount}`, `${index}`)])
      if (index % 10 === 0) await this.world.sleep(50)
    }
    await this.settle()
  }

  end(producerId: number, committed: boolean): void {
    const marker = { producerId, producerEpoch: 0, committed, coordinatorEpoch: 0 }
    this.log.append(buildMarker(marker, this.clock.now()), 'coordinator', this.epoch)
  }

  async read(key: string, query: Partial<KeyQuery> = {}): Promise<KeyPage> {
    await this.log.written()
    return this.log.readKey({ key: Buffer.from(key), maxRecords: 1e6, maxBytes: 1e9, ...query })
  }

  async offsets(key: string, query: Partial<KeyQuery> = {}): Promise<number[]> {
    return (await this.read(key, query)).records.map(({ offset }) => offset)
  }

  get files(): string[] {
    const isOfIndex = (path: string) => path.startsWith(this.log.directory) && /keyindex/.test(path)
    return this.disk.files().filter(isOfIndex)
  }

  linesWith(text: string): string[] {
    return this.logger.lines.filter((line) => line.includes(text))
  }
}
