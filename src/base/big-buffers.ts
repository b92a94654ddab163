/** Below this size Node's own allocation costs less than the bookkeeping here. */
export const POOLED_FROM_BYTES = 32 * 1024
const MIN_BLOCK_BYTES = 64 * 1024
const MAX_BLOCK_BYTES = 32 * 1024 * 1024
/** Free blocks are kept for good up to this size each, and up to `KEPT_BYTES` together. */
const MAX_KEPT_BLOCK_BYTES = 4 * 1024 * 1024
const KEPT_BYTES = 24 * 1024 * 1024
/** Further free blocks are kept for a moment, up to this limit. A bulk load needs them again. */
const SURPLUS_BYTES = 96 * 1024 * 1024
const SURPLUS_SWEEPS = 5
const REPORTED_BYTES = 2 * 1024 * 1024
/** Less memory may be the slab from which Node cuts all small buffers. */
const ADOPTED_FROM_BYTES = 2 * Buffer.poolSize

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
export class BigBuffers {
  /** The free blocks of each size class. Sizes double from `MIN_BLOCK_BYTES` on. */
  readonly #free: Buffer[][] = []
  #freeBytes = 0
  /** The further free blocks, oldest first. There are none unless somebody calls `sweep`. */
  #surplus: { readonly memory: ArrayBufferLike; sweeps: number }[] | undefined
  #surplusBytes = 0
  readonly #users = new WeakMap<ArrayBufferLike, number>()
  /** The most memory of all free blocks together. */
  maxFreeBytes = Number.POSITIVE_INFINITY
  /** Is called whenever a few megabytes have been allocated, since no free block was there. */
  onAllocated: (() => void) | undefined
  #allocatedBytes = 0
  readonly #adopted = new WeakSet<ArrayBufferLike>()

  take(sizeBytes: number): Buffer {
    const maxBytes = this.#surplus === undefined ? MAX_KEPT_BLOCK_BYTES : MAX_BLOCK_BYTES
    if (sizeBytes < POOLED_FROM_BYTES || sizeBytes > maxBytes) {
      this.countAllocation(sizeBytes)
      return Buffer.allocUnsafe(sizeBytes)
    }
    const sizeClass = sizeClassOf(sizeBytes)
    let block = this.#free[sizeClass]?.pop()
    if (block === undefined) block = this.#surplusOrNew(MIN_BLOCK_BYTES << sizeClass)
    else this.#freeBytes -= block.length
    this.#users.set(block.buffer, 1)
    return sizeBytes === block.length ? block : block.subarray(0, sizeBytes)
  }

  #surplusOrNew(blockBytes: number): Buffer {
    const surplus = this.#surplus ?? []
    const index = surplus.findLastIndex(({ memory }) => memory.byteLength === blockBytes)
    if (index < 0) {
      this.countAllocation(blockBytes)
      return Buffer.allocUnsafeSlow(blockBytes)
    }
    this.#surplusBytes -= blockBytes
    return Buffer.from(surplus.splice(index, 1)[0]!.memory)
  }

  /** Counts towards `onAllocated`. Also for large buffers that Node's own modules allocate. */
  countAllocation(sizeBytes: number): void {
    this.#allocatedBytes += sizeBytes
    if (this.#allocatedBytes < REPORTED_BYTES) return
    this.#allocatedBytes = 0
    this.onAllocated?.()
  }

  /**
   * Takes over large memory that nothing else uses. Where memory is short, its last `release` frees
   * it at once: the output of zlib would outlive the next garbage collection.
   */
  adopt({ buffer: memory }: Buffer): void {
    if (this.maxFreeBytes === Infinity || memory.byteLength < ADOPTED_FROM_BYTES) return
    this.#users.set(memory, 1)
    this.#adopted.add(memory)
  }

  /** Leaves the surplus that has gone unused to the garbage collector. It is called periodically. */
  sweep(): void {
    this.#surplus = this.#surplus?.filter((block) => ++block.sweeps < SURPLUS_SWEEPS) ?? []
    this.#surplusBytes = this.#surplus.reduce((sum, { memory }) => sum + memory.byteLength, 0)
  }

  /** Must follow the last call of `sweep`. */
  dropSurplus(): void {
    this.#surplus = undefined
    this.#surplusBytes = 0
  }

  /** Leaves all free blocks to the garbage collector, so that the memory in use can be measured. */
  clear(): void {
    this.#free.length = 0
    this.#freeBytes = 0
    this.#surplus &&= []
    this.#surplusBytes = 0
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
    if (this.#adopted.has(memory)) {
      if ('transfer' in memory) memory.transfer(0)
      return
    }
    const { byteLength } = memory
    if (this.#freeBytes + this.#surplusBytes + byteLength > this.maxFreeBytes) return
    if (byteLength > MAX_KEPT_BLOCK_BYTES || this.#freeBytes + byteLength > KEPT_BYTES) {
      if (this.#surplus === undefined || this.#surplusBytes + byteLength > SURPLUS_BYTES) return
      this.#surplus.push({ memory, sweeps: 0 })
      this.#surplusBytes += byteLength
      return
    }
    this.#freeBytes += byteLength
    const sizeClass = sizeClassOf(byteLength)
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
