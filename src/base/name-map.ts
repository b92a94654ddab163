import { createHash } from 'node:crypto'
import { MAX_HASHED_LENGTH } from './long-names.ts'

/**
 * Returns a map key that V8 hashes by its content: the name itself, or the digest of a long name. A
 * digest begins with a lone surrogate, so it cannot equal a name that was decoded from UTF-8.
 */
export function hashable(name: string): string {
  if (name.length <= MAX_HASHED_LENGTH) return name
  return `\ud800${createHash('sha256').update(name).digest('base64')}`
}

/** A map that stays quick with many long names, which clients may add one request at a time. */
export class NameMap<Value> {
  readonly #values = new Map<string, Value>()
  /** Maps the digest of each long name back to the name. */
  #longNames: Map<string, string> | undefined

  get size(): number {
    return this.#values.size
  }

  has(name: string): boolean {
    return this.#values.has(hashable(name))
  }

  get(name: string): Value | undefined {
    return this.#values.get(hashable(name))
  }

  set(name: string, value: Value): void {
    const key = hashable(name)
    this.#values.set(key, value)
    this.#noteName(key, name)
  }

  getOrInsertComputed(name: string, make: () => Value): Value {
    return this.#values.getOrInsertComputed(hashable(name), (key) => {
      const value = make()
      this.#noteName(key, name)
      return value
    })
  }

  #noteName(key: string, name: string): void {
    if (key === name) return
    this.#longNames ??= new Map()
    this.#longNames.set(key, name)
  }

  delete(name: string): boolean {
    const key = hashable(name)
    this.#longNames?.delete(key)
    return this.#values.delete(key)
  }

  clear(): void {
    this.#values.clear()
    this.#longNames = undefined
  }

  values(): Iterable<Value> {
    return this.#values.values()
  }

  *keys(): Iterable<string> {
    for (const [name] of this) yield name
  }

  *[Symbol.iterator](): Iterator<[string, Value]> {
    for (const [key, value] of this.#values) yield [this.#longNames?.get(key) ?? key, value]
  }
}
