import { HEADER_BYTES as BATCH_HEADER_BYTES, sizeOf } from '../../../records/batch.ts'
import { crc32c } from '../../../records/crc32c.ts'

/** The layout of these files is described in docs/formats/write-ahead-log-format.md. */
export const WAL_FILES = ['ottla-0.wal', 'ottla-1.wal'] as const

/**
 * The header and every frame begin at a multiple of this, so that no write touches a page with
 * acknowledged data, and a reader finds the frames that follow a damaged one.
 */
export const PAGE_BYTES = 4096
export const SALT_BYTES = 8
/** The size of a frame's header, which has a checksum, the salt and the length. */
export const FRAME_HEADER_BYTES = 16
const TOPIC_ID_BYTES = 22
/** The size of an entry's header, which has the topic id, the partition and the length. */
export const ENTRY_HEADER_BYTES = 30
export const MAX_FRAME_BYTES = 16 * 1024 * 1024

const MAGIC = Buffer.from('OTTLAWAL')
/**
 * Versions are numbers of the format of stored data. Both have this layout, but releases that write
 * the first would replay revoked entries, and must refuse a file that may have any.
 */
const FIRST_VERSION = 2
const VERSION = 15
const VERSION_AT = 8
const SEQUENCE_AT = 12
const SALT_AT = 20
const CHECKSUM_AT = 28
const HEADER_BYTES = 32
const FRAME_SALT_AT = 4
const FRAME_LENGTH_AT = 12
// Entries without batches have partitions that no topic has, so earlier releases skip them.
/** Added to the partition of an entry that has the name of its folder. */
const FOLDER_FLAG = 2 ** 31
/** The partition of the entry that a frame has if earlier frames were still in flight. */
const OVERLAP_PARTITION = 2 ** 32 - 1
export const OVERLAP_BYTES = 8

/** The header of a file, which identifies one use of it, from its first frame to its checkpoint. */
export interface WalHeader {
  /** A counter of the uses of both files. The file with the lower one has the older entries. */
  readonly sequence: number
  /**
   * Random bytes that every frame repeats. They tell the frames from those of a former use of the
   * file, and from record values that were made to look like frames.
   */
  readonly salt: Buffer
  /** False for a file of an earlier release, whose entries can only be erased. */
  readonly isRevocable: boolean
}

/** Consecutive batches of one partition. */
export interface WalEntry {
  readonly topicId: string
  readonly partition: number
  readonly batches: Buffer
  /** The position of the batches in their frame. */
  readonly at: number
}

/** The topic id of a new folder, whose `partition.metadata` may not be synced yet. */
export interface WalFolder {
  readonly topicId: string
  readonly folder: string
}

export interface FrameContent {
  readonly entries: WalEntry[]
  readonly folders: WalFolder[]
  /** The position of the oldest frame that was in flight when this one was written, if any was. */
  readonly unsyncedFrom: number | undefined
}

export function wholePages(sizeBytes: number): number {
  return Math.ceil(sizeBytes / PAGE_BYTES) * PAGE_BYTES
}

export function encodeHeader({ sequence, salt }: Omit<WalHeader, 'isRevocable'>): Buffer {
  const page = Buffer.alloc(PAGE_BYTES)
  MAGIC.copy(page)
  page.writeUInt32BE(VERSION, VERSION_AT)
  page.writeBigUInt64BE(BigInt(sequence), SEQUENCE_AT)
  salt.copy(page, SALT_AT)
  page.writeUInt32BE(crc32c(page, 0, CHECKSUM_AT), CHECKSUM_AT)
  return page
}

/** Decodes a file's first page, padded with zeros. `newer` means that a later release wrote it. */
export function decodeHeader(page: Buffer): WalHeader | 'empty' | 'damaged' | 'newer' {
  if (page.subarray(0, HEADER_BYTES).every((byte) => byte === 0)) return 'empty'
  if (page.readUInt32BE(CHECKSUM_AT) !== crc32c(page, 0, CHECKSUM_AT)) return 'damaged'
  if (!page.subarray(0, VERSION_AT).equals(MAGIC)) return 'damaged'
  const version = page.readUInt32BE(VERSION_AT)
  if (version !== VERSION && version !== FIRST_VERSION) return 'newer'
  const salt = Buffer.from(page.subarray(SALT_AT, SALT_AT + SALT_BYTES))
  const sequence = Number(page.readBigUInt64BE(SEQUENCE_AT))
  return { sequence, salt, isRevocable: version === VERSION }
}

/**
 * Finds the header that differs from a damaged one in a single byte. The frames cannot stand in for
 * it: if it had been erased, they may have records that were truncated since.
 */
