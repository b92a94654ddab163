import { SimulatedDisk } from './disk.ts'
import type { World } from './world.ts'

/** Maximum duration of disk operations, in milliseconds. */
export interface DiskPace {
  readonly syncMaxMs: number
  readonly otherMaxMs: number
  /** Added to each call. */
  readonly extraMs?: number
  /** Added to each sync. */
  readonly syncExtraMs?: number
}

export const NORMAL_PACE: DiskPace = { syncMaxMs: 3, otherMaxMs: 0.3 }

/** Returns the disk of a machine, whose operations take a random time at its current pace. */
export function pacedDisk(world: World, machine: string, pace: () => DiskPace): SimulatedDisk {
  const random = world.random.fork()
  const disk = new SimulatedDisk({
    random: world.random.fork(),
    later: (run, operation) => {
      const { syncMaxMs, otherMaxMs, extraMs = 0, syncExtraMs = extraMs } = pace()
      const isSync = operation === 'sync' || operation === 'syncDirectory'
      const maxMs = isSync ? syncMaxMs : otherMaxMs
      const delayMs = (random.below(1000) / 1000) * maxMs + (isSync ? syncExtraMs : extraMs)
      world.schedule(delayMs, `${machine} disk ${operation}`, run)
    },
  })
  return Object.assign(disk, {
    isSlow: () => pace() !== NORMAL_PACE,
    create: (path: string) =>
      disk.complete('write', path, () => undefined).then(() => disk.open(path, 'create')),
    whenWritable: (directory: string) => disk.complete('write', directory, () => undefined),
  })
}
