import { ErrorCode, KafkaError } from '#protocol'
import type { DiskFile } from '../../../env/env.ts'
import {
  baseOffsetOf,
  HEADER_BYTES,
  hasValidCrc,
  lastOffsetOf,
  leaderEpochOf,
  sizeOf,
  stampOffset,
} from '../../../records/batch.ts'
import { lastInSequence, verifyBatches } from '../../../records/verify-batches.ts'
import type { LeaderEpochs } from '../checkpoints/leader-epochs.ts'
import type { Segment } from '../segments/segment.ts'
import { isPlausibleHeader, nextHeader, overlapsNext } from './batch-scan.ts'

// Verifies the bytes that were read from a segment, and finds the batches that a reader wants.

export interface ReadRequest {
  /** Batches that end below this offset are skipped. */
  readonly offset: number
  /** Batches that end at or above this offset are left out. */
  readonly upperOffset: number
  /** Offset up to which the log is written. */
  readonly endOffset: number
  readonly epochs: Pick<LeaderEpochs, 'epochAt'>
  /** The number of truncations of the log when the read began. */
  readonly cutCount: number
  readonly maxBytes: number
  /** Whether to return the first batch even if it is larger than `maxBytes`. */
  readonly oversizeFirst: boolean
}

/** Thrown when the index points to a position without the expected batch. */
export class IndexDamage extends Error {
  override readonly name = 'IndexDamage'
}

/** Thrown where a segment lacks a valid batch. */
export class BatchDamage extends KafkaError {
  constructor(segment: Segment, position: number) {
    const where = `${segment.path('.log')} at position ${position}`
    super(ErrorCode.CORRUPT_MESSAGE, `damaged batch in ${where}`)
  }
}

/** The segment that is read, and what is wanted of it. */
export interface Walked {
  readonly segment: Segment
  readonly file: DiskFile
  readonly request: ReadRequest
  /** Offset up to which the segment is written. */
  readonly endOffset: number
}

/** The result of `walk`: batches between two positions of the segment. */
export interface Found {
  /** Position of the first wanted batch, or where the search continues. */
  start: number
  /** The batch at `start` begins at or above this offset. */
  fromOffset: number
  end: number
  nextOffset: number
  /** The bytes to read for the first wanted batch if it was not taken whole, else 0. */
  neededBytes: number
  /** True if the search ended only because it reached the end of the bytes that were read. */
  moreToCome: boolean
  /** True if a leader epoch was corrected, so that the bytes differ from those in the file. */
  isCorrected: boolean
}

/**
 * Examines the batches in `bytes`, which start at `position` of the segment. Skips those that end
 * below the requested offset, and takes as many of the others as the request allows, up to the
 * first that is damaged. The first batch begins at or above `fromOffset`; undefined if `position`
 * comes from the index.
 */
export function walk(
  source: Walked,
  bytes: Buffer,
  position: number,
  fromOffset: number | undefined,
): Found {
  const { segment, request } = source
  const { offset, upperOffset, maxBytes, oversizeFirst } = request
  const end = bytes.length
  let at = 0
  let verifiedTo = 0
  let start = -1
  let startOffset = fromOffset ?? segment.baseOffset
  let expected = startOffset
  let nextOffset = offset
  let neededBytes = 0
  let moreToCome = true
  let isCorrected = false
  if (fromOffset === undefined && end > 0 && !segment.agreesWithIndex(bytes, position)) {
    throw new IndexDamage()
  }
  while (end - at >= HEADER_BYTES) {
    const size = sizeOf(bytes, at)
    const lastOffset = lastOffsetOf(bytes, at)
    if (!isInOrder(source, bytes, at, position + at, expected)) {
      if (start < 0) throw new BatchDamage(segment, position + at)
      moreToCome = false
      break
    }
    if (lastOffset < offset) {
      if (!isCrossable(source, bytes, at, position + at))
        throw new BatchDamage(segment, position + at)
      at += size
      expected = lastOffset + 1
      startOffset = expected
      continue
    }
    if (lastOffset >= upperOffset) {
      moreToCome = false
      break
    }
    const taken = start < 0 ? 0 : at - start
    if (taken + size > maxBytes && !(taken === 0 && oversizeFirst)) {
      moreToCome = false
      if (start < 0) neededBytes = size
      break
    }
    if (at + size > end) {
      if (start < 0) neededBytes = size
      break
    }
    const beginsWindow = at >= verifiedTo
    if (beginsWindow) verifiedTo = verifyBatches(bytes, at, at + maxBytes - taken)
    if (at === verifiedTo) {
      if (start < 0) throw new BatchDamage(segment, position + at)
      moreToCome = false
      break
    }
    if (correctEpoch(source, bytes, at)) isCorrected = true
    if (start < 0) start = at
    if (beginsWindow && at + size < verifiedTo) at = lastLike(source, bytes, at, verifiedTo)
    nextOffset = lastOffsetOf(bytes, at) + 1
    expected = nextOffset
    at += sizeOf(bytes, at)
  }
  return {
    start: position + (start < 0 ? at : start),
    fromOffset: startOffset,
    end: position + at,
    nextOffset,
    neededBytes,
    moreToCome,
    isCorrected,
  }
}

/** Offsets are not checksummed: a wrong one shows only by comparison with its neighbours. */
function isInOrder(
  { file, endOffset }: Walked,
  bytes: Buffer,
  at: number,
  position: number,
  expected: number,
): boolean {
  const baseOffset = baseOffsetOf(bytes, at)
  if (!isPlausibleHeader(bytes, at) || lastOffsetOf(bytes, at) >= endOffset) return false
  return (
    baseOffset === expected || (baseOffset > expected && !overlapsNext(file, bytes, at, position))
  )
}

/** Returns the position of the last verified batch that can be taken along with the one at `at`. */
function lastLike({ request, endOffset }: Walked, bytes: Buffer, at: number, end: number): number {
  const { epochs, upperOffset } = request
  const last = lastInSequence(bytes, at, end, Math.min(upperOffset, endOffset))
  const hasOneEpoch =
    epochs.epochAt(baseOffsetOf(bytes, at)) === epochs.epochAt(baseOffsetOf(bytes, last))
  return hasOneEpoch ? last : at
}

/**
 * Corrects the leader epoch of a batch in `bytes`, and returns true if it was wrong. The checksum
 * of a batch does not cover its epoch, so the epochs of the log decide.
 */
function correctEpoch({ request }: Walked, bytes: Buffer, at: number): boolean {
  const baseOffset = baseOffsetOf(bytes, at)
  const stored = leaderEpochOf(bytes, at)
  const epoch = request.epochs.epochAt(baseOffset)
  if (stored === epoch || stored === -1 || epoch === -1) return false
  stampOffset(bytes.subarray(at), baseOffset, epoch)
  return true
}

/**
 * Reports whether a batch can be skipped. Its records may be damaged, but its length and its last
 * offset must be right, or wanted records would be skipped too.
 */
function isCrossable({ segment, file }: Walked, bytes: Buffer, at: number, position: number) {
  const size = sizeOf(bytes, at)
  if (position + size > segment.writtenBytes) return false
  const next = nextHeader(file, bytes, at, position)
  const goesOn = baseOffsetOf(next, 0) === lastOffsetOf(bytes, at) + 1
  if (goesOn && isPlausibleHeader(next, 0)) return true
  // Only the checksum tells a gap that compaction has left from a damaged header.
  if (at + size <= bytes.length) return hasValidCrc(bytes, at)
  const batch = Buffer.alloc(size)
  file.readSync(batch, position)
  return hasValidCrc(batch, 0)
}
