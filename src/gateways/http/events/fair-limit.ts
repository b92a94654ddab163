import { HttpError } from '../../../http/http-error.ts'
import type { Caller } from './caller.ts'

const LATER = { 'retry-after': '5' }

/**
 * Limits a count, such as that of subscribers. One caller may have nine tenths: that is enough for
 * a proxy in front of all clients, and leaves some for others.
 */
export class FairLimit {
  readonly #max: number
  readonly #what: string
  readonly #counts = new Map<string, number>()
  #total = 0

  /** `what` names the counted things in the message of a refusal. */
  constructor(max: number, what: string) {
    this.#max = max
    this.#what = what
  }

  /** Takes one unit, and returns a function that gives it back. Throws `HttpError` at the limit. */
  take({ name }: Caller): () => void {
    const count = this.#counts.get(name) ?? 0
    if (this.#total >= this.#max) {
      throw new HttpError(503, `this node has its limit of ${this.#max} ${this.#what}`, LATER)
    }
    if (count >= this.#max - Math.floor(this.#max / 10)) {
      const reason = `${name} has ${count} of the ${this.#max} ${this.#what}; the rest is for others`
      throw new HttpError(429, reason, LATER)
    }
    this.#change(name, 1)
    return () => this.#change(name, -1)
  }

  #change(name: string, by: number): void {
    const count = (this.#counts.get(name) ?? 0) + by
    if (count === 0) this.#counts.delete(name)
    else this.#counts.set(name, count)
    this.#total += by
  }
}
