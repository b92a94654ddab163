/** The index object of a segment: docs/formats/manifest-format.md. */
import type { ObjectStore } from '../../env/object-store.ts'
import { int64At, putInt64 } from '../../records/batch.ts'
import { crc32c } from '../../records/crc32c.ts'
import { decodeProducers } from '../log/producers/producer-snapshot.ts'
import type { RemoteSegment, RestoreAbort } from './manifest.ts'
import { type ObjectName, objectKey, type PartitionPlace } from './object-keys.ts'
import { UnreadableObject } from './owner.ts'

/** Whole batches: the unit in which a segment is verified and searched. */
export interface Block {
  readonly position: number
  readonly sizeBytes: number
  /** The offset after the block's last batch. */
  readonly endOffset: number
  readonly maxTimestampMs: number
  /** The CRC-32C of the whole block. That of a batch leaves out its offset, length and epoch. */
  readonly checksum: number
}

export type AbortedRange = RestoreAbort

export interface SegmentIndex {
  /** The blocks, in order, which cover the whole segment. */
  readonly blocks: readonly Block[]
  /** The aborted transactions with records in the segment, even if their markers come later. */
  readonly aborted: readonly AbortedRange[]
}

type StoredIndex = SegmentIndex &
  Pick<RemoteSegment, 'baseOffset' | 'endOffset' | 'sizeBytes' | 'indexBytes'>

/** A block ends with the batch that brings it to this size, or earlier. */
export const BLOCK_BYTES = 256 * 1024

const MAGIC = 'OTIX'
const VERSION = 1
const CHECKSUMMED = 10
const HEADER_BYTES = 34
const BLOCK_ROW_BYTES = 24
const ABORTED_ROW_BYTES = 24

/** Encodes the first part of a segment's index object. The producer snapshot follows it. */
export function encodeSegmentIndex(
  { baseOffset, endOffset }: Pick<RemoteSegment, 'baseOffset' | 'endOffset'>,
  { blocks, aborted }: SegmentIndex,
): Buffer {
  const bytes = Buffer.alloc(lengthOf(blocks.length, aborted.length))
  bytes.write(MAGIC, 'latin1')
  bytes.writeUInt16BE(VERSION, 4)
  putInt64(bytes, 10, baseOffset)
  putInt64(bytes, 18, endOffset)
  bytes.writeUInt32BE(blocks.length, 26)
  bytes.writeUInt32BE(aborted.length, 30)
  let at = HEADER_BYTES
  for (const block of blocks) {
    bytes.writeUInt32BE(block.sizeBytes, at)
    putInt64(bytes, at + 4, block.endOffset)
    putInt64(bytes, at + 12, block.maxTimestampMs)
    bytes.writeUInt32BE(block.checksum, at + 20)
    at += BLOCK_ROW_BYTES
  }
  for (const { producerId, firstOffset, lastOffset } of aborted) {
    putInt64(bytes, at, producerId)
    putInt64(bytes, at + 8, firstOffset)
    putInt64(bytes, at + 16, lastOffset)
    at += ABORTED_ROW_BYTES
  }
  bytes.writeUInt32BE(crc32c(bytes, CHECKSUMMED, bytes.length), 6)
  return bytes
}

function lengthOf(blockCount: number, abortedCount: number): number {
  return HEADER_BYTES + blockCount * BLOCK_ROW_BYTES + abortedCount * ABORTED_ROW_BYTES
}

/** Decodes the first `segment.indexBytes` of an index object. Throws `UnreadableObject`. */
export function decodeSegmentIndex(
  key: string,
  bytes: Buffer,
  segment: RemoteSegment,
): SegmentIndex {
  const { blocks, aborted } = requireOwn(key, parseIndex(key, bytes), segment)
  return { blocks, aborted }
}

