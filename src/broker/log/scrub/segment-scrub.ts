import { DiskError, type DiskFile } from '../../../env/env.ts'
import { baseOffsetOf, lastOffsetOf, sizeOf } from '../../../records/batch.ts'
import { isRetriable } from '../disk-errors.ts'
import { scanBatches } from '../reading/batch-scan.ts'

/** The start of a batch in a segment. */
export interface BatchPlace {
  readonly position: number
  /** The offset after the previous batch. This batch begins there, unless compaction left a gap. */
  readonly offset: number
}

/** The first batch of a segment that is not as it was written. */
export interface SegmentDamage extends BatchPlace {
  readonly reason: string
}

/**
 * Verifies the checksums and offsets of the batches from `start` to `end`. A missing or unreadable
 * file counts as damaged. Rejects with a `DiskError` if space or descriptors are lacking.
 * `mustReach` tells whether an offset after the last batch is missing.
 */
export async function findDamage(
  file: Pick<DiskFile, 'path' | 'read'>,
  start: BatchPlace,
  end: BatchPlace,
  mustReach: (offset: number) => boolean,
): Promise<SegmentDamage | undefined> {
  const { failure, ...next } = await scanIntact(file, start, end)
  // Bytes behind the last offset are no damage, since no reader looks at them.
  if (next.offset >= end.offset) return undefined
  if (next.position >= end.position && !mustReach(next.offset)) return undefined
  const reason = failure ?? `damaged batch in ${file.path} at position ${next.position}`
  return { reason, ...next }
}

/** Returns where the intact batches from `start` on end, and the error of a read that failed. */
export async function scanIntact(
  file: Pick<DiskFile, 'read'>,
  start: BatchPlace,
  end: BatchPlace,
): Promise<BatchPlace & { readonly failure: string | undefined }> {
  let next = start
  /** The batch before `next`, if it begins with a gap. Its offset may be too high. */
  let doubtful: BatchPlace | undefined
  let failure: string | undefined
  try {
    await scanBatches(file, start.position, end.position, true, (bytes, at, position) => {
      const baseOffset = baseOffsetOf(bytes, at)
      const lastOffset = lastOffsetOf(bytes, at)
      if (baseOffset < next.offset) next = doubtful ?? next
      else if (lastOffset < end.offset) {
        doubtful = baseOffset > next.offset ? next : undefined
        next = { position: position + sizeOf(bytes, at), offset: lastOffset + 1 }
        return true
      }
      return false
    })
  } catch (error) {
    if (!(error instanceof DiskError) || isRetriable(error)) throw error
    failure = error.message
  }
  return { failure, ...next }
}
