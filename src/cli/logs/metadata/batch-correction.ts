import {
  baseOffsetOf,
  CHECKSUMMED,
  CRC,
  HEADER_BYTES,
  hasValidCrc,
  LAST_OFFSET_DELTA,
  LENGTH,
  LENGTH_PREFIX_BYTES,
  lastOffsetOf,
  MAGIC,
  MAGIC_BYTE,
  magicOf,
  sizeOf,
} from '../../../records/batch.ts'
import { crc32c } from '../../../records/crc32c.ts'

/**
 * The largest batches in which any wrong byte, or a wrong bit, is corrected. Both allow 2^19
 * corrections, so the chance is at most 1 in 8,192 that wider damage passes for one of them.
 */
const MAX_BYTES_FOR_BYTE = 2 * 1024
const MAX_BYTES_FOR_BIT = 64 * 1024
/** That of CRC-32C: Castagnoli's 0x1EDC6F41, reflected. */
const POLYNOMIAL = 0x82f63b78

export interface Piece {
  /** A view of the file's bytes. */
  readonly bytes: Buffer
  readonly isBatch: boolean
}

/** Splits a file into batches with a valid checksum, and the damaged bytes between them. */
export function piecesOf(file: Buffer): Piece[] {
  const pieces: Piece[] = []
  for (let at = 0; at < file.length;) {
    const isBatch = isBatchAt(file, at)
    let end = at + (isBatch ? sizeOf(file, at) : 1)
    while (!isBatch && end < file.length && !isBatchAt(file, end)) end++
    pieces.push({ bytes: file.subarray(at, end), isBatch })
    at = end
  }
  return pieces
}

function isBatchAt(file: Buffer, at: number): boolean {
  if (file.length - at < HEADER_BYTES || magicOf(file, at) !== MAGIC) return false
  const size = sizeOf(file, at)
  return size >= HEADER_BYTES && at + size <= file.length && hasValidCrc(file, at)
}

/**
 * Corrects in place the batches that have one wrong byte, and returns their offsets. The file has
 * the offsets from `from` on without gaps, up to `to` if that is known.
 */
export function correctBatches(file: Buffer, from: number, to: number | undefined): number[] {
  const pieces = piecesOf(file)
  const corrected: number[] = []
  let offset = from
  for (const [at, { bytes, isBatch }] of pieces.entries()) {
    const batch = isBatch ? bytes : withValidCrc(bytes)
    if (batch === undefined) continue
    // No checksum covers the base offset, so the neighbours have to confirm another one.
    const next = pieces[at + 1]
    const nextOffset = next?.isBatch ? baseOffsetOf(next.bytes, 0) : to
    const fits = offset + batch.readInt32BE(LAST_OFFSET_DELTA) + 1 === nextOffset
    if (baseOffsetOf(batch, 0) === offset ? !isBatch : fits) {
      batch.copy(bytes)
      bytes.writeBigInt64BE(BigInt(offset))
      corrected.push(offset)
    }
    offset = lastOffsetOf(bytes, 0) + 1
  }
  return corrected
}

/** Returns the batch that the bytes were, if its checksum shows which one is wrong. */
function withValidCrc(damaged: Buffer): Buffer | undefined {
  if (damaged.length < HEADER_BYTES) return undefined
  const batch = Buffer.from(damaged)
  batch.writeInt32BE(batch.length - LENGTH_PREFIX_BYTES, LENGTH)
  batch[MAGIC_BYTE] = MAGIC
  const actual = crc32c(batch, CHECKSUMMED, batch.length)
  let difference = actual ^ batch.readUInt32BE(CRC)
  if (difference === 0) return batch
  if (!batch.equals(damaged) || batch.length > MAX_BYTES_FOR_BIT) return undefined
  if ([0, 8, 16, 24].some((shift) => (difference & ~(0xff << shift)) === 0)) {
    batch.writeUInt32BE(actual, CRC)
    return batch
  }
  // A CRC is linear: run backwards, the difference becomes the wrong bits at the byte that has them.
  for (let at = batch.length - 1; at >= CHECKSUMMED; at--) {
    for (let bit = 0; bit < 8; bit++) {
      difference = difference < 0 ? ((difference ^ POLYNOMIAL) << 1) | 1 : difference << 1
    }
    const isOneBit = (difference & (difference - 1)) === 0
    if (difference >>> 8 !== 0 || (!isOneBit && batch.length > MAX_BYTES_FOR_BYTE)) continue
    batch.writeUInt8(batch.readUInt8(at) ^ difference, at)
    return batch
  }
  return undefined
}
