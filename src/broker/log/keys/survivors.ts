import { baseOffsetOf, lastOffsetDeltaOf, recordCountOf } from '../../../records/batch.ts'
import type { DecompressionLimits } from '../../../records/codecs/codec.ts'
import { recordsOrDefect } from '../../../records/decompress.ts'
import { firstThatFails } from './run.ts'

const BLOCK = 2 ** 16

/** The offsets that compaction has left in a part of the log, at two bytes each. */
export class Survivors {
  readonly #blocks = new Map<number, Uint16Array>()
  readonly #open = new Uint16Array(BLOCK)
  #block = -1
  #count = 0

  /** Adds the offsets of a batch's records. Batches must come in the order of the log. */
  addBatch(bytes: Buffer, at: number, limits: DecompressionLimits): void {
    const baseOffset = baseOffsetOf(bytes, at)
    const count = recordCountOf(bytes, at)
    if (count === lastOffsetDeltaOf(bytes, at) + 1) {
      for (let delta = 0; delta < count; delta++) this.#add(baseOffset + delta)
    } else if (count > 0) {
      const records = recordsOrDefect(bytes, at, limits)
      while (records.next()) this.#add(baseOffset + records.offsetDelta)
    }
  }

  #add(offset: number): void {
    const block = Math.floor(offset / BLOCK)
    if (block !== this.#block) this.finish()
    this.#block = block
    this.#open[this.#count++] = offset % BLOCK
  }

  /** Stores the block of offsets that is being filled. Must be called before `has`. */
  finish(): void {
    if (this.#count > 0) this.#blocks.set(this.#block, this.#open.slice(0, this.#count))
    this.#count = 0
  }

  has(offset: number): boolean {
    const offsets = this.#blocks.get(Math.floor(offset / BLOCK))
    if (offsets === undefined) return false
    const wanted = offset % BLOCK
    return offsets[firstThatFails(0, offsets.length, (at) => offsets[at]! < wanted)] === wanted
  }
}
