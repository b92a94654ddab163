import { ErrorCode, KafkaError } from '#protocol'
import { baseOffsetOf, crcOf, lastOffsetOf, recordCountOf } from '../../../records/batch.ts'
import type { OffsetRange } from './damaged-offsets.ts'
import { headerAt, type IntactPart, readIntact, type SegmentFile } from './intact-parts.ts'

const COPY_BYTES = 1024 * 1024

/** Returns verified batches of the leader from `offset` on; none if its copy is damaged there. */
export type ReadLeader = (offset: number) => Promise<readonly Buffer[]>

/** Thrown where neither this replica nor the leader has an intact batch. */
export class NoIntactCopy extends KafkaError {
  constructor(offset: number) {
    super(ErrorCode.CORRUPT_MESSAGE, `the leader has no intact copy of offset ${offset} either`)
  }
}

export interface Merge extends OffsetRange {
  readonly file: SegmentFile
  readonly parts: readonly IntactPart[]
  readonly readLeader: ReadLeader
  /** If true, the intact parts are used only where the leader's copy is damaged. */
  readonly prefersLeader: boolean
}

/** Yields all batches of a range, from the intact parts of a segment and from the leader. */
export async function* mergedBatches(merge: Merge): AsyncGenerator<readonly Buffer[]> {
  const { parts, readLeader, prefersLeader, from, to } = merge
  const isPreferred = ({ isCertain }: IntactPart) => isCertain && !prefersLeader
  for (let offset = from; offset < to;) {
    const own = parts.find((part) => part.from <= offset && offset < part.to)
    const fetched = own !== undefined && isPreferred(own) ? [] : await readLeader(offset)
    if (fetched.length > 0) {
      const next = parts.find((part) => part.from > offset && isPreferred(part))
      const limit = Math.min(next?.from ?? to, to)
      const wanted = fetched.filter((batch) => baseOffsetOf(batch, 0) < limit)
      yield inside(merge, wanted, offset)
      offset = Math.max(endOf(wanted), Math.min(endOf(fetched), limit))
    } else if (own !== undefined) {
      yield* ownBatches(merge, own, offset)
      offset = own.to
    } else {
      const { batch, nextOffset } = await fetchByHeader(merge, offset)
      if (lastOffsetOf(batch, 0) >= offset) yield inside(merge, [batch], offset)
      offset = nextOffset
    }
  }
}

async function* ownBatches(merge: Merge, part: IntactPart, offset: number) {
  // Batches below the log start stay, since the state of the producers is replayed from them.
  const first = offset === merge.from ? 0 : offset
  for (let { start, end } = part; start < end;) {
    const { batches, position } = await readIntact(merge.file, { start, end }, first, COPY_BYTES)
    if (position === start) throw new KafkaError(ErrorCode.CORRUPT_MESSAGE, 'the damage has grown')
    yield inside(merge, batches, offset)
    start = position
  }
}

/**
 * Fetches the batch that the damaged header names. That helps where a gap of compaction lies
 * between it and a batch that is damaged on the leader, which then cannot tell that it is a gap.
 */
async function fetchByHeader({ file, parts, readLeader, from, to }: Merge, offset: number) {
  const index = parts.findLastIndex((part) => part.to <= offset)
  const position = parts[index]?.end ?? 0
  const header = await headerAt(file, position)
  const baseOffset = baseOffsetOf(header, 0)
  const [batch] = baseOffset >= from && baseOffset < to ? await readLeader(baseOffset) : []
  const isSame =
    batch !== undefined &&
    baseOffsetOf(batch, 0) === baseOffset &&
    crcOf(batch, 0) === crcOf(header, 0)
  if (!isSame) throw new NoIntactCopy(offset)
  const next = parts[index + 1]
  const nextOffset = next?.start === position + batch.length ? next.from : endOf([batch])
  if (nextOffset <= offset) throw new NoIntactCopy(offset)
  return { batch, nextOffset }
}

/**
 * Returns the batches between `offset` and the end of the range. Only empty ones, which stand for
 * gaps, may have other bounds on another replica. The log may start inside its first batch.
 */
function inside({ from, to }: Merge, batches: readonly Buffer[], offset: number): Buffer[] {
  return batches.filter((batch) => {
    const [baseOffset, isEmpty] = [baseOffsetOf(batch, 0), recordCountOf(batch, 0) === 0]
    const beginsInside = baseOffset >= offset || (offset === from && !isEmpty)
    if (beginsInside && lastOffsetOf(batch, 0) < to) return true
    if (isEmpty || baseOffset >= to) return false
    throw new NoIntactCopy(baseOffset)
  })
}

function endOf(batches: readonly Buffer[]): number {
  const last = batches.at(-1)
  return last === undefined ? 0 : lastOffsetOf(last, 0) + 1
}
