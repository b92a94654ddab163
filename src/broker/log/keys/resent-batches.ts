import { ErrorCode } from '#protocol'
import { keepNewest } from '../../../base/keep-newest.ts'
import {
  baseOffsetOf,
  baseTimestampOf,
  isTransactional,
  producerEpochOf,
  producerIdOf,
} from '../../../records/batch.ts'
import { type AppendResult, refused } from '../append-result.ts'

/** Clients have at most five requests in flight. */
const BATCHES_PER_PRODUCER = 5
const MAX_PRODUCERS = 50_000

interface Trace {
  readonly epoch: number
  readonly baseOffset: number
  readonly timestampMs: number
  readonly digest: number
  /** True if the producer has sent the same records twice on purpose. */
  hasTwin: boolean
}

/**
 * Recognizes the last conditional batches of each producer by their content, where its sequences
 * mislead. `digest` is that of `BatchEntries`.
 */
export class ResentBatches {
  /** By tables and producer id, least recently used first. */
  readonly #traces = new Map<string, Trace[]>()

  /** Remembers a stored batch. */
  add(tablesId: number, bytes: Buffer, at: number, digest: number): void {
    const key = keyOf(tablesId, bytes, at)
    const traces = this.#traces.get(key) ?? []
    if (traces.length === BATCHES_PER_PRODUCER) traces.shift()
    traces.push({
      epoch: producerEpochOf(bytes, at),
      baseOffset: baseOffsetOf(bytes, at),
      timestampMs: baseTimestampOf(bytes, at),
      digest,
      hasTwin: false,
    })
    this.#traces.delete(key)
    this.#traces.set(key, traces)
    if (this.#traces.size > MAX_PRODUCERS) keepNewest(this.#traces, 0.9 * MAX_PRODUCERS)
  }

  /** Returns the digest of the producer's batch at `baseOffset`, if it is remembered. */
  digestAt(tablesId: number, batch: Buffer, baseOffset: number): number | undefined {
    const traces = this.#traces.get(keyOf(tablesId, batch, 0))
    return traces?.find((trace) => trace.baseOffset === baseOffset)?.digest
  }

  /**
   * Returns the answer to a batch that conflicts, if it may be the one that it conflicts with.
   * After a refusal, librdkafka and Java raise the epoch of the producer and resend the batches that
   * are not acknowledged, with new sequences. Their writer must not repeat a write that has
   * succeeded. They cannot be acknowledged either: two writers that share a producer may send equal
   * records in the same millisecond. So they get an error of their own.
   */
  answerTo(tablesId: number, batch: Buffer, digest: number): AppendResult | undefined {
    const timestampMs = baseTimestampOf(batch, 0)
    const traces = this.#traces.get(keyOf(tablesId, batch, 0))
    const same = traces?.find((it) => it.digest === digest && it.timestampMs === timestampMs)
    if (same === undefined || isTransactional(batch, 0)) return undefined
    // A retry in the same epoch would have had the same sequence.
    same.hasTwin ||= same.epoch === producerEpochOf(batch, 0)
    if (same.hasTwin) return undefined
    const message = `this producer has stored the same records before, from offset ${same.baseOffset} on`
    return refused(ErrorCode.DUPLICATE_RESOURCE, message)
  }
}

function keyOf(tablesId: number, bytes: Buffer, at: number): string {
  return `${tablesId} ${producerIdOf(bytes, at)}`
}
