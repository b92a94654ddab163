/**
 * Tells the files of Ottla and Kafka from those of the user, who may keep anything in a log
 * directory. The name of a folder proves nothing: `backup-1` looks like a partition.
 */
import { basename, dirname } from 'node:path'
import { type DirectoryEntry, type Disk, DiskError } from '../../../env/env.ts'
import { baseOffsetOf, HEADER_BYTES, MAGIC, magicOf } from '../../../records/batch.ts'
import type { Checkpoints } from '../checkpoints/checkpoints.ts'
import { LeaderEpochs } from '../checkpoints/leader-epochs.ts'
import { LEADER_EPOCH_CHECKPOINT, offsetOfName, partitionOfFolder } from '../segments/file-names.ts'
import {
  formatPartitionMetadata,
  PARTITION_METADATA,
  parsePartitionMetadata,
} from '../segments/partition-metadata.ts'

const NUMBERED_FILE =
  /^\d{20}(\.(log|index|timeindex|txnindex|snapshot|(remote-)?start)|-\d{20}\.keyindex|-\d{10}\.checkpoint)(\.(\d+|cleaned|swap|deleted|tmp|part|(damaged|cut)-\d+)){0,3}$/
const NAMED_FILE =
  /^(partition\.metadata|quorum-state|log-origin|(leader-epoch|remote-part|damaged-offsets|own-offsets)-checkpoint)(\.tmp)?$/
const DIRECTORY_FILE =
  /^(meta\.properties|known-directories\.properties|leader-epoch-ids|unreported-commits|\.kafka_cleanshutdown|\.ottla-(ballast|stopped)|ottla-([01]\.wal|[ab]\.revoked)|((recovery-point|log-start|replication|cleaner)-offset|log-summary)-checkpoint)(\.tmp)?$/

/**
 * The errors that show a folder not to be a log: a broker can read its own folders, and they have
 * neither subfolders nor broken links.
 */
const NOT_OF_A_LOG = /^(EACCES|EPERM|EISDIR|ENOENT|ELOOP)$/

/** Reports whether an entry of a partition's folder, or of the metadata log's, has a log's name. */
export function isLogFile({ name, isDirectory }: DirectoryEntry): boolean {
  return !isDirectory && (NUMBERED_FILE.test(name) || NAMED_FILE.test(name))
}

/** Reports whether a broker writes a file of this name at the top of a log directory. */
export function isDirectoryFile(name: string): boolean {
  return DIRECTORY_FILE.test(name)
}

/** Reports whether the content can be what a crash has left of a file that begins with `start`. */
export function mayBeTorn(content: Buffer | undefined, start: string): boolean {
  const [written = ''] = (content?.toString('latin1', 0, start.length) ?? '').split('\0')
  return start.startsWith(written)
}

/** Reports whether the checkpoints of its directory or its content show a folder to be a log. */
export function isPartition(disk: Disk, path: string, checkpoints: Checkpoints): boolean {
  const folder = basename(path)
  if (checkpoints.lists(folder)) return true
  if (!holdsLog(disk, path)) return false
  // `backup-1` with the id of `orders` is a copy that the user has made.
  const topicId = parsePartitionMetadata(disk.readWhole(`${path}/${PARTITION_METADATA}`))
  const topic = topicId && checkpoints.topicWithId(topicId)
  return topic === undefined || topic === (partitionOfFolder(folder)?.topic ?? topic)
}

/** Reports whether the folder has a topic id, leader epochs or a batch, in Kafka's formats. */
export function holdsLog(disk: Disk, path: string): boolean {
  try {
    if (parsePartitionMetadata(disk.readWhole(`${path}/${PARTITION_METADATA}`))) return true
    if (LeaderEpochs.parse(disk.readWhole(`${path}/${LEADER_EPOCH_CHECKPOINT}`))) return true
    return disk.list(path).some(({ name }) => beginsWithBatch(disk, path, name))
  } catch (error) {
    if (error instanceof DiskError && NOT_OF_A_LOG.test(error.code)) return false
    throw error
  }
}

function beginsWithBatch(disk: Disk, folder: string, name: string): boolean {
  const baseOffset = offsetOfName(name, '.log')
  if (baseOffset === undefined) return false
  const file = disk.open(`${folder}/${name}`, 'read')
  try {
    const header = Buffer.alloc(HEADER_BYTES)
    file.readSync(header, 0)
    return magicOf(header, 0) === MAGIC && baseOffsetOf(header, 0) >= baseOffset
  } finally {
    file.close()
  }
}

/** The files that a crash may leave of a log without records, and how each begins. */
const FIRST_FILES = new Map([
  [PARTITION_METADATA, formatPartitionMetadata('').toString()],
  [`${LEADER_EPOCH_CHECKPOINT}.tmp`, '0\n'],
])

/** Returns a file that a new log in this folder would overwrite or take for its own. */
export function fileInTheWay(disk: Disk, path: string): string | undefined {
  const isHarmless = ({ name, sizeBytes }: DirectoryEntry) => {
    const start = FIRST_FILES.get(name)
    return start === undefined
      ? sizeBytes === 0
      : mayBeTorn(disk.readWhole(`${path}/${name}`), start)
  }
  return disk.list(path).find((entry) => {
    if (entry.isDirectory) return isLogFile({ ...entry, isDirectory: false })
    return isLogFile(entry) && !isHarmless(entry)
  })?.name
}

/** Removes the folder of a log. If it has other files, they and the folder stay: returns false. */
export async function removeLogFolder(disk: Disk, path: string): Promise<boolean> {
  const entries = disk.list(path)
  if (entries.every(isLogFile)) {
    await disk.remove(path)
    return true
  }
  for (const { name } of entries.filter(isLogFile)) await disk.remove(`${path}/${name}`)
  return false
}

/**
 * Moves the user's files back to `former`, the path that the folder of a log had before it was
 * renamed to `path`. Only the rename of the whole folder takes a log away in one step.
 */
export async function returnOtherFiles(disk: Disk, path: string, former: string): Promise<void> {
  const others = disk.list(path).filter((entry) => !isLogFile(entry))
  // If the folder is a symbolic link, its files have not moved.
  if (others.length === 0 || entryAt(disk, path)?.isLink) return
  disk.makeDirectory(former)
  const taken = new Set(disk.list(former).map(({ name }) => name))
  for (const { name } of others) {
    if (!taken.has(name)) disk.rename(`${path}/${name}`, `${former}/${name}`)
  }
  for (const each of [dirname(former), former, path]) await disk.syncDirectory(each)
}

/** Returns the directory entry at `path`. The name must match in case, on any file system. */
export function entryAt(disk: Disk, path: string): DirectoryEntry | undefined {
  const name = basename(path)
  return disk.list(dirname(path)).find((entry) => entry.name === name)
}
