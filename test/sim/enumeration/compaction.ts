import type { Log } from '../../../src/broker/log/log.ts'
import { LogManager } from '../../../src/broker/log/log-manager.ts'
import { BrokerConfig } from '../../../src/config/broker-config.ts'
import { baseOffsetOf, lastOffsetOf, sizeOf } from '../../../src/records/batch.ts'
import { buildBatch } from '../../../src/records/build.ts'
import { recordsOf } from '../../../src/records/decompress.ts'
import { EPOCH_MS } from '../clock.ts'
import type { SimulatedDisk } from '../disk.ts'
import type { LostWrite } from '../disk-nodes.ts'
import { World } from '../world.ts'
import { bytesOf, simEnv } from './log-model.ts'
import { brokenAfter, worldlyDisk } from './worldly-disk.ts'

const TOPIC_ID = 'AAAAAAAAAAAAAAAAAAAAAQ'
const LIMIT_MS = 60_000
const KEYS = 7
const PRODUCER_ID = 5
const limits = { maxBytes: 1 << 20, maxRatio: 100 }

const config = BrokerConfig.of({
  'log.segment.bytes': '600',
  'log.index.interval.bytes': '100',
  'log.cleanup.policy': 'compact',
  'log.cleaner.min.cleanable.ratio': '0',
  'log.cleaner.delete.retention.ms': '0',
  'log.segment.delete.delay.ms': '0',
  'log.cleaner.backoff.ms': '3600000',
  'log.flush.offset.checkpoint.interval.ms': '3600000',
  'log.retention.check.interval.ms': '3600000',
  'log.initial.task.delay.ms': '3600000',
})

interface Stored {
  readonly key: string
  readonly value: string | null
}

/** The promises about a compacted log at the time of a disk operation. */
export interface CompactionPoint {
  readonly operation: number
  readonly doing: string
  readonly disk: SimulatedDisk
  readonly durableOffset: number
  /** Appended records by offset. */
  readonly appended: ReadonlyMap<number, Stored>
}

/** The log directory between two starts. */
class Life {
  readonly logs: LogManager
  readonly log: Log

  private constructor(logs: LogManager, log: Log) {
    this.logs = logs
    this.log = log
  }

  static async start(world: World, disk: SimulatedDisk): Promise<Life> {
    const logs = await LogManager.open({
      env: simEnv(world, disk),
      config,
      directories: ['/data'],
      nodeId: 1,
    })
    const log = await logs.create('compacted', 0, TOPIC_ID, {
      config: () => config.topicConfig(new Map()),
      flushPolicy: () => 'sync',
      onProgress: () => undefined,
    })
    return new Life(logs, log)
  }

  async cleanAll(): Promise<void> {
    while (await this.logs.cleanOne());
  }
}

function batch(records: readonly Stored[], sequence: number): Buffer {
  return buildBatch({
    records: records.map(({ key, value }) => ({
      key: Buffer.from(key),
      value: value === null ? null : Buffer.from(value),
    })),
    timestampMs: EPOCH_MS,
    producerId: PRODUCER_ID,
    producerEpoch: 0,
    baseSequence: sequence,
  })
}

/** Appends, compacts and restarts, and copies the disk at each operation. */
export async function compactionPoints(): Promise<CompactionPoint[]> {
  const world = new World(3)
  const disk = worldlyDisk(world)
  const points: CompactionPoint[] = []
  const appended = new Map<number, Stored>()
  let doing = ''
  let life: Life | undefined
  disk.onOperation = (operation) => {
    const durableOffset = life?.log.durableOffset ?? 0
    const copy = disk.copy(operation)
    points.push({ operation, doing, disk: copy, durableOffset, appended: new Map(appended) })
  }
  let sequence = 0
  const append = async (log: Log, batches: number) => {
    for (let count = 0; count < batches; count++) {
      const records = [0, 1, 2].map((index) => {
        const key = `key-${(3 * sequence + 5 * index) % KEYS}`
        const value = (sequence + index) % 4 === 0 ? null : `${sequence} ${'-'.repeat(30)}`
        return { key, value }
      })
      const result = log.append(batch(records, sequence), 'client', 0)
      if (result.errorCode !== 0) throw new Error(`append answers ${result.errorCode}`)
      for (const [index, record] of records.entries()) {
        appended.set(result.baseOffset + index, record)
      }
      sequence += records.length
      await world.sleep(1)
    }
    await log.flush()
  }
  const run = async () => {
    for (let round = 0; round < 2; round++) {
      doing = 'start'
      life = await Life.start(world, disk)
      doing = 'append'
      await append(life.log, 9)
      doing = 'clean'
      await life.cleanAll()
      doing = 'let removals happen'
      await world.sleep(100)
      doing = 'append on'
      await append(life.log, 6)
      doing = 'clean again'
      await life.cleanAll()
      doing = 'close'
      await life.logs.close()
    }
  }
  await world.finish(run(), LIMIT_MS, 'the workload')
  return points
}

