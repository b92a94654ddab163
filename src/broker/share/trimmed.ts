import {
  baseOffsetOf,
  codecOf,
  HEADER_BYTES,
  lastOffsetOf,
  recordCountOf,
  sizeOf,
  stampCrc,
  stampPacking,
  stampRecordCount,
} from '../../records/batch.ts'
import { RecordCursor } from '../../records/record-cursor.ts'
import type { OffsetRange } from './delivery.ts'

const UNCOMPRESSED = 0
/** Smaller batches cost less to send than to cut. */
const MIN_BYTES = 8 * 1024

/**
 * Cuts batches down to the span of their acquired records, where that halves them: a subscriber that
 * takes one record at a time would get each batch once for every record. The result refers to `chunks`.
 */
export function trimToAcquired(
  chunks: readonly Buffer[],
  acquired: readonly OffsetRange[],
): Buffer[] {
  const parts: Buffer[] = []
  let index = 0
  for (const chunk of chunks) {
    let from = 0
    for (let start = 0; start < chunk.length; start += sizeOf(chunk, start)) {
      // No range goes beyond its batch.
      const firstOffset = acquired[index]?.firstOffset ?? 0
      const lastOfBatch = lastOffsetOf(chunk, start)
      while ((acquired[index]?.lastOffset ?? Number.POSITIVE_INFINITY) <= lastOfBatch) index++
      const lastOffset = acquired[index - 1]?.lastOffset ?? lastOfBatch
      const cut = cutTo(chunk, start, { firstOffset, lastOffset })
      if (cut === undefined) continue
      parts.push(chunk.subarray(from, start), cut)
      from = start + sizeOf(chunk, start)
    }
    parts.push(chunk.subarray(from))
  }
  return parts
}

/** Returns undefined if the batch stays as it is. */
function cutTo(chunk: Buffer, start: number, span: OffsetRange): Buffer | undefined {
  const size = sizeOf(chunk, start)
  const all = recordCountOf(chunk, start)
  const isMost = 2 * (span.lastOffset - span.firstOffset + 1) > all
  if (size < MIN_BYTES || isMost || codecOf(chunk, start) !== UNCOMPRESSED) return undefined
  const baseOffset = baseOffsetOf(chunk, start)
  const cursor = new RecordCursor(chunk, start + HEADER_BYTES, start + size, all)
  let from = 0
  let to = 0
  let count = 0
  while (cursor.next() && baseOffset + cursor.offsetDelta <= span.lastOffset) {
    if (baseOffset + cursor.offsetDelta < span.firstOffset) continue
    if (count++ === 0) from = cursor.start
    to = cursor.end
  }
  if (cursor.defect !== undefined) return undefined
  const cut = Buffer.concat([chunk.subarray(start, start + HEADER_BYTES), chunk.subarray(from, to)])
  stampRecordCount(cut, count)
  stampPacking(cut, cut.length, UNCOMPRESSED)
  stampCrc(cut)
  return cut
}
