import { didYouMean } from '../../base/nearest.ts'

const MAX_SNAPSHOTS = 100

/** Snapshots by the names that tests gave them. */
export class KeptSnapshots {
  readonly #byName = new Map<string, Buffer>()

  list(): { readonly name: string; readonly bytes: number }[] {
    return [...this.#byName].map(([name, { length }]) => ({ name, bytes: length }))
  }

  /** Replaces a snapshot of the same name. */
  keep(name: string, snapshot: Buffer): void {
    if (!this.#byName.has(name) && this.#byName.size >= MAX_SNAPSHOTS) {
      throw new RangeError(`the limit of ${MAX_SNAPSHOTS} snapshots is reached`)
    }
    this.#byName.set(name, snapshot)
  }

  find(name: string): Buffer {
    const snapshot = this.#byName.get(name)
    if (snapshot !== undefined) return snapshot
    const hint = didYouMean(name.slice(0, 100), this.#byName.keys())
    throw new RangeError(`there is no snapshot ${name}${hint}`)
  }

  forget(name: string): void {
    this.#byName.delete(name)
  }
}
