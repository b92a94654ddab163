import { basename, dirname } from 'node:path'
import type { Disk } from '../../../env/env.ts'
import { Checkpoints } from '../checkpoints/checkpoints.ts'
import { isPartition } from '../directories/own-files.ts'
import { lostFolders } from '../recovery/lost-folders.ts'
import { offsetOfName, partitionOfFolder } from '../segments/file-names.ts'
import { LoggedFolders } from '../wal/logged-folders.ts'
import { walkWal } from './wal-walk.ts'

/**
 * Returns the partition folders at a path: the path itself, the folders in it, or the folder of the
 * segment file it names.
 */
export async function partitionFoldersAt(disk: Disk, path: string): Promise<string[]> {
  if (offsetOfName(basename(path), '.log') !== undefined) {
    const isThere = disk.list(dirname(path)).some(({ name }) => name === basename(path))
    return isThere ? [dirname(path)] : []
  }
  if (holdsPartition(disk, path)) return [path]
  const found = await partitionFoldersIn(disk, path)
  if (found.length > 0) return found.map((name) => `${path}/${name}`)
  // A partition without records has no files.
  if ((await partitionFoldersIn(disk, dirname(path))).includes(basename(path))) return [path]
  return []
}

/** Returns the partition folders in a log directory, also those that checkpoints show as lost. */
async function partitionFoldersIn(disk: Disk, path: string): Promise<string[]> {
  const names = disk.list(path).flatMap(({ name, isDirectory }) => (isDirectory ? name : []))
  const named = [...names, ...lostFolders(new Checkpoints(disk, path), names)]
  return named
    .filter((name) => partitionOfFolder(name) !== undefined)
    .filter(await partitionTestFor(disk, path))
    .sort()
}

/** Resolves to a function that reports whether a start would take a folder for a partition. */
export async function partitionTestFor(
  disk: Disk,
  directory: string,
): Promise<(folder: string) => boolean> {
  const checkpoints = new Checkpoints(disk, directory)
  const logged = new LoggedFolders()
  await logged.read(disk, directory, checkpoints, walkWal)
  return (folder) =>
    logged.topicIds.has(folder) || isPartition(disk, `${directory}/${folder}`, checkpoints)
}

function holdsPartition(disk: Disk, path: string): boolean {
  const names = disk.list(path).map(({ name }) => name)
  // A log directory is no partition, even if the user has put a segment's file name into it.
  if (names.includes('meta.properties')) return false
  return names.some(
    (name) => name === 'partition.metadata' || offsetOfName(name, '.log') !== undefined,
  )
}
