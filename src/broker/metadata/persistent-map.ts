/**
 * An immutable map with string keys, whose changed copies share almost everything with the
 * original. Changing a few entries copies one small bucket for each, and one array of references to
 * the buckets. The topics are kept in it, so that creating the 10,000th takes microseconds and old
 * images remain valid.
 *
 * Iterates in insertion order while it is small (one bucket), and after that in an order that
 * depends only on the keys.
 */
export class PersistentMap<Value> implements ReadonlyMap<string, Value> {
  readonly size: number
  /**
   * The number of buckets is a power of two. A bucket is never changed once another map may share
   * it.
   */
  readonly #buckets: readonly ReadonlyMap<string, Value>[]

  private constructor(buckets: readonly ReadonlyMap<string, Value>[], size: number) {
    this.#buckets = buckets
    this.size = size
  }

  static empty<Value>(): PersistentMap<Value> {
    return new PersistentMap<Value>([new Map()], 0)
  }

  /** Returns a copy with `changes` applied. A key with the value undefined is removed. */
  with(changes: ReadonlyMap<string, Value | undefined>): PersistentMap<Value> {
    if (changes.size === 0) return this
    const buckets = this.#buckets.slice()
    const copied = new Map<number, Map<string, Value>>()
    let size = this.size
    for (const [key, value] of changes) {
      const index = hash(key) & (buckets.length - 1)
      let bucket = copied.get(index)
      if (bucket === undefined) {
        bucket = new Map(buckets[index])
        copied.set(index, bucket)
        buckets[index] = bucket
      }
      const sizeBefore = bucket.size
      if (value === undefined) bucket.delete(key)
      else bucket.set(key, value)
      size += bucket.size - sizeBefore
    }
    const count = bucketCountFor(size, buckets.length)
    return new PersistentMap(count === buckets.length ? buckets : rehash(buckets, count), size)
  }

  get(key: string): Value | undefined {
    return this.#buckets[hash(key) & (this.#buckets.length - 1)]!.get(key)
  }

  has(key: string): boolean {
    return this.#buckets[hash(key) & (this.#buckets.length - 1)]!.has(key)
  }

  forEach(
    callback: (value: Value, key: string, map: ReadonlyMap<string, Value>) => void,
    thisArgument?: unknown,
  ): void {
    for (const [key, value] of this.entries()) callback.call(thisArgument, value, key, this)
  }

  *entries(): Generator<[string, Value], undefined, unknown> {
    for (const bucket of this.#buckets) yield* bucket.entries()
  }

  *keys(): Generator<string, undefined, unknown> {
    for (const bucket of this.#buckets) yield* bucket.keys()
  }

  *values(): Generator<Value, undefined, unknown> {
    for (const bucket of this.#buckets) yield* bucket.values()
  }

  [Symbol.iterator](): Generator<[string, Value], undefined, unknown> {
    return this.entries()
  }
}

/** Entries per bucket at which the number of buckets grows, and the average after that. */
const FULL_BUCKET = 32
const GOOD_BUCKET = 16
/**
 * Entries per bucket below which the number of buckets shrinks. Far from full, so that small
 * changes do not cause repeated rehashing.
 */
const SPARSE_BUCKET = 4

function bucketCountFor(size: number, current: number): number {
  let count = current
  if (size > current * FULL_BUCKET) while (size > count * GOOD_BUCKET) count *= 2
  else if (size < current * SPARSE_BUCKET) {
    while (count > 1 && size < (count / 2) * GOOD_BUCKET) count /= 2
  }
  return count
}

function rehash<Value>(
  buckets: readonly ReadonlyMap<string, Value>[],
  count: number,
): ReadonlyMap<string, Value>[] {
  const target = Array.from({ length: count }, () => new Map<string, Value>())
  for (const bucket of buckets) {
    for (const [key, value] of bucket) target[hash(key) & (count - 1)]!.set(key, value)
  }
  return target
}

/**
 * FNV-1a over the UTF-16 code units, with the high bits folded into the low ones that choose the
 * bucket.
 */
function hash(key: string): number {
  let value = 0x811c9dc5
  for (let index = 0; index < key.length; index++) {
    value = Math.imul(value ^ key.charCodeAt(index), 0x01000193)
  }
  return value ^ (value >>> 15)
}
