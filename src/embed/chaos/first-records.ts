import {
  baseOffsetOf,
  HEADER_BYTES,
  isControl,
  lastOffsetOf,
  sizeOf,
  stampCrc,
  stampLastOffsetDelta,
  stampPacking,
  stampRecordCount,
} from '../../records/batch.ts'
import type { DecompressionLimits } from '../../records/codecs/codec.ts'
import { recordsOrDefect } from '../../records/decompress.ts'

/**
 * Returns the batches up to the `count`th record from `offset` on, or undefined if no record would
 * be left out. A batch that is cut looks as if its producer had sent it earlier, uncompressed.
 */
export function firstRecords(
  batches: Buffer,
  offset: number,
  count: number,
  limits: DecompressionLimits,
): Buffer | undefined {
  let left = count
  for (let at = 0; at + HEADER_BYTES <= batches.length; at += sizeOf(batches, at)) {
    if (at + sizeOf(batches, at) > batches.length) return undefined
    if (isControl(batches, at) || lastOffsetOf(batches, at) < offset) continue
    if (left === 0) return batches.subarray(0, at)
    const cursor = recordsOrDefect(batches, at, limits)
    let start: number | undefined
    let lastDelta = 0
    while (cursor.next()) {
      start ??= cursor.start
      if (left === 0) {
        const records = cursor.bytes.subarray(start, cursor.start)
        const cut = Buffer.concat([batches.subarray(0, at + HEADER_BYTES), records])
        const batch = cut.subarray(at)
        stampPacking(batch, batch.length, 0)
        stampRecordCount(batch, cursor.index)
        stampLastOffsetDelta(batch, lastDelta)
        stampCrc(batch)
        return cut
      }
      lastDelta = cursor.offsetDelta
      if (baseOffsetOf(batches, at) + lastDelta >= offset) left--
    }
  }
  return undefined
}
