import type { Hash } from './entries.ts'

export const SECRET_BYTES = 16

/**
 * Hashes keys to 95 bits: HalfSipHash-1-3 with a third word of output, and a secret that fills its
 * whole state. Among a billion keys the chance of any collision is 1 in 10^11, and nobody who lacks
 * the secret can construct one. Unlike the cleaner's hash, it runs for every record that is
 * produced.
 */
export class KeyHasher implements Hash {
  /** The three words of the last hash. */
  a = 0
  b = 0
  c = 0
  readonly secret: Buffer
  readonly #state: Int32Array

  constructor(secret: Buffer) {
    this.secret = secret
    this.#state = Int32Array.from([0, 4, 8, 12], (at) => secret.readInt32LE(at))
  }

  hashOf(key: Buffer): Hash {
    this.update(key, 0, key.length)
    return { a: this.a, b: this.b, c: this.c }
  }

  update(bytes: Buffer, start: number, end: number): void {
    const state = this.#state
    let v0 = state[0]!
    let v1 = state[1]!
    let v2 = state[2]!
    let v3 = state[3]!
    let at = start
    // One round for each word, one for the remaining bytes with the length, three for each output.
    for (let step = -((end - start) >> 2); step < 10; step++) {
      let word = 0
      if (step < 0) {
        word = bytes[at]! | (bytes[at + 1]! << 8) | (bytes[at + 2]! << 16) | (bytes[at + 3]! << 24)
        at += 4
      } else if (step === 0) {
        word = (end - start) << 24
        for (let shift = 0; at < end; shift += 8) word |= bytes[at++]! << shift
      } else if (step === 1) {
        v2 ^= 0xee
      } else if (step === 4) {
        this.a = (v1 ^ v3) >>> 1
        v1 ^= 0xdd
      } else if (step === 7) {
        this.b = v1 ^ v3
        v1 ^= 0xcc
      }
      v3 ^= word
      v0 = (v0 + v1) | 0
      v1 = ((v1 << 5) | (v1 >>> 27)) ^ v0
      v0 = (v0 << 16) | (v0 >>> 16)
      v2 = (v2 + v3) | 0
      v3 = ((v3 << 8) | (v3 >>> 24)) ^ v2
      v0 = (v0 + v3) | 0
      v3 = ((v3 << 7) | (v3 >>> 25)) ^ v0
      v2 = (v2 + v1) | 0
      v1 = ((v1 << 13) | (v1 >>> 19)) ^ v2
      v2 = (v2 << 16) | (v2 >>> 16)
      v0 ^= word
    }
    this.c = v1 ^ v3
  }
}
