import { type Disk, DiskError, type DiskFile } from '../../../env/env.ts'
import {
  HEADER_BYTES,
  lastOffsetOf,
  maxTimestampOf,
  NO_TIMESTAMP,
  sizeOf,
} from '../../../records/batch.ts'
import { TransactionIndex } from '../producers/transaction-index.ts'
import { isPlausibleHeader, scanBatches } from '../reading/batch-scan.ts'
import {
  type DeletedStage,
  fileName,
  SEGMENT_SUFFIXES,
  type SegmentStage,
  type SegmentSuffix,
} from './file-names.ts'
import { OFFSET_ENTRY_BYTES, OffsetIndex, TIME_ENTRY_BYTES, TimeIndex } from './index-tables.ts'

/** Index entries store offsets relative to the base offset in 31 bits. */
export const MAX_OFFSETS = 2 ** 31

/** A checksum that no file has. It marks a transaction index that must be rebuilt. */
export const NO_CHECKSUM = -1

/**
 * A file of batches with its indexes. The last segment of a log is active and takes appends; all
 * others are sealed.
 *
 *     writtenBytes <= sizeBytes
 */
export class Segment {
  readonly directory: string
  readonly baseOffset: number
  /** When the segment was created or, if it was found on disk, last modified. */
  readonly createdMs: number
  /** Time of the last append; `createdMs` until there is one. */
  appendedMs: number
  /** Time of the first append; undefined for a segment that was found on disk with batches. */
  firstAppendedMs: number | undefined
  /** Random time subtracted from `segment.ms`, so that segments do not all roll at once. */
  rollJitterMs = 0
  /** The size of all accepted batches, which is the position of the next one. */
  sizeBytes: number
  /** Bytes given to the operating system. */
  writtenBytes: number
  exists: boolean
  sealed = false
  /** True once the segment is no longer part of the log. */
  removed = false
  /** The suffix of the file names while the segment is being added or removed. */
  stage: SegmentStage = ''
  /** The suffix that the files get when the segment is removed; set once the removal has begun. */
  deletedStage: DeletedStage | undefined
  file: DiskFile | undefined
  /** Number of reads and writes in flight; `file` must not be closed before they end. */
  pins = 0
  offsetIndex: OffsetIndex | undefined
  timeIndex: TimeIndex | undefined
  transactionIndex: TransactionIndex | undefined
  /** The checksum that the transaction index file must have; undefined if any valid one will do. */
  expectedAborts: number | undefined
  maxTimestampMs = NO_TIMESTAMP
  /** Last offset of the first batch with `maxTimestampMs`. */
  maxTimestampOffset = -1
  /** False until `maxTimestampMs` covers all batches of a segment found on disk. */
  knowsMaxTimestamp: boolean
  /** True if `maxTimestampMs` relies on the index file, which may be wrong. */
  believesTimeIndex = false
  /** Largest timestamp of the first batch, from which the age of the segment counts. */
  firstTimestampMs: number | undefined
  bytesSinceIndexEntry = 0
  /** True once producer state was rebuilt from the headers in the file, which are not verified. */
  isReplayed = false
  /** Bytes from this position on were written by this process, and may be in the page cache. */
  ownFromBytes: number

  /** `sizeBytes` is undefined for a new segment. */
  constructor(directory: string, baseOffset: number, createdMs: number, sizeBytes?: number) {
    this.directory = directory
    this.baseOffset = baseOffset
    this.createdMs = createdMs
    this.appendedMs = createdMs
    this.exists = sizeBytes !== undefined
    this.sizeBytes = sizeBytes ?? 0
    this.writtenBytes = this.sizeBytes
    this.ownFromBytes = this.sizeBytes
    this.knowsMaxTimestamp = this.sizeBytes === 0
    if (this.exists) return
    this.offsetIndex = new OffsetIndex(baseOffset)
    this.timeIndex = new TimeIndex(baseOffset)
    this.transactionIndex = new TransactionIndex(baseOffset)
  }

  /**
   * Time of the newest record. Old clients send no timestamps, so their records age from the last
   * append.
   */
  get newestMs(): number {
    return this.maxTimestampMs >= 0 ? this.maxTimestampMs : this.appendedMs
  }

  /** When the first batch arrived, or an estimate that is not later. */
  get oldestMs(): number {
    const { firstAppendedMs, firstTimestampMs = -1, createdMs } = this
    if (firstAppendedMs !== undefined) return firstAppendedMs
    return firstTimestampMs >= 0 ? Math.min(firstTimestampMs, createdMs) : createdMs
  }

