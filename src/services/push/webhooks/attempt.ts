import type { KeyObject } from 'node:crypto'
import { version } from '../../../base/version.ts'
import type { ReceivedRecord } from '../../../client/received-records.ts'
import { HOUR_MS, KIB } from '../../../config/keys/row.ts'
import { type IncomingResponse, NetworkError, type OutgoingHttp } from '../../../env/env.ts'
import { parseDate } from '../../../env/node/date-at.ts'
import { eventJson } from '../event-json.ts'
import { signatures, signingKey } from './signature.ts'
import { type Subscription, webhookIdOf } from './subscription.ts'
import type { Surroundings } from './surroundings.ts'

export interface Message {
  readonly record: ReceivedRecord
  /** From 1. */
  readonly attempt: number
}

/** A subscription, with what all of its requests need. */
export interface Receiver {
  readonly subscription: Subscription
  readonly url: URL
  /** The present one first. */
  readonly keys: readonly KeyObject[]
}

export function receiverOf(subscription: Subscription): Receiver {
  const { url, secret, previousSecret } = subscription
  const secrets = previousSecret === null ? [secret] : [secret, previousSecret.secret]
  return { subscription, url: new URL(url), keys: secrets.map(signingKey) }
}

export interface Outcome {
  /**
   * `overloaded` is a failure that is not the record's, and asks for fewer requests. `gone` asks
   * for none. `cancelled` is our own doing.
   */
  readonly kind: 'delivered' | 'failed' | 'overloaded' | 'gone' | 'cancelled'
  /** Never has anything of the response but its status. */
  readonly reason: string
  readonly retryAfterMs: number
  readonly durationMs: number
  /** When it ended, by the clock that retries follow. */
  readonly endMs: number
}

/** Nothing of it is used. Reading it keeps the connection usable. */
const MAX_RESPONSE_BYTES = 64 * KIB
const MAX_RETRY_AFTER_MS = HOUR_MS
const OVERLOADED: ReadonlySet<number> = new Set([429, 502, 503, 504])
const CONTENT_TYPE = /^[\w.+-]+\/[\w.+-]+[ -~]{0,200}$/
const NOTHING = Buffer.alloc(0)
/** Between two clocks that both run. */
const MAX_DRIFT_MS = 1

/** Sends one request. Never rejects for what the receiver does. */
export async function attempt(
  surroundings: Surroundings,
  http: OutgoingHttp,
  receiver: Receiver,
  message: Message,
): Promise<Outcome> {
  const { clock } = surroundings.env
  const machine = surroundings.client.world.clock
  const startMs = clock.now()
  const realStartMs = machine.monotonicMs()
  const aheadMs = clock.monotonicMs() - realStartMs
  const { headers, body } = signed(receiver, message, machine.now(), startMs)
  const { url } = receiver
  const { timeoutMs } = receiver.subscription
  const request = { method: 'POST', url, headers, body, timeoutMs, maxBytes: MAX_RESPONSE_BYTES }
  const { kind, reason, retryAfterMs } = await http
    .request(request)
    .then((response) => verdictOf(response, machine.now()), verdictOfError)
  const realEndMs = machine.monotonicMs()
  const durationMs = realEndMs - realStartMs
  // A test may move the clock as soon as its receiver has the request, and then expects the retry.
  const isSteered = Math.abs(clock.monotonicMs() - realEndMs - aheadMs) > MAX_DRIFT_MS
  const endMs = isSteered || clock.now() === startMs ? startMs : startMs + Math.floor(durationMs)
  return { kind, reason, retryAfterMs, durationMs, endMs }
}

/** The receiver compares the timestamp with its machine's clock. */
function signed({ subscription, keys }: Receiver, message: Message, realMs: number, nowMs: number) {
  const { record } = message
  const { previousSecret, payload } = subscription
  const validKeys =
    previousSecret === null || nowMs < previousSecret.until ? keys : keys.slice(0, 1)
  const body = payload === 'raw' ? (record.value ?? NOTHING) : Buffer.from(eventJson(record))
  const id = webhookIdOf(subscription, record)
  const timestamp = String(Math.floor(realMs / 1_000))
  const headers = {
    'content-type': payload === 'raw' ? contentTypeOf(record) : 'application/json',
    'user-agent': `ottla/${version}`,
    'webhook-id': id,
    'webhook-timestamp': timestamp,
    'webhook-signature': signatures(validKeys, id, timestamp, body),
    'ottla-attempt': String(message.attempt),
  }
  return { body, headers: payload === 'raw' ? { ...placeOf(record), ...headers } : headers }
}

function placeOf({ topic, partition, offset }: ReceivedRecord): Record<string, string> {
  return { 'ottla-topic': topic, 'ottla-partition': `${partition}`, 'ottla-offset': `${offset}` }
}

function contentTypeOf({ headers }: ReceivedRecord): string {
  const header = headers.findLast(({ key }) => key.toLowerCase() === 'content-type')
  const given = header?.value?.toString('latin1', 0, KIB) ?? ''
  return CONTENT_TYPE.test(given) ? given : 'application/octet-stream'
}

type Verdict = Pick<Outcome, 'kind' | 'reason' | 'retryAfterMs'>

const DELIVERED: Verdict = { kind: 'delivered', reason: '', retryAfterMs: 0 }

function verdictOf(response: IncomingResponse, realMs: number): Verdict {
  const { status } = response
  if (status >= 200 && status < 300) return DELIVERED
  const hint = status >= 300 && status < 400 ? ', and redirects are not followed' : ''
  return {
    kind: status === 410 ? 'gone' : OVERLOADED.has(status) ? 'overloaded' : 'failed',
    reason: `the receiver answered with status ${status}${hint}`,
    retryAfterMs: retryAfterMsOf(response.header('retry-after') ?? '', realMs),
  }
}

/** Seconds, or a date (RFC 9110). */
function retryAfterMsOf(header: string, realMs: number): number {
  const untilDateMs = header.endsWith('GMT') ? parseDate(header) - realMs : 0
  const ms = /^\d+$/.test(header) ? Number(header) * 1_000 : untilDateMs
  return ms > 0 ? Math.min(ms, MAX_RETRY_AFTER_MS) : 0
}

const MAX_REASON_CHARACTERS = 300

function verdictOfError(error: unknown): Verdict {
  if (!(error instanceof NetworkError)) throw error
  // A request that waits costs little, and with fewer of them one record would hold up the others.
  const kind =
    error.code === 'ECANCELED' ? 'cancelled' : error.code === 'ETIMEDOUT' ? 'failed' : 'overloaded'
  const reason = `the request failed: ${error.message.slice(0, MAX_REASON_CHARACTERS)}`
  return { kind, reason, retryAfterMs: 0 }
}
