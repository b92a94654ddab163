import { int32At, int64At, putInt64 } from '../../../records/batch.ts'

export const NO_ENTRIES = Buffer.alloc(0)

/**
 * A sparse index of a segment, in memory in the same format as on disk:
 *
 *     .index      int32 last offset of a batch - base offset, int32 position of that batch
 *     .timeindex  int64 largest timestamp so far, int32 last offset of its batch - base offset
 *
 * The values increase from entry to entry. An index that is missing or out of order is rebuilt from
 * the batches.
 */
export abstract class IndexTable {
  readonly baseOffset: number
  readonly entryBytes: number
  protected bytes: Buffer
  #count: number
  /** Number of entries that are in the file. */
  #flushedCount: number
  /** The number of entries that no truncation has removed since the last call of `unflushed`. */
  #keptCount: number

  constructor(baseOffset: number, entryBytes: number, bytes: Buffer) {
    this.baseOffset = baseOffset
    this.entryBytes = entryBytes
    this.bytes = bytes
    this.#count = bytes.length / entryBytes
    this.#flushedCount = this.#count
    this.#keptCount = this.#count
  }

  get count(): number {
    return this.#count
  }

  get sizeBytes(): number {
    return this.#count * this.entryBytes
  }

  get unflushedCount(): number {
    return this.#count - this.#flushedCount
  }

  /** Position in the file for the unflushed entries. */
  get flushedBytes(): number {
    return this.#flushedCount * this.entryBytes
  }

  /** Returns a copy of the entries that are not in the file yet. */
  unflushed(): Buffer {
    this.#keptCount = this.#count
    return Buffer.from(this.bytes.subarray(this.flushedBytes, this.sizeBytes))
  }

  /** Records that the entries returned by `unflushed` are in the file. */
  markFlushed(): void {
    this.#flushedCount = this.#keptCount
  }

  /**
   * Takes over the counts of the index that this one is a copy of; the buffer may have spare room.
   */
  protected adoptCounts(of: IndexTable): void {
    this.#count = of.#count
    this.#flushedCount = of.#flushedCount
  }

  abstract offsetAt(entry: number): number

  countBelow(offset: number): number {
    let low = 0
    let high = this.#count
    while (low < high) {
      const middle = (low + high) >>> 1
      if (this.offsetAt(middle) < offset) low = middle + 1
      else high = middle
    }
    return low
  }

  /** Removes the entries from `offset` on. The file is truncated by the next flush. */
  truncateTo(offset: number): void {
    this.#count = this.countBelow(offset)
    this.#flushedCount = Math.min(this.#flushedCount, this.#count)
    this.#keptCount = Math.min(this.#keptCount, this.#count)
  }

  /** Adds an entry, and returns the position where it must be written. */
  protected grow(): number {
    const at = this.sizeBytes
    if (at === this.bytes.length) {
      const larger = Buffer.allocUnsafe(Math.max(32 * this.entryBytes, this.bytes.length * 2))
      this.bytes.copy(larger)
      this.bytes = larger
    }
    this.#count++
    return at
  }
}

export const OFFSET_ENTRY_BYTES = 8

export class OffsetIndex extends IndexTable {
  constructor(baseOffset: number, bytes: Buffer = NO_ENTRIES) {
    super(baseOffset, OFFSET_ENTRY_BYTES, bytes)
  }

  /** Parses an index file. Returns undefined if it does not fit this base offset and log size. */
  static load(
    content: Buffer | undefined,
    baseOffset: number,
    logBytes: number,
  ): OffsetIndex | undefined {
    if (content === undefined || content.length % OFFSET_ENTRY_BYTES !== 0) return undefined
    let offset = -1
    // The first batch never has an entry, so zeros are invalid. A power failure may leave them.
    let position = 0
    for (let at = 0; at < content.length; at += OFFSET_ENTRY_BYTES) {
      const nextOffset = content.readInt32BE(at)
      const nextPosition = content.readInt32BE(at + 4)
      if (nextOffset <= offset || nextPosition <= position) return undefined
      offset = nextOffset
      position = nextPosition
    }
    return position < logBytes ? new OffsetIndex(baseOffset, content) : undefined
  }

