/**
 * An entry of the index describes one record, in memory as on disk:
 *
 *     int32 × 3   hash of the key; the first is not negative
 *     int32       flags
 *     float64     offset
 *     float64     timestamp
 */
export const ENTRY_BYTES = 32
export const ENTRY_WORDS = 8

/** The flag of a tombstone. The other bits are 0 unless the record is part of a transaction. */
export const TOMBSTONE = 1
/** The flags can name a transaction that began up to this many offsets before the record. */
export const MAX_TRANSACTION_SPAN = 2 ** 30 - 2

export interface Hash {
  readonly a: number
  readonly b: number
  readonly c: number
}

/** Returns the first offset of the transaction of an entry, or -1. */
export function transactionOf(offset: number, flags: number): number {
  return flags < 2 ? -1 : offset - ((flags >> 1) - 1)
}

export class Entries {
  readonly words: Int32Array
  readonly floats: Float64Array
  readonly bytes: Buffer

  constructor(capacity: number) {
    const memory = new ArrayBuffer(capacity * ENTRY_BYTES)
    this.words = new Int32Array(memory)
    this.floats = new Float64Array(memory)
    this.bytes = Buffer.from(memory)
  }

  get capacity(): number {
    return this.words.length / ENTRY_WORDS
  }

  /** The first word of the hash, which alone orders nearly all keys. */
  leadAt(index: number): number {
    return this.words[index * 8]!
  }

  hashAt(index: number): Hash {
    const { words } = this
    return { a: words[index * 8]!, b: words[index * 8 + 1]!, c: words[index * 8 + 2]! }
  }

  flagsAt(index: number): number {
    return this.words[index * 8 + 3]!
  }

  offsetAt(index: number): number {
    return this.floats[index * 4 + 2]!
  }

  timestampAt(index: number): number {
    return this.floats[index * 4 + 3]!
  }

  transactionAt(index: number): number {
    return transactionOf(this.offsetAt(index), this.flagsAt(index))
  }

  set(index: number, { a, b, c }: Hash, flags: number, offset: number, timestampMs: number): void {
    const { words, floats } = this
    words[index * 8] = a
    words[index * 8 + 1] = b
    words[index * 8 + 2] = c
    words[index * 8 + 3] = flags
    floats[index * 4 + 2] = offset
    floats[index * 4 + 3] = timestampMs
  }

  joinTransaction(index: number, firstOffset: number): void {
    this.words[index * 8 + 3] =
      this.flagsAt(index) | ((this.offsetAt(index) - firstOffset + 1) << 1)
  }

  copyFrom(index: number, source: Entries, sourceIndex: number): void {
    const { words, floats } = this
    const from = source.words
    words[index * 8] = from[sourceIndex * 8]!
    words[index * 8 + 1] = from[sourceIndex * 8 + 1]!
    words[index * 8 + 2] = from[sourceIndex * 8 + 2]!
    words[index * 8 + 3] = from[sourceIndex * 8 + 3]!
    floats[index * 4 + 2] = source.floats[sourceIndex * 4 + 2]!
    floats[index * 4 + 3] = source.floats[sourceIndex * 4 + 3]!
  }

  /** Negative if the entry's hash is lower than `hash`, 0 if they are equal. */
  compareTo(index: number, { a, b, c }: Hash): number {
    const { words } = this
    return words[index * 8]! - a || words[index * 8 + 1]! - b || words[index * 8 + 2]! - c
  }

  compareHashes(index: number, other: Entries, otherIndex: number): number {
    const one = this.words
    const two = other.words
    return (
      one[index * 8]! - two[otherIndex * 8]! ||
      one[index * 8 + 1]! - two[otherIndex * 8 + 1]! ||
      one[index * 8 + 2]! - two[otherIndex * 8 + 2]!
    )
  }
}

/** A search for the entries of one key with offsets in [from, to), in one direction. */
export interface Walk {
  readonly hash: Hash
  readonly from: number
  readonly to: number
  readonly oldestFirst: boolean
}

/** Called for each entry that a walk finds. Returning false ends the walk. */
export type Visit = (offset: number, flags: number, timestampMs: number) => boolean

/** The entries of the records in [from, to), in memory or in a file. */
export interface Table {
  readonly from: number
  readonly to: number
  readonly count: number
  readonly minTimestampMs: number
  /** The first offsets of transactions aborted in this range, as long as they may have entries. */
  readonly aborted: readonly number[]
  /** Visits the entries of one key. Returns false if `visit` has ended the walk. */
  walk(walk: Walk, visit: Visit): boolean
}
