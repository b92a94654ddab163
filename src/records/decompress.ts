import { bigBuffers } from '../base/big-buffers.ts'
import { codecOf, HEADER_BYTES, recordCountOf, sizeOf, stampCrc, stampPacking } from './batch.ts'
import { CodecError, type DecompressionLimits, decompressedLimit } from './codecs/codec.ts'
import { codecById } from './codecs/codecs.ts'
import { RecordCursor } from './record-cursor.ts'

/**
 * Returns the records of the batch at `position`. Throws `CodecError` if they cannot be
 * decompressed within the limits.
 */
export function recordsOf(
  bytes: Buffer,
  position: number,
  limits: DecompressionLimits,
): RecordCursor {
  const start = position + HEADER_BYTES
  const end = position + sizeOf(bytes, position)
  const count = recordCountOf(bytes, position)
  const codecId = codecOf(bytes, position)
  if (codecId === 0) return new RecordCursor(bytes, start, end, count)
  const decompressed = decompressWithin(limits, bytes.subarray(start, end), codecId)
  return new RecordCursor(decompressed, 0, decompressed.length, count)
}

/**
 * As `recordsOf`, but records that cannot be decompressed are a `defect` of the cursor, as
 * malformed ones are.
 */
export function recordsOrDefect(
  bytes: Buffer,
  position: number,
  limits: DecompressionLimits,
): RecordCursor {
  try {
    return recordsOf(bytes, position, limits)
  } catch (error) {
    if (!(error instanceof CodecError)) throw error
    const cursor = new RecordCursor(bytes, position, position, 0)
    cursor.defect = error.message
    return cursor
  }
}

/**
 * Throws `CodecError` if the data is invalid or would exceed the limits. For `isStrict`, see
 * `Codec`.
 */
export function decompressWithin(
  limits: DecompressionLimits,
  packed: Buffer,
  codecId: number,
  isStrict = false,
): Buffer {
  return decompress(packed, codecId, decompressedLimit(packed.length, limits), isStrict)
}

/** Compressing a byte takes about this many times as long as decompressing one. */
const COMPRESSION_WORK = 4

let work = 0

/**
 * Returns a measure of the time that codecs have taken on this thread, which is the same in every
 * run: the bytes decompressed, and a multiple of those compressed.
 */
export function codecWork(): number {
  return work
}

/** Throws `CodecError` if the data is invalid or would exceed `maxBytes`. */
export function decompress(
  packed: Buffer,
  codecId: number,
  maxBytes: number,
  isStrict = false,
): Buffer {
  const codec = codecById(codecId)
  if (codec === undefined) throw new CodecError(`no codec has the number ${codecId}`)
  // If the call throws, `maxBytes` stays counted: exceeding the limit takes as long as reaching it.
  work += maxBytes
  const decompressed = codec.decompress(packed, maxBytes, isStrict)
  work += decompressed.length - maxBytes
  return decompressed
}

/**
 * Returns the batch with its records compressed by another codec (0: none), and with a new
 * checksum.
 */
export function recompress(
  batch: Buffer,
  codecId: number,
  level: number,
  limits: DecompressionLimits,
): Buffer {
  const packed = batch.subarray(HEADER_BYTES, sizeOf(batch, 0))
  const from = codecOf(batch, 0)
  const plain = from === 0 ? packed : decompressWithin(limits, packed, from)
  return compressedAs(codecId, plain, batch, level)
}

/**
 * Returns a batch with the header of `batch` and these uncompressed records, which the codec
 * compresses (0: none).
 */
export function compressedAs(codecId: number, plain: Buffer, batch: Buffer, level: number): Buffer {
  const codec = codecById(codecId)
  if (codec !== undefined) work += COMPRESSION_WORK * plain.length
  const records = codec === undefined ? plain : codec.compress(plain, level)
  const result = Buffer.allocUnsafe(HEADER_BYTES + records.length)
  batch.copy(result, 0, 0, HEADER_BYTES)
  records.copy(result, HEADER_BYTES)
  if (codec !== undefined) bigBuffers.release(records)
  stampPacking(result, result.length, codecId)
  stampCrc(result)
  return result
}
