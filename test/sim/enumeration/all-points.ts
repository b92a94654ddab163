import type { Disk } from '../../../src/env/env.ts'
import type { SimulatedDisk } from '../disk.ts'
import type { LostWrite } from '../disk-nodes.ts'
import { World } from '../world.ts'
import { brokenCompactionBy, compactionPoints } from './compaction.ts'
import { LogLife } from './log-model.ts'
import { type CrashPoint, LogWorkload } from './log-workload.ts'
import { brokenMetadataLogBy, metadataLogPoints } from './metadata-log.ts'
import { brokenBy, pointsOfRecovery, VARIANTS } from './recovered-log.ts'
import type { WalPoint } from './wal/machine.ts'
import { brokenWalBy, STARTS, walPoints, walPointsOfStart } from './wal/points.ts'
import { SCRIPTS } from './wal/scripts.ts'
import { worldlyDisk } from './worldly-disk.ts'

/** Each seed orders the disk operations of different logs differently. */
const WAL_SEEDS = [1, 2]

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

/**
 * Tests every crash point in every variant, and a sample again with a crash during recovery.
 * Returns true if no promise was broken.
 */
export async function tryAllPoints(report: (line: string) => void): Promise<boolean> {
  let isWhole = true
  const tryOut = async <Point>(
    what: string,
    points: readonly Point[],
    brokenAt: (point: Point, variant: LostWrite) => Promise<string[]>,
  ) => {
    const broken: string[] = []
    for (const variant of VARIANTS) {
      for (const point of points) broken.push(...(await brokenAt(point, variant)))
    }
    report(
      `${what}: ${points.length} crash points in ${VARIANTS.length} variants, ${broken.length} broken`,
    )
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
  for (const seed of WAL_SEEDS) {
    await tryOut(`write-ahead log, seed ${seed}`, await walPoints({ seed }), brokenWalBy)
  }
  for (const script of Object.keys(SCRIPTS)) {
    const starts: WalPoint[] = []
    const crashes = (await walPoints({ scripts: [script] })).filter((_, index) => index % 29 === 28)
    for (const [index, point] of crashes.entries()) {
      starts.push(...(await walPointsOfStart(point, STARTS[index % STARTS.length]!)))
    }
    await tryOut(`write-ahead log, during the recovery, ${script}`, starts, brokenWalBy)
  }
  await tryOut('compaction', await compactionPoints(), brokenCompactionBy)
  await tryOut('metadata log', await metadataLogPoints(), brokenMetadataLogBy)
  return isWhole
}
