import { bigBuffers } from '../../../base/big-buffers.ts'
import type { Log, LogSlice } from '../../log/log.ts'

/**
 * Reads of one log. Between `begin` and `end`, identical reads in a row share one slice: thousands
 * of parked fetches may wait for the same record, and wake together.
 */
export class SharedReads {
  readonly #log: Log
  #sharing = false
  #offset = -1
  #maxBytes = 0
  #upperOffset = -1
  #oversizeFirst = false
  #slice: LogSlice | undefined

  constructor(log: Log) {
    this.#log = log
  }

  begin(): void {
    this.#sharing = true
  }

  end(): void {
    this.#sharing = false
    this.#forget()
  }

  read(
    offset: number,
    maxBytes: number,
    upperOffset: number,
    oversizeFirst: boolean,
  ): LogSlice | Promise<LogSlice> {
    if (!this.#sharing) return this.#log.read(offset, maxBytes, upperOffset, oversizeFirst)
    if (
      this.#slice !== undefined &&
      offset === this.#offset &&
      maxBytes === this.#maxBytes &&
      upperOffset === this.#upperOffset &&
      oversizeFirst === this.#oversizeFirst
    ) {
      retain(this.#slice)
      return this.#slice
    }
    const slice = this.#log.read(offset, maxBytes, upperOffset, oversizeFirst)
    if (slice instanceof Promise) return slice
    this.#forget()
    retain(slice)
    this.#offset = offset
    this.#maxBytes = maxBytes
    this.#upperOffset = upperOffset
    this.#oversizeFirst = oversizeFirst
    this.#slice = slice
    return slice
  }

  #forget(): void {
    if (this.#slice !== undefined) bigBuffers.releaseAll(this.#slice.chunks)
    this.#slice = undefined
  }
}

/** Adds a reference, since each reader releases the slice, and so does `SharedReads`. */
function retain(slice: LogSlice): void {
  for (const chunk of slice.chunks) bigBuffers.retain(chunk)
}
