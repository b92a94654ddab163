import { bigBuffers, POOLED_FROM_BYTES } from '../../../base/big-buffers.ts'
import type { DiskFile } from '../../../env/env.ts'
import {
  baseOffsetOf,
  isControl,
  isTransactional,
  lastOffsetOf,
  leaderEpochOf,
  maxTimestampOf,
  producerIdOf,
  recordCountOf,
  recordTimestampOf,
  sizeOf,
} from '../../../records/batch.ts'
import { CodecError, type DecompressionLimits } from '../../../records/codecs/codec.ts'
import { recordsOf } from '../../../records/decompress.ts'
import type { Segment } from '../segments/segment.ts'
import { scanBatches, type VisitBatch } from './batch-scan.ts'

export interface TimestampOffset {
  readonly offset: number
  readonly timestampMs: number
  readonly leaderEpoch: number
}

/** What the header of a batch says about the time of its records. */
export interface BatchTime {
  readonly lastOffset: number
  /** The largest timestamp in the batch. */
  readonly timestampMs: number
  /** The producer id if the batch is transactional, else undefined. */
  readonly transactionOf: number | undefined
}

/** The part of a segment to search. Its file is open and its indexes are loaded. */
export interface LookupRange {
  readonly segment: Pick<Segment, 'writtenBytes' | 'timeIndex' | 'floorPosition'> &
    Partial<Pick<Segment, 'ceilingPosition'>>
  readonly file: Pick<DiskFile, 'read'>
  /** The first offset to search. */
  readonly fromOffset: number
  /** The offset after the last one to search. */
  readonly upperOffset: number
  readonly limits: DecompressionLimits
  /**
   * Returns the error for a damaged batch at this position. Without it, only headers are read: the
   * batches have been verified, or their damage is known.
   */
  readonly damageAt?: ((position: number) => Error) | undefined
}

const nothing: Buffer = Buffer.alloc(0)
/** A read of this size usually reaches the header of a batch from the index entry before it. */
const NEAR_BYTES = 8 * 1024
/** The limit on one read of a search by time. It holds two batches of the usual largest size. */
const MAX_WINDOW_BYTES = 2 * 1024 * 1024

/** Visits the batches from `start` on. Rejects at a damaged one, whose times mean nothing. */
async function scanVerified(
  range: LookupRange,
  start: number,
  visit: VisitBatch,
  window?: Buffer,
): Promise<void> {
  const { segment, file, damageAt } = range
  const end = segment.writtenBytes
  let goesOn = true
  const visitAndNote: VisitBatch = (bytes, at, position) => {
    goesOn = visit(bytes, at, position)
    return goesOn
  }
  const checkCrc = damageAt === undefined ? false : 'together'
  const reached = await scanBatches(file, start, end, checkCrc, visitAndNote, window)
  if (damageAt !== undefined && goesOn && reached < end) throw damageAt(reached)
}

/** Finds the first batch with records of a producer, by headers alone. */
export async function firstBatchTime(range: LookupRange): Promise<BatchTime | undefined> {
  const { segment, file, fromOffset, upperOffset } = range
  let found: BatchTime | undefined
  const visit: VisitBatch = (bytes, at) => {
    if (baseOffsetOf(bytes, at) >= upperOffset) return false
    const lastOffset = lastOffsetOf(bytes, at)
    if (lastOffset < fromOffset || isControl(bytes, at) || recordCountOf(bytes, at) === 0)
      return true
    const transactionOf = isTransactional(bytes, at) ? producerIdOf(bytes, at) : undefined
    found = { lastOffset, timestampMs: maxTimestampOf(bytes, at), transactionOf }
    return false
  }
  const start = segment.floorPosition(fromOffset)
  await scanBatches(file, start, segment.writtenBytes, false, visit, Buffer.allocUnsafe(NEAR_BYTES))
  return found
}

/** Finds the first record with a timestamp of at least `timestampMs`. */
export async function firstRecordAtOrAfter(
  range: LookupRange,
  timestampMs: number,
): Promise<TimestampOffset | undefined> {
  const { segment, fromOffset } = range
  const { before, after } = positionsAround(segment, timestampMs)
  const start = Math.max(before, segment.floorPosition(fromOffset))
  const sizeBytes = Math.min(Math.max(after - start, NEAR_BYTES), MAX_WINDOW_BYTES)
  const memory = bigBuffers.take(Math.max(sizeBytes, POOLED_FROM_BYTES))
  try {
    return await searchFrom(range, start, timestampMs, memory.subarray(0, sizeBytes))
  } finally {
    bigBuffers.release(memory)
  }
}

