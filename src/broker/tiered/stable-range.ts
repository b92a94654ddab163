import type { Log } from '../log/log.ts'
import { batchesOf, type SegmentContent } from './segment-upload.ts'

export type StableRange = Omit<SegmentContent, 'batches'>

/**
 * Describes a segment from `baseOffset` up to its end or to the last stable offset. So a stop can
 * upload the active one as it is, and the records before an open transaction. Resolves to undefined
 * if there is nothing.
 */
export async function stableRange(log: Log, baseOffset: number): Promise<StableRange | undefined> {
  const endOffset = log.stableOffset
  const [segment, next] = log.tiering.segmentsFrom(baseOffset)
  if (segment === undefined) return undefined
  if (next !== undefined && next.baseOffset <= endOffset) return log.tiering.sealedRange(baseOffset)
  const isWhole = segment.baseOffset === baseOffset && endOffset === log.logEndOffset
  let sizeBytes = isWhole ? segment.sizeBytes : 0
  // The log is synced first, so that a power failure cannot take from it what the bucket has.
  if (log.durableOffset < endOffset) await log.flush()
  if (!isWhole) {
    for await (const { length } of batchesOf(log, { baseOffset, endOffset })) sizeBytes += length
  }
  if (sizeBytes === 0) return undefined
  const aborted = await abortedIn(log, baseOffset, endOffset)
  if (aborted === undefined) return undefined
  const producers = await log.tiering.producersAt(endOffset)
  return { baseOffset, endOffset, sizeBytes, appendedMs: segment.appendedMs, aborted, producers }
}

/** Returns a range's aborted transactions. It may seal the segment to learn where they end. */
async function abortedIn(log: Log, baseOffset: number, endOffset: number) {
  if ((await log.abortedTransactions(baseOffset, endOffset)).length === 0) return []
  if (log.tiering.segmentsFrom(baseOffset).length === 1) await log.tiering.seal()
  const whole = await log.tiering.sealedRange(baseOffset)
  return whole?.aborted.filter(({ firstOffset }) => firstOffset < endOffset)
}
