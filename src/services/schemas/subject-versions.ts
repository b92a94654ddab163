import type { StoredSchema } from './schema.ts'

type Version = Omit<StoredSchema, 'deleted'> & { deleted: boolean }

/** The versions of one subject, in ascending order. */
export class SubjectVersions {
  readonly #all: Version[] = []
  readonly #visible: Version[] = []
  /** How many versions have each id. */
  readonly #ids = new Map<number, number>()
  /** Replaced with each change, so that whoever has kept it can tell that there was one. */
  revision: object = {}

  /** Returns a live list, not a copy. */
  list(withDeleted: boolean): readonly StoredSchema[] {
    return withDeleted ? this.#all : this.#visible
  }

  get(version: number): StoredSchema | undefined {
    const found = this.#all[placeOf(this.#all, version)]
    return found?.version === version ? found : undefined
  }

  hasId(id: number): boolean {
    return this.#ids.has(id)
  }

  add(stored: Version): void {
    for (const list of this.#listsOf(stored)) list.splice(placeOf(list, stored.version), 0, stored)
    this.#ids.set(stored.id, (this.#ids.get(stored.id) ?? 0) + 1)
    this.revision = {}
  }

  remove(stored: StoredSchema): void {
    for (const list of this.#listsOf(stored)) list.splice(placeOf(list, stored.version), 1)
    const others = (this.#ids.get(stored.id) ?? 1) - 1
    if (others === 0) this.#ids.delete(stored.id)
    else this.#ids.set(stored.id, others)
    this.revision = {}
  }

  /** Soft-deletes all versions up to and including `last`. */
  deleteUpTo(last: number): void {
    for (const each of this.#visible.splice(0, placeOf(this.#visible, last + 1))) {
      each.deleted = true
    }
    this.revision = {}
  }

  #listsOf({ deleted }: StoredSchema): readonly Version[][] {
    return deleted ? [this.#all] : [this.#all, this.#visible]
  }
}

/** The index of the first version that is not lower than this one. */
function placeOf(list: readonly StoredSchema[], version: number): number {
  let [low, high] = [0, list.length]
  while (low < high) {
    const middle = (low + high) >>> 1
    if ((list[middle]?.version ?? 0) < version) low = middle + 1
    else high = middle
  }
  return low
}
