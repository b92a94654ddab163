import { asCodecError, CodecError } from './codec.ts'

/**
 * The structure of a Zstandard frame (RFC 8878):
 *
 *     uint32 magic, byte descriptor, [byte window], [dictionary id], [content size],
 *     blocks of 3-byte header (last, type, size) and data, [uint32 checksum]
 *
 * all little-endian. It gives an upper bound on the size of the content before decompression.
 */
export interface ZstdFrame {
  readonly start: number
  readonly end: number
  readonly skippable: boolean
  /** The decompressed size that the frame declares, if it does. */
  readonly contentBytes: number | undefined
  /** Upper bound on the size of the content. */
  readonly decompressedBound: number
  /** Position of the window byte; undefined for frames without one. */
  readonly windowAt: number | undefined
}

const MAGIC = 0xfd2fb528
const SKIPPABLE_MAGIC = 0x184d2a50
const MAX_BLOCK_BYTES = 128 * 1024

const BLOCK_REPEATED = 1
const BLOCK_COMPRESSED = 2

/** Visits all frames, which must fill `bytes`. Throws `CodecError` for anything else. */
export function* zstdFrames(bytes: Buffer): Generator<ZstdFrame> {
  let at = 0
  do {
    const frame = readZstdFrame(bytes, at)
    if (!frame.skippable) yield frame
    at = frame.end
  } while (at < bytes.length)
}

function readZstdFrame(bytes: Buffer, start: number): ZstdFrame {
  try {
    const magic = bytes.readUInt32LE(start)
    if (magic >>> 4 === SKIPPABLE_MAGIC >>> 4) return skippableFrame(bytes, start)
    if (magic !== MAGIC) throw new CodecError('zstd: no frame')
    return dataFrame(bytes, start)
  } catch (error) {
    throw asCodecError(error, 'zstd')
  }
}

function skippableFrame(bytes: Buffer, start: number): ZstdFrame {
  const end = start + 8 + bytes.readUInt32LE(start + 4)
  if (end > bytes.length) throw new CodecError('zstd: truncated')
  return {
    start,
    end,
    skippable: true,
    contentBytes: 0,
    decompressedBound: 0,
    windowAt: undefined,
  }
}

function dataFrame(bytes: Buffer, start: number): ZstdFrame {
  const descriptor = bytes.readUInt8(start + 4)
  const singleSegment = (descriptor & 0x20) !== 0
  const hasChecksum = (descriptor & 0x04) !== 0
  const dictionaryBytes = [0, 1, 2, 4][descriptor & 3]!
  if (dictionaryBytes > 0) throw new CodecError('zstd: dictionaries are not supported')
  const sizeCode = descriptor >> 6
  const sizeBytes = sizeCode === 0 ? (singleSegment ? 1 : 0) : 1 << sizeCode
  const sizeAt = start + (singleSegment ? 5 : 6)
  const contentBytes = sizeBytes === 0 ? undefined : contentSize(bytes, sizeAt, sizeBytes)
  let at = sizeAt + sizeBytes
  let decompressedBound = 0
  for (let last = false; !last;) {
    const header = bytes.readUIntLE(at, 3)
    last = (header & 1) !== 0
    const type = (header >> 1) & 3
    const size = header >> 3
    if (type > BLOCK_COMPRESSED || size > MAX_BLOCK_BYTES) throw new CodecError('zstd: bad block')
    decompressedBound += type === BLOCK_COMPRESSED ? MAX_BLOCK_BYTES : size
    at += 3 + (type === BLOCK_REPEATED ? 1 : size)
  }
  const end = at + (hasChecksum ? 4 : 0)
  if (end > bytes.length) throw new CodecError('zstd: truncated')
  const windowAt = singleSegment ? undefined : start + 5
  return { start, end, skippable: false, contentBytes, decompressedBound, windowAt }
}

function contentSize(bytes: Buffer, at: number, width: number): number {
  if (width === 1) return bytes.readUInt8(at)
  if (width === 2) return bytes.readUInt16LE(at) + 256
  if (width === 4) return bytes.readUInt32LE(at)
  return bytes.readUInt32LE(at + 4) * 4294967296 + bytes.readUInt32LE(at)
}

/** Returns the memory that a consumer needs for the frame, if it decompresses it as a stream. */
export function windowBytesOf(bytes: Buffer, { windowAt, contentBytes = 0 }: ZstdFrame): number {
  if (windowAt === undefined) return contentBytes
  const window = bytes.readUInt8(windowAt)
  return 1024 * 2 ** (window >> 3) * (1 + (window & 7) / 8)
}
