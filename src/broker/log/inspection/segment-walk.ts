import type { DiskFile } from '../../../env/env.ts'
import { baseOffsetOf, HEADER_BYTES, hasValidCrc, MAGIC, sizeOf } from '../../../records/batch.ts'
import { isPlausibleHeader } from '../reading/batch-scan.ts'

const WINDOW_BYTES = 1024 * 1024
const MAGIC_AT = 16

/** Iterates over the batches of a file that may be damaged anywhere. Changes nothing. */
export class SegmentWalk {
  /** The current batch is bytes[at, at + size). */
  bytes: Buffer
  at = 0
  size = 0
  readonly #file: Pick<DiskFile, 'read'>
  readonly #endBytes: number
  /** Position of `bytes` in the file, and the number of bytes filled. */
  #start: number
  #filled = 0

  constructor(file: Pick<DiskFile, 'read'>, endBytes: number, position = 0) {
    this.#start = position
    this.bytes = Buffer.allocUnsafe(Math.min(WINDOW_BYTES, endBytes))
    this.#file = file
    this.#endBytes = endBytes
  }

  /** Position of the current batch, or of the invalid bytes found instead. */
  get position(): number {
    return this.#start + this.at
  }

  get restBytes(): number {
    return this.#endBytes - this.position
  }

  /** Moves past the current batch. Returns false if no complete batch follows. */
  next(): Promise<boolean> {
    return this.#moveTo(this.position + this.size)
  }

  async #moveTo(position: number): Promise<boolean> {
    this.size = 0
    if (!(await this.#hold(position, HEADER_BYTES))) return false
    if (!isPlausibleHeader(this.bytes, this.at)) return false
    const size = sizeOf(this.bytes, this.at)
    if (!(await this.#hold(position, size))) return false
    this.size = size
    return true
  }

  /** Returns the base offset of the batch after the current one, or undefined if there is none. */
  async offsetBehind(): Promise<number | undefined> {
    const { position, size } = this
    if (!(await this.#hold(position, size + HEADER_BYTES))) {
      await this.#hold(position, size)
      return undefined
    }
    const behind = this.at + size
    return isPlausibleHeader(this.bytes, behind) ? baseOffsetOf(this.bytes, behind) : undefined
  }

  /**
   * Makes `count` bytes from `position` on available in `bytes`. Returns false if the file has
   * fewer.
   */
  async #hold(position: number, count: number): Promise<boolean> {
    this.at = position - this.#start
    if (count > this.#endBytes - position) return false
    if (this.at + count <= this.#filled) return true
    if (count > this.bytes.length) this.bytes = Buffer.allocUnsafe(count)
    const wanted = Math.min(this.bytes.length, this.#endBytes - position)
    this.#start = position
    this.at = 0
    this.#filled = await this.#file.read(this.bytes.subarray(0, wanted), position)
    return this.#filled >= count
  }

  /**
   * Searches byte by byte for the next valid batch with a base offset in [fromOffset, toOffset).
   * Returns false, without moving, if there is none.
   */
  async seek(fromOffset: number, toOffset: number): Promise<boolean> {
    const from = this.position
    for (let position = from + 1; await this.#hold(position, HEADER_BYTES); position++) {
      position += this.#skipToMagic()
      if (!(await this.#hold(position, HEADER_BYTES))) break
      const baseOffset = baseOffsetOf(this.bytes, this.at)
      const isWanted = baseOffset >= fromOffset && baseOffset < toOffset
      if (isWanted && (await this.#moveTo(position)) && hasValidCrc(this.bytes, this.at))
        return true
    }
    this.size = 0
    await this.#hold(from, Math.min(HEADER_BYTES, this.#endBytes - from))
    return false
  }

  /**
   * Returns the distance to the next position with a valid magic byte, or to the last possible
   * header in the window.
   */
  #skipToMagic(): number {
    const last = this.#filled - HEADER_BYTES
    const found = this.bytes.indexOf(MAGIC, this.at + MAGIC_AT)
    const next = found === -1 ? last : Math.min(last, found - MAGIC_AT)
    return Math.max(0, next - this.at)
  }
}
