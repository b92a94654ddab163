import { dirname } from 'node:path'
import { baseOffsetOf, lastOffsetOf } from '../../../records/batch.ts'
import type { LogContext } from '../log-context.ts'
import { scanBatches } from '../reading/batch-scan.ts'
import type { LogFiles } from '../segments/log-files.ts'
import type { Segment } from '../segments/segment.ts'
import type { SegmentList } from '../segments/segment-list.ts'

export interface Cut {
  readonly segments: SegmentList
  readonly context: LogContext
  readonly files: LogFiles
  readonly indexIntervalBytes: number
  /**
   * Runs work that can be repeated, and retries it for as long as space or descriptors are lacking.
   */
  readonly insist: <T>(work: () => Promise<T>) => Promise<T>
}

/**
 * Removes the batches that end above `offset` from the files, and returns the new log end offset.
 * Segments are removed last first, so that a crash in between leaves no gap.
 */
export async function cutSegments(cut: Cut, offset: number): Promise<number> {
  const { segments, files, insist } = cut
  const first = segments.at(0)
  if (first === undefined) return offset
  // The first segment stays, even if it is empty: a log without files would start again at offset
  // 0.
  const givenUp = segments.popFrom(Math.max(offset, first.baseOffset + 1))
  for (const segment of givenUp) {
    if (segment.exists) await insist(() => files.retire([segment], 0))
    else segment.removed = true
  }
  // The removal is synced: if a power failure brought the segments back, recovery would take their
  // base offset for the end of the previous segment.
  if (givenUp.length > 0) await insist(() => files.syncDirectories())
  const last = segments.active ?? first
  last.sealed = false
  if (!last.exists) {
    last.offsetIndex?.truncateTo(last.baseOffset)
    last.rewind()
    last.expectNoTransactions()
    return last.baseOffset
  }
  // The file is held open during the cut, since those of sealed segments may be closed.
  return last.hold(() => cutSegment(cut, last, offset))
}

/**
 * Returns the end of the last written batch that ends at or below `offset`: where a log ends that
 * is truncated to it.
 */
export async function endAfterCut(cut: Cut, offset: number): Promise<number> {
  const segment = cut.segments.at(cut.segments.floorIndex(offset - 1))
  if (segment === undefined || segment.baseOffset >= offset) return offset
  if (!segment.exists) return segment.baseOffset
  return segment.hold(async () => (await findEnd(cut, segment, offset)).endOffset)
}

/**
 * Finds the first batch of a segment that ends above `offset`, and the end of the batches before
 * it.
 */
async function findEnd(cut: Cut, segment: Segment, offset: number) {
  const { context, indexIntervalBytes } = cut
  const file = await cut.insist(async () => {
    const opened = context.openFiles.use(segment)
    const isIndexed = segment.loadIndexes(context.env.disk)
    if (!isIndexed) await segment.rebuildIndexes(opened, indexIntervalBytes)
    return opened
  })
  let endOffset = segment.baseOffset
  const start = segment.floorPosition(offset - 1)
  const position = await scanBatches(file, start, segment.writtenBytes, false, (bytes, at) => {
    // A batch whose offset is damaged must go too.
    if (lastOffsetOf(bytes, at) >= offset || baseOffsetOf(bytes, at) < endOffset) return false
    endOffset = lastOffsetOf(bytes, at) + 1
    return true
  })
  return { file, position, endOffset }
}

async function cutSegment(cut: Cut, segment: Segment, offset: number): Promise<number> {
  const { file, position, endOffset } = await findEnd(cut, segment, offset)
  await cut.context.pace.whenWritable(dirname(file.path))
  file.truncate(position)
  await file.sync()
  segment.writtenBytes = position
  segment.ownFromBytes = Math.min(segment.ownFromBytes, position)
  segment.offsetIndex?.truncateTo(endOffset)
  await segment.recount(file, position, cut.indexIntervalBytes)
  return endOffset
}
