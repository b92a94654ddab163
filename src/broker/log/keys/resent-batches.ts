import { ErrorCode } from '#protocol'
import { keepNewest } from '../../../base/keep-newest.ts'
import {
  baseOffsetOf,
  baseTimestampOf,
  isTransactional,
  producerEpochOf,
  producerIdOf,
} from '../../../records/batch.ts'
import { type AppendResult, refuseAppend } from '../writing/append-result.ts'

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
 * Recognizes a producer's recent conditional batches by their content, where sequence numbers do
 * not show a retry. `digest` is `BatchEntries.digest`.
 */
export class ResentBatches {
  /** The recent batches by `Tables.id` and producer id, least recently used first. */
  readonly #traces = new Map<string, Trace[]>()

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
   * Returns DUPLICATE_RESOURCE for a conflicting batch that may be a resend of a stored one. After
   * a refusal, librdkafka and Java raise the producer's epoch and resend unacknowledged batches
   * with new sequences. A conflict would make the writer repeat a write that has succeeded. An
   * acknowledgement is wrong too: two writers on one producer may send equal records at one time.
   */
  answerTo(tablesId: number, batch: Buffer, digest: number): AppendResult | undefined {
    const timestampMs = baseTimestampOf(batch, 0)
    const traces = this.#traces.get(keyOf(tablesId, batch, 0))
    const same = traces?.find((it) => it.digest === digest && it.timestampMs === timestampMs)
    if (same === undefined || isTransactional(batch, 0)) return undefined
    // In the same epoch this is a deliberate repeat: a retry would have had the same sequence.
    same.hasTwin ||= same.epoch === producerEpochOf(batch, 0)
    if (same.hasTwin) return undefined
    const message = `this producer has stored the same records before, from offset ${same.baseOffset} on`
    return refuseAppend(ErrorCode.DUPLICATE_RESOURCE, message)
  }
}

function keyOf(tablesId: number, bytes: Buffer, at: number): string {
  return `${tablesId} ${producerIdOf(bytes, at)}`
}
