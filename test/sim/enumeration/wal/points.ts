import { RETRY_MS } from '../../../../src/broker/log/disk-errors.ts'
import type { SimulatedDisk } from '../../disk.ts'
import type { LostWrite } from '../../disk-nodes.ts'
import { World } from '../../world.ts'
import { brokenAfter, worldlyDisk } from '../worldly-disk.ts'
import { wrongWith } from './expected-log.ts'
import { Logs } from './logs.ts'
import { Machine, type SeenBy, type WalPoint } from './machine.ts'
import { SCRIPTS } from './scripts.ts'

const LIMIT_MS = 60_000

/** The start after a crash: of the process, of the machine, or of one whose disk is then full. */
export type Start = 'after a kill' | 'after a power cut' | 'on a full disk'
export const STARTS: readonly Start[] = ['after a kill', 'after a power cut', 'on a full disk']

/** Runs scripts, and returns the state of the disk at each of their operations. */
export async function walPoints({
  seed = 1,
  scripts = Object.keys(SCRIPTS),
  seenBy = (disk) => disk,
}: {
  readonly seed?: number
  readonly scripts?: readonly string[]
  readonly seenBy?: SeenBy
} = {}): Promise<WalPoint[]> {
  const points: WalPoint[] = []
  for (const name of scripts) {
    const world = new World(seed)
    const machine = new Machine(world, `${name}, seed ${seed}`, seenBy)
    await world.finish(SCRIPTS[name]!(machine), LIMIT_MS, name)
    points.push(...machine.points)
  }
  return points
}

/** Returns the promises that a power cut at this point breaks. */
export function brokenWalBy(point: WalPoint, variant: LostWrite): Promise<string[]> {
  return brokenAfter(
    point,
    `operation ${point.operation} (${point.doing}), unsynced writes ${variant}`,
    (disk) => disk.cutPower(variant),
    async (world, disk) => {
      const logs = await Logs.start(world, point.seenBy(disk))
      const broken: string[] = []
      if (disk.files().includes('/data/.ottla-lost')) broken.push('a torn frame counts as damage')
      for (const expected of point.logs) {
        const log = await logs.open(expected.topic, expected.topicId)
        broken.push(...(await wrongWith(log, expected)))
      }
      return broken
    },
  )
}

/**
 * Returns the disk at each operation of the start after a crash at this point, and after the last.
 * A power cut there must not lose more.
 */
export async function walPointsOfStart(point: WalPoint, start: Start): Promise<WalPoint[]> {
  const world = new World(point.operation)
  const disk = worldlyDisk(world)
  disk.takeOver(point.disk)
  if (start !== 'after a kill') disk.cutPower(start === 'on a full disk' ? 'lost' : 'random')
  const points: WalPoint[] = []
  const addPoint = () => {
    const { operations: operation } = disk
    const doing = `the start ${start} at operation ${point.operation} of ${point.doing}`
    points.push({ ...point, operation, doing, disk: disk.copy(operation) })
  }
  disk.onOperation = addPoint
  const run =
    start === 'on a full disk'
      ? startFull(world, disk, point.seenBy)
      : Logs.start(world, point.seenBy(disk)).then(() => undefined)
  await world.finish(run, LIMIT_MS, `the start ${start} (${point.doing})`)
  addPoint()
  return points
}

/** What replay cannot write waits in memory until there is space again. */
async function startFull(world: World, disk: SimulatedDisk, seenBy: SeenBy): Promise<void> {
  disk.capacityBytes = disk.usedBytes()
  await Logs.start(world, seenBy(disk))
  await world.sleep(1.5 * RETRY_MS)
  disk.capacityBytes = Number.MAX_SAFE_INTEGER
  await world.sleep(2 * RETRY_MS)
}
