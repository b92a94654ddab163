/** What `ottla import` and `ottla restore` share: a data directory that no broker has written. */
import { basename, dirname } from 'node:path'
import type { MetadataRecord } from '#protocol'
import { initialFeatureLevels, supportedFeatures } from '../broker/controller/features.ts'
import { partitionOfFolder } from '../broker/log/file-names.ts'
import type { LogEnv } from '../broker/log/log-context.ts'
import { writeMetaProperties } from '../broker/log/meta-properties.ts'
import { holdsLog, isDirectoryFile, isLogFile, removeLogFolder } from '../broker/log/own-files.ts'
import { resetLog } from '../broker/log/reset-log.ts'
import { LogOrigin } from '../broker/quorum/log-origin.ts'
import type { SnapshotId } from '../broker/quorum/log-shape.ts'
import {
  isNotedUnfinished,
  noteUnfinished,
  writeQuorumState,
} from '../broker/quorum/quorum-state.ts'
import { SnapshotFiles } from '../broker/quorum/snapshot-files.ts'
import { CLUSTER_METADATA_FOLDER } from '../config/internal-topics.ts'
import { RESTORED_SETTINGS } from '../config/restored-settings.ts'
import type { DirectoryEntry, Disk, Random } from '../env/env.ts'

export interface NewNode {
  readonly nodeId: number
  readonly directoryId: string
  /** Random id of a run that never was; the first start registers the node again. */
  readonly incarnationId: string
}

/** The beginning of a metadata log. All nodes of a cluster get the same. */
export interface NewMetadata extends SnapshotId {
  readonly clusterId: string
  readonly origin: string
  readonly records: Iterable<MetadataRecord>
}

/** The root of an ext4 volume has the first one, and the second one is the lock. */
const NO_CONTENT = /^(lost\+found|\.lock\..*)$/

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
  // `node-1` has the form of a partition's name.
  const isOfNode = name === 'data' && /^node-\d+$/.test(basename(parent))
  const isNamed = isOfNode || partitionOfFolder(name) !== undefined
  if (!isNamed) return false
  const entries = disk.list(path)
  const hasRecords = entries.some(({ name, sizeBytes }) => name.endsWith('.log') && sizeBytes > 0)
  if (hasRecords && !holdsLog(disk, path)) return false
  return entries.every((each) => isWritten(disk, path, each))
}

/**
 * Whether the directory is missing, empty, or has only what a process has written that was killed
 * while it filled it.
 */
export function isFree(disk: Disk, to: string): boolean {
  if (isNotedUnfinished(disk, `${to}/${CLUSTER_METADATA_FOLDER}`)) {
    return contentOf(disk, to).every((entry) => isWritten(disk, to, entry))
  }
  // Killed before the note was complete.
  const inFolder = disk.list(`${to}/${CLUSTER_METADATA_FOLDER}`)
  const isBegun = inFolder.every(({ name }) => name === 'quorum-state.tmp')
  return contentOf(disk, to).every(({ name }) => name === CLUSTER_METADATA_FOLDER && isBegun)
}

/**
 * Locks the directory and runs `fill`. It is filled in place, since it may be the root of a volume.
 * Resolves to undefined unless it is free. If `fill` fails, what it has written is removed.
 */
export async function fillDirectory<Result extends object>(
  disk: Disk,
  to: string,
  fill: () => Promise<Result>,
): Promise<Result | undefined> {
  disk.makeDirectory(to)
  const lock = await disk.lockDirectory(to)
  try {
    if (!isFree(disk, to)) return undefined
    await emptyDirectory(disk, to)
    try {
      await beginDirectory(disk, to)
      return await fill()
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
  // If this is interrupted too, the rest must still be known as unfinished.
  for (const entry of entries) {
    if (isWritten(disk, to, entry)) await disk.remove(`${to}/${entry.name}`)
  }
  const folder = `${to}/${CLUSTER_METADATA_FOLDER}`
  for (const { name } of disk.list(folder).filter(isLogFile)) {
    if (name !== 'quorum-state') await disk.remove(`${folder}/${name}`)
  }
  await removeLogFolder(disk, folder)
}

/** From now until `finishDirectory`, no broker starts on it. */
export async function beginDirectory(disk: Disk, to: string): Promise<void> {
  const folder = `${to}/${CLUSTER_METADATA_FOLDER}`
  disk.makeDirectory(folder)
  await noteUnfinished(disk, folder)
}

/** Must be the last step. */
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
  await disk.syncDirectory(dirname(to))
  const nobody = { leaderId: -1, votedId: -1, votedDirectoryId: '' }
  await writeQuorumState(disk, folder, { clusterId, leaderEpoch: epoch, ...nobody })
}

/** A log that begins with a snapshot has no first batch to take its origin from. */
export function newOrigin(random: Random): string {
  return random.bytes(4).toString('hex')
}

/** Keeps the levels of a cluster as far as they are supported, and at least those of a new one. */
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

/** Tells the controller that the directory is the one that has this broker's replicas. */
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
