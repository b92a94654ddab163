import { basename, dirname } from 'node:path'
import { type Disk, DiskError } from '../../../env/env.ts'

export async function makeLogDirectory(disk: Disk, path: string): Promise<void> {
  try {
    await makeDurableDirectory(disk, path)
  } catch (error) {
    // Somebody else has created the directory, in one that this process may enter, but not read.
    if (!(error instanceof DiskError && error.code === 'EACCES')) throw error
    disk.makeDirectory(path)
  }
}

/**
 * Creates a directory if it is missing, one level at a time, and syncs the parent: a log is lost if
 * the name of its directory is. A directory that exists may have been created by a process that was
 * killed before the sync.
 */
async function makeDurableDirectory(disk: Disk, path: string): Promise<void> {
  const parent = dirname(path)
  if (parent === path) return
  const exists = disk.list(parent).some(({ name }) => name === basename(path))
  if (!exists) await makeDurableDirectory(disk, parent)
  disk.makeDirectory(path)
  await disk.syncDirectory(parent)
}