async function searchFrom(
  range: LookupRange,
  start: number,
  timestampMs: number,
  window: Buffer,
): Promise<TimestampOffset | undefined> {
  const { file, fromOffset, upperOffset } = range
  let position = start
  for (;;) {
    let candidate = -1
    let size = 0
    let batch = nothing
    const visit: VisitBatch = (bytes, at, found) => {
      if (baseOffsetOf(bytes, at) >= upperOffset) return false
      if (lastOffsetOf(bytes, at) < fromOffset || maxTimestampOf(bytes, at) < timestampMs)
        return true
      candidate = found
      size = sizeOf(bytes, at)
      batch = bytes.subarray(at, at + size)
      return false
    }
    await scanVerified(range, position, visit, position === start ? window : undefined)
    if (candidate < 0) return undefined
    if (batch.length < size) {
      batch = Buffer.allocUnsafe(size)
      await file.read(batch, candidate)
    }
    const record = firstMatch(batch, range, timestampMs)
    if (record !== undefined) return record
    // The batch's matching records are below the log start, or its header was wrong.
    position = candidate + size
  }
}

/**
 * Returns positions around the first batch with this timestamp or a later one. `after` only sizes
 * the first read, so a wrong one does no harm.
 */
function positionsAround(
  segment: LookupRange['segment'],
  timestampMs: number,
): { before: number; after: number } {
  const { timeIndex, writtenBytes } = segment
  if (timeIndex === undefined) return { before: 0, after: 0 }
  const earlier = timeIndex.countEarlier(timestampMs)
  // Up to the batch of this entry, no timestamp is larger than that of the entry.
  const before = earlier === 0 ? 0 : segment.floorPosition(timeIndex.offsetAt(earlier - 1))
  if (earlier === timeIndex.count) return { before, after: writtenBytes }
  return { before, after: segment.ceilingPosition?.(timeIndex.offsetAt(earlier) + 1) ?? 0 }
}

/** Finds the first record of a batch that is in the range, and not earlier than `timestampMs`. */
export function firstMatch(
  batch: Buffer,
  range: Pick<LookupRange, 'fromOffset' | 'upperOffset' | 'limits'>,
  timestampMs: number,
): TimestampOffset | undefined {
  const baseOffset = baseOffsetOf(batch, 0)
  const leaderEpoch = leaderEpochOf(batch, 0)
  try {
    const cursor = recordsOf(batch, 0, range.limits)
    while (cursor.next()) {
      const offset = baseOffset + cursor.offsetDelta
      const recordTimestampMs = recordTimestampOf(batch, 0, cursor.timestampDelta)
      if (recordTimestampMs < timestampMs || offset < range.fromOffset) continue
      if (offset >= range.upperOffset) return undefined
      return { offset, timestampMs: recordTimestampMs, leaderEpoch }
    }
    return undefined
  } catch (error) {
    if (!(error instanceof CodecError)) throw error
    // The records cannot be decompressed, so the start of the batch is the closest possible answer.
    return {
      offset: Math.max(baseOffset, range.fromOffset),
      timestampMs: maxTimestampOf(batch, 0),
      leaderEpoch,
    }
  }
}

/** Finds the first record with the largest timestamp in the range. */
export async function recordOfMaxTimestamp(
  range: LookupRange,
): Promise<TimestampOffset | undefined> {
  const { segment, file, fromOffset, upperOffset } = range
  let maxTimestampMs = -1
  let cutBatch: { position: number; size: number } | undefined
  await scanVerified(range, segment.floorPosition(fromOffset), (bytes, at, position) => {
    if (baseOffsetOf(bytes, at) >= upperOffset) return false
    // Batches without records are skipped: after compaction they keep their old timestamp.
    if (lastOffsetOf(bytes, at) < fromOffset || recordCountOf(bytes, at) === 0) return true
    if (baseOffsetOf(bytes, at) < fromOffset) cutBatch = { position, size: sizeOf(bytes, at) }
    else maxTimestampMs = Math.max(maxTimestampMs, maxTimestampOf(bytes, at))
    return true
  })
  if (cutBatch !== undefined) {
    const batch = Buffer.allocUnsafe(cutBatch.size)
    await file.read(batch, cutBatch.position)
    maxTimestampMs = Math.max(maxTimestampMs, maxTimestampFrom(batch, range))
  }
  return maxTimestampMs < 0 ? undefined : firstRecordAtOrAfter(range, maxTimestampMs)
}

/** Returns the largest timestamp among the records at or above the log start. */
function maxTimestampFrom(batch: Buffer, range: LookupRange): number {
  let maxTimestampMs = -1
  try {
    const cursor = recordsOf(batch, 0, range.limits)
    while (cursor.next()) {
      if (baseOffsetOf(batch, 0) + cursor.offsetDelta < range.fromOffset) continue
      maxTimestampMs = Math.max(maxTimestampMs, recordTimestampOf(batch, 0, cursor.timestampDelta))
    }
  } catch (error) {
    if (!(error instanceof CodecError)) throw error
    return maxTimestampOf(batch, 0)
  }
  return maxTimestampMs
}
