import { HOUR_MS, KIB } from '../../config/keys/row.ts'
import {
  type Clock,
  type IncomingResponse,
  NetworkError,
  type OutgoingHttp,
  type OutgoingRequest,
} from '../../env/env.ts'
import { parseDate } from '../../env/node/date-at.ts'

export interface PostMeans {
  /** The broker's clock, which retries follow and tests may move. */
  readonly clock: Clock
  readonly machine: Clock
  readonly http: OutgoingHttp
}

type IsSuccess = (status: number) => boolean

export interface Outcome {
  /**
   * `overloaded` is a failure that is not the record's fault, and asks for fewer requests. `gone`
   * means status 410, and `cancelled` that we have ended the request ourselves.
   */
  readonly kind: 'delivered' | 'failed' | 'overloaded' | 'gone' | 'cancelled'
  /** Why the request failed. It has nothing of the response but its status. */
  readonly reason: string
  readonly retryAfterMs: number
  readonly durationMs: number
  /** When the request ended, by the clock that retries follow. */
  readonly endMs: number
}

/** Up to this much of a response is read and discarded, which keeps the connection usable. */
const MAX_RESPONSE_BYTES = 64 * KIB
const MAX_RETRY_AFTER_MS = HOUR_MS
const OVERLOADED: ReadonlySet<number> = new Set([429, 502, 503, 504])
/** If the two clocks drift apart by more than this, a test has moved the broker's. */
const MAX_DRIFT_MS = 1

/** Sends one request. Never rejects for what the receiver does. */
export async function post(
  { clock, machine, http }: PostMeans,
  request: Omit<OutgoingRequest, 'method' | 'maxBytes'>,
  isSuccess: IsSuccess = (status) => status >= 200 && status < 300,
): Promise<Outcome> {
  const startMs = clock.now()
  const realStartMs = machine.monotonicMs()
  const aheadMs = clock.monotonicMs() - realStartMs
  const { kind, reason, retryAfterMs } = await http
    .request({ method: 'POST', maxBytes: MAX_RESPONSE_BYTES, ...request })
    .then((response) => verdictOf(response, machine.now(), isSuccess), verdictOfError)
  const realEndMs = machine.monotonicMs()
  const durationMs = realEndMs - realStartMs
  // A test may move the clock as soon as its receiver has the request, and then expects the retry.
  const wasClockMoved = Math.abs(clock.monotonicMs() - realEndMs - aheadMs) > MAX_DRIFT_MS
  const endMs =
    wasClockMoved || clock.now() === startMs ? startMs : startMs + Math.floor(durationMs)
  return { kind, reason, retryAfterMs, durationMs, endMs }
}

type Verdict = Pick<Outcome, 'kind' | 'reason' | 'retryAfterMs'>

const DELIVERED: Verdict = { kind: 'delivered', reason: '', retryAfterMs: 0 }

function verdictOf(response: IncomingResponse, realMs: number, isSuccess: IsSuccess): Verdict {
  const { status } = response
  if (isSuccess(status)) return DELIVERED
  const hint = status >= 300 && status < 400 ? ', and redirects are not followed' : ''
  return {
    kind: status === 410 ? 'gone' : OVERLOADED.has(status) ? 'overloaded' : 'failed',
    reason: `the receiver answered with status ${status}${hint}`,
    retryAfterMs: retryAfterMsOf(response.header('retry-after') ?? '', realMs),
  }
}

/** Parses Retry-After, which has seconds or a date (RFC 9110). */
function retryAfterMsOf(header: string, realMs: number): number {
  const untilDateMs = header.endsWith('GMT') ? parseDate(header) - realMs : 0
  const ms = /^\d+$/.test(header) ? Number(header) * 1_000 : untilDateMs
  return ms > 0 ? Math.min(ms, MAX_RETRY_AFTER_MS) : 0
}

const MAX_REASON_CHARACTERS = 300

function verdictOfError(error: unknown): Verdict {
  if (!(error instanceof NetworkError)) throw error
  // A timeout is no sign of overload, or one slow record would reduce the requests for all.
  const kind =
    error.code === 'ECANCELED' ? 'cancelled' : error.code === 'ETIMEDOUT' ? 'failed' : 'overloaded'
  const reason = `the request failed: ${error.message.slice(0, MAX_REASON_CHARACTERS)}`
  return { kind, reason, retryAfterMs: 0 }
}
