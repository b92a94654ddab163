/** Kafka's names for the files of a partition: the base offset in 20 digits, and a suffix. */
export type SegmentSuffix = '.log' | '.index' | '.timeindex' | '.txnindex' | '.snapshot'

export const SEGMENT_SUFFIXES: readonly SegmentSuffix[] = [
  '.log',
  '.index',
  '.timeindex',
  '.txnindex',
  '.snapshot',
]

export const LEADER_EPOCH_CHECKPOINT = 'leader-epoch-checkpoint'

/** The suffix of files that are no longer in use and will be removed. */
export const DELETED_SUFFIX = '.deleted'
/** Unfinished output of the cleaner, removed after a crash. */
export const CLEANED_SUFFIX = '.cleaned'
/**
 * Finished output of the cleaner, about to replace the segments it was made from. After a crash,
 * recovery completes this.
 */
export const SWAP_SUFFIX = '.swap'
/** A segment that is being written to replace a damaged one, removed after a crash. */
export const HEALED_SUFFIX = '.part.tmp'

/** The suffix of a deleted segment's files: `.1.deleted`, `.2.deleted` and so on. */
export type DeletedStage = `.${number}${typeof DELETED_SUFFIX}`
export type SegmentStage =
  '' | DeletedStage | typeof CLEANED_SUFFIX | typeof SWAP_SUFFIX | typeof HEALED_SUFFIX

const OFFSET_DIGITS = 20

/**
 * An empty file, named like a segment by the local log start. It records that start while a full
 * disk has no room for a checkpoint.
 */
export const START_SUFFIX = '.start'

/**
 * A file that is named by the offset below which not even the bucket has records. It replaces
 * `remote-part-checkpoint` when a full disk has no room for that. Its content has no meaning.
 */
export const REMOTE_START_SUFFIX = '.remote-start'

type NumberedSuffix = SegmentSuffix | typeof START_SUFFIX | typeof REMOTE_START_SUFFIX

export function fileName(offset: number, suffix: NumberedSuffix): string {
  return offset.toString().padStart(OFFSET_DIGITS, '0') + suffix
}

/** Parses the offset from a name that `fileName` has produced; undefined for other names. */
export function offsetOfName(name: string, suffix: NumberedSuffix): number | undefined {
  if (name.length !== OFFSET_DIGITS + suffix.length || !name.endsWith(suffix)) return undefined
  const digits = name.slice(0, OFFSET_DIGITS)
  if (!/^\d+$/.test(digits)) return undefined
  const offset = Number(digits)
  return Number.isSafeInteger(offset) ? offset : undefined
}

export interface PartitionName {
  readonly topic: string
  readonly partition: number
}

export function folderName(topic: string, partition: number): string {
  return `${topic}-${partition}`
}

/** Parses a folder's name. Returns undefined unless it is `<topic>-<partition>`. */
export function partitionOfFolder(name: string): PartitionName | undefined {
  const match = /^([a-zA-Z0-9._-]+)-(0|[1-9]\d{0,9})$/.exec(name)
  if (match === null) return undefined
  const [, topic, digits] = match
  if (topic === undefined || digits === undefined) return undefined
  return { topic, partition: Number(digits) }
}

/**
 * File names have at most 255 bytes. A temporary folder adds 40 to the name of the partition's
 * folder.
 */
const MAX_FOLDER_PREFIX_LENGTH = 215

/**
 * Returns the folder name as it begins the names of temporary folders: a long topic name is cut
 * off, as in Kafka.
 */
export function shortenFolderName(folder: string): string {
  const dash = folder.lastIndexOf('-')
  const partition = folder.slice(dash)
  return folder.slice(0, Math.min(dash, MAX_FOLDER_PREFIX_LENGTH - partition.length)) + partition
}

/** Folder of a deleted partition: `<topic>-<partition>.<unique>-delete`. `unique` has 32 digits. */
export function deletedFolderName(folder: string, unique: string): string {
  return `${shortenFolderName(folder)}.${unique}-delete`
}

export function isDeletedFolder(name: string): boolean {
  return /-\d+\.[0-9a-f]{32}-delete$/.test(name)
}

/** Folder of a partition that is unknown to the cluster. It is kept for the operator. */
export function strayFolderName(folder: string, unique: string): string {
  return `${shortenFolderName(folder)}.${unique}-stray`
}

/** Folder of an unfinished copy of a partition from another log directory (KIP-113). */
export function futureFolderName(folder: string, unique: string): string {
  return `${shortenFolderName(folder)}.${unique}-future`
}

/**
 * Returns the shortened name of the folder that was being copied, or undefined if the name is not
 * that of a copy.
 */
export function folderOfFuture(name: string): string | undefined {
  return /^(.+-\d+)\.[0-9a-f]{32}-future$/.exec(name)?.[1]
}

/** Returns the name of a snapshot that is not synced, and serves only the next start. */
export function stopSnapshotName(offset: number): string {
  return `${fileName(offset, '.snapshot')}.tmp`
}

export const CLEAN_SHUTDOWN = '.kafka_cleanshutdown'
/**
 * A marker file in place of `CLEAN_SHUTDOWN`: the stop was clean, and the write-ahead log is still
 * needed. Earlier releases take that for a crash, and replay it.
 */
export const STOPPED = '.ottla-stopped'
/**
 * A marker file: acknowledged records may be unsynced. A start with flush policy `os` creates it,
 * and with `sync` it is removed as `LOST` is.
 */
export const UNSYNCED = '.ottla-unsynced'
/**
 * A marker file: a start has found a loss, of which the controller may not know yet. It is removed
 * when all replicas are in sync again, and by a start after a clean shutdown.
 */
export const LOST = '.ottla-lost'
