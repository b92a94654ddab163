import { dirname, resolve } from 'node:path'
import { partitionFoldersAt } from '../../broker/log/inspection/partition-folders.ts'
import { isWalPath } from '../../broker/log/inspection/wal-report.ts'
import { walFileAt } from '../../broker/log/inspection/wal-walk.ts'
import type { FoundWalFile } from '../../broker/log/wal/reader.ts'
import type { Disk } from '../../env/env.ts'
import { UsageError } from '../usage-error.ts'

/** What one path on the command line names: partitions, or a file of a write-ahead log. */
export interface Target {
  /** The log directory that contains the partitions or the file. */
  readonly directory: string
  readonly folders: readonly string[]
  readonly walFile?: FoundWalFile
}

export function targetsOf(disk: Disk, paths: readonly string[]): Target[] {
  return paths.map((given) => {
    const path = resolve(given)
    const walFile = isWalPath(disk, path) ? walFileAt(disk, path) : undefined
    if (walFile !== undefined) return { directory: dirname(path), folders: [], walFile }
    const folders = partitionFoldersAt(disk, path)
    const [first] = folders
    if (first !== undefined) return { directory: dirname(first), folders }
    if (!path.endsWith('.wal')) throw new UsageError(`there are no partitions in ${given}`)
    throw new UsageError(`there is no file ${given}; a clean stop removes the write-ahead log`)
  })
}
