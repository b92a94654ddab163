/** Below this size Node's own allocation costs less than the bookkeeping here. */
export const POOLED_FROM_BYTES = 32 * 1024
const MIN_BLOCK_BYTES = 64 * 1024
const MAX_BLOCK_BYTES = 4 * 1024 * 1024
/** Limit on all free blocks together; further ones are left to the garbage collector. */
const KEPT_BYTES = 24 * 1024 * 1024

/** Bytes that may be in this pool, in other memory, or (without `buffer`) in a file. */
interface MaybePooled {
  readonly length: number
  readonly buffer?: ArrayBufferLike
}

/**
 * A pool of reference-counted memory for large, short-lived bytes: request frames, and records read
 * for a response. Fresh memory of that size has to be faulted in page by page, and makes V8 collect
 * garbage every few megabytes.
 *
 * `take` and `retain` add a reference, `release` drops one, and a block without references is
 * reused. A missing `release` only costs speed, since the garbage collector frees the block. A
 * surplus `release` is a serious bug: the memory is handed out again while it is still in use.
 */
class BigBuffers {
  /** The free blocks of each size class. Sizes double from `MIN_BLOCK_BYTES` on. */
  readonly #free: Buffer[][] = []
  #freeBytes = 0
  readonly #users = new WeakMap<ArrayBufferLike, number>()

  take(sizeBytes: number): Buffer {
    if (sizeBytes < POOLED_FROM_BYTES || sizeBytes > MAX_BLOCK_BYTES) {
      return Buffer.allocUnsafe(sizeBytes)
    }
    const sizeClass = sizeClassOf(sizeBytes)
    let block = this.#free[sizeClass]?.pop()
    if (block === undefined) block = Buffer.allocUnsafeSlow(MIN_BLOCK_BYTES << sizeClass)
    else this.#freeBytes -= block.length
    this.#users.set(block.buffer, 1)
    return sizeBytes === block.length ? block : block.subarray(0, sizeBytes)
  }

  /** Adds a reference to the block that contains `bytes`. Memory from elsewhere is ignored. */
  retain({ buffer: memory }: MaybePooled): void {
    const users = memory && this.#users.get(memory)
    if (users !== undefined) this.#users.set(memory!, users + 1)
  }

  /** Drops a reference to the block that contains `bytes`. Memory from elsewhere is ignored. */
  release({ buffer: memory }: MaybePooled): void {
    const users = memory && this.#users.get(memory)
    if (memory === undefined || users === undefined) return
    if (users > 1) {
      this.#users.set(memory, users - 1)
      return
    }
    this.#users.delete(memory)
    if (this.#freeBytes + memory.byteLength > KEPT_BYTES) return
    this.#freeBytes += memory.byteLength
    const sizeClass = sizeClassOf(memory.byteLength)
    while (this.#free.length <= sizeClass) this.#free.push([])
    this.#free[sizeClass]!.push(Buffer.from(memory))
  }

  releaseAll(chunks: readonly MaybePooled[]): void {
    for (const chunk of chunks) this.release(chunk)
  }
}

function sizeClassOf(sizeBytes: number): number {
  let sizeClass = 0
  while (MIN_BLOCK_BYTES << sizeClass < sizeBytes) sizeClass++
  return sizeClass
}

export const bigBuffers = new BigBuffers()
