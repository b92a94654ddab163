import type { DiskFile } from '../../../env/env.ts'
import {
  baseOffsetOf,
  HEADER_BYTES,
  hasValidCrc,
  lastOffsetOf,
  sizeOf,
} from '../../../records/batch.ts'
import { isPlausibleHeader } from '../reading/batch-scan.ts'
import type { Segment } from '../segments/segment.ts'

/** Thrown where a complete and valid batch is missing. */
export class DamagedBatch extends Error {
  override readonly name = 'DamagedBatch'
}

/**
 * Iterates over the batches of files, in a reused window of memory. `fill` may wait for the disk,
 * `next` does not, so the work between two calls of `fill` is limited by the size of the window.
 */
export class BatchWindows {
  bytes: Buffer
  /** Position of the current batch in `bytes`. */
  at = 0
  size = 0
  /** Bytes read by the last call of `fill`. */
  readBytes = 0
  #file: DiskFile | undefined
  /** File position of the start of `bytes`. */
  #position = 0
  #filled = 0
  #end = 0
  #lastOffset = -1
  #endOffset = 0

  constructor(windowBytes: number) {
    this.bytes = Buffer.allocUnsafe(Math.max(windowBytes, HEADER_BYTES))
  }

  /** Starts with the first batch of a segment, whose offsets are below `endOffset`. */
  begin(file: DiskFile, { baseOffset, sizeBytes }: Segment, endOffset: number): void {
    this.#file = file
    this.#position = 0
    this.#filled = 0
    this.#end = sizeBytes
    this.#lastOffset = baseOffset - 1
    this.#endOffset = endOffset
    this.at = 0
    this.size = 0
  }

  /** Makes the current batch the last one. */
  stop(): void {
    this.#filled = this.at + this.size
    this.#end = this.#position + this.#filled
  }

  /** Position of the current batch in the file. */
  get position(): number {
    return this.#position + this.at
  }

  get isLast(): boolean {
    return this.position + this.size === this.#end
  }

  /**
   * Reads until the next batch is completely in the window. Returns false at the end. Throws
   * `DamagedBatch`.
   */
  async fill(): Promise<boolean> {
    this.readBytes = 0
    const next = this.at + this.size
    this.bytes.copyWithin(0, next, this.#filled)
    this.#position += next
    this.#filled -= next
    this.at = 0
    this.size = 0
    if (this.#position === this.#end) return false
    await this.#read(HEADER_BYTES)
    if (!isPlausibleHeader(this.bytes, 0)) throw this.#damaged()
    const needed = sizeOf(this.bytes, 0)
    if (needed > this.#end - this.#position) throw this.#damaged()
    if (needed > this.bytes.length) {
      const larger = Buffer.allocUnsafe(needed)
      this.bytes.copy(larger, 0, 0, this.#filled)
      this.bytes = larger
    }
    await this.#read(needed)
    return true
  }

  /** Fills the window as far as the file allows. Throws if it then has fewer than `neededBytes`. */
  async #read(neededBytes: number): Promise<void> {
    if (this.#filled >= neededBytes) return
    const available = this.#end - this.#position - this.#filled
    const room = Math.min(this.bytes.length - this.#filled, available)
    const target = this.bytes.subarray(this.#filled, this.#filled + room)
    const count = (await this.#file?.read(target, this.#position + this.#filled)) ?? 0
    this.readBytes += count
    this.#filled += count
    if (this.#filled < neededBytes) throw this.#damaged()
  }

  /** Moves to the next batch if it is completely in the window. Throws `DamagedBatch`. */
  next(): boolean {
    const at = this.at + this.size
    const rest = this.#filled - at
    if (rest < HEADER_BYTES) return false
    if (!isPlausibleHeader(this.bytes, at)) throw this.#damaged(at)
    const size = sizeOf(this.bytes, at)
    if (size > rest) return false
    const lastOffset = lastOffsetOf(this.bytes, at)
    const isInOrder =
      baseOffsetOf(this.bytes, at) > this.#lastOffset && lastOffset < this.#endOffset
    if (!isInOrder || !hasValidCrc(this.bytes, at)) throw this.#damaged(at)
    this.#lastOffset = lastOffset
    this.at = at
    this.size = size
    return true
  }

  #damaged(at = 0): DamagedBatch {
    return new DamagedBatch(
      `damaged batch in ${this.#file?.path ?? ''} at position ${this.#position + at}`,
    )
  }
}
