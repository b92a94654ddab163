import type { DiskFile } from '../../../env/env.ts'
import {
  baseOffsetOf,
  HEADER_BYTES,
  hasValidCrc,
  isControl,
  lastOffsetDeltaOf,
  lastOffsetOf,
  MAGIC,
  magicOf,
  sizeOf,
} from '../../../records/batch.ts'
import { verifyBatches } from '../../../records/verify-batches.ts'

/**
 * Called with a batch at index `at` of `bytes`, which is what was read of the file, and at
 * `position` of the file. Returning false stops the scan before it.
 */
export type VisitBatch = (bytes: Buffer, at: number, position: number) => boolean

/** A scan's first read is small: most scans end in it, and allocating costs more than reading. */
const FIRST_WINDOW_BYTES = 64 * 1024
const WINDOW_BYTES = 256 * 1024

/**
 * Reports whether a batch may start here, judging by its header, which must be completely in
 * `bytes`. Zeros, which a power failure may leave at the end of a file, are never plausible.
 */
export function isPlausibleHeader(bytes: Buffer, at: number): boolean {
  return (
    magicOf(bytes, at) === MAGIC &&
    sizeOf(bytes, at) >= HEADER_BYTES &&
    lastOffsetDeltaOf(bytes, at) >= 0 &&
    baseOffsetOf(bytes, at) >= 0
  )
}

/**
 * Reports whether the offsets of the batch at index `at` of `bytes` and at `position` of the file
 * overlap those of the next. Only this tells a damaged, too high offset from a gap.
 */
export function overlapsNext(file: DiskFile, bytes: Buffer, at: number, position: number): boolean {
  const next = nextHeader(file, bytes, at, position)
  return isPlausibleHeader(next, 0) && baseOffsetOf(next, 0) <= lastOffsetOf(bytes, at)
}

/**
 * Returns the header behind the batch at index `at` of `bytes` and at `position` of the file. It
 * has zeros where the file ends.
 */
export function nextHeader(file: DiskFile, bytes: Buffer, at: number, position: number): Buffer {
  const size = sizeOf(bytes, at)
  if (at + size + HEADER_BYTES <= bytes.length) return bytes.subarray(at + size)
  const header = Buffer.alloc(HEADER_BYTES)
  file.readSync(header, position + size)
  return header
}

/**
 * Visits the batches in [start, end) of a segment. Stops at the first position without a complete
 * batch, at a wrong checksum (with `checkCrc`), or when `visit` returns false, and returns that
 * position. Without `checkCrc`, `bytes` is only guaranteed to contain the header, and the whole of
 * control batches. With 'together', small batches share a call of the checksum. The first read
 * goes to `firstWindow`, if the caller has one.
 */
export async function scanBatches(
  file: Pick<DiskFile, 'read'>,
  start: number,
  end: number,
  checkCrc: boolean | 'together',
  visit: VisitBatch,
  firstWindow?: Buffer,
): Promise<number> {
  let window =
    firstWindow ?? Buffer.allocUnsafe(Math.min(FIRST_WINDOW_BYTES, Math.max(0, end - start)))
  let position = start
  while (end - position >= HEADER_BYTES) {
    const wanted = Math.min(window.length, end - position)
    const filled = await file.read(window.subarray(0, wanted), position)
    const bytes = window.subarray(0, filled)
    let at = 0
    let verifiedTo = 0
    let needed = HEADER_BYTES
    while (filled - at >= HEADER_BYTES && isPlausibleHeader(bytes, at)) {
      const size = sizeOf(bytes, at)
      if (size > end - position - at) return position + at
      needed = checkCrc || isControl(bytes, at) ? size : HEADER_BYTES
      if (needed > filled - at) break
      if (checkCrc === 'together' && at === verifiedTo) verifiedTo = verifyBatches(bytes, at)
      if (checkCrc && at >= verifiedTo && !hasValidCrc(bytes, at)) return position + at
      if (!visit(bytes, at, position + at)) return position + at
      at += size
      needed = HEADER_BYTES
    }
    // There is no complete batch here: either enough bytes were read to tell, or the file has no
    // more.
    if (at === 0 && (needed <= filled || filled < wanted)) return position
    position += at
    const nextBytes = Math.max(needed, Math.min(WINDOW_BYTES, end - position))
    if (nextBytes > window.length) window = Buffer.allocUnsafe(nextBytes)
  }
  return position
}

/**
 * Returns a reader of the file that is synchronous if `sizeBytes` is small. That is faster than a
 * thread, which matters with thousands of partitions.
 */
export function quickest(file: DiskFile, sizeBytes: number): Pick<DiskFile, 'read'> {
  if (sizeBytes > FIRST_WINDOW_BYTES) return file
  return { read: async (buffer, position) => file.readSync(buffer, position) }
}
