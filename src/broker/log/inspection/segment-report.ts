import type { Disk } from '../../../env/env.ts'
import {
  baseOffsetOf,
  hasValidCrc,
  lastOffsetOf,
  leaderEpochOf,
  maxTimestampOf,
  recordCountOf,
} from '../../../records/batch.ts'
import { DEFAULT_DECOMPRESSION_LIMITS } from '../../../records/codecs/codec.ts'
import { recordsOrDefect } from '../../../records/decompress.ts'
import { fileName } from '../segments/file-names.ts'
import {
  OFFSET_ENTRY_BYTES,
  OffsetIndex,
  TIME_ENTRY_BYTES,
  TimeIndex,
} from '../segments/index-tables.ts'
import { SegmentWalk } from './segment-walk.ts'

/**
 * Bytes without a valid batch, in place of records with offsets in [fromOffset, toOffset); none if
 * these are equal.
 */
export interface DamagedBytes {
  readonly position: number
  readonly sizeBytes: number
  readonly fromOffset: number
  readonly toOffset: number
}

export interface SegmentReport {
  readonly baseOffset: number
  readonly sizeBytes: number
  batches: number
  records: number
  /** Offset after the last valid batch. */
  endOffset: number
  minTimestampMs: number
  maxTimestampMs: number
  /** Number of offsets missing between batches, as compaction leaves them. */
  missingOffsets: number
  /** Damaged parts that are followed by valid batches. */
  readonly damaged: DamagedBytes[]
  /** Bytes at the end that do not form a valid batch. */
  tailBytes: number
  /** Offsets of batches with a valid checksum and invalid records. */
  readonly unreadable: { readonly offset: number; readonly why: string }[]
  readonly epochs: { readonly epoch: number; readonly startOffset: number }[]
  readonly wrongIndexes: {
    readonly suffix: '.index' | '.timeindex'
    readonly why: string
    /** The offset of the first wrong entry; undefined if the file cannot be loaded at all. */
    readonly offset?: number | undefined
  }[]
}

export interface SegmentInput {
  readonly disk: Disk
  readonly directory: string
  readonly baseOffset: number
  readonly sizeBytes: number
  /** Base offset of the next segment; infinity for the last one. */
  readonly limitOffset: number
  /** An offset at which a batch is known to end, so that a gap up to it or across it is damage. */
  readonly recoveryPoint?: number | undefined
  /** Whether to decompress and parse the records too. */
  readonly deep: boolean
}

/** Reads a complete segment and compares it with its indexes. */
export async function reportSegment(input: SegmentInput): Promise<SegmentReport> {
  const { disk, directory, baseOffset, sizeBytes } = input
  const report: SegmentReport = {
    baseOffset,
    sizeBytes,
    batches: 0,
    records: 0,
    endOffset: baseOffset,
    minTimestampMs: -1,
    maxTimestampMs: -1,
    missingOffsets: 0,
    damaged: [],
    tailBytes: 0,
    unreadable: [],
    epochs: [],
    wrongIndexes: [],
  }
  const indexes = new IndexCheck(input)
  const file = disk.open(`${directory}/${fileName(baseOffset, '.log')}`, 'read')
  try {
    const walk = new SegmentWalk(file, sizeBytes)
    while (await goOn(walk, report, input)) {
      enter(walk, report, input.deep)
      indexes.see(walk)
    }
  } finally {
    file.close()
  }
  report.wrongIndexes.push(...indexes.defects())
  return report
}

/**
 * Moves to the next valid batch, and records the damaged bytes before it. Returns false at the end.
 */
async function goOn(
  walk: SegmentWalk,
  report: SegmentReport,
  input: SegmentInput,
): Promise<boolean> {
  const limit = input.limitOffset
  const isThere = await walk.next()
  if (walk.restBytes === 0) return false
  if (isThere && (await isIntact(walk, report.endOffset, input))) return true
  const { position } = walk
  if (!(await walk.seek(report.endOffset, limit))) {
    report.tailBytes = report.sizeBytes - position
    return false
  }
  const toOffset = baseOffsetOf(walk.bytes, walk.at)
  const fromOffset = report.endOffset
  report.damaged.push({ position, sizeBytes: walk.position - position, fromOffset, toOffset })
  report.endOffset = toOffset
  return true
}

async function isIntact(
  walk: SegmentWalk,
  fromOffset: number,
  input: SegmentInput,
): Promise<boolean> {
  const { limitOffset: limit, recoveryPoint = 0 } = input
  const { bytes, at } = walk
  const baseOffset = baseOffsetOf(bytes, at)
  const endOffset = lastOffsetOf(bytes, at) + 1
  if (baseOffset < fromOffset || endOffset > limit || !hasValidCrc(bytes, at)) return false
  if (baseOffset === fromOffset) return true
  if (fromOffset < recoveryPoint && recoveryPoint <= baseOffset) return false
  // Offsets are not checksummed: the next batch shows whether this is a gap or a wrong offset.
  const behind = await walk.offsetBehind()
  return behind === undefined || behind >= endOffset || behind < fromOffset
}