  path(suffix: SegmentSuffix): string {
    return `${this.directory}/${fileName(this.baseOffset, suffix)}${this.stage}`
  }

  paths(): string[] {
    return SEGMENT_SUFFIXES.map((suffix) => this.path(suffix))
  }

  /** Runs `work`. Until it has ended, the file stays open, and the indexes stay in memory. */
  async hold<Result>(work: () => Promise<Result>): Promise<Result> {
    this.pins++
    try {
      return await work()
    } finally {
      this.pins--
    }
  }

  /**
   * Accounts for a batch about to be written at `sizeBytes`, and adds an index entry if one is due.
   */
  enter(bytes: Buffer, at: number, intervalBytes: number): void {
    const timestampMs = maxTimestampOf(bytes, at)
    const lastOffset = lastOffsetOf(bytes, at)
    if (this.sizeBytes === 0) this.firstTimestampMs = timestampMs
    if (timestampMs > this.maxTimestampMs) {
      this.maxTimestampMs = timestampMs
      this.maxTimestampOffset = lastOffset
    }
    const sizeBytes = sizeOf(bytes, at)
    if (this.bytesSinceIndexEntry > intervalBytes) {
      this.offsetIndex?.append(lastOffset, this.sizeBytes)
      this.timeIndex?.append(this.maxTimestampMs, this.maxTimestampOffset)
      this.bytesSinceIndexEntry = 0
    }
    this.bytesSinceIndexEntry += sizeBytes
    this.sizeBytes += sizeBytes
  }

  /** Adds the final entry of the time index, which gives the largest timestamp without a scan. */
  completeTimeIndex(): void {
    if (this.knowsMaxTimestamp) this.timeIndex?.append(this.maxTimestampMs, this.maxTimestampOffset)
  }

  /** Returns the position of a batch at or before the one with `offset`, from the index. */
  floorPosition(offset: number): number {
    const index = this.offsetIndex
    if (index === undefined) return 0
    const count = index.countBelow(offset + 1)
    return count === 0 ? 0 : index.positionAt(count - 1)
  }

  /** Returns a position from which on every batch ends at or above `offset`. */
  ceilingPosition(offset: number): number {
    const index = this.offsetIndex
    if (index === undefined) return this.sizeBytes
    const count = index.countBelow(offset)
    return count === index.count ? this.sizeBytes : index.positionAt(count)
  }

  /**
   * Loads the index files unless they are in memory. Returns false if they are missing or damaged;
   * see `rebuildIndexes`.
   */
  loadIndexes(disk: Disk): boolean {
    if (this.offsetIndex !== undefined && this.timeIndex !== undefined) return true
    if (this.sizeBytes === 0) {
      this.offsetIndex = new OffsetIndex(this.baseOffset)
      this.timeIndex = new TimeIndex(this.baseOffset)
      return true
    }
    const offsets = disk.readWhole(this.path('.index'))
    const times = disk.readWhole(this.path('.timeindex'))
    const offsetIndex = OffsetIndex.load(offsets, this.baseOffset, this.sizeBytes)
    const timeIndex = TimeIndex.load(times, this.baseOffset)
    if (offsetIndex === undefined || timeIndex === undefined) return false
    this.offsetIndex = offsetIndex
    this.timeIndex = timeIndex
    return true
  }

  /** Called when the segment has no transaction index file, so that readers do not look for one. */
  expectNoTransactions(): void {
    this.transactionIndex = new TransactionIndex(this.baseOffset)
  }

  /**
   * Loads the transaction index unless it is in memory; undefined if it is damaged. Without a file,
   * no transaction was aborted, unless `expectedAborts` says so.
   */
  loadTransactionIndex(disk: Disk): TransactionIndex | undefined {
    if (this.transactionIndex !== undefined) return this.transactionIndex
    const content = disk.readWhole(this.path('.txnindex'))
    const index = TransactionIndex.load(content, this.baseOffset)
    const checksum = index?.checksum()
    if (checksum === (this.expectedAborts ?? checksum)) this.transactionIndex = index
    return this.transactionIndex
  }

  /** The checksum of the transaction index, whether or not that is in memory. */
  abortsChecksum(belowOffset?: number): number {
    return this.transactionIndex?.checksum(belowOffset) ?? this.expectedAborts ?? NO_CHECKSUM
  }

