import { join } from 'node:path'
import type { Disk } from '../../env/env.ts'
import { MetadataLogError } from './metadata-log-error.ts'

/**
 * What a voter must not forget, in the file `quorum-state` next to the metadata log. It is JSON
 * with Kafka's field names, and is replaced as a whole before any record of its epoch is written.
 */
export interface QuorumState {
  readonly clusterId: string
  readonly leaderId: number
  readonly leaderEpoch: number
  readonly votedId: number
  readonly votedDirectoryId: string
}

const FILE = 'quorum-state'
const DATA_VERSION = 1
const UNFINISHED = Buffer.from('{}')

export function readQuorumState(disk: Disk, directory: string): QuorumState | undefined {
  const path = join(directory, FILE)
  const bytes = disk.readWhole(path)
  if (bytes === undefined) return undefined
  let content: unknown
  try {
    content = JSON.parse(bytes.toString())
  } catch (error) {
    throw new MetadataLogError(`${path} is damaged: it is not JSON`, { cause: error })
  }
  if (isQuorumState(content)) return content
  // Ottla replaces the file as a whole, so it never lacks fields. Kafka's does: it has no cluster
  // id, or no directory id.
  throw new MetadataLogError(
    `${directory} belongs to an Apache Kafka, or to a restore or an import that was not finished. Use ottla import with an empty data directory, or repeat ottla restore`,
  )
}

/**
 * Marks a new metadata log as unfinished: until `writeQuorumState` is called, no broker starts on
 * it.
 */
export async function noteUnfinished(disk: Disk, directory: string): Promise<void> {
  await disk.replaceWhole(join(directory, FILE), UNFINISHED)
}

export function isNotedUnfinished(disk: Disk, directory: string): boolean {
  return disk.readWhole(join(directory, FILE))?.equals(UNFINISHED) ?? false
}

export async function writeQuorumState(
  disk: Disk,
  directory: string,
  state: QuorumState,
): Promise<void> {
  const content = JSON.stringify({ ...state, data_version: DATA_VERSION })
  await disk.replaceWhole(join(directory, FILE), Buffer.from(content))
}

function isQuorumState(content: unknown): content is QuorumState {
  if (typeof content !== 'object' || content === null) return false
  const fields = new Map<string, unknown>(Object.entries(content))
  return (
    fields.get('data_version') === DATA_VERSION &&
    ['clusterId', 'votedDirectoryId'].every((name) => typeof fields.get(name) === 'string') &&
    ['leaderId', 'leaderEpoch', 'votedId'].every((name) => Number.isInteger(fields.get(name)))
  )
}
