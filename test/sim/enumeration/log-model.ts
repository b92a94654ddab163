import type { Log } from '../../../src/broker/log/log.ts'
import { LogManager } from '../../../src/broker/log/log-manager.ts'
import { BrokerConfig } from '../../../src/config/broker-config.ts'
import type { Disk, Env } from '../../../src/env/env.ts'
import {
  baseOffsetOf,
  baseSequenceOf,
  lastOffsetOf,
  producerIdOf,
  sizeOf,
} from '../../../src/records/batch.ts'
import { buildBatch } from '../../../src/records/build.ts'
import { noHttp } from '../../no-http.ts'
import { EPOCH_MS, SimClock } from '../clock.ts'
import type { SimulatedDisk } from '../disk.ts'
import { SimLogger } from '../logger.ts'
import { SimInternet } from '../network.ts'
import type { World } from '../world.ts'

const TOPIC = 'enumerated'
const TOPIC_ID = 'AAAAAAAAAAAAAAAAAAAAAQ'
const READ_BYTES = 1 << 20

const config = BrokerConfig.of({
  'log.segment.bytes': '700',
  'log.index.interval.bytes': '100',
  'log.retention.bytes': '2100',
  'log.segment.delete.delay.ms': '0',
  'log.flush.offset.checkpoint.interval.ms': '3600000',
  'log.retention.check.interval.ms': '3600000',
  'log.initial.task.delay.ms': '3600000',
})

/** The logs between two starts of a machine. */
export class LogLife {
  readonly world: World
  readonly disk: SimulatedDisk
  readonly logs: LogManager
  /** Called when a log has moved to another directory. */
  onMoved: (log: Log) => void = () => undefined

  private constructor(world: World, disk: SimulatedDisk, logs: LogManager) {
    this.world = world
    this.disk = disk
    this.logs = logs
  }

  /** `seen` is the disk that the logs use, if it is wrapped. */
  static async start(world: World, disk: SimulatedDisk, seen: Disk = disk): Promise<LogLife> {
    const env = simEnv(world, seen)
    const logs = await LogManager.open({ env, config, directories: ['/data', '/more'], nodeId: 1 })
    return new LogLife(world, disk, logs)
  }

  /** Opens a partition's log as the broker does for every partition in its metadata. */
  open(topic = TOPIC, topicId = TOPIC_ID): Promise<Log> {
    return this.logs.create(topic, 0, topicId, {
      config: () => config.topicConfig(new Map()),
      flushPolicy: () => 'sync',
      onProgress: () => undefined,
      onMoved: (log) => this.onMoved(log),
    })
  }
}

export function simEnv(world: World, disk: Disk): Env {
  return {
    clock: new SimClock(world, 'machine'),
    random: world.random.fork(),
    disk,
    http: noHttp,
    network: new SimInternet(world).networkOf('machine'),
    logger: new SimLogger(() => world.nowMs),
  }
}

export interface StoredBatch {
  readonly baseOffset: number
  readonly nextOffset: number
  readonly producerId: number
  readonly baseSequence: number
  readonly bytes: string
}

/** Returns a batch of `count` records as a producer sends it. */
export function clientBatch(text: string, count: number, producerId = -1, sequence = -1): Buffer {
  return buildBatch({
    records: Array.from({ length: count }, (_, index) => ({
      key: null,
      value: Buffer.from(`${text} ${index} ${'-'.repeat(40)}`),
    })),
    timestampMs: EPOCH_MS,
    producerId,
    producerEpoch: producerId < 0 ? -1 : 0,
    baseSequence: sequence,
  })
}

/** Returns all batches of a log, one after the other. */
export async function bytesOf(log: Log): Promise<Buffer> {
  const chunks: Buffer[] = []
  let offset = log.logStartOffset
  while (offset < log.logEndOffset) {
    const slice = await log.read(offset, READ_BYTES, log.logEndOffset, true)
    if (slice.nextOffset <= offset) throw new Error(`nothing to read at ${offset}`)
    chunks.push(...slice.chunks)
    offset = slice.nextOffset
  }
  return Buffer.concat(chunks)
}

export async function readAll(log: Log): Promise<StoredBatch[]> {
  const batches: StoredBatch[] = []
  const bytes = await bytesOf(log)
  for (let at = 0; at < bytes.length; at += sizeOf(bytes, at)) {
    batches.push({
      baseOffset: baseOffsetOf(bytes, at),
      nextOffset: lastOffsetOf(bytes, at) + 1,
      producerId: producerIdOf(bytes, at),
      baseSequence: baseSequenceOf(bytes, at),
      // The checksum and everything after it: the fields before it are set by the leader.
      bytes: bytes.toString('base64', at + 16, at + sizeOf(bytes, at)),
    })
  }
  return batches
}
