import { type Entries, TOMBSTONE } from './entries.ts'

// Estimates the number of keys without looking each record up. Every table lists its lowest hashes.
// Hashes are spread evenly, so their share of the hash space gives the total.

/** Up to this many keys the count is exact. Above, its standard error is 1%. */
export const SAMPLE_KEYS = 10_000
const ID_SPACE = 2 ** 53

/**
 * Pairs of the first 53 bits of a hash, in ascending order, and the offset of the key's last
 * record; -1 for a tombstone.
 */
export type KeySample = Float64Array

export class KeySampler {
  /** True once the sample is complete, so that further entries make no difference. */
  isFull = false
  readonly #pairs: Float64Array
  #length = 0

  constructor(maxKeyCount: number) {
    this.#pairs = new Float64Array(2 * Math.min(maxKeyCount, SAMPLE_KEYS + 1))
  }

  /** Adds an entry to the sample. Entries must come ordered by hash and offset. */
  add(entries: Entries, index: number): void {
    const pairs = this.#pairs
    const id = entries.leadAt(index) * 2 ** 22 + ((entries.words[index * 8 + 1]! >> 10) + 2 ** 21)
    const offset = (entries.flagsAt(index) & TOMBSTONE) === 0 ? entries.offsetAt(index) : -1
    if (this.#length === 0 || pairs[this.#length - 2] !== id) {
      this.isFull = this.#length === pairs.length
      if (this.isFull) return
      this.#length += 2
    }
    pairs[this.#length - 2] = id
    pairs[this.#length - 1] = offset
  }

  get sample(): KeySample {
    return this.#pairs.subarray(0, this.#length)
  }
}

/** Returns the number of keys with a record from `logStartOffset` on. Samples are oldest first. */
export function countKeys(samples: readonly KeySample[], logStartOffset: number): number {
  const partial = samples.filter(({ length }) => length > 2 * SAMPLE_KEYS)
  const endId = Math.min(ID_SPACE, ...partial.map((sample) => sample[2 * SAMPLE_KEYS]!))
  const offsets = new Map<number, number>()
  for (const sample of samples) {
    for (let at = 0; at < sample.length && sample[at]! < endId; at += 2) {
      offsets.set(sample[at]!, sample[at + 1]!)
    }
  }
  let count = 0
  for (const offset of offsets.values()) if (offset >= logStartOffset) count++
  return Math.round(count * (ID_SPACE / endId))
}
