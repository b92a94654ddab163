import { basename, dirname } from 'node:path'
import { type Disk, DiskError } from '../../../env/env.ts'

/** Resolves to false if the directory exists. */
export async function makeLogDirectory(disk: Disk, path: string): Promise<boolean> {
  try {
    return await makeDurableDirectory(disk, path)
  } catch (error) {
    // Somebody else has created the directory, in one that this process may enter, but not read.
    if (!(error instanceof DiskError && error.code === 'EACCES')) throw error
    return disk.makeDirectory(path)
  }
}

/**
 * Creates a directory if it is missing, one level at a time, and syncs the parent: a log is lost if
 * the name of its directory is. A directory that exists may have been created by a process that was
 * killed before the sync.
 */
async function makeDurableDirectory(disk: Disk, path: string): Promise<boolean> {
  const parent = dirname(path)
  if (parent === path) return false
  const exists = disk.list(parent).some(({ name }) => name === basename(path))
  if (!exists) await makeDurableDirectory(disk, parent)
  const isNew = disk.makeDirectory(path)
  await disk.syncDirectory(parent)
  return isNew
}
