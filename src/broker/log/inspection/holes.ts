import { subtractRanges } from '../checkpoints/log-summary.ts'
import type { OffsetRange } from './finding.ts'
import type { SegmentReport } from './segment-report.ts'

/** A place in a segment that lacks the offsets in [from, to): damaged bytes, or its end. */
export interface Hole extends OffsetRange {
  /** The base offset of the hole's segment, which does not exist yet if the log has none. */
  readonly baseOffset: number
  readonly position: number
  /** The number of invalid bytes at `position`. */
  readonly sizeBytes: number
  /** True if no valid batch follows in this segment. */
  readonly isTail: boolean
  /** The first offset of the hole that the write-ahead log may supply. */
  readonly wantedFrom: number
}

/**
 * Returns the holes that reach above `floor`, in order. The last one is the end of the log, and
 * never ends. Below `floor`, records may have been deleted or compacted since they were logged.
 */
export function holesOf(
  segments: readonly SegmentReport[],
  logStartOffset: number,
  floor: number,
): Hole[] {
  const holes: Hole[] = []
  const add = (hole: Omit<Hole, 'wantedFrom'>) => {
    const wantedFrom = Math.max(hole.from, floor)
    if (wantedFrom < hole.to) holes.push({ ...hole, wantedFrom })
  }
  const none = {
    baseOffset: logStartOffset,
    endOffset: logStartOffset,
    sizeBytes: 0,
    tailBytes: 0,
    damaged: [],
  }
  for (const [index, segment] of (segments.length === 0 ? [none] : segments).entries()) {
    const { baseOffset, endOffset, tailBytes } = segment
    for (const { position, sizeBytes, fromOffset, toOffset } of segment.damaged) {
      add({ baseOffset, position, sizeBytes, from: fromOffset, to: toOffset, isTail: false })
    }
    const position = segment.sizeBytes - tailBytes
    const to = segments[index + 1]?.baseOffset ?? Number.POSITIVE_INFINITY
    add({ baseOffset, position, sizeBytes: tailBytes, from: endOffset, to, isTail: true })
  }
  return holes
}

/** What the next start will do with one partition's entries in the write-ahead log. */
export interface ReplayForecast {
  /** Where the log ends before replay. */
  readonly cutOffset: number
  /** The first offset that neither the segments nor the write-ahead log have. */
  readonly missingOffset: number
  /** Where the log ends after replay. */
  readonly endOffset: number
  /** Offsets that only the write-ahead log has, and that are replayed. */
  readonly restored: readonly OffsetRange[]
  /** Offsets that only the write-ahead log has, and that do not continue the log. */
  readonly stranded: readonly OffsetRange[]
}

/** Predicts a replay from the log's `holes` and the write-ahead log's `runs`, both ascending. */
export function forecastReplay(
  holes: readonly Hole[],
  runs: readonly OffsetRange[],
  knownEnd: number,
): ReplayForecast {
  const cutOffset = holes[0]?.wantedFrom ?? 0
  const missing = holes.flatMap(({ wantedFrom: from, to }) => subtractRanges({ from, to }, runs))
  const endOffset = missing.find(({ from }) => from >= knownEnd)?.from ?? knownEnd
  const restored: OffsetRange[] = []
  const stranded: OffsetRange[] = []
  for (let holeAt = 0, runAt = 0; ;) {
    const hole = holes[holeAt]
    const run = runs[runAt]
    if (hole === undefined || run === undefined) break
    const from = Math.max(hole.wantedFrom, run.from)
    const to = Math.min(hole.to, run.to)
    if (from < to) (to <= endOffset ? restored : stranded).push({ from, to })
    if (hole.to < run.to) holeAt++
    else runAt++
  }
  return { cutOffset, missingOffset: missing[0]?.from ?? 0, endOffset, restored, stranded }
}
