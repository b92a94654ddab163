/** References let schemas nest more deeply than their text. This is well within the stack. */
const MAX_DEPTH = 600

export class TooComplex extends Error {}

/** Limits the work of one comparison or validation. Alternatives and references multiply it. */
export class Steps {
  readonly #most: number
  #taken = 0
  #depth = 0

  constructor(most: number) {
    this.#most = most
  }

  take(count: number): void {
    this.#taken += count
    if (this.#taken > this.#most) throw new TooComplex(`takes more than ${this.#most} steps`)
  }

  deeper<Result>(run: () => Result): Result {
    if (this.#depth >= MAX_DEPTH) throw new TooComplex(`goes more than ${MAX_DEPTH} schemas deep`)
    this.#depth++
    try {
      return run()
    } finally {
      this.#depth--
    }
  }
}