  /** Returns the position that the index file names last, without loading it; 0 if it has none. */
  lastIndexedPosition(disk: Disk): number {
    const entry = readLastEntry(disk, this.path('.index'), OFFSET_ENTRY_BYTES)
    return Math.max(0, entry?.readInt32BE(4) ?? 0)
  }

  /**
   * Rebuilds the indexes from the headers of all batches. More batches may be appended in the
   * meantime.
   */
  async rebuildIndexes(file: Pick<DiskFile, 'read'>, intervalBytes: number): Promise<void> {
    const rebuilt = new Segment(this.directory, this.baseOffset, this.createdMs)
    const endBytes = this.writtenBytes
    let lastOffset = this.baseOffset - 1
    await scanBatches(file, 0, endBytes, false, (bytes, at, position) => {
      const next = lastOffsetOf(bytes, at)
      // Offsets are not checksummed. A batch with a wrong one is skipped, the batches after it are
      // not.
      if (next <= lastOffset || next - this.baseOffset >= MAX_OFFSETS) return true
      lastOffset = next
      rebuilt.sizeBytes = position
      rebuilt.enter(bytes, at, intervalBytes)
      return true
    })
    rebuilt.completeTimeIndex()
    const isBehind = this.sizeBytes > endBytes
    if (isBehind) {
      this.offsetIndex?.copyFrom(endBytes, rebuilt.offsetIndex)
      this.timeIndex?.copyBehind(lastOffset, rebuilt.timeIndex)
    }
    this.offsetIndex = rebuilt.offsetIndex
    this.timeIndex = rebuilt.timeIndex
    this.bytesSinceIndexEntry = rebuilt.bytesSinceIndexEntry
    // The rebuilt maximum lacks the batches appended meanwhile, so a larger timestamp stays.
    if (isBehind && this.maxTimestampMs > rebuilt.maxTimestampMs) return
    this.#adoptMaxTimestamp(rebuilt.maxTimestampMs, rebuilt.maxTimestampOffset)
  }

  /**
   * Recounts size, timestamps and index entries from the last index entry to `endBytes`, after the
   * indexes were truncated. Returns the position after the last complete batch.
   */
  async recount(file: DiskFile, endBytes: number, intervalBytes: number): Promise<number> {
    const start = this.rewind()
    return scanBatches(file, start, endBytes, false, (bytes, at, position) => {
      this.sizeBytes = position
      this.enter(bytes, at, intervalBytes)
      return true
    })
  }

  /** Resets all counts to the last index entry, and returns its position. */
  rewind(): number {
    const { offsetIndex, timeIndex } = this
    const last = (offsetIndex?.count ?? 0) - 1
    const lastOffset = last < 0 ? this.baseOffset - 1 : (offsetIndex?.offsetAt(last) ?? 0)
    // Each offset entry is written together with a time entry that covers all batches up to that
    // one.
    timeIndex?.truncateTo(lastOffset + 1)
    this.maxTimestampMs = timeIndex?.lastTimestampMs ?? NO_TIMESTAMP
    this.maxTimestampOffset = timeIndex?.lastOffset ?? -1
    this.knowsMaxTimestamp = true
    this.believesTimeIndex = timeIndex !== undefined && timeIndex.count > 0
    this.bytesSinceIndexEntry = 0
    this.sizeBytes = last < 0 ? 0 : (offsetIndex?.positionAt(last) ?? 0)
    return this.sizeBytes
  }

  /**
   * Loads the largest timestamp from the last entry of a sealed segment's time index. Returns false
   * if there is no valid one.
   */
  loadMaxTimestamp(disk: Disk): boolean {
    if (this.knowsMaxTimestamp) return true
    // Retention asks every segment, so only the last entry is read: whole indexes would fill the
    // memory.
    const last = readLastEntry(disk, this.path('.timeindex'), TIME_ENTRY_BYTES)
    const timeIndex = last === undefined ? undefined : TimeIndex.load(last, this.baseOffset)
    if (timeIndex === undefined || timeIndex.count === 0) return false
    this.#adoptMaxTimestamp(timeIndex.lastTimestampMs, timeIndex.lastOffset)
    this.believesTimeIndex = true
    return true
  }

  /** Determines the largest timestamp from the batches themselves. */
  async countMaxTimestamp(file: DiskFile): Promise<void> {
    let timestampMs = NO_TIMESTAMP
    let lastOffset = -1
    await scanBatches(file, 0, this.writtenBytes, false, (bytes, at) => {
      const next = maxTimestampOf(bytes, at)
      if (next > timestampMs) {
        timestampMs = next
        lastOffset = lastOffsetOf(bytes, at)
      }
      return true
    })
    this.#adoptMaxTimestamp(timestampMs, lastOffset)
  }

