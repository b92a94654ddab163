import { lacksDescriptor } from '../../../base/descriptors.ts'
import { type Disk, DiskError } from '../../../env/env.ts'
import { CLEAN_SHUTDOWN, STOPPED, UNSYNCED } from '../segments/file-names.ts'

const CACHE_UNTRUSTED = '.ottla-doubtful'

/** Which of the marker files a log directory has. */
export interface Markers {
  readonly cleanShutdown: boolean
  readonly stopped: boolean
  readonly unsynced: boolean
  readonly cacheUntrusted: boolean
}

export function readMarkers(disk: Disk, directory: string): Markers {
  return {
    cleanShutdown: hasMarker(disk, `${directory}/${CLEAN_SHUTDOWN}`),
    stopped: hasMarker(disk, `${directory}/${STOPPED}`),
    unsynced: hasMarker(disk, `${directory}/${UNSYNCED}`),
    cacheUntrusted: isCacheUntrusted(disk, directory),
  }
}

/**
 * Tells the next process that the page cache may show what the disk lacks. After a failed sync, the
 * kernel may keep pages that it will never write, and another sync would succeed without them. An
 * interrupted recovery may have cut files without a sync. The marker file needs no sync, since it
 * matters only as long as the page cache exists: after a reboot, what is read is what is stored.
 */
export function markCacheUntrusted(disk: Disk, directory: string): void {
  placeMarker(disk, `${directory}/${CACHE_UNTRUSTED}`)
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

function hasMarker(disk: Disk, path: string): boolean {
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
export function isCacheUntrusted(disk: Disk, directory: string): boolean {
  return hasMarker(disk, `${directory}/${CACHE_UNTRUSTED}`)
}

/** Called when everything above the recovery points has been written and synced again. */
export function markCacheTrusted(disk: Disk, directory: string): Promise<void> {
  return disk.remove(`${directory}/${CACHE_UNTRUSTED}`)
}
