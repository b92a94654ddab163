/** Writes a new data directory without a broker, for `ottla import` and `ottla restore`. */
import { basename } from 'node:path'
import type { MetadataRecord } from '#protocol'
import { initialFeatureLevels, supportedFeatures } from '../broker/controller/features.ts'
import { resetLog } from '../broker/log/deletion/reset-log.ts'
import { makeLogDirectory } from '../broker/log/directories/make-directory.ts'
import { writeMetaProperties } from '../broker/log/directories/meta-properties.ts'
import {
  holdsLog,
  isDirectoryFile,
  isLogFile,
  removeLogFolder,
} from '../broker/log/directories/own-files.ts'
import type { LogEnv } from '../broker/log/log-context.ts'
import { partitionOfFolder } from '../broker/log/segments/file-names.ts'
import { LogOrigin } from '../broker/quorum/log-origin.ts'
import type { SnapshotId } from '../broker/quorum/log-shape.ts'
import {
  isNotedUnfinished,
  noteUnfinished,
  writeQuorumState,
} from '../broker/quorum/quorum-state.ts'
import { SnapshotFiles } from '../broker/quorum/snapshot-files.ts'
import { CLUSTER_METADATA_FOLDER } from '../config/internal-topics.ts'
import { RESTORED_SETTINGS } from '../config/stored-settings.ts'
import type { DirectoryEntry, Disk, Random } from '../env/env.ts'
import { hideFromGit } from './git-ignore.ts'

/** More producer ids than a cluster can have given out in the metadata that it has lost. */
export const PRODUCER_ID_JUMP = 1_000_000_000

export interface NewNode {
  readonly nodeId: number
  readonly directoryId: string
  /** A random placeholder, since the first start registers the node again. */
  readonly incarnationId: string
}

/** The beginning of a metadata log. All nodes of a cluster get the same. */
export interface NewMetadata extends SnapshotId {
  readonly clusterId: string
  readonly origin: string
  readonly records: Iterable<MetadataRecord>
}

/** Matches entries that do not count as content: `lost+found` of ext4, the lock, and Git's file. */
const NO_CONTENT = /^(lost\+found|\.gitignore|\.lock\..*)$/

function contentOf(disk: Disk, to: string): readonly DirectoryEntry[] {
  return disk.list(to).filter(({ name }) => !NO_CONTENT.test(name))
}

/** Reports whether an import or a restore writes this entry, and all that is below it. */
function isWritten(disk: Disk, parent: string, entry: DirectoryEntry): boolean {
  const { name, isDirectory, isLink } = entry
  if (isLink) return false
  if (!isDirectory) {
    const isOfPartition = partitionOfFolder(basename(parent)) !== undefined && isLogFile(entry)
    return (
      isOfPartition || isDirectoryFile(name) || name.replace(/\.tmp$/, '') === RESTORED_SETTINGS
    )
  }
  const path = `${parent}/${name}`
  // A folder such as `node-1` needs no rule, since it has the form of a partition's name.
  const isOfNode = name === 'data' && /^node-\d+$/.test(basename(parent))
  const isNamed = isOfNode || partitionOfFolder(name) !== undefined
  if (!isNamed) return false
  const entries = disk.list(path)
  const hasRecords = entries.some(({ name, sizeBytes }) => name.endsWith('.log') && sizeBytes > 0)
  if (hasRecords && !holdsLog(disk, path)) return false
  return entries.every((each) => isWritten(disk, path, each))
}

/**
 * Reports whether the directory is missing, empty, or has only the remains of an import or a
 * restore that was killed.
 */
export function isFree(disk: Disk, to: string): boolean {
  if (isNotedUnfinished(disk, `${to}/${CLUSTER_METADATA_FOLDER}`)) {
    return contentOf(disk, to).every((entry) => isWritten(disk, to, entry))
  }
  // The process may also have been killed before it had marked the directory as unfinished.
  const inFolder = disk.list(`${to}/${CLUSTER_METADATA_FOLDER}`)
  const isBegun = inFolder.every(({ name }) => name === 'quorum-state.tmp')
  return contentOf(disk, to).every(({ name }) => name === CLUSTER_METADATA_FOLDER && isBegun)
}

