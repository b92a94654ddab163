import { ErrorCode, type FetchResponseDraft, type ShareFetchResponseDraft } from '#protocol'
import { Backoff } from '../../base/backoff.ts'
import { pause } from '../../env/pause.ts'
import type { Caller, RequestContext } from './request-context.ts'
import { isOwnRequest } from './services-of-nodes.ts'

/** So many responses in a row leave at once, since one error often leads to another. */
const WITHOUT_PAUSE = 3
/** The longest is the default wait of a fetch in kafkajs and franz-go. */
const PAUSES = { firstMs: 2, longestMs: 5_000 }
/** The longest pause for an error that may pass by itself: Kafka's default of `retry.backoff.ms`. */
const PASSING_MS = 100
/** The errors that last until an operator changes an ACL. */
const LASTING: ReadonlySet<number> = new Set([
  ErrorCode.TOPIC_AUTHORIZATION_FAILED,
  ErrorCode.GROUP_AUTHORIZATION_FAILED,
])

type Fetched = FetchResponseDraft | ShareFetchResponseDraft

/** The latest responses of a connection, while each has had an error and no records. */
interface Failures {
  count: number
  sentAtMs: number
  readonly backoff: Backoff
}

const failuresOf = new WeakMap<Caller, Failures>()
const toldOfDamage = new WeakSet<Caller>()

/** Our own clients pause by themselves and may wait for minutes, so each error ends their wait. */
export function knowsOfDamage(context: RequestContext): boolean {
  return toldOfDamage.has(context.caller) && !isOwnRequest(context)
}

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
  const longestMs = Math.min(longestPauseOf(response), maxWaitMs)
  if (longestMs <= 0) {
    failuresOf.delete(caller)
    return response
  }
  if (response.responses.some(({ partitions }) => partitions.some(isDamaged))) {
    toldOfDamage.add(caller)
  }
  const nowMs = clock.monotonicMs()
  const failures = failuresOf.get(caller) ?? { count: 0, sentAtMs: 0, backoff: new Backoff(PAUSES) }
  failuresOf.set(caller, failures)
  const spacingMs = ++failures.count > WITHOUT_PAUSE ? failures.backoff.next() : 0
  const waitMs = Math.min(spacingMs, longestMs) - Math.max(0, nowMs - failures.sentAtMs)
  failures.sentAtMs = nowMs + Math.max(0, waitMs)
  return waitMs > 0 ? pause(clock, waitMs).then(() => response) : response
}

/** Returns 0 for a response that has records, or no error. */
function longestPauseOf({ errorCode = ErrorCode.NONE, responses }: Fetched): number {
  let longestMs = pauseFor(errorCode)
  for (const { partitions } of responses) {
    for (const partition of partitions) {
      if (partition.records?.length) return 0
      const ownMs = pauseFor(partition.errorCode)
      if (ownMs > 0 && (longestMs === 0 || ownMs < longestMs)) longestMs = ownMs
    }
  }
  return longestMs
}

function isDamaged({ errorCode }: { readonly errorCode: number }): boolean {
  return errorCode === ErrorCode.CORRUPT_MESSAGE
}

function pauseFor(errorCode: number): number {
  if (errorCode === ErrorCode.NONE) return 0
  return LASTING.has(errorCode) ? PAUSES.longestMs : PASSING_MS
}
