import { ErrorCode } from '#protocol'
import { countWithNoun } from '../../base/plural.ts'
import { decompressionLimits } from '../../broker/api/decompression-limits.ts'
import type { RequestContext } from '../../broker/api/request-context.ts'
import { ACKS_NONE } from '../../broker/replica/partition.ts'
import { NO_PRODUCER_ID, producerIdOf } from '../../records/batch.ts'
import { recordsOrDefect } from '../../records/decompress.ts'
import { outcomeOf, type ProducedBatch, producedBatches } from './batches.ts'
import { hashOf } from './keys.ts'
import { LimitedMap, type Rule, type RuleHost, type Watches } from './rule.ts'

/** The outcomes after which a batch is in the log. */
const STORED: ReadonlySet<number | undefined> = new Set([
  ErrorCode.NONE,
  ErrorCode.REQUEST_TIMED_OUT,
  ErrorCode.NOT_ENOUGH_REPLICAS_AFTER_APPEND,
])
/** A retry comes within Java's default of `delivery.timeout.ms`. */
const RETRY_MS = 120_000

/**
 * Finds records that a producer without idempotence stores again, because it was not told of the
 * first time. It compares records and not batches, since a retry of kafkajs has new timestamps and
 * may go to another partition.
 */
export class DuplicateRule implements Rule {
  readonly #host: RuleHost
  /** The batches that were stored for each request. */
  readonly #stored = new WeakMap<RequestContext, readonly ProducedBatch[]>()
  /** When each record was stored without its producer's knowledge, by `keysOf`. */
  readonly #unconfirmed: LimitedMap<number>
  /** Until this time, a batch may be a retry. */
  #retriesUntilMs = Number.NEGATIVE_INFINITY

  constructor(host: RuleHost) {
    this.#host = host
    this.#unconfirmed = new LimitedMap(host, 'records whose response was lost')
  }

  readonly inside: Watches = {
    Produce: (context, request, onResponse) => {
      if (request.acks === ACKS_NONE) return
      const copies = producedBatches(context, request)
        .filter(({ batch }) => producerIdOf(batch, 0) === NO_PRODUCER_ID)
        .map(({ topic, partition, batch }) => ({ topic, partition, batch: Buffer.from(batch) }))
      if (copies.length === 0) return
      const mayBeRetry = this.#unconfirmed.size > 0
      const arrivedMs = this.#host.clock.monotonicMs()
      if (mayBeRetry && arrivedMs > this.#retriesUntilMs) this.#unconfirmed.clear()
      onResponse((response) => {
        const stored = copies.filter((copy) => STORED.has(outcomeOf(response, copy)))
        this.#stored.set(context, stored)
        if (mayBeRetry) for (const copy of stored) this.#findRepeats(context, copy, arrivedMs)
      })
    },
  }

  readonly outside: Watches = {
    Produce: (context, _, onResponse) =>
      onResponse((response) => {
        const stored = this.#stored.get(context) ?? []
        const got = context.caller.closed ? undefined : response
        const lost = stored.filter((copy) => outcomeOf(got, copy) !== ErrorCode.NONE)
        if (lost.length === 0) return
        const nowMs = this.#host.clock.monotonicMs()
        this.#retriesUntilMs = nowMs + RETRY_MS
        for (const key of lost.flatMap((copy) => keysOf(context, copy))) {
          this.#unconfirmed.obtain(key, () => nowMs)
        }
      }),
  }

  #findRepeats(context: RequestContext, copy: ProducedBatch, arrivedMs: number): void {
    // An equal record that was already on its way is no retry.
    const isRetry = (key: string) => (this.#unconfirmed.get(key) ?? Infinity) <= arrivedMs
    const { length } = keysOf(context, copy).filter(
      (key) => isRetry(key) && this.#unconfirmed.delete(key),
    )
    if (length === 0) return
    const what = `It sent ${countWithNoun(length, 'record')} again after a lost or failed response, and both copies were stored.`
    const { clientId } = context
    this.#host.found({ kind: 'duplicates', clientId, topic: copy.topic.name, what, isAdvice: true })
  }
}

/** Identifies each record of a batch by its client, topic, key, value and headers. */
function keysOf({ broker, clientId }: RequestContext, { topic, batch }: ProducedBatch): string[] {
  const cursor = recordsOrDefect(batch, 0, decompressionLimits(broker.config))
  const keys: string[] = []
  while (cursor.next()) {
    const { bytes, keyStart, valueStart, headersStart, end } = cursor
    const start = [keyStart, valueStart, headersStart].find((position) => position >= 0)!
    keys.push(`${hashOf(bytes, start, end)} ${topic.topicId} ${clientId}`)
  }
  return keys
}
