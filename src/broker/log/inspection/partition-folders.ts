import { basename, dirname } from 'node:path'
import type { Disk } from '../../../env/env.ts'
import { offsetOfName, partitionOfFolder } from '../file-names.ts'

/**
 * Returns the partition folders at a path: the path itself, the folders in it, or the folder of the
 * segment file it names.
 */
export function partitionFoldersAt(disk: Disk, path: string): string[] {
  if (holdsPartition(disk, path)) return [path]
  const found = partitionFoldersIn(disk, path)
  if (found.length > 0) return found.map((name) => `${path}/${name}`)
  // A partition without records has no files.
  if (partitionFoldersIn(disk, dirname(path)).includes(basename(path))) return [path]
  return offsetOfName(basename(path), '.log') === undefined ? [] : [dirname(path)]
}

function partitionFoldersIn(disk: Disk, path: string): string[] {
  return disk
    .list(path)
    .filter(({ name, isDirectory }) => isDirectory && partitionOfFolder(name) !== undefined)
    .map(({ name }) => name)
}

function holdsPartition(disk: Disk, path: string): boolean {
  return disk
    .list(path)
    .some(({ name }) => name === 'partition.metadata' || offsetOfName(name, '.log') !== undefined)
}
