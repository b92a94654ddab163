import { ErrorCode, type FetchResponseDraft, type ShareFetchResponseDraft } from '#protocol'
import { Backoff } from '../../base/backoff.ts'
import { pause } from '../../env/pause.ts'
import type { Caller, RequestContext } from './request-context.ts'

/** So many responses in a row leave at once, since one error often leads to another. */
const WITHOUT_PAUSE = 3
/** The longest is Kafka's default of `retry.backoff.ms`. */
const PAUSES = { firstMs: 2, longestMs: 100 }

type Fetched = FetchResponseDraft | ShareFetchResponseDraft

/** The latest responses of a connection, while each has had an error and no records. */
interface Failures {
  count: number
  sentAtMs: number
  readonly backoff: Backoff
}

const failuresOf = new WeakMap<Caller, Failures>()

/**
 * Spaces out the responses to Fetch and ShareFetch that have nothing but errors, by at most the
 * request's `maxWaitMs`. Java, librdkafka and franz-go ask again at once after most errors, and one
 * such loop would fill the event loop. A client that pauses by itself is not delayed.
 */
export function spacedIfFailing<Response extends Fetched>(
  { caller, broker: { clock } }: RequestContext,
  maxWaitMs: number,
  response: Response,
): Response | Promise<Response> {
  if (!hasOnlyErrors(response)) {
    failuresOf.delete(caller)
    return response
  }
  const nowMs = clock.monotonicMs()
  const failures = failuresOf.get(caller) ?? { count: 0, sentAtMs: 0, backoff: new Backoff(PAUSES) }
  failuresOf.set(caller, failures)
  const spacingMs = ++failures.count > WITHOUT_PAUSE ? failures.backoff.next() : 0
  const waitMs = Math.min(Math.min(spacingMs, maxWaitMs) - (nowMs - failures.sentAtMs), spacingMs)
  failures.sentAtMs = nowMs + Math.max(0, waitMs)
  return waitMs > 0 ? pause(clock, waitMs).then(() => response) : response
}

function hasOnlyErrors({ errorCode = ErrorCode.NONE, responses }: Fetched): boolean {
  let hasError = errorCode !== ErrorCode.NONE
  for (const { partitions } of responses) {
    for (const partition of partitions) {
      if (partition.records?.length) return false
      hasError ||= partition.errorCode !== ErrorCode.NONE
    }
  }
  return hasError
}
