import { ErrorCode } from '#protocol'
import { keepNewest } from '../../../base/keep-newest.ts'
import {
  baseOffsetOf,
  baseTimestampOf,
  HEADER_BYTES,
  isTransactional,
  NO_PRODUCER_ID,
  producerEpochOf,
  producerIdOf,
  sizeOf,
} from '../../../records/batch.ts'
import { crc32c } from '../../../records/crc32c.ts'
import { type AppendResult, refused } from '../append-result.ts'

/** Clients have at most five requests in flight. */
const BATCHES_PER_PRODUCER = 5
const MAX_PRODUCERS = 50_000

interface Trace {
  readonly epoch: number
  readonly baseOffset: number
  readonly timestampMs: number
  readonly recordsCrc: number
  /** True if the producer has sent the same records twice on purpose. */
  hasTwin: boolean
}

/**
 * After any refusal, librdkafka (2.16) raises the epoch of its producer and resends the batches
 * whose answers were lost, with new sequences. Such a batch conflicts with itself, and its writer
 * would repeat a write that has succeeded. It cannot be acknowledged either: two writers that share
 * a producer may send equal records in the same millisecond. So it gets an error of its own.
 */
export class ResentBatches {
  /** By partition and producer id, least recently used first. */
  readonly #traces = new Map<string, Trace[]>()

  /** Remembers a stored batch that may be conditional. */
  add(partitionId: number, bytes: Buffer, at: number): void {
    const key = keyOf(partitionId, bytes, at)
    if (key === undefined) return
    const earlier = this.#traces.get(key)?.slice(1 - BATCHES_PER_PRODUCER) ?? []
    this.#traces.delete(key)
    this.#traces.set(key, [...earlier, traceOf(bytes, at)])
    if (this.#traces.size > MAX_PRODUCERS) keepNewest(this.#traces, 0.9 * MAX_PRODUCERS)
  }

  /** Returns the answer to a batch that conflicts, if it may be the one that it conflicts with. */
  answerTo(partitionId: number, batch: Buffer): AppendResult | undefined {
    const traces = this.#traces.get(keyOf(partitionId, batch, 0) ?? '')
    if (traces === undefined) return undefined
    const { epoch, timestampMs, recordsCrc } = traceOf(batch, 0)
    const same = traces.find((it) => it.recordsCrc === recordsCrc && it.timestampMs === timestampMs)
    if (same === undefined) return undefined
    // A retry in the same epoch would have had the same sequence.
    same.hasTwin ||= same.epoch === epoch
    if (same.hasTwin) return undefined
    const message = `this producer has stored the same records before, from offset ${same.baseOffset} on`
    return refused(ErrorCode.DUPLICATE_RESOURCE, message)
  }
}

function keyOf(partitionId: number, bytes: Buffer, at: number): string | undefined {
  const producerId = producerIdOf(bytes, at)
  const mayBeResent = producerId !== NO_PRODUCER_ID && !isTransactional(bytes, at)
  return mayBeResent ? `${partitionId} ${producerId}` : undefined
}

function traceOf(bytes: Buffer, at: number): Trace {
  return {
    epoch: producerEpochOf(bytes, at),
    baseOffset: baseOffsetOf(bytes, at),
    timestampMs: baseTimestampOf(bytes, at),
    recordsCrc: crc32c(bytes, at + HEADER_BYTES, at + sizeOf(bytes, at)),
    hasTwin: false,
  }
}