export function mendHeader(page: Buffer): WalHeader | 'damaged' {
  for (let at = 0; at < HEADER_BYTES; at++) {
    const trial = Buffer.from(page.subarray(0, HEADER_BYTES))
    for (let byte = 0; byte < 256; byte++) {
      trial[at] = byte
      const header = decodeHeader(trial)
      if (typeof header !== 'string') return header
    }
  }
  return 'damaged'
}

/** Returns the start of the header of every entry of this partition. */
export function entryPrefix(topicId: string, partition: number): Buffer {
  const prefix = Buffer.alloc(TOPIC_ID_BYTES + 4)
  prefix.write(topicId, 0, TOPIC_ID_BYTES, 'latin1')
  prefix.writeUInt32BE(partition, TOPIC_ID_BYTES)
  return prefix
}

/** Like `entryPrefix`, for the entry with the name of the partition's folder. */
export function folderPrefix(topicId: string, partition: number): Buffer {
  return entryPrefix(topicId, FOLDER_FLAG + partition)
}

/** Returns the prefix and the content of the entry for `FrameContent.unsyncedFrom`. */
export function overlapEntry(unsyncedFrom: number): [prefix: Buffer, chunks: Buffer[]] {
  const content = Buffer.alloc(OVERLAP_BYTES)
  content.writeBigUInt64BE(BigInt(unsyncedFrom))
  return [entryPrefix('', OVERLAP_PARTITION), [content]]
}

/** Writes an entry into a frame at `at`, and returns the position after it. */
export function writeEntry(
  frame: Buffer,
  at: number,
  prefix: Buffer,
  chunks: readonly Buffer[],
): number {
  frame.set(prefix, at)
  let end = at + ENTRY_HEADER_BYTES
  for (const chunk of chunks) {
    frame.set(chunk, end)
    end += chunk.length
  }
  frame.writeUInt32BE(end - at - ENTRY_HEADER_BYTES, at + prefix.length)
  return end
}

/** Completes a frame whose entries end at `end`, and returns its pages. */
export function sealFrame(frame: Buffer, end: number, salt: Buffer): Buffer {
  frame.set(salt, FRAME_SALT_AT)
  frame.writeUInt32BE(end, FRAME_LENGTH_AT)
  frame.writeUInt32BE(crc32c(frame, FRAME_SALT_AT, end), 0)
  const sizeBytes = wholePages(end)
  return frame.fill(0, end, sizeBytes).subarray(0, sizeBytes)
}

/** Returns the length that a frame with this salt claims, or undefined if none begins at `at`. */
export function frameLengthAt(bytes: Buffer, at: number, salt: Buffer): number | undefined {
  if (at + FRAME_HEADER_BYTES > bytes.length) return undefined
  if (salt.compare(bytes, at + FRAME_SALT_AT, at + FRAME_LENGTH_AT) !== 0) return undefined
  const length = bytes.readUInt32BE(at + FRAME_LENGTH_AT)
  return length >= FRAME_HEADER_BYTES && length <= MAX_FRAME_BYTES ? length : undefined
}

/** Returns a frame's entries, which share its memory, or undefined if it is torn or damaged. */
export function decodeFrame(frame: Buffer): FrameContent | undefined {
  if (frame.readUInt32BE(0) !== crc32c(frame, FRAME_SALT_AT, frame.length)) return undefined
  const entries: WalEntry[] = []
  const folders: WalFolder[] = []
  let unsyncedFrom: number | undefined
  for (let at = FRAME_HEADER_BYTES; at < frame.length;) {
    const start = at + ENTRY_HEADER_BYTES
    if (start > frame.length) return undefined
    const end = start + frame.readUInt32BE(start - 4)
    if (end > frame.length) return undefined
    const topicId = frame.toString('latin1', at, at + TOPIC_ID_BYTES)
    const partition = frame.readUInt32BE(at + TOPIC_ID_BYTES)
    const content = frame.subarray(start, end)
    if (partition < FOLDER_FLAG) entries.push({ topicId, partition, batches: content, at: start })
    else if (partition !== OVERLAP_PARTITION) folders.push({ topicId, folder: content.toString() })
    else if (content.length !== OVERLAP_BYTES) return undefined
    else unsyncedFrom = Number(content.readBigUInt64BE())
    at = end
  }
  return { entries, folders, unsyncedFrom }
}

export function* batchesOf(batches: Buffer): Generator<Buffer> {
  for (let at = 0; at + BATCH_HEADER_BYTES <= batches.length;) {
    const batch = batches.subarray(at, at + Math.max(BATCH_HEADER_BYTES, sizeOf(batches, at)))
    yield batch
    at += batch.length
  }
}
