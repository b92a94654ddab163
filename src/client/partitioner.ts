import type { Random } from '../env/env.ts'
import { partitionOfKey } from '../records/key-partition.ts'

export { murmur2 } from '../records/key-partition.ts'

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
    if (key !== null) return partitionOfKey(key, 0, key.length, partitionCount)
    if (this.#leftBytes <= 0 || this.#current >= partitionCount) {
      this.#current = this.#random.below(partitionCount)
      this.#leftBytes = STICKY_BYTES
    }
    this.#leftBytes -= sizeBytes
    return this.#current
  }
}
