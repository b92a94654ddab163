import type { DiskFile } from '../../../../src/env/env.ts'
import { HeldDisk } from './held-disk.ts'

/** A disk whose page cache has nothing. */
export class UncachedDisk extends HeldDisk {
  override open(file: string, mode: 'create' | 'existing' | 'read'): DiskFile {
    return Object.assign(super.open(file, mode), { isUncached: () => true })
  }
}
