/** The pauses between attempts. Each is twice as long as the one before, up to a limit. */
export class Backoff {
  readonly #firstMs: number
  readonly #longestMs: number
  #pauseMs: number

  constructor({ firstMs, longestMs }: { readonly firstMs: number; readonly longestMs: number }) {
    this.#firstMs = firstMs
    this.#longestMs = longestMs
    this.#pauseMs = firstMs
  }

  /** True if `next` would return the first pause. */
  get isFirst(): boolean {
    return this.#pauseMs === this.#firstMs
  }

  /** True if `next` would return the longest pause. */
  get isLongest(): boolean {
    return this.#pauseMs === this.#longestMs
  }

  /** Returns a pause in milliseconds, and doubles the one that follows. */
  next(): number {
    const pauseMs = this.#pauseMs
    this.#pauseMs = Math.min(2 * pauseMs, this.#longestMs)
    return pauseMs
  }

  reset(): void {
    this.#pauseMs = this.#firstMs
  }
}
