import type { Random } from '../../../env/env.ts'
import { KeyHash } from './key-hash.ts'

/** 16 bytes for the hash of the key, 8 for the offset. */
export const SLOT_BYTES = 24
const HASH_WORDS = 4
/**
 * Offsets are stored plus one, so that fresh memory, which is zero, is empty: filling 128 MiB would
 * block the event loop.
 */
const EMPTY = 0

/**
 * Maps keys to their last offsets, in a fixed amount of memory: a hash table with linear probing
 * that, like Kafka's, stores 128-bit hashes instead of the keys.
 */
export class OffsetMap {
  /** All records up to this offset are in the map; -1 if it is empty. */
  latestOffset = -1
  #size = 0
  readonly #capacity: number
  readonly #slots: number
  readonly #hashes: Int32Array
  readonly #offsets: Float64Array
  readonly #hash: KeyHash

  /**
   * `loadFactor` limits the share of slots in use; the higher it is, the more slots a lookup has to
   * examine.
   */
  constructor(slots: number, loadFactor: number, random: Random) {
    this.#slots = slots
    // One slot always stays free, since it ends the search for an unknown key.
    this.#capacity = Math.max(1, Math.min(slots - 1, Math.floor(slots * loadFactor)))
    this.#hashes = new Int32Array(slots * HASH_WORDS)
    this.#offsets = new Float64Array(slots)
    this.#hash = new KeyHash(random)
  }

  get size(): number {
    return this.#size
  }

  /** Sets the last offset of a key. Returns false if the key is new and the map is full. */
  put(bytes: Buffer, keyStart: number, keyEnd: number, offset: number): boolean {
    const slot = this.#slotOf(bytes, keyStart, keyEnd)
    if (this.#offsets[slot] === EMPTY) {
      if (this.#size === this.#capacity) return false
      this.#size++
      const { a, b, c, d } = this.#hash
      this.#hashes[slot * HASH_WORDS] = a
      this.#hashes[slot * HASH_WORDS + 1] = b
      this.#hashes[slot * HASH_WORDS + 2] = c
      this.#hashes[slot * HASH_WORDS + 3] = d
    }
    this.#offsets[slot] = offset + 1
    return true
  }

  /** Returns the last offset of the key, or -1. */
  get(bytes: Buffer, keyStart: number, keyEnd: number): number {
    return this.#offsets[this.#slotOf(bytes, keyStart, keyEnd)]! - 1
  }

  /** Returns the slot of the key, or the free slot where it would be stored. */
  #slotOf(bytes: Buffer, keyStart: number, keyEnd: number): number {
    this.#hash.update(bytes, keyStart, keyEnd)
    const { a, b, c, d } = this.#hash
    const hashes = this.#hashes
    let slot = (a >>> 0) % this.#slots
    while (this.#offsets[slot] !== EMPTY) {
      const at = slot * HASH_WORDS
      const isSame =
        hashes[at] === a && hashes[at + 1] === b && hashes[at + 2] === c && hashes[at + 3] === d
      if (isSame) break
      slot = slot + 1 === this.#slots ? 0 : slot + 1
    }
    return slot
  }
}
