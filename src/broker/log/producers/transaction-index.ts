import { int64At, putInt64 } from '../../../records/batch.ts'
import { checksumOf } from '../checkpoints/checkpoint-files.ts'
import { IndexTable, NO_ENTRIES } from '../segments/index-tables.ts'
import type { EndedTransaction } from './producer-state.ts'

/**
 * An aborted transaction, whose records consumers with isolation level read_committed must skip.
 */
export interface AbortedTransaction {
  readonly producerId: number
  readonly firstOffset: number
}

const ENTRY_BYTES = 34
const VERSION = 0

/**
 * The aborted transactions whose markers are in one segment, in order of the markers:
 *
 *     .txnindex   int16 version (0), int64 producer id, int64 first offset,
 *                 int64 offset of the marker, int64 last stable offset when it was written
 *
 * Unlike the other indexes, it cannot be rebuilt from the segment alone, since transactions may
 * start in earlier segments.
 */
export class TransactionIndex extends IndexTable {
  /** Whether there was a file when the index was loaded. */
  readonly #hadFile: boolean

  constructor(baseOffset: number, bytes: Buffer = NO_ENTRIES, hadFile = false) {
    super(baseOffset, ENTRY_BYTES, bytes)
    this.#hadFile = hadFile
  }

  /** Parses a `.txnindex` file; a missing one is empty. Returns undefined if it is invalid. */
  static load(content: Buffer | undefined, baseOffset: number): TransactionIndex | undefined {
    if (content === undefined) return new TransactionIndex(baseOffset)
    if (content.length % ENTRY_BYTES !== 0) return undefined
    let previous = baseOffset - 1
    let previousStable = 0
    for (let at = 0; at < content.length; at += ENTRY_BYTES) {
      const firstOffset = int64At(content, at + 10)
      const lastOffset = int64At(content, at + 18)
      if (content.readInt16BE(at) !== VERSION || lastOffset <= previous) return undefined
      if (firstOffset < 0 || firstOffset >= lastOffset) return undefined
      const producerId = int64At(content, at + 2)
      if (producerId < 0 || producerId > Number.MAX_SAFE_INTEGER) return undefined
      // The last stable offset never decreases, and is at most the offset after the marker.
      const lastStableOffset = int64At(content, at + 26)
      if (lastStableOffset < previousStable || lastStableOffset > lastOffset + 1) return undefined
      previous = lastOffset
      previousStable = lastStableOffset
    }
    return new TransactionIndex(baseOffset, content, true)
  }

  /**
   * Returns a copy with the entries of markers below `offset`. The next flush removes the others
   * from the file.
   */
  copyBelow(offset: number): TransactionIndex {
    const copy = new TransactionIndex(this.baseOffset, Buffer.from(this.bytes), this.needsFile)
    copy.adoptCounts(this)
    copy.truncateTo(offset)
    return copy
  }

  /** Returns the checksum of the entries with markers below `offset`, or 0 if there are none. */
  checksum(offset = Number.POSITIVE_INFINITY): number {
    const count = this.countBelow(offset)
    return count === 0 ? 0 : checksumOf(this.bytes.subarray(0, count * ENTRY_BYTES))
  }

  get needsFile(): boolean {
    return this.#hadFile || this.count > 0
  }

  append({ producerId, firstOffset, lastOffset, lastStableOffset }: EndedTransaction): void {
    const at = this.grow()
    this.bytes.writeInt16BE(VERSION, at)
    putInt64(this.bytes, at + 2, producerId)
    putInt64(this.bytes, at + 10, firstOffset)
    putInt64(this.bytes, at + 18, lastOffset)
    putInt64(this.bytes, at + 26, lastStableOffset)
  }

  *entries(): Generator<EndedTransaction> {
    for (let at = 0; at < this.sizeBytes; at += ENTRY_BYTES) {
      yield {
        producerId: int64At(this.bytes, at + 2),
        firstOffset: int64At(this.bytes, at + 10),
        lastOffset: int64At(this.bytes, at + 18),
        lastStableOffset: int64At(this.bytes, at + 26),
        committed: false,
      }
    }
  }

  offsetAt(entry: number): number {
    return int64At(this.bytes, entry * ENTRY_BYTES + 18)
  }

  /**
   * Adds the transactions that overlap [fromOffset, toOffset) to `found`. Returns true if no later
   * entry, in this or a later segment, can overlap: all transactions below `toOffset` had been
   * decided by then.
   */
  collect(fromOffset: number, toOffset: number, found: AbortedTransaction[]): boolean {
    for (let entry = this.countBelow(fromOffset); entry < this.count; entry++) {
      const at = entry * ENTRY_BYTES
      const firstOffset = int64At(this.bytes, at + 10)
      if (firstOffset < toOffset) {
        found.push({ producerId: int64At(this.bytes, at + 2), firstOffset })
      }
      if (int64At(this.bytes, at + 26) >= toOffset) return true
    }
    return false
  }
}
