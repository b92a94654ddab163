import { lacksDescriptor } from '../../../base/descriptors.ts'
import { type Disk, DiskError } from '../../../env/env.ts'
import { isRetriable } from '../disk-errors.ts'
import { CLEAN_SHUTDOWN, LOST, STOPPED, UNSYNCED } from '../segments/file-names.ts'

/** The marker of an untrusted cache. While it is a folder, `IN_FOLDER` takes its place. */
export const DOUBTFUL = '.ottla-doubtful'
const IN_FOLDER = `${DOUBTFUL}/cache`

/** Which of the marker files a log directory has. */
export interface Markers {
  readonly cleanShutdown: boolean
  readonly stopped: boolean
  readonly unsynced: boolean
  readonly lost: boolean
  readonly cacheUntrusted: boolean
}

export function readMarkers(disk: Disk, directory: string): Markers {
  return {
    cleanShutdown: hasMarker(disk, `${directory}/${CLEAN_SHUTDOWN}`),
    stopped: hasMarker(disk, `${directory}/${STOPPED}`),
    unsynced: hasMarker(disk, `${directory}/${UNSYNCED}`),
    lost: hasMarker(disk, `${directory}/${LOST}`),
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
  for (const name of [DOUBTFUL, IN_FOLDER]) placeMarker(disk, `${directory}/${name}`)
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

function kindAt(disk: Disk, path: string): 'file' | 'folder' | undefined {
  try {
    return disk.readWhole(path) && 'file'
  } catch (error) {
    if (error instanceof DiskError && error.code === 'EISDIR') return 'folder'
    throw error
  }
}

function hasMarker(disk: Disk, path: string): boolean {
  return kindAt(disk, path) !== undefined
}

function cacheMarkerOf(disk: Disk, directory: string): string {
  const isFolder = kindAt(disk, `${directory}/${DOUBTFUL}`) === 'folder'
  return `${directory}/${isFolder ? IN_FOLDER : DOUBTFUL}`
}

/**
 * Reports whether data above the recovery point may not be on disk. If so, it must be written again
 * before it is used.
 */
export function isCacheUntrusted(disk: Disk, directory: string): boolean {
  return hasMarker(disk, cacheMarkerOf(disk, directory))
}

/** Called when everything above the recovery points has been written and synced again. */
export function markCacheTrusted(disk: Disk, directory: string): Promise<void> {
  return disk.remove(cacheMarkerOf(disk, directory))
}

/**
 * Gives the marker of an untrusted cache a folder that is never synced. In the log directory, the
 * marker of each recovery would outlast a power cut, and the next start would need room to write.
 */
export function makeMarkerFolder(disk: Disk, directory: string): void {
  const path = `${directory}/${DOUBTFUL}`
  try {
    if (!hasMarker(disk, path)) disk.makeDirectory(path)
  } catch (error) {
    // A full disk must not prevent the start.
    if (!isRetriable(error)) throw error
  }
}

/** Called when the write-ahead log is durably removed. */
export async function removeMarkerFolder(disk: Disk, directory: string): Promise<void> {
  if (!isCacheUntrusted(disk, directory)) await disk.remove(`${directory}/${DOUBTFUL}`)
}