/** Returns the index, or throws `UnreadableObject` if it contradicts a field of `known`. */
function requireOwn(key: string, index: StoredIndex, known: Partial<RemoteSegment>): StoredIndex {
  const fields = ['baseOffset', 'endOffset', 'sizeBytes', 'indexBytes'] as const
  if (fields.every((field) => (known[field] ?? index[field]) === index[field])) return index
  throw new UnreadableObject(key, 'it belongs to another segment')
}

function parseIndex(key: string, bytes: Buffer): StoredIndex {
  if (bytes.length < HEADER_BYTES || bytes.toString('latin1', 0, 4) !== MAGIC) {
    throw new UnreadableObject(key, 'it is no index')
  }
  const version = bytes.readUInt16BE(4)
  if (version > VERSION) throw new UnreadableObject(key, { version })
  const blockCount = bytes.readUInt32BE(26)
  const indexBytes = lengthOf(blockCount, bytes.readUInt32BE(30))
  const isWhole =
    version === VERSION &&
    bytes.length >= indexBytes &&
    bytes.readUInt32BE(6) === crc32c(bytes, CHECKSUMMED, indexBytes)
  if (!isWhole) throw new UnreadableObject(key, 'its checksum is wrong')
  const blocks: Block[] = []
  let at = HEADER_BYTES
  let position = 0
  for (; blocks.length < blockCount; at += BLOCK_ROW_BYTES) {
    const sizeBytes = bytes.readUInt32BE(at)
    const [endOffset, maxTimestampMs] = [int64At(bytes, at + 4), int64At(bytes, at + 12)]
    const checksum = bytes.readUInt32BE(at + 20)
    blocks.push({ position, sizeBytes, endOffset, maxTimestampMs, checksum })
    position += sizeBytes
  }
  const aborted: AbortedRange[] = []
  for (; at < indexBytes; at += ABORTED_ROW_BYTES) {
    const [firstOffset, lastOffset] = [int64At(bytes, at + 8), int64At(bytes, at + 16)]
    aborted.push({ producerId: int64At(bytes, at), firstOffset, lastOffset })
  }
  const [baseOffset, endOffset] = [int64At(bytes, 10), int64At(bytes, 18)]
  return { blocks, aborted, baseOffset, endOffset, sizeBytes: position, indexBytes }
}

/** Reads the index of a segment. Rejects with `ObjectStoreError` or `UnreadableObject`. */
export async function readSegmentIndex(
  store: ObjectStore,
  place: PartitionPlace,
  segment: RemoteSegment,
): Promise<SegmentIndex> {
  const key = objectKey(place, segment, '.index')
  const bytes = await store.readRange(key, 0, segment.indexBytes)
  if (bytes === undefined) throw new UnreadableObject(key, 'it is missing')
  return decodeSegmentIndex(key, bytes, segment)
}

/**
 * Returns the producer snapshot at the end of a segment, as a `.snapshot` file has it. Rejects with
 * `ObjectStoreError` or `UnreadableObject`.
 */
export async function readProducerSnapshot(
  store: ObjectStore,
  place: PartitionPlace,
  segment: RemoteSegment,
): Promise<Buffer> {
  return (await readWholeIndex(store, place, segment)).snapshot
}

/** Like `readProducerSnapshot`, with the index. Given an entry, it also compares the two. */
export async function readWholeIndex(
  store: ObjectStore,
  place: PartitionPlace,
  name: ObjectName | RemoteSegment,
): Promise<{ readonly index: StoredIndex; readonly snapshot: Buffer }> {
  const key = objectKey(place, name, '.index')
  const stored = await store.read(key)
  if (stored === undefined) throw new UnreadableObject(key, 'it is missing')
  const index = requireOwn(key, parseIndex(key, stored.body), name)
  const snapshot = stored.body.subarray(index.indexBytes)
  if (decodeProducers(snapshot) !== undefined) return { index, snapshot }
  throw new UnreadableObject(key, 'the checksum of its producer snapshot is wrong')
}