  #adoptMaxTimestamp(timestampMs: number, lastOffset: number): void {
    this.believesTimeIndex = false
    this.maxTimestampMs = timestampMs
    this.maxTimestampOffset = lastOffset
    this.knowsMaxTimestamp = true
  }

  /**
   * Reports whether `bytes`, found at `position`, begin with the batch that the index has there.
   */
  agreesWithIndex(bytes: Buffer, position: number): boolean {
    if (position === 0 || this.offsetIndex === undefined) return true
    if (bytes.length < HEADER_BYTES || !isPlausibleHeader(bytes, 0)) return false
    const lastOffset = lastOffsetOf(bytes, 0)
    const entry = this.offsetIndex.countBelow(lastOffset)
    return (
      entry < this.offsetIndex.count &&
      this.offsetIndex.offsetAt(entry) === lastOffset &&
      this.offsetIndex.positionAt(entry) === position
    )
  }

  forgetIndexes(): void {
    this.offsetIndex = undefined
    this.timeIndex = undefined
    // An empty transaction index stays in memory: it is free, and saves looking for its file.
    const { transactionIndex } = this
    if (transactionIndex?.needsFile && transactionIndex.unflushedCount === 0) {
      this.expectedAborts = transactionIndex.checksum()
      this.transactionIndex = undefined
    }
  }

  /**
   * Writes new entries to the index files, and syncs them if `durably`. Must not run twice at once
   * for one segment.
   */
  async flushIndexes(disk: Disk, durably: boolean): Promise<void> {
    await flushTable(disk, this.path('.index'), this.offsetIndex, durably)
    await flushTable(disk, this.path('.timeindex'), this.timeIndex, durably)
    // Most segments have no aborted transactions, and no file for them.
    const { transactionIndex } = this
    if (transactionIndex === undefined || !transactionIndex.needsFile) return
    await flushTable(disk, this.path('.txnindex'), transactionIndex, durably)
  }

  get indexBytes(): number {
    return (this.offsetIndex?.sizeBytes ?? 0) + (this.timeIndex?.sizeBytes ?? 0)
  }

  hasUnflushedIndexes(atLeast: number): boolean {
    const { offsetIndex, timeIndex } = this
    return Math.max(offsetIndex?.unflushedCount ?? 0, timeIndex?.unflushedCount ?? 0) >= atLeast
  }
}

/** Reads the last entry of an index file. Returns undefined if it is missing, empty or torn. */
function readLastEntry(disk: Disk, path: string, entryBytes: number): Buffer | undefined {
  let file: DiskFile
  try {
    file = disk.open(path, 'read')
  } catch (error) {
    if (error instanceof DiskError && error.code === 'ENOENT') return undefined
    throw error
  }
  try {
    const sizeBytes = file.sizeBytes()
    if (sizeBytes === 0 || sizeBytes % entryBytes !== 0) return undefined
    const entry = Buffer.allocUnsafe(entryBytes)
    return file.readSync(entry, sizeBytes - entryBytes) === entryBytes ? entry : undefined
  } finally {
    file.close()
  }
}

async function flushTable(
  disk: Disk,
  path: string,
  table: OffsetIndex | TimeIndex | TransactionIndex | undefined,
  durably: boolean,
): Promise<void> {
  if (table === undefined) return
  const file = disk.create === undefined ? disk.open(path, 'create') : await disk.create(path)
  try {
    const { flushedBytes } = table
    const entries = table.unflushed()
    // Entries of batches that were truncated are cut from the file, unless new ones cover them all:
    // freeing a block and allocating it again takes far longer than the write.
    if (file.sizeBytes() > flushedBytes + entries.length) file.truncate(flushedBytes)
    if (entries.length > 0) await writeWhole(file, entries, flushedBytes)
    table.markFlushed()
    if (durably) await file.sync()
  } finally {
    file.close()
  }
}

/**
 * Writes all entries or none. A time index that was cut short by a full disk would pass for
 * complete, and lookups by timestamp would miss the newest records.
 */
async function writeWhole(file: DiskFile, entries: Buffer, position: number): Promise<void> {
  try {
    await file.write([entries], position)
  } catch (error) {
    file.truncate(position)
    throw error
  }
}
