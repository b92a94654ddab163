import { ErrorCode } from '#protocol'
import type { Clock } from '../../../env/env.ts'
import {
  baseSequenceOf,
  NO_PRODUCER_ID,
  producerEpochOf,
  producerIdOf,
} from '../../../records/batch.ts'

const MAX_BATCHES = 1_000
/** How long a batch is remembered: by then, all that its producer sent after it has arrived. */
const REMEMBERED_MS = 10_000

interface FirstBatch {
  readonly errorCode: ErrorCode
  readonly producerEpoch: number
  readonly sequence: number
  readonly atMs: number
}

/**
 * Remembers batches that were refused for now and will be retried, so that batches sent after them
 * are refused, too.
 */
export class RejectedBatches {
  readonly #clock: Clock
  /** The earliest refused batch of each partition and producer, oldest first. */
  readonly #batches = new Map<string, FirstBatch>()

  constructor(clock: Clock) {
    this.#clock = clock
  }

  get isEmpty(): boolean {
    return this.#batches.size === 0
  }

  /**
   * Remembers a refused batch. `topic` is the name or id that the producer uses. `batch` must have
   * a complete header.
   */
  add(topic: string, index: number, batch: Buffer, errorCode: ErrorCode): void {
    if (producerIdOf(batch, 0) === NO_PRODUCER_ID) return
    if (this.refusalAhead(topic, index, batch) !== ErrorCode.NONE) return
    const key = keyOf(topic, index, batch)
    this.#batches.set(key, {
      errorCode,
      producerEpoch: producerEpochOf(batch, 0),
      sequence: baseSequenceOf(batch, 0),
      atMs: this.#clock.monotonicMs(),
    })
    if (this.#batches.size > MAX_BATCHES) this.#forgetOldest()
  }

  /**
   * Returns why an earlier batch of the producer was refused that has yet to be retried; NONE if
   * there is none.
   */
  refusalAhead(topic: string, index: number, batch: Buffer): ErrorCode {
    if (this.isEmpty || producerIdOf(batch, 0) === NO_PRODUCER_ID) return ErrorCode.NONE
    const endMs = this.#clock.monotonicMs() - REMEMBERED_MS
    for (const { atMs } of this.#batches.values()) {
      if (atMs > endMs) break
      this.#forgetOldest()
    }
    const key = keyOf(topic, index, batch)
    const first = this.#batches.get(key)
    if (first === undefined) return ErrorCode.NONE
    const isSameEpoch = first.producerEpoch === producerEpochOf(batch, 0)
    if (isSameEpoch && first.sequence < baseSequenceOf(batch, 0)) return first.errorCode
    this.#batches.delete(key)
    return ErrorCode.NONE
  }

  #forgetOldest(): void {
    for (const key of this.#batches.keys()) {
      this.#batches.delete(key)
      return
    }
  }
}

function keyOf(topic: string, index: number, batch: Buffer): string {
  return `${topic}/${index}/${producerIdOf(batch, 0)}`
}
