import { randomBytes, randomFillSync } from 'node:crypto'
import type { Random } from '../env.ts'

/**
 * Random bytes generated at once, enough for 256 ids. Each call of the generator takes several
 * microseconds, whatever its size.
 */
const SPARE_BYTES = 4096
const MAX_ID_BYTES = 32

export class NodeRandom implements Random {
  readonly #spare = Buffer.alloc(SPARE_BYTES)
  #used = SPARE_BYTES

  /** Returns a number fit for jitter and random choices. Secrets must come from `bytes`. */
  below(limit: number): number {
    return Math.floor(Math.random() * limit)
  }

  bytes(length: number): Buffer {
    if (length > MAX_ID_BYTES) return randomBytes(length)
    if (this.#used + length > SPARE_BYTES) {
      randomFillSync(this.#spare)
      this.#used = 0
    }
    const bytes = Buffer.from(this.#spare.subarray(this.#used, this.#used + length))
    // The bytes may become a secret, so no copy of them should remain.
    this.#spare.fill(0, this.#used, this.#used + length)
    this.#used += length
    return bytes
  }
}
