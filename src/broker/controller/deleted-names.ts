import { keepNewest } from '../../base/keep-newest.ts'

const MAX_NAMES = 1_000

/**
 * The names of topics that clients have deleted through this broker, and that nobody has requested
 * since. The first Metadata request for such a name does not create the topic, so that a client
 * that checks a deletion finds it gone, as in Kafka, which creates topics after it responds.
 */
export class DeletedNames {
  readonly #names = new Set<string>()

  add(name: string): void {
    this.#names.add(name)
    keepNewest(this.#names, MAX_NAMES)
  }

  /** Forgets a name, and returns true if it was remembered as deleted. */
  take(name: string): boolean {
    return this.#names.delete(name)
  }

  clear(): void {
    this.#names.clear()
  }
}
