import type { Disk } from '../../../src/env/env.ts'
import type { SimulatedDisk } from '../disk.ts'
import type { LostWrite } from '../disk-nodes.ts'
import { World } from '../world.ts'
import { brokenCompactionBy, compactionPoints } from './compaction.ts'
import { LogLife } from './log-model.ts'
import { type CrashPoint, LogWorkload } from './log-workload.ts'
import { brokenMetadataLogBy, metadataLogPoints } from './metadata-log.ts'
import { brokenBy, pointsOfRecovery, VARIANTS } from './recovered-log.ts'
import { brokenTieringBy, tieredPoints } from './tiered-log.ts'
import type { WalPoint } from './wal/machine.ts'
import { brokenWalBy, STARTS, walPoints, walPointsOfStart } from './wal/points.ts'
import { SCRIPTS } from './wal/scripts.ts'
import { worldlyDisk } from './worldly-disk.ts'

/** Runs the workload on a log, and returns the state of the disk at each operation. */
export async function logPoints(seenBy?: (disk: SimulatedDisk) => Disk): Promise<CrashPoint[]> {
  const world = new World(1)
  const disk = worldlyDisk(world)
  const run = async () => {
    const life = await LogLife.start(world, disk, seenBy?.(disk))
    const workload = new LogWorkload(life)
    await workload.run()
    return workload.points
  }
  return world.finish(run(), 600_000, 'the workload')
}

/** One script after the other: the disks of all points together would take gigabytes. */
async function* allWalPoints(): AsyncGenerator<WalPoint> {
  for (const script of Object.keys(SCRIPTS)) yield* await walPoints({ scripts: [script] })
}

/** Yields every fifth operation of the start after every 29th point. */
async function* walPointsOfStarts(): AsyncGenerator<WalPoint> {
  let count = 0
  for await (const point of allWalPoints()) {
    if (++count % 29 !== 0) continue
    const again = await walPointsOfStart(point, STARTS[count % STARTS.length]!)
    yield* again.filter((_, index) => (again.length - 1 - index) % 5 === 0)
  }
}

/**
 * Tests every crash point in every variant, and a sample again with a crash during recovery.
 * Returns true if no promise was broken.
 */
export async function tryAllPoints(report: (line: string) => void): Promise<boolean> {
  let isWhole = true
  const tryOut = async <Point>(
    what: string,
    points: Iterable<Point> | AsyncIterable<Point>,
    brokenAt: (point: Point, variant: LostWrite) => Promise<string[]>,
  ) => {
    const broken: string[] = []
    let count = 0
    for await (const point of points) {
      count++
      for (const variant of VARIANTS) broken.push(...(await brokenAt(point, variant)))
    }
    report(`${what}: ${count} crash points in ${VARIANTS.length} variants, ${broken.length} broken`)
    for (const line of broken) report(`  ${line}`)
    if (broken.length > 0) isWhole = false
  }
  const points = await logPoints()
  await tryOut('log', points, brokenBy)
  const again: CrashPoint[] = []
  for (const point of points.filter((_, index) => index % 7 === 0)) {
    if (!point.promises.isDeleted) again.push(...(await pointsOfRecovery(point, 'torn')))
  }
  await tryOut('log, during the recovery', again, brokenBy)
  await tryOut('write-ahead log', allWalPoints(), brokenWalBy)
  await tryOut('write-ahead log, during the recovery', walPointsOfStarts(), brokenWalBy)
  await tryOut('compaction', await compactionPoints(), brokenCompactionBy)
  await tryOut('metadata log', await metadataLogPoints(), brokenMetadataLogBy)
  await tryOut('tiered log', await tieredPoints(), brokenTieringBy)
  return isWhole
}
