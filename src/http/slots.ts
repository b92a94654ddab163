import { HttpError } from './http-error.ts'

/** Limits the requests of one kind that are in progress, so that no client can take all. */
export class Slots {
  readonly #kind: string
  readonly #max: number
  readonly #maxOfOne: number
  readonly #clients: string[] = []

  /** `kind` is a plural, such as `exports`. */
  constructor(kind: string, max: number, maxOfOne: number) {
    this.#kind = kind
    this.#max = max
    this.#maxOfOne = maxOfOne
  }

  hasRoom(client: string): boolean {
    const own = this.#clients.filter((each) => each === client)
    return this.#clients.length < this.#max && own.length < this.#maxOfOne
  }

  /** Throws an `HttpError` with the status 429 if no slot is free for this client. */
  mustHaveRoom(client: string): void {
    if (this.hasRoom(client)) return
    const limit = `${this.#max} ${this.#kind} run at a time, ${this.#maxOfOne} for each visitor`
    throw new HttpError(429, `at most ${limit}; try again when one has ended`)
  }

  /** Returns the function that frees the slot. Throws `HttpError`. */
  take(client: string): () => void {
    this.mustHaveRoom(client)
    this.#clients.push(client)
    return () => this.#clients.splice(this.#clients.indexOf(client), 1)
  }
}
