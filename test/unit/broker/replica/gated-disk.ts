import { DiskError } from '../../../../src/env/env.ts'
import { MemoryDisk } from '../../../../src/env/memory/memory-disk.ts'
import { World } from './world.ts'

/** A disk on which the test can make syncs wait or fail. */
export class GatedDisk extends MemoryDisk {
  holdSyncs = false
  failSyncs = false
  #held: (() => void)[] = []

  override open(path: string, mode: 'create' | 'existing' | 'read') {
    const file = super.open(path, mode)
    const sync = file.sync.bind(file)
    file.sync = async () => {
      if (this.holdSyncs) await new Promise<void>((resolve) => this.#held.push(resolve))
      if (this.failSyncs) throw new DiskError('EIO', path, 'fdatasync')
      await sync()
    }
    return file
  }

  release(): void {
    this.holdSyncs = false
    for (const resolve of this.#held.splice(0)) resolve()
  }
}

/** A broker that syncs each write, with a disk on which the test can hold the syncs. */
export async function syncingWorld(topics: Record<string, number>) {
  const disk = new GatedDisk()
  const world = await World.with(topics, { disk, config: { 'ottla.flush.policy': 'sync' } })
  return { disk, world }
}
