import type { Random } from '../../../env/env.ts'

/**
 * Hashes keys to 128 bits: HalfSipHash-2-4 with 64 bits of output, twice with different secret
 * keys. A collision would delete a valid record. It never happens by chance, and the secret keys
 * prevent producers from constructing one. Written in JavaScript because record keys are short: a
 * call into native code costs five times as much. bench/log-life.ts measures compaction.
 */
export class KeyHash {
  /** The last hash. */
  readonly words = new Int32Array(4)
  readonly #keys: Int32Array

  constructor(random: Random) {
    const seed = random.bytes(16)
    this.#keys = Int32Array.from([0, 4, 8, 12], (at) => seed.readInt32LE(at))
  }

  update(bytes: Buffer, start: number, end: number): void {
    this.#halfSip(bytes, start, end, 0)
    this.#halfSip(bytes, start, end, 2)
  }

  /** Computes two words of the hash, from the two words of the secret at the same index. */
  #halfSip(bytes: Buffer, start: number, end: number, index: number): void {
    const k0 = this.#keys[index]!
    const k1 = this.#keys[index + 1]!
    let v0 = k0
    let v1 = k1 ^ 0xee
    let v2 = k0 ^ 0x6c796765
    let v3 = k1 ^ 0x74656462
    let at = start
    // The steps absorb each word, then the remaining bytes with the length. Each half of the output
    // then takes four rounds, after 0xee and 0xdd.
    const words = (end - start) >> 2
    for (let step = 0; step < words + 9; step++) {
      let word = 0
      if (step < words) {
        word = bytes[at]! | (bytes[at + 1]! << 8) | (bytes[at + 2]! << 16) | (bytes[at + 3]! << 24)
        at += 4
      } else if (step === words) {
        word = (end - start) << 24
        for (let shift = 0; at < end; shift += 8) word |= bytes[at++]! << shift
      } else if (step === words + 1) {
        v2 ^= 0xee
      } else if (step === words + 5) {
        this.words[index] = v1 ^ v3
        v1 ^= 0xdd
      }
      v3 ^= word
      const rounds = step <= words ? 2 : 1
      for (let round = 0; round < rounds; round++) {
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
      }
      v0 ^= word
    }
    this.words[index + 1] = v1 ^ v3
  }
}
