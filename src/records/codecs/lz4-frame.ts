import { CodecError } from './codec.ts'
import { xxhash32 } from './xxhash32.ts'

/**
 * The LZ4 frame format as used by Kafka:
 *
 *     uint32 magic, byte flags, byte block size, [int64 content size], [int32 dictionary id], byte header checksum,
 *     blocks of uint32 length (top bit: stored) and data and [uint32 checksum], uint32 0, [uint32 checksum]
 *
 * all little-endian. The functions here throw `RangeError` for a truncated frame.
 */
export interface Lz4Frame {
  readonly flags: number
  readonly blocksStart: number
  readonly maxBlockBytes: number
}

const MAGIC = 0x184d2204
const FLAG_INDEPENDENT_BLOCKS = 1 << 5
const FLAG_BLOCK_CHECKSUM = 1 << 4
const FLAG_CONTENT_SIZE = 1 << 3
const FLAG_CONTENT_CHECKSUM = 1 << 2
const FLAG_RESERVED = 1 << 1
const FLAG_DICTIONARY = 1
const BLOCK_SIZE_BITS = 0x70
const CHECKSUM_BYTES = 4

/** Added to the length of a block that is not compressed. */
export const STORED = 0x80000000

export function readFrameHeader(bytes: Buffer): Lz4Frame {
  if (bytes.readUInt32LE(0) !== MAGIC) throw new CodecError('lz4: no frame')
  const flags = bytes.readUInt8(4)
  if (flags >> 6 !== 1) throw new CodecError('lz4: unknown frame version')
  if (flags & FLAG_DICTIONARY) throw new CodecError('lz4: dictionaries are not supported')
  const sizeCode = (bytes.readUInt8(5) & BLOCK_SIZE_BITS) >> 4
  if (sizeCode < 4) throw new CodecError('lz4: unknown block size')
  return {
    flags,
    blocksStart: 7 + (flags & FLAG_CONTENT_SIZE ? 8 : 0),
    maxBlockBytes: 1 << (8 + 2 * sizeCode),
  }
}

export function hasIndependentBlocks({ flags }: Lz4Frame): boolean {
  return (flags & FLAG_INDEPENDENT_BLOCKS) !== 0
}

/** Visits the data of each block. Returns the position behind the mark that ends them. */
export function forEachBlock(
  bytes: Buffer,
  { flags, blocksStart }: Lz4Frame,
  visit: (start: number, end: number, isStored: boolean) => void,
): number {
  for (let at = blocksStart; ;) {
    const length = bytes.readUInt32LE(at)
    if (length === 0) return at + 4
    const end = at + 4 + (length % STORED)
    if (end > bytes.length) throw new RangeError()
    visit(at + 4, end, length >= STORED)
    at = end + (flags & FLAG_BLOCK_CHECKSUM ? CHECKSUM_BYTES : 0)
  }
}

/**
 * Throws `CodecError` for a frame with this content that the Java client or librdkafka would not
 * read.
 */
export function verifyFrame(bytes: Buffer, frame: Lz4Frame, content: Buffer): void {
  const { flags, blocksStart, maxBlockBytes } = frame
  if (((xxhash32(bytes.subarray(4, blocksStart - 1)) >>> 8) & 255) !== bytes[blocksStart - 1]) {
    throw new CodecError('lz4: the checksum of the header is wrong')
  }
  if (flags & FLAG_RESERVED || bytes.readUInt8(5) & ~BLOCK_SIZE_BITS) {
    throw new CodecError('lz4: reserved bits are set')
  }
  if (!hasIndependentBlocks(frame)) {
    throw new CodecError('lz4: the blocks must be independent of each other')
  }
  if (flags & FLAG_CONTENT_SIZE && bytes.readBigUInt64LE(6) !== BigInt(content.length)) {
    throw new CodecError('lz4: the content size is wrong')
  }
  let frameEnd = forEachBlock(bytes, frame, (start, end) => {
    if (end === start || end - start > maxBlockBytes) throw new CodecError('lz4: broken block')
    if (!(flags & FLAG_BLOCK_CHECKSUM)) return
    if (xxhash32(bytes.subarray(start, end)) !== bytes.readUInt32LE(end)) {
      throw new CodecError('lz4: the checksum of a block is wrong')
    }
  })
  if (flags & FLAG_CONTENT_CHECKSUM) {
    if (xxhash32(content) !== bytes.readUInt32LE(frameEnd)) {
      throw new CodecError('lz4: the checksum of the content is wrong')
    }
    frameEnd += CHECKSUM_BYTES
  }
  if (frameEnd < bytes.length) throw new CodecError('lz4: unexpected bytes after the frame')
}
