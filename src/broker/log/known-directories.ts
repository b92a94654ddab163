import { dirname } from 'node:path'
import { assert } from '../../base/assert.ts'
import { formatProperties, parseProperties } from './checkpoint-files.ts'
import type { LogEnv } from './log-context.ts'
import { storeIfRoom } from './store-later.ts'

/** The file, in the first log directory, that lists all log directories. Kafka ignores it. */
const KNOWN_DIRECTORIES = 'known-directories.properties'

export interface KnownDirectory {
  readonly path: string
  readonly directoryId: string
}

/**
 * Records the log directories of a broker, and returns the paths of those that it had before and
 * that are missing now. An empty mount point looks like a new directory, but the records of its
 * partitions are on the disk that is not mounted.
 */
export async function findMissingDirectories(
  env: LogEnv,
  present: readonly KnownDirectory[],
): Promise<string[]> {
  const content = env.disk.readWhole(fileIn(present))
  // With a single directory there is nothing to miss.
  if (content === undefined && present.length === 1) return []
  const known = parseProperties(content ?? Buffer.alloc(0))
  const missing = new Map(known)
  for (const { directoryId } of present) missing.delete(directoryId)
  if (present.some(({ directoryId }) => !known.has(directoryId))) {
    for (const { directoryId, path } of present) known.set(directoryId, path)
    await record(env, present, known)
  }
  return [...missing.values()]
}

/** Forgets the directories that are missing: no partition needs them any more. */
export function forgetMissingDirectories(
  env: LogEnv,
  present: readonly KnownDirectory[],
): Promise<boolean> {
  return record(env, present, new Map(present.map(({ directoryId, path }) => [directoryId, path])))
}

function record(
  env: LogEnv,
  present: readonly KnownDirectory[],
  known: ReadonlyMap<string, string>,
): Promise<boolean> {
  const file = fileIn(present)
  return storeIfRoom(env, dirname(file), () => env.disk.replaceWhole(file, formatProperties(known)))
}

function fileIn([first]: readonly KnownDirectory[]): string {
  assert(first !== undefined, 'there is a log directory')
  return `${first.path}/${KNOWN_DIRECTORIES}`
}
