import { lastOffsetOf } from '../../records/batch.ts'
import type { LogParts } from './log-parts.ts'
import { encodeProducers } from './producers/producer-snapshot.ts'
import { type EndedTransaction, ProducerState } from './producers/producer-state.ts'
import { forEachBatchOf } from './segments/segment-batches.ts'

/** What a copy of the offsets [baseOffset, endOffset) needs besides their batches. */
export interface SealedRange {
  readonly baseOffset: number
  readonly endOffset: number
  readonly sizeBytes: number
  /** The time of the last append to the segment with this range. */
  readonly appendedMs: number
  /** The aborted transactions that have records in the range. */
  readonly aborted: readonly EndedTransaction[]
  /** The snapshot of the producers at `endOffset`. */
  readonly producers: Buffer
}

/**
 * Describes the rest of the sealed segment with `baseOffset`, which must end at or below the last
 * stable offset. Resolves to undefined if the segment is gone.
 */
export async function sealedRange(
  parts: LogParts,
  baseOffset: number,
): Promise<SealedRange | undefined> {
  const { segments, reader, writer } = parts
  const segment = segments.at(segments.floorIndex(baseOffset))
  const endOffset = segment && segments.behind(segment)?.baseOffset
  if (segment === undefined || endOffset === undefined) return undefined
  // The log is synced first, so that a power failure cannot take from it what the bucket has.
  if (writer.recoveryPoint < endOffset) await writer.flush()
  await parts.context.env.disk.whenWritable?.(segment.directory)
  const position = await reader.positionOf(segment, baseOffset)
  const producers = await producersAt(parts, endOffset)
  const isAnyOpen = producers.firstOpenTransactionOffset !== undefined
  const range = { from: baseOffset, to: endOffset }
  const aborted = await reader.abortsOf(range, isAnyOpen ? writer.endOffset : endOffset)
  if (segment.removed || position === undefined) return undefined
  const { appendedMs } = segment
  const sizeBytes = segment.sizeBytes - position
  const snapshot = encodeProducers(producers)
  return { baseOffset, endOffset, sizeBytes, appendedMs, aborted, producers: snapshot }
}

/** Returns the producer state after all batches below `offset`. */
export async function producersAt(
  { segments, files, context }: LogParts,
  offset: number,
): Promise<ProducerState> {
  const [start] = files.snapshots.upTo(offset)
  if (start?.offset === offset) return start.producers
  const { producers, offset: from } = start ?? { producers: new ProducerState(), offset: 0 }
  const nowMs = context.env.clock.now()
  for (const segment of segments.toArray().slice(segments.floorIndex(from))) {
    if (segment.baseOffset >= offset || segment.removed) break
    if (!segment.exists) continue
    await forEachBatchOf(segment, context, from, (bytes, at) => {
      if (lastOffsetOf(bytes, at) < offset) producers.update(bytes, at, nowMs)
    })
  }
  return producers
}
