import type { Disk, DiskFile } from '../../../env/env.ts'
import type { EndedTransaction } from '../producers/producer-state.ts'
import { CLEANED_SUFFIX, type SegmentStage } from '../segments/file-names.ts'
import { Segment } from '../segments/segment.ts'

/** Writes the remaining batches of some segments into a new segment, which replaces them later. */
export class CleanedSegment {
  readonly segment: Segment
  readonly #disk: Disk
  readonly #file: DiskFile
  readonly #indexIntervalBytes: number
  #buffer: Buffer
  #filled = 0
  #writtenBytes = 0
  #syncedBytes = 0

  constructor(
    disk: Disk,
    old: readonly Segment[],
    indexIntervalBytes: number,
    bufferBytes: number,
    stage: SegmentStage = CLEANED_SUFFIX,
  ) {
    const [first] = old
    if (first === undefined) throw new RangeError('there is something to clean')
    const createdMs = old.reduce((latest, { createdMs }) => Math.max(latest, createdMs), -Infinity)
    const segment = new Segment(first.directory, first.baseOffset, createdMs)
    segment.stage = stage
    segment.sealed = true
    this.segment = segment
    this.#disk = disk
    this.#indexIntervalBytes = indexIntervalBytes
    this.#buffer = Buffer.allocUnsafe(bufferBytes)
    this.#file = disk.open(segment.path('.log'), 'create')
    // An interrupted compaction may have left a file.
    this.#file.truncate(0)
    segment.exists = true
  }

  append(bytes: Buffer, start: number, end: number): void {
    this.segment.enter(bytes, start, this.#indexIntervalBytes)
    const needed = this.#filled + end - start
    if (needed > this.#buffer.length) {
      const larger = Buffer.allocUnsafe(Math.max(needed, 2 * this.#buffer.length))
      this.#buffer.copy(larger, 0, 0, this.#filled)
      this.#buffer = larger
    }
    this.#filled += bytes.copy(this.#buffer, this.#filled, start, end)
  }

  /** Adds transactions to the index, in the order of their markers. */
  addAborted(transactions: readonly EndedTransaction[]): void {
    const byMarker = [...transactions].sort((a, b) => a.lastOffset - b.lastOffset)
    for (const transaction of byMarker) this.segment.transactionIndex?.append(transaction)
  }

  /**
   * Writes the appended batches to the file, and returns their size in bytes. The file is synced
   * every `syncBytes`, since live traffic would wait for one sync of a whole segment.
   */
  async write(syncBytes = Number.POSITIVE_INFINITY): Promise<number> {
    const count = this.#filled
    if (count === 0) return 0
    await this.#file.write([this.#buffer.subarray(0, count)], this.#writtenBytes)
    this.#writtenBytes += count
    this.#filled = 0
    if (this.#writtenBytes - this.#syncedBytes >= syncBytes) {
      this.#syncedBytes = this.#writtenBytes
      await this.#file.sync()
    }
    return count
  }

  /** Stores everything durably, under names that recovery ignores. */
  async finish(): Promise<Segment> {
    await this.write()
    const { segment } = this
    segment.completeTimeIndex()
    await segment.flushIndexes(this.#disk, true)
    await this.#file.sync()
    this.#file.close()
    segment.forgetIndexes()
    segment.writtenBytes = segment.sizeBytes
    return segment
  }

  async discard(): Promise<void> {
    this.#file.close()
    for (const path of this.segment.paths()) await this.#disk.remove(path)
  }
}