/** Returns the promises that a crash at this point breaks. */
export function brokenCompactionBy(point: CompactionPoint, variant: LostWrite): Promise<string[]> {
  return brokenAfter(
    point,
    `operation ${point.operation} (${point.doing}), unsynced writes ${variant}`,
    (disk) => disk.cutPower(variant),
    (world, disk) => examine(world, disk, point),
  )
}

async function examine(
  world: World,
  disk: SimulatedDisk,
  point: CompactionPoint,
): Promise<string[]> {
  const life = await Life.start(world, disk)
  const broken = await wrongWith(life.log, point)
  const leftOvers = disk.files().filter((name) => /\.(cleaned|swap)$/.test(name))
  if (leftOvers.length > 0) broken.push(`left behind: ${leftOvers.join()}`)
  broken.push(...overlaps(disk))
  if (broken.length > 0) return broken
  await life.cleanAll()
  broken.push(...(await wrongWith(life.log, point)).map((line) => `cleaned: ${line}`))
  // Appends continue with the next sequence.
  const next = lastSequence(life.log) + 1
  const { errorCode } = life.log.append(batch([{ key: 'next', value: '' }], next), 'client', 0)
  if (errorCode !== 0) broken.push(`sequence ${next} answers ${errorCode}`)
  await life.log.flush()
  await life.logs.close()
  return broken
}

/** Returns segments that contain offsets of the next one, which the swap should have replaced. */
function overlaps(disk: SimulatedDisk): string[] {
  const found: string[] = []
  let endOffset = 0
  const names = disk.files().filter((path) => path.endsWith('.log'))
  for (const name of names.sort()) {
    const baseOffset = Number.parseInt(name.split('/').at(-1) ?? '', 10)
    if (baseOffset < endOffset) found.push(`${name} begins before ${endOffset}`)
    const bytes = disk.readWhole(name) ?? Buffer.alloc(0)
    for (let at = 0; at < bytes.length; at += sizeOf(bytes, at)) {
      endOffset = lastOffsetOf(bytes, at) + 1
    }
  }
  return found
}

function lastSequence(log: Log): number {
  return log.producers().find(({ producerId }) => producerId === PRODUCER_ID)?.lastSequence ?? -1
}

async function wrongWith(log: Log, point: CompactionPoint): Promise<string[]> {
  const { durableOffset, appended } = point
  const broken: string[] = []
  if (log.logStartOffset !== 0) broken.push(`begins at ${log.logStartOffset}`)
  if (log.logEndOffset < durableOffset) {
    broken.push(`ends at ${log.logEndOffset}, ${durableOffset} was durable`)
  }
  if (lastSequence(log) !== log.logEndOffset - 1) {
    broken.push(`the producer's last sequence is ${lastSequence(log)}, not that of the log's end`)
  }
  const found = await recordsOfLog(log)
  for (const [offset, record] of found) {
    if (JSON.stringify(appended.get(offset)) !== JSON.stringify(record)) {
      broken.push(`${JSON.stringify(record)} at ${offset} is not what was appended there`)
    }
  }
  const newest = new Map<string, number>()
  for (const [offset, { key }] of appended) if (offset < log.logEndOffset) newest.set(key, offset)
  const view = new Map<string, number>()
  for (const [offset, { key }] of found) view.set(key, offset)
  for (const [key, offset] of newest) {
    const isDeletion = appended.get(offset)?.value === null
    const at = view.get(key)
    if (at !== offset && !(isDeletion && at === undefined))
      broken.push(`${key} at ${at}, not ${offset}`)
  }
  return broken
}

async function recordsOfLog(log: Log): Promise<Map<number, Stored>> {
  const records = new Map<number, Stored>()
  const bytes = await bytesOf(log)
  for (let at = 0; at < bytes.length; at += sizeOf(bytes, at)) {
    const cursor = recordsOf(bytes, at, limits)
    while (cursor.next()) {
      const key = cursor.key()?.toString() ?? ''
      const value = cursor.value()?.toString() ?? null
      records.set(baseOffsetOf(bytes, at) + cursor.offsetDelta, { key, value })
    }
  }
  return records
}
