import { Entries } from './entries.ts'

/** Arrays are pooled from this size on. Smaller ones cost less than the bookkeeping. */
const POOLED_FROM_BYTES = 256 * 1024
const KEPT_BYTES = 16 * 1024 * 1024

/**
 * Reuses large arrays of entries. Fresh memory has to be faulted in page by page, and makes V8
 * collect garbage every few megabytes.
 */
export class EntriesPool {
  readonly #free: Entries[] = []
  #freeBytes = 0

  /** Returns an array for at least `count` entries, with any content. */
  take(count: number): Entries {
    const capacity = 2 ** bitsFor(count)
    const at = this.#free.findIndex((entries) => entries.capacity === capacity)
    const [kept] = at === -1 ? [] : this.#free.splice(at, 1)
    this.#freeBytes -= kept?.bytes.length ?? 0
    return kept ?? new Entries(capacity)
  }

  /** Returns an array to the pool. Nothing may use it afterwards. */
  release(entries: Entries): void {
    const { length } = entries.bytes
    if (length < POOLED_FROM_BYTES || length > KEPT_BYTES / 4) return
    this.#free.push(entries)
    this.#freeBytes += length
    while (this.#freeBytes > KEPT_BYTES) this.#freeBytes -= this.#free.shift()?.bytes.length ?? 0
  }
}

/** Returns the exponent of the smallest power of two that is at least `count`, and at least 4. */
export function bitsFor(count: number): number {
  return 32 - Math.clz32(Math.max(count, 4) - 1)
}

export const entriesPool = new EntriesPool()
