import { bigBuffers } from '../../base/big-buffers.ts'
import { pushAll } from '../../base/push-all.ts'
import type { Acquisition } from './acquisition.ts'
import type { AcquiredRange } from './delivery.ts'

/**
 * The records that a member gets from one partition: whole batches of the log, and the ranges that
 * the member has acquired.
 */
export interface Taken {
  readonly records: readonly Buffer[]
  readonly acquired: readonly AcquiredRange[]
  readonly sizeBytes: number
}

/** Builds a `Taken` from successive chunks of the log. Adjacent batches share one buffer. */
export class AcquiredRecordsBuilder implements Taken {
  readonly acquisition: Acquisition
  readonly records: Buffer[] = []
  readonly acquired: AcquiredRange[] = []
  sizeBytes = 0
  #chunk: Buffer | undefined
  #parts = 0
  #from = 0
  #to = 0

  constructor(acquisition: Acquisition) {
    this.acquisition = acquisition
  }

  begin(chunk: Buffer): void {
    this.#chunk = chunk
    this.#parts = 0
    this.#from = 0
    this.#to = 0
  }

  /** Adds the batch at [start, end), unless the member has acquired nothing of it. */
  add(acquired: readonly AcquiredRange[], start: number, end: number): void {
    if (acquired.length === 0) return
    pushAll(this.acquired, acquired)
    this.sizeBytes += end - start
    if (start !== this.#to) {
      this.#cut()
      this.#from = start
    }
    this.#to = end
  }

  /**
   * Adjusts the reference count of the chunk: it was retained once, and each part is released after
   * it is sent.
   */
  end(): void {
    this.#cut()
    const chunk = this.#chunk!
    if (this.#parts === 0) bigBuffers.release(chunk)
    for (let more = 1; more < this.#parts; more++) bigBuffers.retain(chunk)
  }

  #cut(): void {
    if (this.#to === this.#from) return
    this.records.push(this.#chunk!.subarray(this.#from, this.#to))
    this.#parts++
  }
}
