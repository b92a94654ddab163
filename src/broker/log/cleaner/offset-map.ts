import type { Random } from '../../../env/env.ts'
import { KeyHash } from './key-hash.ts'

/** 16 bytes for the hash of the key, 4 for the offset, 1 for the tag, and `REPLACED_BYTES`. */
export const SLOT_BYTES = 24
const REPLACED_BYTES = 3
const HASH_WORDS = 4
const SLOT_WORDS = HASH_WORDS + 1
const MAX_DELTA = 2 ** 31 - 1
/** The tag of a free slot. Fresh memory is zero, and filling it would block the event loop. */
const FREE = 0

/**
 * Maps keys to their last offsets, in a fixed amount of memory: a hash table with linear probing
 * that, like Kafka's, stores 128-bit hashes instead of the keys.
 */
export class OffsetMap {
  /** All records up to this offset are in the map; -1 if it is empty. */
  latestOffset = -1
  #size = 0
  /** The first offset that was put. The others are stored as deltas from it. */
  #baseOffset = Number.POSITIVE_INFINITY
  readonly #capacity: number
  readonly #slots: Int32Array
  /** A byte of each slot's hash. In a full table, a search for an unknown key passes 50 slots. */
  readonly #tags: Uint8Array
  /** A bit for each of the first offsets, set once its key is put again. It saves a second hash. */
  readonly #replaced: Uint8Array
  readonly #hash: KeyHash

  /**
   * `loadFactor` limits the share of slots in use; the higher it is, the more slots a lookup has to
   * examine.
   */
  constructor(slots: number, loadFactor: number, random: Random) {
    // One slot always stays free, since it ends the search for an unknown key.
    this.#capacity = Math.max(1, Math.min(slots - 1, Math.floor(slots * loadFactor)))
    this.#slots = new Int32Array(slots * SLOT_WORDS)
    this.#tags = new Uint8Array(slots)
    this.#replaced = new Uint8Array(Math.min(slots * REPLACED_BYTES, MAX_DELTA >> 3))
    this.#hash = new KeyHash(random)
  }

  get size(): number {
    return this.#size
  }

  /**
   * Sets the last offset of a key. Offsets must rise. Returns false if the map has no room for the
   * key, or if the offset is too far from the first.
   */
  put(bytes: Buffer, keyStart: number, keyEnd: number, offset: number): boolean {
    if (this.#size === 0) this.#baseOffset = offset
    if (offset - this.#baseOffset > MAX_DELTA) return false
    const slots = this.#slots
    const slot = this.#slotOf(bytes, keyStart, keyEnd)
    const at = slot * SLOT_WORDS
    if (this.#tags[slot] === FREE) {
      if (this.#size === this.#capacity) return false
      this.#size++
      const { words } = this.#hash
      this.#tags[slot] = tagOf(words)
      for (let word = 0; word < HASH_WORDS; word++) slots[at + word] = words[word]!
    } else {
      const delta = slots[at + HASH_WORDS]!
      if (delta < 8 * this.#replaced.length) this.#replaced[delta >> 3]! |= 1 << (delta & 7)
    }
    slots[at + HASH_WORDS] = offset - this.#baseOffset
    return true
  }

  /** Reports whether the key of a record was put with a later offset than the record's. */
  isReplaced(bytes: Buffer, keyStart: number, keyEnd: number, offset: number): boolean {
    if (this.#size === 0) return false
    const delta = offset - this.#baseOffset
    if (delta >= 0 && delta < 8 * this.#replaced.length) {
      return (this.#replaced[delta >> 3]! & (1 << (delta & 7))) !== 0
    }
    const slot = this.#slotOf(bytes, keyStart, keyEnd)
    return this.#tags[slot] !== FREE && this.#slots[slot * SLOT_WORDS + HASH_WORDS]! > delta
  }

  /** Returns the slot of the key, or the free slot where it would be stored. */
  #slotOf(bytes: Buffer, keyStart: number, keyEnd: number): number {
    this.#hash.update(bytes, keyStart, keyEnd)
    const { words } = this.#hash
    const tags = this.#tags
    const tag = tagOf(words)
    for (let slot = (words[0]! >>> 1) % tags.length; ; slot++) {
      if (slot === tags.length) slot = 0
      if (tags[slot] === FREE || (tags[slot] === tag && this.#holds(slot, words))) return slot
    }
  }

  #holds(slot: number, words: Int32Array): boolean {
    for (let word = 0; word < HASH_WORDS; word++) {
      if (this.#slots[slot * SLOT_WORDS + word] !== words[word]) return false
    }
    return true
  }
}

function tagOf(words: Int32Array): number {
  return words[1]! & 0xff || 1
}
