import { ENTRY_WORDS, Entries, type Table, type Visit, type Walk } from './entries.ts'
import { bitsFor, entriesPool } from './entries-pool.ts'

const NO_ENTRIES = new Entries(0)
const NO_LINKS = new Int32Array(0)
const MAX_INSERTION_SORT = 16

/** The latest entries, in the order of their offsets. */
export class Memtable implements Table {
  readonly from: number
  to: number
  count = 0
  minTimestampMs = Number.POSITIVE_INFINITY
  readonly aborted: number[] = []
  /** Size of the batches that it describes. */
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

  /** Adds source[start, end). */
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
    const { entries, count } = this
    const bits = bitsFor(count)
    const shift = 31 - bits
    // Hashes are spread evenly, so a counting sort by their first bits leaves little to do.
    const ends = new Int32Array(2 ** bits + 1)
    for (let index = 0; index < count; index++) ends[(entries.leadAt(index) >> shift) + 1]!++
    for (let bucket = 1; bucket < ends.length; bucket++) ends[bucket]! += ends[bucket - 1]!
    const order = new Int32Array(count)
    // The entries themselves are too scattered for the processor's cache.
    const leads = new Int32Array(count)
    for (let index = 0; index < count; index++) {
      const lead = entries.leadAt(index)
      const at = ends[lead >> shift]!++
      order[at] = index
      leads[at] = lead
    }
    for (let bucket = 0, start = 0; start < count; bucket++) {
      const end = ends[bucket]!
      if (end - start > 1) sortBucket(entries, order, leads, start, end)
      start = end
    }
    return order
  }
}

/** Sorts order[start, end), which is in the order of the offsets, together with its `leads`. */
function sortBucket(
  entries: Entries,
  order: Int32Array,
  leads: Int32Array,
  start: number,
  end: number,
) {
  for (let next = start + 1; next < end; next++) {
    const index = order[next]!
    const lead = leads[next]!
    let at = next
    for (; at > start; at--) {
      const before = order[at - 1]!
      if ((leads[at - 1]! - lead || entries.compareHashes(before, entries, index)) <= 0) break
      order[at] = before
      leads[at] = leads[at - 1]!
    }
    order[at] = index
    leads[at] = lead
    if (next - at <= MAX_INSERTION_SORT) continue
    order.subarray(start, end).sort((a, b) => entries.compareHashes(a, entries, b) || a - b)
    return
  }
}
