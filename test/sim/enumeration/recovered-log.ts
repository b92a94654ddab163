import type { SimulatedDisk } from '../disk.ts'
import type { LostWrite } from '../disk-nodes.ts'
import { World } from '../world.ts'
import { clientBatch, LogLife, readAll, type StoredBatch } from './log-model.ts'
import type { CrashPoint, Promises } from './log-workload.ts'
import { brokenAfter, worldlyDisk } from './worldly-disk.ts'

const LIMIT_MS = 60_000
/** The fates of unsynced writes to test. */
export const VARIANTS: readonly LostWrite[] = ['kept', 'lost', 'torn', 'zeroed']

/**
 * Returns the promises that a crash at this point breaks, for the given fate of unsynced writes.
 */
export function brokenBy(point: CrashPoint, variant: LostWrite): Promise<string[]> {
  const { operation, promises } = point
  const where = `operation ${operation} (${promises.doing}), unsynced writes ${variant}`
  return brokenAfter(
    point,
    where,
    (disk) => disk.cutPower(variant),
    (world, disk) => examine(world, disk, promises),
  )
}

/**
 * Returns the disk at each operation of the recovery from a crash at this point. A second crash
 * must not lose more.
 */
export async function pointsOfRecovery(
  point: CrashPoint,
  variant: LostWrite,
): Promise<CrashPoint[]> {
  const world = new World(point.operation)
  const disk = worldlyDisk(world)
  disk.takeOver(point.disk)
  disk.cutPower(variant)
  const points: CrashPoint[] = []
  disk.onOperation = (operation) => {
    points.push({ operation, promises: point.promises, disk: disk.copy(operation) })
  }
  const recover = async () => {
    const life = await LogLife.start(world, disk)
    await life.open()
  }
  await world.finish(recover(), LIMIT_MS, 'the recovery')
  return points
}

async function examine(world: World, disk: SimulatedDisk, promises: Promises): Promise<string[]> {
  const life = await LogLife.start(world, disk)
  if (promises.isDeleted && life.logs.get('enumerated', 0) === undefined) return []
  const log = await life.open()
  const broken: string[] = []
  const { durableOffset, startOffset, wantedStartOffset } = promises
  if (log.logStartOffset < startOffset) {
    broken.push(`begins at ${log.logStartOffset}, had begun at ${startOffset}`)
  }
  if (log.logStartOffset > Math.max(startOffset, wantedStartOffset, durableOffset)) {
    broken.push(`begins at ${log.logStartOffset}, which nobody asked for`)
  }
  if (log.logEndOffset < durableOffset) {
    broken.push(`ends at ${log.logEndOffset}, ${durableOffset} was durable`)
  }
  const batches = await readAll(log)
  broken.push(...wrongBatches(batches, promises))
  if (broken.length > 0) return broken
  const last = lastByProducer(batches)
  for (const batch of last.values()) {
    const again = log.append(repeated(batch), 'client', 0)
    if (again.errorCode !== 0 || !again.duplicate || again.baseOffset !== batch.baseOffset) {
      broken.push(`${describe(batch)} sent again: ${JSON.stringify(again)}`)
    }
    const count = batch.nextOffset - batch.baseOffset
    const next = clientBatch('next', 1, batch.producerId, batch.baseSequence + count)
    const taken = log.append(next, 'client', 0)
    if (taken.errorCode !== 0 || taken.duplicate) {
      broken.push(`the batch behind ${describe(batch)}: ${JSON.stringify(taken)}`)
    }
  }
  await log.flush()
  await life.logs.close()
  return broken
}

function wrongBatches(batches: readonly StoredBatch[], promises: Promises): string[] {
  const broken: string[] = []
  let expected = batches[0]?.baseOffset ?? 0
  for (const batch of batches) {
    if (batch.baseOffset !== expected) broken.push(`${batch.baseOffset} in place of ${expected}`)
    expected = batch.nextOffset
    const versions = promises.accepted.get(batch.baseOffset) ?? []
    const isDurable = batch.nextOffset <= promises.durableOffset
    const allowed = isDurable ? versions.slice(-1) : versions
    if (!allowed.some(({ bytes }) => bytes === batch.bytes)) {
      broken.push(`${describe(batch)} is not what was accepted there`)
    }
  }
  return broken
}

function lastByProducer(batches: readonly StoredBatch[]): Map<number, StoredBatch> {
  const last = new Map<number, StoredBatch>()
  for (const batch of batches) if (batch.producerId >= 0) last.set(batch.producerId, batch)
  return last
}

/**
 * Returns a batch with the same sequences. Duplicates are recognised without comparing the records.
 */
function repeated({ baseOffset, nextOffset, producerId, baseSequence }: StoredBatch): Buffer {
  return clientBatch('again', nextOffset - baseOffset, producerId, baseSequence)
}

function describe({ baseOffset, producerId, baseSequence }: StoredBatch): string {
  return `the batch at ${baseOffset} of producer ${producerId}, sequence ${baseSequence}`
}
