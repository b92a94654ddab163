import { SimulatedDisk } from '../disk.ts'
import { World } from '../world.ts'

const OPERATION_MS = 0.1
const LIMIT_MS = 60_000

/** Returns a disk whose operations take virtual time. */
export function worldlyDisk(world: World): SimulatedDisk {
  return new SimulatedDisk({
    random: world.random.fork(),
    later: (run, operation) => world.schedule(OPERATION_MS, operation, run),
  })
}

/**
 * Crashes a machine with the disk of this point, and returns what `examine` finds after that.
 * `where` describes the crash.
 */
export async function brokenAfter(
  point: { readonly operation: number; readonly disk: SimulatedDisk },
  where: string,
  crash: (disk: SimulatedDisk) => void,
  examine: (world: World, disk: SimulatedDisk) => Promise<string[]>,
): Promise<string[]> {
  const world = new World(point.operation)
  const disk = worldlyDisk(world)
  disk.takeOver(point.disk)
  crash(disk)
  try {
    const broken = await world.finish(examine(world, disk), LIMIT_MS, where)
    return broken.map((line) => `${where}: ${line}`)
  } catch (error) {
    return [`${where}: ${error instanceof Error ? error.stack : error}`]
  }
}
