const NONE: ReadonlySet<never> = new Set()

/** Any number of values for each key, in the order in which they were added. */
export class SetIndex<Value> {
  readonly #sets = new Map<string, Set<Value>>()

  get(key: string): ReadonlySet<Value> {
    return this.#sets.get(key) ?? NONE
  }

  first(key: string): Value | undefined {
    return this.get(key).values().next().value
  }

  add(key: string, value: Value): void {
    this.#sets.getOrInsertComputed(key, () => new Set()).add(value)
  }

  delete(key: string, value: Value): void {
    const values = this.#sets.get(key)
    values?.delete(value)
    if (values?.size === 0) this.#sets.delete(key)
  }

  clear(): void {
    this.#sets.clear()
  }
}
