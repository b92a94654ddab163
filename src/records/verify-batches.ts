import { once } from '../base/once.ts'
import {
  CHECKSUMMED,
  CRC,
  HEADER_BYTES,
  hasValidCrc,
  LAST_OFFSET_DELTA,
  LEADER_EPOCH,
  LENGTH,
  LENGTH_PREFIX_BYTES,
  lastOffsetOf,
  MAGIC,
  MAGIC_BYTE,
  sizeOf,
} from './batch.ts'
import { crc32c } from './crc32c.ts'

// Verifies many small batches with one checksum, since a call into native code costs far more than
// the bytes of a small batch. The row `replay-small` of bench/kafka-rows.ts measures this path.
// Its loops read headers through a `DataView`, with which a field takes one instruction.

/** Copying a larger batch costs more than a call of its own. */
const SMALL_BYTES = 4 * 1024
/** The most bytes that are verified together. They and their copy fit into a processor's cache. */
const WINDOW_BYTES = 64 * 1024

const scratch = once(() => {
  const memory = new ArrayBuffer(WINDOW_BYTES)
  return { copy: Buffer.from(memory), view: new DataView(memory) }
})

/**
 * Verifies the batch at `start`, which must be whole, and maybe further ones that end by `limit`.
 * Returns the position up to which all checksums are right: `start` if the first is wrong.
 */
export function verifyBatches(bytes: Buffer, start: number, limit = bytes.length): number {
  const firstEnd = start + sizeOf(bytes, start)
  const end = endOfSmall(bytes, start, Math.min(limit, bytes.length, start + WINDOW_BYTES))
  if (end <= firstEnd) return hasValidCrc(bytes, start) ? firstEnd : start
  if (haveValidCrcs(bytes, start, end)) return end
  let at = start
  while (at < end && hasValidCrc(bytes, at)) at += sizeOf(bytes, at)
  return at
}

/** Returns the end of the small batches that follow each other from `start` up to `limit`. */
function endOfSmall(bytes: Buffer, start: number, limit: number): number {
  let at = start
  while (at + HEADER_BYTES <= limit) {
    const size = sizeOf(bytes, at)
    if (size < HEADER_BYTES || size > SMALL_BYTES || at + size > limit) break
    at += size
  }
  return at
}

/**
 * Reports whether all batches in bytes[start, end), which fit into the window, have right checksums.
 *
 * The register of CRC-32C starts with all bits set, and ends as the inverse of the checksum. In a
 * copy, the start of each later batch is changed so that the register starts over:
 *
 *      0  the inverse of the previous batch's stored checksum, which clears a register that equals it
 *      4  zeros, which keep it clear
 *     21  the first four checksummed bytes inverted, which is the same as setting all its bits
 *
 * So the whole copy has the checksum of the last batch. A wrong checksum leaves bits in the
 * register, which no intact batch clears. Several wrong ones cancel out with the chance that any
 * damage has of passing CRC-32C, one in 2^32.
 */
export function haveValidCrcs(bytes: Buffer, start: number, end: number): boolean {
  const { copy, view } = scratch()
  const length = bytes.copy(copy, 0, start, end)
  let crc = view.getInt32(CRC)
  for (let at = sizeOf(copy, 0); at < length;) {
    const size = view.getInt32(at + LENGTH) + LENGTH_PREFIX_BYTES
    view.setInt32(at, ~crc, true)
    crc = view.getInt32(at + CRC)
    view.setFloat64(at + 4, 0)
    view.setFloat64(at + 12, 0)
    view.setInt8(at + 20, 0)
    view.setInt32(at + CHECKSUMMED, ~view.getInt32(at + CHECKSUMMED))
    at += size
  }
  return crc32c(copy, CHECKSUMMED, length) === crc >>> 0
}

/**
 * Returns the position of the last batch that continues the one at `start`: without a gap, in the
 * same leader epoch, and below `upperOffset`. That checks the fields which no checksum covers. The
 * batches up to `end` must have passed `verifyBatches`.
 */
export function lastInSequence(
  bytes: Buffer,
  start: number,
  end: number,
  upperOffset: number,
): number {
  const view = new DataView(bytes.buffer, bytes.byteOffset, end)
  const epoch = view.getInt32(start + LEADER_EPOCH)
  let expected = lastOffsetOf(bytes, start) + 1
  for (let last = start; ;) {
    const at = last + view.getInt32(last + LENGTH) + LENGTH_PREFIX_BYTES
    if (at >= end) return last
    const delta = view.getInt32(at + LAST_OFFSET_DELTA)
    const continues =
      view.getInt32(at) * 2 ** 32 + view.getUint32(at + 4) === expected &&
      view.getInt32(at + LEADER_EPOCH) === epoch &&
      view.getInt8(at + MAGIC_BYTE) === MAGIC
    if (!continues || delta < 0 || expected + delta >= upperOffset) return last
    expected += delta + 1
    last = at
  }
}
