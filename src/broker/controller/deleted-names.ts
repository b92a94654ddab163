import { keepNewest } from '../../base/keep-newest.ts'

/** Maximum number of remembered names. */
const MAX_NAMES = 1_000

/**
 * Names of topics that clients have deleted through this broker, and that nobody has requested
 * since. Kafka creates a missing topic only after it has answered Metadata, so a client that checks
 * right after a deletion finds the topic gone. Here the topic would have been created again
 * already.
 */
export class DeletedNames {
  readonly #names = new Set<string>()

  add(name: string): void {
    this.#names.add(name)
    keepNewest(this.#names, MAX_NAMES)
  }

  /** Returns true once for each deletion. */
  take(name: string): boolean {
    return this.#names.delete(name)
  }

  clear(): void {
    this.#names.clear()
  }
}
