import { ErrorCode, errorName } from '#protocol'
import { buildBatch } from '../../../src/records/build.ts'
import type { Partition } from '../client.ts'
import { EPOCH_MS } from '../clock.ts'
import type { SimulatedDisk } from '../disk.ts'
import type { LostWrite } from '../disk-nodes.ts'
import type { SimulatedBucket, StoreFault } from '../object-store.ts'
import { TieredBroker } from '../tiered-broker.ts'
import { readBatches } from '../workload/read-batches.ts'
import { World } from '../world.ts'
import { brokenAfter, worldlyDisk } from './worldly-disk.ts'

const PARTITION: Partition = { topic: 'tiered', index: 0 }
const EARLIEST = -2
/** Three records fill a segment. */
const PADDING = 'x'.repeat(500)
const SETTINGS = { 'ottla.flush.policy': 'sync' }
/** In turn, they hit every third call that changes the bucket. */
const FAULTS: readonly StoreFault[] = ['lose answer', 'fail', 'repeat', 'late']

interface Promises {
  readonly doing: string
  /** All records below it were acknowledged. Each has its offset as its value. */
  readonly endOffset: number
  /** The log start lies between these two. */
  readonly deletedBelow: number
  readonly mayBeDeletedBelow: number
}

/** The disk and the bucket at the time of a disk operation, or of a change of the bucket. */
export interface TieredPoint extends Promises {
  readonly operation: number
  readonly disk: SimulatedDisk
  readonly objects: ReadonlyMap<string, Buffer>
}

function append(machine: TieredBroker, offset: number): Promise<number> {
  const records = [{ key: null, value: Buffer.from(`${offset} ${PADDING}`) }]
  return machine.append(PARTITION, buildBatch({ records, timestampMs: EPOCH_MS }))
}

/**
 * Runs a whole broker that uploads, deletes on disk and in the bucket, and turns tiering off, while
 * the bucket fails now and then.
 */
export async function tieredPoints(
  tamper?: (bucket: SimulatedBucket) => void,
): Promise<TieredPoint[]> {
  const world = new World(1)
  const disk = worldlyDisk(world)
  const machine = new TieredBroker(world, SETTINGS, disk)
  const { bucket, client } = machine
  const points: TieredPoint[] = []
  let now: Promises = { doing: '', endOffset: 0, deletedBelow: 0, mayBeDeletedBelow: 0 }
  const note = () => {
    const objects = new Map(bucket.keys().map((key) => [key, bucket.get(key)!.body]))
    const operation = points.length
    points.push({ operation, disk: disk.copy(operation), objects, ...now })
  }
  let changes = 0
  bucket.lateMs = 300
  bucket.faultOf = ({ operation, key }) => {
    const isChange = operation === 'write' || operation === 'upload' || operation === 'delete'
    if (!isChange || !key.includes('/0/') || ++changes % 3 !== 0) return undefined
    return FAULTS[(changes / 3) % FAULTS.length]
  }
  tamper?.(bucket)
  const fill = async (doing: string, endOffset: number) => {
    now = { ...now, doing }
    while (now.endOffset < endOffset) {
      await append(machine, now.endOffset)
      now = { ...now, endOffset: now.endOffset + 1 }
    }
    await machine.untilRemote(PARTITION, endOffset - 3)
  }
  const trim = async (doing: string, offset: number, ask: () => Promise<unknown>) => {
    now = { ...now, doing, mayBeDeletedBelow: offset }
    const before = machine.logOf(PARTITION).logStartOffset
    await ask()
    await machine.until(doing, () => machine.logOf(PARTITION).logStartOffset > before)
    await world.sleep(2_000)
  }
  const configure = (values: Record<string, string>) =>
    client.configure('topic', PARTITION.topic, values)
  const run = async () => {
    await machine.start()
    await machine.create(PARTITION.topic, 1)
    disk.onOperation = note
    bucket.onChange = note
    await fill('upload', 13)
    await trim('delete records in the bucket', 4, async () => {
      await client.deleteRecords(PARTITION, 4)
      now = { ...now, deletedBelow: 4 }
    })
    await trim('retention in the bucket', 9, () => configure({ 'retention.bytes': '2500' }))
    await configure({ 'retention.bytes': '-1' })
    await fill('upload again', 19)
    await trim('turn tiering off', 19, () =>
      configure({ 'remote.storage.enable': 'false', 'remote.log.delete.on.disable': 'true' }),
    )
  }
  await world.finish(run(), 600_000, 'the workload')
  return points
}

/** Returns the promises that a power cut at this point breaks. */
export function brokenTieringBy(point: TieredPoint, variant: LostWrite): Promise<string[]> {
  const where = `point ${point.operation} (${point.doing}), unsynced writes ${variant}`
  return brokenAfter(
    point,
    where,
    (disk) => disk.cutPower(variant),
    async (world, disk) => {
      const machine = new TieredBroker(world, SETTINGS, disk)
      for (const [key, body] of point.objects) machine.bucket.set(key, body)
      machine.bucket.outage = 'hang'
      await machine.start()
      await machine.until('the partition has a leader', async () => {
        return (await machine.client.listOffset(PARTITION, EARLIEST)).errorCode === ErrorCode.NONE
      })
      const { logEndOffset } = machine.logOf(PARTITION)
      if (logEndOffset < point.endOffset) return [`ends at ${logEndOffset} of ${point.endOffset}`]
      for (let count = 0; count < 4; count++) await append(machine, logEndOffset + count)
      machine.bucket.release()
      // Uploads go on where the bucket ends. Retention by size would delete more than was promised.
      const { config } = machine.logOf(PARTITION)
      const hasRetention = config['retention.bytes'] >= 0
      if (config['remote.storage.enable']) await machine.untilRemote(PARTITION, logEndOffset + 1)
      else await world.sleep(2_000)
      const mayBeDeletedBelow = point.mayBeDeletedBelow + (hasRetention ? 5 : 0)
      return unreadable(machine, { ...point, mayBeDeletedBelow, endOffset: logEndOffset + 4 })
    },
  )
}

async function unreadable(machine: TieredBroker, promises: Promises): Promise<string[]> {
  const { deletedBelow, mayBeDeletedBelow, endOffset } = promises
  const { client } = machine
  let { offset } = await client.listOffset(PARTITION, EARLIEST)
  if (offset < deletedBelow || offset > mayBeDeletedBelow) {
    return [`starts at ${offset}, not between ${deletedBelow} and ${mayBeDeletedBelow}`]
  }
  while (offset < endOffset) {
    const { errorCode, records } = await client.fetch({ offset, ...PARTITION }, 1_000)
    const isDeleted = offset < Math.min(machine.logOf(PARTITION).logStartOffset, mayBeDeletedBelow)
    if (errorCode !== ErrorCode.NONE && isDeleted) return unreadable(machine, promises)
    const found = readBatches(records, offset).records
    if (found.length === 0) return [`offset ${offset} is unreadable: ${errorName(errorCode)}`]
    for (const { offset: at, value } of found) {
      if (at !== offset || value !== String(offset++)) return [`offset ${at} has ${value}`]
    }
  }
  return []
}