  append(lastOffset: number, position: number): void {
    const at = this.grow()
    this.bytes.writeInt32BE(lastOffset - this.baseOffset, at)
    this.bytes.writeInt32BE(position, at + 4)
  }

  /** Appends the entries of batches at or after `position` to another index. */
  copyFrom(position: number, to: OffsetIndex | undefined): void {
    for (let entry = 0; entry < this.count; entry++) {
      if (this.positionAt(entry) < position) continue
      to?.append(this.offsetAt(entry), this.positionAt(entry))
    }
  }

  offsetAt(entry: number): number {
    return this.baseOffset + int32At(this.bytes, entry * OFFSET_ENTRY_BYTES)
  }

  /** Returns the position of the last entry at or before `position`; 0 if there is none. */
  floorOf(position: number): number {
    let low = 0
    let high = this.count
    while (low < high) {
      const middle = (low + high) >>> 1
      if (this.positionAt(middle) <= position) low = middle + 1
      else high = middle
    }
    return low === 0 ? 0 : this.positionAt(low - 1)
  }

  positionAt(entry: number): number {
    return int32At(this.bytes, entry * OFFSET_ENTRY_BYTES + 4)
  }

  positions(): number[] {
    return Array.from({ length: this.count }, (_, entry) => this.positionAt(entry))
  }
}

export const TIME_ENTRY_BYTES = 12

export class TimeIndex extends IndexTable {
  constructor(baseOffset: number, bytes: Buffer = NO_ENTRIES) {
    super(baseOffset, TIME_ENTRY_BYTES, bytes)
  }

  /** Parses a time index file. Returns undefined if it is missing or invalid. */
  static load(content: Buffer | undefined, baseOffset: number): TimeIndex | undefined {
    if (content === undefined || content.length % TIME_ENTRY_BYTES !== 0) return undefined
    let timestampMs = -1
    let offset = -1
    for (let at = 0; at < content.length; at += TIME_ENTRY_BYTES) {
      const nextTimestampMs = int64At(content, at)
      const nextOffset = content.readInt32BE(at + 8)
      if (nextTimestampMs <= timestampMs || nextOffset <= offset) return undefined
      // Zeros are what a power failure may leave. For a single record from 1970, rebuilding the
      // index does no harm.
      if (nextTimestampMs === 0 && nextOffset === 0) return undefined
      timestampMs = nextTimestampMs
      offset = nextOffset
    }
    return new TimeIndex(baseOffset, content)
  }

  /** Adds an entry, unless the timestamp is not above all earlier ones. */
  append(timestampMs: number, lastOffset: number): void {
    if (timestampMs <= this.lastTimestampMs) return
    const at = this.grow()
    putInt64(this.bytes, at, timestampMs)
    this.bytes.writeInt32BE(lastOffset - this.baseOffset, at + 8)
  }

  /** Appends the entries above `offset` to another index. */
  copyBehind(offset: number, to: TimeIndex | undefined): void {
    for (let entry = this.countBelow(offset + 1); entry < this.count; entry++) {
      to?.append(this.timestampAt(entry), this.offsetAt(entry))
    }
  }

  offsetAt(entry: number): number {
    return this.baseOffset + int32At(this.bytes, entry * TIME_ENTRY_BYTES + 8)
  }

  timestampAt(entry: number): number {
    return int64At(this.bytes, entry * TIME_ENTRY_BYTES)
  }

  /** The timestamp of the last entry, or -1 if there are no entries. */
  get lastTimestampMs(): number {
    return this.count === 0 ? -1 : this.timestampAt(this.count - 1)
  }

  get lastOffset(): number {
    return this.count === 0 ? -1 : this.offsetAt(this.count - 1)
  }

  countEarlier(timestampMs: number): number {
    let low = 0
    let high = this.count
    while (low < high) {
      const middle = (low + high) >>> 1
      if (this.timestampAt(middle) < timestampMs) low = middle + 1
      else high = middle
    }
    return low
  }
}
