import { join } from 'node:path'
import type { Disk } from '../../env/env.ts'
import { crc32c } from '../../records/crc32c.ts'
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
  /** Replaces the id of the log directory in the quorum, once a damaged log has been set aside. */
  readonly ownDirectoryId?: string | undefined
}

export const QUORUM_STATE = 'quorum-state'
const DATA_VERSION = 1
const UNFINISHED = Buffer.from('{}')

/**
 * Reads `quorum-state`. Returns undefined if it is missing or damaged: the log has the epoch too,
 * and a vote counts only during its election. Throws `MetadataLogError` if it is not Ottla's.
 */
export function readQuorumState(disk: Disk, directory: string): QuorumState | undefined {
  const text = disk.readWhole(join(directory, QUORUM_STATE))?.toString() ?? ''
  let content: Record<string, unknown>
  try {
    content = { ...JSON.parse(text) }
  } catch {
    return undefined
  }
  const { checksum, ...fields } = content
  if (checksum !== undefined && checksum !== checksumOf(fields)) return undefined
  if (isQuorumState(fields)) return fields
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
  await disk.replaceWhole(join(directory, QUORUM_STATE), UNFINISHED)
}

export function isNotedUnfinished(disk: Disk, directory: string): boolean {
  return disk.readWhole(join(directory, QUORUM_STATE))?.equals(UNFINISHED) ?? false
}

export async function writeQuorumState(
  disk: Disk,
  directory: string,
  state: QuorumState,
): Promise<void> {
  const fields = { ...state, data_version: DATA_VERSION }
  const content = JSON.stringify({ ...fields, checksum: checksumOf(fields) })
  await disk.replaceWhole(join(directory, QUORUM_STATE), Buffer.from(content))
}

function checksumOf(fields: object): number {
  const bytes = Buffer.from(JSON.stringify(fields))
  return crc32c(bytes, 0, bytes.length)
}

function isQuorumState(content: object): content is QuorumState {
  const fields = new Map<string, unknown>(Object.entries(content))
  return (
    fields.get('data_version') === DATA_VERSION &&
    ['clusterId', 'votedDirectoryId'].every((name) => typeof fields.get(name) === 'string') &&
    ['leaderId', 'leaderEpoch', 'votedId'].every((name) => Number.isInteger(fields.get(name)))
  )
}
