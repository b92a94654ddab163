import { ENTRY_WORDS, Entries, type Table, type Visit, type Walk } from './entries.ts'
import { entriesPool } from './entries-pool.ts'
import { sortEntries } from './sort-entries.ts'

const NO_ENTRIES = new Entries(0)
const NO_LINKS = new Int32Array(0)

/** The latest entries of a key index, in memory, in the order of their offsets. */
export class Memtable implements Table {
  readonly from: number
  to: number
  count = 0
  minTimestampMs = Number.POSITIVE_INFINITY
  readonly aborted: number[] = []
  /** The total size of the batches that this memtable indexes. */
  logBytes = 0
  entries = NO_ENTRIES
  /**
   * A hash table with chains, newest first; each link is an index plus 1. It is only brought up to
   * date for a look-up, which plain producers never cause.
   */
  #heads = NO_LINKS
  #links = NO_LINKS
  #linkedCount = 0

  constructor(from: number) {
    this.from = from
    this.to = from
  }

  get memoryBytes(): number {
    return this.entries.bytes.length + this.#heads.byteLength + this.#links.byteLength
  }

  add(source: Entries, start: number, end: number): void {
    const count = this.count + end - start
    if (count > this.entries.capacity) {
      const larger = entriesPool.take(count)
      larger.words.set(this.entries.words.subarray(0, this.count * ENTRY_WORDS))
      entriesPool.release(this.entries)
      this.entries = larger
    }
    const { entries } = this
    let { minTimestampMs } = this
    const added = source.words.subarray(start * ENTRY_WORDS, end * ENTRY_WORDS)
    entries.words.set(added, this.count * ENTRY_WORDS)
    for (let index = start; index < end; index++) {
      minTimestampMs = Math.min(minTimestampMs, source.timestampAt(index))
    }
    this.minTimestampMs = minTimestampMs
    this.count = count
  }

  walk({ hash, from, to, oldestFirst }: Walk, visit: Visit): boolean {
    if (this.count === 0) return true
    if (this.#linkedCount < this.count) this.#link()
    const { entries } = this
    const visitAt = (index: number) =>
      visit(entries.offsetAt(index), entries.flagsAt(index), entries.timestampAt(index))
    const found: number[] = []
    let index = this.#heads[hash.a & (this.#heads.length - 1)]! - 1
    for (; index >= 0 && entries.offsetAt(index) >= from; index = this.#links[index]! - 1) {
      if (entries.offsetAt(index) >= to || entries.compareTo(index, hash) !== 0) continue
      if (oldestFirst) found.push(index)
      else if (!visitAt(index)) return false
    }
    return found.reverse().every(visitAt)
  }

  #link(): void {
    const { entries, count } = this
    if (this.#links.length < entries.capacity) {
      this.#heads = new Int32Array(entries.capacity)
      this.#links = new Int32Array(entries.capacity)
      this.#linkedCount = 0
    }
    const heads = this.#heads
    for (let index = this.#linkedCount; index < count; index++) {
      const bucket = entries.leadAt(index) & (heads.length - 1)
      this.#links[index] = heads[bucket]!
      heads[bucket] = index + 1
    }
    this.#linkedCount = count
  }

  /** Returns the indexes of the entries, ordered by hash and then by offset. */
  sortedOrder(): Int32Array {
    return sortEntries(this.entries, this.count)
  }
}
