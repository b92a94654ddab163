import { DiskError, type DiskFile } from '../../../env/env.ts'
import { baseOffsetOf, HEADER_BYTES, lastOffsetOf, sizeOf } from '../../../records/batch.ts'
import { isRetriable } from '../disk-errors.ts'
import { SegmentWalk } from '../inspection/segment-walk.ts'
import { scanBatches } from '../reading/batch-scan.ts'
import type { OffsetRange } from './damaged-offsets.ts'
import { type BatchPlace, scanIntact } from './segment-scrub.ts'

// Finds and reads the batches that are left in a damaged segment. It uses no index, since that may
// have been built from the damaged headers.

export type SegmentFile = Pick<DiskFile, 'path' | 'read'>

const SECTOR_BYTES = 4096
/** Behind this many parts, the rest of a segment counts as damaged. */
const MAX_PARTS = 10_000

/** Intact batches that follow each other. Between `from` and `to`, the segment had no others. */
export interface IntactPart extends OffsetRange {
  readonly start: number
  readonly end: number
  /** False if the batches could also be the value of a damaged record. */
  readonly isCertain: boolean
}

/** Returns a file in which unreadable sectors are zeros, and which is empty if it is missing. */
export function withoutErrors(file: SegmentFile): SegmentFile {
  const read = async (target: Buffer, position: number): Promise<number> => {
    try {
      return await file.read(target, position)
    } catch (error) {
      if (!(error instanceof DiskError) || isRetriable(error)) throw error
      if (error.code === 'ENOENT') return 0
      const first = SECTOR_BYTES - (position % SECTOR_BYTES)
      if (target.length <= first) return target.fill(0).length
      const filled = await read(target.subarray(0, first), position)
      return filled + (await read(target.subarray(first), position + first))
    }
  }
  return { path: file.path, read }
}

/** Returns the intact parts of a segment. The first one begins at `position`, and may be empty. */
export async function intactParts(
  file: SegmentFile,
  baseOffset: number,
  end: BatchPlace,
  position = 0,
): Promise<IntactPart[]> {
  const parts: IntactPart[] = []
  let start: BatchPlace | undefined = { position, offset: baseOffset }
  let isCertain = true
  while (start !== undefined && parts.length < MAX_PARTS) {
    const next = await scanIntact(file, start, end)
    isCertain ||= next.position === end.position
    const offsets = { from: start.offset, to: next.offset }
    parts.push({ start: start.position, end: next.position, isCertain, ...offsets })
    if (next.position >= end.position || next.offset >= end.offset) break
    const behind = next.position + sizeOf(await headerAt(file, next.position), 0)
    start = await batchBehind(file, next, behind, end)
    isCertain &&= start?.position === behind
  }
  return parts
}

/** Finds the first intact batch after the damaged one, whose length points to position `behind`. */
async function batchBehind(file: SegmentFile, damage: BatchPlace, behind: number, end: BatchPlace) {
  const batch = behind > damage.position ? await batchAt(file, behind, end) : undefined
  if (batch === undefined) return search(file, damage.position + 1, damage.offset, end)
  const next = behind + batch.length
  const nextOffset = next < end.position ? baseOffsetOf(await headerAt(file, next), 0) : end.offset
  // If both checksums are right, either batch may have the wrong offset, unless the next agrees.
  const isDoubtful =
    lastOffsetOf(batch, 0) + 1 !== nextOffset &&
    (await batchAt(file, damage.position, end)) !== undefined
  return search(file, isDoubtful ? next : behind, damage.offset, end)
}

/** Searches from position `start` on for an intact batch that begins at or above `minOffset`. */
async function search(
  file: SegmentFile,
  start: number,
  minOffset: number,
  end: BatchPlace,
): Promise<BatchPlace | undefined> {
  const walk = new SegmentWalk(file, end.position, start - 1)
  if (!(await walk.seek(minOffset, end.offset))) return undefined
  return { position: walk.position, offset: baseOffsetOf(walk.bytes, walk.at) }
}

async function batchAt(file: SegmentFile, start: number, { position: end }: BatchPlace) {
  return (await readIntact(file, { start, end }, 0, 1)).batches[0]
}

/** Returns the bytes at a position that a header would take, with zeros where the file ends. */
export async function headerAt(file: SegmentFile, position: number): Promise<Buffer> {
  const header = Buffer.alloc(HEADER_BYTES)
  await file.read(header, position)
  return header
}

/**
 * Reads and verifies the batches of a part that end at or above `offset`, until they take
 * `enoughBytes`. Returns them with the position behind them.
 */
export async function readIntact(
  file: SegmentFile,
  { start, end }: Pick<IntactPart, 'start' | 'end'>,
  offset: number,
  enoughBytes: number,
): Promise<{ batches: Buffer[]; position: number }> {
  const batches: Buffer[] = []
  let sizeBytes = 0
  const position = await scanBatches(file, start, end, true, (bytes, at) => {
    if (sizeBytes >= enoughBytes) return false
    if (lastOffsetOf(bytes, at) < offset) return true
    batches.push(Buffer.from(bytes.subarray(at, at + sizeOf(bytes, at))))
    sizeBytes += sizeOf(bytes, at)
    return true
  })
  return { batches, position }
}
