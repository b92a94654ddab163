export class TooComplex extends Error {}

/** Limits the work of one comparison or validation. Alternatives and references multiply it. */
export class Steps {
  readonly #most: number
  readonly #deepest: number
  #taken = 0
  #depth = 0

  /** References let schemas nest more deeply than their text, so `deepest` protects the stack. */
  constructor(most: number, deepest: number) {
    this.#deepest = deepest
    this.#most = most
  }

  get taken(): number {
    return this.#taken
  }

  take(count: number): void {
    this.#taken += count
    if (this.#taken > this.#most) throw new TooComplex(`takes more than ${this.#most} steps`)
  }

  deeper<Result>(run: () => Result): Result {
    if (this.#depth >= this.#deepest)
      throw new TooComplex(`goes more than ${this.#deepest} schemas deep`)
    this.#depth++
    try {
      return run()
    } finally {
      this.#depth--
    }
  }
}
