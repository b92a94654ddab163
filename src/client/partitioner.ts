import type { Random } from '../env/env.ts'

const SEED = 0x9747b28c
const M = 0x5bd1e995

/** Computes MurmurHash2 like the Java client, so that a key gets the same partition. */
export function murmur2(bytes: Buffer): number {
  let hash = SEED ^ bytes.length
  const words = bytes.length >> 2
  for (let index = 0; index < words; index++) {
    let word = Math.imul(bytes.readInt32LE(index * 4), M)
    word = Math.imul(word ^ (word >>> 24), M)
    hash = Math.imul(hash, M) ^ word
  }
  const rest = bytes.subarray(words * 4)
  for (let index = rest.length - 1; index >= 0; index--) hash ^= (rest[index] ?? 0) << (index * 8)
  if (rest.length > 0) hash = Math.imul(hash, M)
  hash = Math.imul(hash ^ (hash >>> 13), M)
  return hash ^ (hash >>> 15)
}

/**
 * Bytes of records without a key that go to one partition before the next is chosen, for fewer and
 * larger batches (KIP-480, KIP-794).
 */
const STICKY_BYTES = 16 * 1024

/** Chooses partitions: by the hash of the key, or at random for records without a key. */
export class Partitioner {
  readonly #random: Random
  #current = 0
  #leftBytes = 0

  constructor(random: Random) {
    this.#random = random
  }

  partitionFor(key: Buffer | null, sizeBytes: number, partitionCount: number): number {
    if (key !== null) return (murmur2(key) & 0x7fffffff) % partitionCount
    if (this.#leftBytes <= 0 || this.#current >= partitionCount) {
      this.#current = this.#random.below(partitionCount)
      this.#leftBytes = STICKY_BYTES
    }
    this.#leftBytes -= sizeBytes
    return this.#current
  }
}
