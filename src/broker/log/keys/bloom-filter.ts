/**
 * A blocked Bloom filter: a key sets six bits in one pair of words, so that a test touches memory
 * once. The pair follows from the first bits of the hash, and their number is a power of two.
 */
export type BloomFilter = Int32Array

/** The fewest bits per key. A filter has up to twice that, and at most 1% false positives. */
const BITS_PER_KEY = 12

function wordsFor(keyCount: number): number {
  return 2 * 2 ** Math.ceil(Math.log2(Math.max(1, (keyCount * BITS_PER_KEY) / 64)))
}

export function emptyFilter(maxKeyCount: number): BloomFilter {
  return new Int32Array(wordsFor(maxKeyCount))
}

function pairOf(filter: BloomFilter, a: number): number {
  return 2 * (a >> (Math.clz32(filter.length) + 1))
}

function bitsOf(word: number): number {
  return (1 << word) | (1 << (word >> 5)) | (1 << (word >> 10))
}

export function addToFilter(filter: BloomFilter, a: number, b: number, c: number): void {
  const at = pairOf(filter, a)
  filter[at]! |= bitsOf(b)
  filter[at + 1]! |= bitsOf(c)
}

export function mayContain(filter: BloomFilter, a: number, b: number, c: number): boolean {
  const at = pairOf(filter, a)
  return (~filter[at]! & bitsOf(b)) === 0 && (~filter[at + 1]! & bitsOf(c)) === 0
}

/** Returns the filter in the size that `emptyFilter` would have chosen for its keys. */
export function shrunk(filter: BloomFilter, keyCount: number): BloomFilter {
  if (wordsFor(keyCount) >= filter.length) return filter
  const smaller = emptyFilter(keyCount)
  const shift = Math.log2(filter.length / smaller.length) + 1
  for (let at = 0; at < filter.length; at++) smaller[2 * (at >> shift) + (at & 1)]! |= filter[at]!
  return smaller
}
