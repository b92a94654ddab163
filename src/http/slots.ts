import { HttpError } from './http-error.ts'

/** Limits the requests of one kind that are in progress, so that no client can take all. */
export class Slots {
  readonly #kind: string
  readonly #max: number
  readonly #maxOfOne: number
  readonly #askers: string[] = []

  /** `kind` is a plural, such as `exports`. */
  constructor(kind: string, max: number, maxOfOne: number) {
    this.#kind = kind
    this.#max = max
    this.#maxOfOne = maxOfOne
  }

  hasRoom(asker: string): boolean {
    const own = this.#askers.filter((each) => each === asker)
    return this.#askers.length < this.#max && own.length < this.#maxOfOne
  }

  /** Throws `HttpError`. */
  mustHaveRoom(asker: string): void {
    if (this.hasRoom(asker)) return
    const limit = `${this.#max} ${this.#kind} run at a time, ${this.#maxOfOne} for each visitor`
    throw new HttpError(429, `at most ${limit}; try again when one has ended`)
  }

  /** Returns the function that frees the slot. Throws `HttpError`. */
  take(asker: string): () => void {
    this.mustHaveRoom(asker)
    this.#askers.push(asker)
    return () => this.#askers.splice(this.#askers.indexOf(asker), 1)
  }
}
