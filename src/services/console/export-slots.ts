import { HttpError } from '../../http/http-error.ts'

const MAX_EXPORTS = 8
const MAX_EXPORTS_OF_ONE = 2

/** Limits the exports in progress, each of which keeps a processor busy. */
export class ExportSlots {
  readonly #askers: string[] = []

  /** Throws `HttpError`. */
  mustHaveRoom(asker: string): void {
    const own = this.#askers.filter((each) => each === asker)
    if (this.#askers.length < MAX_EXPORTS && own.length < MAX_EXPORTS_OF_ONE) return
    const limit = `${MAX_EXPORTS} exports run at a time, ${MAX_EXPORTS_OF_ONE} for each visitor`
    throw new HttpError(429, `at most ${limit}; try again when one has ended`)
  }

  /** Returns the function that frees the slot. Throws `HttpError`. */
  take(asker: string): () => void {
    this.mustHaveRoom(asker)
    this.#askers.push(asker)
    return () => this.#askers.splice(this.#askers.indexOf(asker), 1)
  }
}
