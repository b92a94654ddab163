/** A reproducible sequence of numbers in [0, 1) from a seed (xorshift32), for fault rules. */
export class SeededDraws {
  #state: number

  constructor(seed: number) {
    // The state must not be 0. The multiplication spreads small seeds.
    this.#state = Math.imul(seed | 0, 0x9e3779b1) || 0x9e3779b1
  }

  next(): number {
    let state = this.#state
    state ^= state << 13
    state ^= state >>> 17
    state ^= state << 5
    this.#state = state
    return (state >>> 0) / 2 ** 32
  }
}