function enter({ bytes, at }: SegmentWalk, report: SegmentReport, deep: boolean): void {
  const baseOffset = baseOffsetOf(bytes, at)
  const timestampMs = maxTimestampOf(bytes, at)
  const epoch = leaderEpochOf(bytes, at)
  if (epoch > (report.epochs.at(-1)?.epoch ?? -1)) {
    report.epochs.push({ epoch, startOffset: baseOffset })
  }
  report.batches++
  report.records += recordCountOf(bytes, at)
  report.missingOffsets += baseOffset - report.endOffset
  report.endOffset = lastOffsetOf(bytes, at) + 1
  report.maxTimestampMs = Math.max(report.maxTimestampMs, timestampMs)
  if (report.minTimestampMs < 0 || timestampMs < report.minTimestampMs) {
    report.minTimestampMs = timestampMs
  }
  const why = deep ? defectOfRecords(bytes, at) : undefined
  if (why !== undefined) report.unreadable.push({ offset: baseOffset, why })
}

function defectOfRecords(bytes: Buffer, at: number): string | undefined {
  const cursor = recordsOrDefect(bytes, at, DEFAULT_DECOMPRESSION_LIMITS)
  while (cursor.next());
  return cursor.defect
}

/** Compares the batches of a segment with the entries of its indexes. */
class IndexCheck {
  readonly #offsets: OffsetIndex | undefined
  readonly #times: TimeIndex | undefined
  readonly #defects: SegmentReport['wrongIndexes'] = []
  #nextOffsetEntry = 0
  #nextTimeEntry = 0

  constructor({ disk, directory, baseOffset, sizeBytes }: SegmentInput) {
    const read = (suffix: '.index' | '.timeindex', entryBytes: number) => {
      const content = disk.readWhole(`${directory}/${fileName(baseOffset, suffix)}`)
      return content && withoutPadding(content, entryBytes)
    }
    const offsets = read('.index', OFFSET_ENTRY_BYTES)
    const times = read('.timeindex', TIME_ENTRY_BYTES)
    this.#offsets = OffsetIndex.load(offsets, baseOffset, Math.max(1, sizeBytes))
    this.#times = TimeIndex.load(times, baseOffset)
    const why = 'its entries are out of order'
    if (offsets !== undefined && this.#offsets === undefined) {
      this.#defects.push({ suffix: '.index', why })
    }
    if (times !== undefined && this.#times === undefined) {
      this.#defects.push({ suffix: '.timeindex', why })
    }
  }

  see({ bytes, at, position }: SegmentWalk): void {
    const lastOffset = lastOffsetOf(bytes, at)
    const offsets = this.#offsets
    if (offsets !== undefined && this.#nextOffsetEntry < offsets.count) {
      const entry = this.#nextOffsetEntry
      const isHere = offsets.positionAt(entry) === position
      if (isHere && offsets.offsetAt(entry) === lastOffset) this.#nextOffsetEntry++
    }
    const times = this.#times
    if (times === undefined || this.#nextTimeEntry >= times.count) return
    const entry = this.#nextTimeEntry
    // In Kafka's indexes this can be the offset of any record in the batch.
    const offset = times.offsetAt(entry)
    const isHere = offset <= lastOffset && offset >= baseOffsetOf(bytes, at)
    if (isHere && times.timestampAt(entry) === maxTimestampOf(bytes, at)) this.#nextTimeEntry++
  }

  defects(): SegmentReport['wrongIndexes'] {
    const why = 'an entry does not point to its batch'
    if (this.#nextOffsetEntry < (this.#offsets?.count ?? 0)) {
      const offset = this.#offsets?.offsetAt(this.#nextOffsetEntry)
      this.#defects.push({ suffix: '.index', why, offset })
    }
    if (this.#nextTimeEntry < (this.#times?.count ?? 0)) {
      const offset = this.#times?.offsetAt(this.#nextTimeEntry)
      this.#defects.push({ suffix: '.timeindex', why, offset })
    }
    return this.#defects
  }
}

/**
 * Returns the entries without the zeros behind them: Kafka allocates the indexes of a segment in
 * full while it writes to it.
 */
function withoutPadding(content: Buffer, entryBytes: number): Buffer {
  let end = content.length
  while (end > 0 && content[end - 1] === 0) end--
  return content.subarray(0, Math.ceil(end / entryBytes) * entryBytes)
}
