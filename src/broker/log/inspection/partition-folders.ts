import { basename, dirname } from 'node:path'
import type { Disk } from '../../../env/env.ts'
import { Checkpoints } from '../checkpoints/checkpoints.ts'
import { isPartition } from '../directories/own-files.ts'
import { lostFolders } from '../recovery/lost-folders.ts'
import { offsetOfName, partitionOfFolder } from '../segments/file-names.ts'

/**
 * Returns the partition folders at a path: the path itself, the folders in it, or the folder of the
 * segment file it names.
 */
export function partitionFoldersAt(disk: Disk, path: string): string[] {
  if (holdsPartition(disk, path)) return [path]
  if (offsetOfName(basename(path), '.log') !== undefined) return [dirname(path)]
  const found = partitionFoldersIn(disk, path)
  if (found.length > 0) return found.map((name) => `${path}/${name}`)
  // A partition without records has no files.
  if (partitionFoldersIn(disk, dirname(path)).includes(basename(path))) return [path]
  return []
}

/** Returns the partition folders in a log directory, also those that checkpoints show as lost. */
function partitionFoldersIn(disk: Disk, path: string): string[] {
  const names = disk.list(path).flatMap(({ name, isDirectory }) => (isDirectory ? name : []))
  const checkpoints = new Checkpoints(disk, path)
  return [...names, ...lostFolders(checkpoints, names)]
    .filter((name) => partitionOfFolder(name) !== undefined)
    .filter((name) => isPartition(disk, `${path}/${name}`, checkpoints))
    .sort()
}

function holdsPartition(disk: Disk, path: string): boolean {
  const names = disk.list(path).map(({ name }) => name)
  // A log directory is no partition, even if the user has put a segment's file name into it.
  if (names.includes('meta.properties')) return false
  return names.some(
    (name) => name === 'partition.metadata' || offsetOfName(name, '.log') !== undefined,
  )
}