/**
 * Locks the directory and runs `fill` in place, since it may be the root of a volume. Resolves to
 * undefined if the directory has other content. If `fill` fails, what it has written is removed.
 */
export async function fillDirectory<Result extends object>(
  disk: Disk,
  to: string,
  fill: () => Promise<Result>,
): Promise<Result | undefined> {
  const isNew = await makeLogDirectory(disk, to)
  const lock = await disk.lockDirectory(to)
  try {
    if (!isFree(disk, to)) return undefined
    await emptyDirectory(disk, to)
    try {
      await beginDirectory(disk, to)
      const result = await fill()
      if (isNew) hideFromGit(disk, to)
      return result
    } catch (error) {
      await emptyDirectory(disk, to)
      throw error
    }
  } finally {
    lock.release()
  }
}

async function emptyDirectory(disk: Disk, to: string): Promise<void> {
  const entries = contentOf(disk, to).filter(({ name }) => name !== CLUSTER_METADATA_FOLDER)
  // The metadata folder goes last, since it marks the rest as unfinished if this is interrupted.
  for (const entry of entries) {
    if (isWritten(disk, to, entry)) await disk.remove(`${to}/${entry.name}`)
  }
  const folder = `${to}/${CLUSTER_METADATA_FOLDER}`
  for (const { name } of disk.list(folder).filter(isLogFile)) {
    if (name !== 'quorum-state') await disk.remove(`${folder}/${name}`)
  }
  await removeLogFolder(disk, folder)
}

/** Marks the directory as unfinished, so that no broker starts on it until `finishDirectory`. */
export async function beginDirectory(disk: Disk, to: string): Promise<void> {
  const folder = `${to}/${CLUSTER_METADATA_FOLDER}`
  await makeLogDirectory(disk, folder)
  await noteUnfinished(disk, folder)
}

/** Writes the metadata and marks the directory as finished. This must be the last step. */
export async function finishDirectory(
  env: LogEnv,
  to: string,
  { nodeId, directoryId }: NewNode,
  { clusterId, origin, endOffset, epoch, records }: NewMetadata,
): Promise<void> {
  const { disk } = env
  const folder = `${to}/${CLUSTER_METADATA_FOLDER}`
  await writeMetaProperties(disk, to, { clusterId, nodeId, directoryId })
  await new SnapshotFiles({ ...env, directory: folder }).write({ endOffset, epoch }, records)
  await resetLog(env, folder, endOffset)
  await new LogOrigin(disk, folder).commit(origin)
  await disk.syncDirectory(to)
  const nobody = { leaderId: -1, votedId: -1, votedDirectoryId: '' }
  await writeQuorumState(disk, folder, { clusterId, leaderEpoch: epoch, ...nobody })
}

/**
 * Returns a random id for a metadata log's history, which is normally taken from its first batch. A
 * log that begins with a snapshot has no such batch.
 */
export function newOrigin(random: Random): string {
  return random.bytes(4).toString('hex')
}

/** Yields the old feature levels, capped at the supported ones and at least a new cluster's. */
export function* featureRecords(
  former: Iterable<readonly [name: string, level: number]>,
): Generator<MetadataRecord, undefined> {
  const levels = new Map(initialFeatureLevels)
  for (const [name, level] of former) {
    const [, highest = 0] = supportedFeatures.get(name) ?? []
    levels.set(name, Math.max(Math.min(highest, level), levels.get(name) ?? 0))
  }
  for (const [name, level] of levels) {
    if (level > 0) yield { type: 'FeatureLevelRecord', name, level }
  }
}

/**
 * Returns a broker registration, which tells the controller that the replicas are in this
 * directory.
 */
export function registrationOf(node: NewNode, brokerEpoch: number): MetadataRecord {
  const { nodeId: brokerId, incarnationId, directoryId } = node
  return {
    type: 'RegisterBrokerRecord',
    brokerId,
    brokerEpoch,
    incarnationId,
    rack: null,
    fenced: true,
    logDirs: [directoryId],
  }
}
