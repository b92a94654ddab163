/** A cache that drops the values used longest ago, when they are too many or too large in all. */
export class RecentValues<Value> {
  readonly #entries = new Map<string, { readonly value: Value; readonly size: number }>()
  readonly #maxCount: number
  readonly #maxSize: number
  #size = 0

  constructor(maxCount: number, maxSize: number) {
    this.#maxCount = maxCount
    this.#maxSize = maxSize
  }

  get(key: string): Value | undefined {
    const entry = this.#entries.get(key)
    if (entry === undefined) return undefined
    this.#entries.delete(key)
    this.#entries.set(key, entry)
    return entry.value
  }

  /** Stores a value, even if it alone exceeds the size limit. */
  set(key: string, value: Value, size: number): void {
    this.#delete(key)
    for (const oldest of this.#entries.keys()) {
      if (this.#entries.size < this.#maxCount && this.#size + size <= this.#maxSize) break
      this.#delete(oldest)
    }
    this.#entries.set(key, { value, size })
    this.#size += size
  }

  #delete(key: string): void {
    this.#size -= this.#entries.get(key)?.size ?? 0
    this.#entries.delete(key)
  }
}
