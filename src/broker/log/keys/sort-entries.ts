import { ENTRY_WORDS, type Entries } from './entries.ts'
import { bitsFor, entriesPool } from './entries-pool.ts'

// Hashes are spread evenly, so a counting sort by their first bits leaves little to do. It first
// copies them into parts that fit the processor's cache, and then sorts each part by buckets.

const PART_BITS = 6
const MAX_BUCKET_BITS = 12
const MAX_INSERTION_SORT = 16
/** A sort item has an entry's hash and index. It is addressed by the position of its first word. */
const ITEM_WORDS = 4

const bucketEnds = new Int32Array(2 ** MAX_BUCKET_BITS)

/** Returns the indexes of entries[0, count), ordered by hash and then by index. */
export function sortEntries(entries: Entries, count: number): Int32Array {
  const room = entriesPool.take(Math.ceil((count * ITEM_WORDS) / ENTRY_WORDS))
  const order = new Int32Array(count)
  let start = 0
  for (const end of intoParts(entries.words, count, room.words)) {
    if (end > start) sortPart(room.words, order, start, end)
    start = end
  }
  entriesPool.release(room)
  return order
}

/** Copies the hashes into `items`, grouped by their first bits. Returns where each group ends. */
function intoParts(words: Int32Array, count: number, items: Int32Array): Int32Array {
  const ends = new Int32Array(2 ** PART_BITS)
  for (let index = 0; index < count; index++) {
    ends[words[index * ENTRY_WORDS]! >> (31 - PART_BITS)]!++
  }
  countsToStarts(ends, ends.length, 0)
  for (let index = 0; index < count; index++) {
    const from = index * ENTRY_WORDS
    const item = ITEM_WORDS * ends[words[from]! >> (31 - PART_BITS)]!++
    items[item] = words[from]!
    items[item + 1] = words[from + 1]!
    items[item + 2] = words[from + 2]!
    items[item + 3] = index
  }
  return ends
}

function countsToStarts(counts: Int32Array, length: number, first: number): void {
  for (let at = 0, start = first; at < length; at++) {
    const count = counts[at]!
    counts[at] = start
    start += count
  }
}

function sortPart(items: Int32Array, order: Int32Array, start: number, end: number): void {
  const bits = Math.min(bitsFor(end - start), MAX_BUCKET_BITS)
  const shift = 31 - PART_BITS - bits
  const mask = (1 << bits) - 1
  const ends = bucketEnds.fill(0, 0, mask + 1)
  for (let at = start; at < end; at++) ends[(items[at * ITEM_WORDS]! >> shift) & mask]!++
  countsToStarts(ends, mask + 1, start)
  for (let item = start * ITEM_WORDS; item < end * ITEM_WORDS; item += ITEM_WORDS) {
    order[ends[(items[item]! >> shift) & mask]!++] = item
  }
  for (let next = start + 1; next < end; next++) {
    const item = order[next]!
    let at = next
    for (; at > start && follows(items, order[at - 1]!, item); at--) order[at] = order[at - 1]!
    order[at] = item
    if (next - at <= MAX_INSERTION_SORT) continue
    // Keys with many records share this bucket, which is too large for an insertion sort.
    const bucket = (items[item]! >> shift) & mask
    next = ends[bucket]! - 1
    sortSlowly(items, order.subarray(ends[bucket - 1] ?? start, next + 1))
  }
  for (let at = start; at < end; at++) order[at] = items[order[at]! + 3]!
}

function sortSlowly(items: Int32Array, order: Int32Array): void {
  order.sort((one, other) => (follows(items, one, other) ? 1 : -1))
}

function follows(items: Int32Array, one: number, other: number): boolean {
  if (items[one] !== items[other]) return items[one]! > items[other]!
  if (items[one + 1] !== items[other + 1]) return items[one + 1]! > items[other + 1]!
  if (items[one + 2] !== items[other + 2]) return items[one + 2]! > items[other + 2]!
  return one > other
}
