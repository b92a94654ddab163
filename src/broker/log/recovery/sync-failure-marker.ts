import { lacksDescriptor } from '../../../base/descriptors.ts'
import { type Disk, DiskError } from '../../../env/env.ts'

const MARKER = '.ottla-doubtful'

/**
 * Records that a sync has failed. The kernel may then keep pages in its cache that it will never
 * write. This process stops using the directory, but the next one would read these pages, and a
 * sync of its own would succeed without writing them. The marker file needs no sync, since it
 * matters only as long as the page cache exists: after a reboot, what is read is what is stored.
 */
export function markSyncFailure(disk: Disk, directory: string): void {
  placeMarker(disk, `${directory}/${MARKER}`)
}

/** Creates an empty file, if the device can take one. Without a descriptor it creates a folder. */
export function placeMarker(disk: Disk, path: string): void {
  for (const create of [() => disk.open(path, 'create').close(), () => disk.makeDirectory(path)]) {
    try {
      create()
      return
    } catch (error) {
      // A disk error is ignored: a device that takes no file is unusable for the next start too.
      if (!(error instanceof DiskError)) throw error
      if (!lacksDescriptor(error)) return
    }
  }
}

export function hasMarker(disk: Disk, path: string): boolean {
  try {
    return disk.readWhole(path) !== undefined
  } catch (error) {
    if (error instanceof DiskError && error.code === 'EISDIR') return true
    throw error
  }
}

/**
 * Reports whether data above the recovery point may not be on disk. If so, it must be written again
 * before it is used.
 */
export function hasSyncFailure(disk: Disk, directory: string): boolean {
  return hasMarker(disk, `${directory}/${MARKER}`)
}

/** Called when everything above the recovery points has been written and synced again. */
export function clearSyncFailure(disk: Disk, directory: string): Promise<void> {
  return disk.remove(`${directory}/${MARKER}`)
}
