/**
 * Up to this size, data is written with one synchronous call; larger amounts are written
 * asynchronously.
 */
export const MAX_BLOCK_BYTES = 64 * 1024

const SIZES = [4 * 1024, 16 * 1024, MAX_BLOCK_BYTES]
/** Limit on free blocks of each size; further ones are left to the garbage collector. */
const KEPT_BYTES = 4 * 1024 * 1024

/**
 * Memory in which logs collect small batches until the end of the turn. Blocks start small, so that
 * a thousand partitions with one batch each do not need 64 KiB each.
 */
export class BlockPool {
  readonly #free: Buffer[][] = SIZES.map(() => [])

  /** Returns a block of at least `sizeBytes`, which must not exceed the largest size. */
  take(sizeBytes: number): Buffer {
    let sizeClass = 0
    while (SIZES[sizeClass]! < sizeBytes) sizeClass++
    return this.#free[sizeClass]!.pop() ?? Buffer.allocUnsafeSlow(SIZES[sizeClass]!)
  }

  /** Returns a block to the pool. It must not be in use any more. */
  giveBack(block: Buffer): void {
    const sizeClass = SIZES.indexOf(block.length)
    const free = this.#free[sizeClass]
    if (free !== undefined && free.length * block.length < KEPT_BYTES) free.push(block)
  }
}
