import { once } from '../../../base/once.ts'
import { DiskError, type DiskFile } from '../../../env/env.ts'
import { BULK_BYTES } from '../../../env/scheduler.ts'
import {
  baseOffsetOf,
  HEADER_BYTES,
  lastOffsetOf,
  maxTimestampOf,
  sizeOf,
} from '../../../records/batch.ts'
import { verifyBatches } from '../../../records/verify-batches.ts'
import type { LogContext } from '../log-context.ts'
import type { OffsetRange } from '../scrub/damaged-offsets.ts'
import type { Segment } from '../segments/segment.ts'
import type { SegmentList } from '../segments/segment-list.ts'
import { isPlausibleHeader } from './batch-scan.ts'
import { firstMatch, type TimestampOffset } from './timestamp-lookup.ts'

// The usual search by time, which is synchronous and reads one interval of the offset index. The
// row `by-time` of bench/kafka-rows.ts measures it.

const header = Buffer.alloc(HEADER_BYTES)
const scratch = once(() => Buffer.allocUnsafeSlow(BULK_BYTES))

/**
 * Finds the first record with a timestamp of at least `timestampMs`. Returns undefined if that
 * takes the search of timestamp-lookup.ts, which also reports damage and errors.
 */
export function findIndexedTime(
  { env, pace, openFiles, decompressionLimits: limits }: LogContext,
  segments: SegmentList,
  { from, to }: OffsetRange,
  timestampMs: number,
): TimestampOffset | undefined {
  let index = segments.floorIndex(from)
  let segment = segments.at(index)
  while (segment?.knowsMaxTimestamp && segment.maxTimestampMs < timestampMs)
    segment = segments.at(++index)
  if (!segment?.knowsMaxTimestamp || segment.file === undefined || !pace.reads.allowsSync)
    return undefined
  const startMs = env.clock.monotonicMs()
  try {
    const batch = readFirstBatch(segment, openFiles.use(segment), timestampMs)
    pace.reads.observe(startMs)
    return batch && firstMatch(batch, { fromOffset: from, upperOffset: to, limits }, timestampMs)
  } catch (error) {
    if (error instanceof DiskError) return undefined
    throw error
  }
}

/**
 * Each entry of the offset index comes with one of the time index, if the largest timestamp has
 * risen. So the batches up to the last offset entry before the next time entry are all too early,
 * however many share a timestamp. The header of the last of them must confirm that.
 */
function readFirstBatch(segment: Segment, file: DiskFile, timestampMs: number): Buffer | undefined {
  const { offsetIndex, timeIndex, writtenBytes } = segment
  if (offsetIndex === undefined || timeIndex === undefined) return undefined
  const next = timeIndex.countEarlier(timestampMs)
  if (next === 0 || next === timeIndex.count) return undefined
  const entry = offsetIndex.countBelow(timeIndex.offsetAt(next)) - 1
  if (entry < 0) return undefined
  const position = offsetIndex.positionAt(entry)
  const isConfirmed =
    file.readSync(header, position) === HEADER_BYTES &&
    isPlausibleHeader(header, 0) &&
    lastOffsetOf(header, 0) === offsetIndex.offsetAt(entry) &&
    maxTimestampOf(header, 0) === timeIndex.timestampAt(next - 1)
  const start = position + sizeOf(header, 0)
  const end = entry + 2 < offsetIndex.count ? offsetIndex.positionAt(entry + 2) : writtenBytes
  if (!isConfirmed || end <= start || end > Math.min(writtenBytes, start + BULK_BYTES))
    return undefined
  const bytes = scratch().subarray(0, end - start)
  if (file.readSync(bytes, start) < bytes.length) return undefined
  return firstBatchIn(bytes, offsetIndex.offsetAt(entry) + 1, timestampMs)
}

/** Searches batches that must be intact, and follow each other from `baseOffset` on. */
function firstBatchIn(bytes: Buffer, baseOffset: number, timestampMs: number): Buffer | undefined {
  let expected = baseOffset
  let verifiedTo = 0
  for (let at = 0; at + HEADER_BYTES <= bytes.length; at += sizeOf(bytes, at)) {
    const isWhole = isPlausibleHeader(bytes, at) && at + sizeOf(bytes, at) <= bytes.length
    if (!isWhole || baseOffsetOf(bytes, at) !== expected) return undefined
    if (at === verifiedTo) verifiedTo = verifyBatches(bytes, at)
    if (at === verifiedTo) return undefined
    if (maxTimestampOf(bytes, at) >= timestampMs) return bytes.subarray(at)
    expected = lastOffsetOf(bytes, at) + 1
  }
  return undefined
}
