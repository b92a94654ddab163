import type { Disk, DiskFile } from '../../../env/env.ts'
import { lastOffsetOf } from '../../../records/batch.ts'
import { quickest, scanBatches } from '../reading/batch-scan.ts'
import type { OffsetRange } from '../scrub/damaged-offsets.ts'
import type { Segment } from '../segments/segment.ts'

/** Returns the offsets from `startOffset` on that are missing between two segments. */
export async function gapsBetween(
  segments: readonly Segment[],
  startOffset: number,
  disk: Disk,
): Promise<OffsetRange[]> {
  const gaps: OffsetRange[] = []
  for (const [index, segment] of segments.entries()) {
    const to = segments[index + 1]?.baseOffset ?? 0
    if (to <= startOffset) continue
    const from = Math.max(startOffset, await endOf(segment, to, disk))
    if (from < to) gaps.push({ from, to })
  }
  return gaps
}

async function endOf(segment: Segment, nextOffset: number, disk: Disk): Promise<number> {
  const position = segment.lastIndexedPosition(disk)
  const file = disk.open(segment.path('.log'), 'read')
  try {
    const fromIndex = await endFrom(file, segment, position)
    // If in doubt, the whole segment is read: the index may be wrong, or point beyond the end.
    const isSure = position === 0 || fromIndex.isAtEnd || fromIndex.endOffset === nextOffset
    return (isSure ? fromIndex : await endFrom(file, segment, 0)).endOffset
  } finally {
    file.close()
  }
}

async function endFrom(file: DiskFile, { baseOffset, sizeBytes }: Segment, start: number) {
  let endOffset = baseOffset
  const source = quickest(file, sizeBytes - start)
  const end = await scanBatches(source, start, sizeBytes, false, (bytes, at) => {
    endOffset = lastOffsetOf(bytes, at) + 1
    return true
  })
  return { endOffset, isAtEnd: end === sizeBytes && end > start }
}
