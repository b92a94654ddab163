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

let decompressedBytes = 0

/**
 * Returns how many bytes this thread has decompressed so far: a measure of the time that it took.
 */
export function bytesDecompressed(): number {
  return decompressedBytes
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
  // What exceeds the limit takes as long as what reaches it.
  decompressedBytes += maxBytes
  const decompressed = codec.decompress(packed, maxBytes, isStrict)
  decompressedBytes += decompressed.length - maxBytes
  return decompressed
}

/**
 * Returns the batch with its records compressed by another codec (0: none), and with a new
 * checksum.
 */
export function recompressed(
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
  const records = codec === undefined ? plain : codec.compress(plain, level)
  const result = Buffer.allocUnsafe(HEADER_BYTES + records.length)
  batch.copy(result, 0, 0, HEADER_BYTES)
  records.copy(result, HEADER_BYTES)
  stampPacking(result, result.length, codecId)
  stampCrc(result)
  return result
}
