import type { KeyObject } from 'node:crypto'
import { slowestTransferMs } from '../../base/slow-link.ts'
import { version } from '../../base/version.ts'
import type { ReceivedRecord } from '../../client/received-records.ts'
import type { OutgoingHttp } from '../../env/env.ts'
import { type Outcome, post } from '../push/post.ts'
import { contentOf } from './content.ts'
import type { WebhookContext } from './context.ts'
import { DEFAULT_TIMEOUT_MS, MAX_TIMEOUT_MS } from './settings.ts'
import { signatures, signingKey } from './signature.ts'
import { type Subscription, webhookIdOf } from './subscription.ts'

export interface Message {
  readonly record: ReceivedRecord
  /** The number of this attempt, counted from 1. */
  readonly attempt: number
}

/** A subscription, with what all of its requests need. */
export interface Receiver {
  readonly subscription: Subscription
  readonly url: URL
  /** The signing keys: the current one, and after a rotation the previous one. */
  readonly keys: readonly KeyObject[]
}

export function receiverOf(subscription: Subscription): Receiver {
  const { url, secret, previousSecret } = subscription
  const secrets = previousSecret === null ? [secret] : [secret, previousSecret.secret]
  return { subscription, url: new URL(url), keys: secrets.map(signingKey) }
}

/** Sends one request. Never rejects for what the receiver does. */
export function attempt(
  { env, client }: WebhookContext,
  http: OutgoingHttp,
  receiver: Receiver,
  message: Message,
): Promise<Outcome> {
  const { clock } = env
  const machine = client.world.clock
  const { headers, body } = signed(receiver, message, machine.now(), clock.now())
  const { url, subscription } = receiver
  const timeoutMs = timeoutOf(subscription, body)
  return post({ clock, machine, http }, { url, headers, body, timeoutMs })
}

/** The default timeout grows for a large body on a slow link. Any other is the user's choice. */
function timeoutOf({ timeoutMs }: Subscription, body: Buffer): number {
  if (timeoutMs !== DEFAULT_TIMEOUT_MS) return timeoutMs
  return Math.min(Math.max(timeoutMs, slowestTransferMs(body.length)), MAX_TIMEOUT_MS)
}

/** Builds a signed request. Its timestamp is `realMs`, since receivers check it by their clocks. */
function signed({ subscription, keys }: Receiver, message: Message, realMs: number, nowMs: number) {
  const { record } = message
  const { previousSecret } = subscription
  const validKeys =
    previousSecret === null || nowMs < previousSecret.until ? keys : keys.slice(0, 1)
  const { body, headers: ofContent } = contentOf(subscription, record)
  const id = webhookIdOf(subscription, record)
  const timestamp = String(Math.floor(realMs / 1_000))
  const headers = {
    'user-agent': `ottla/${version}`,
    'webhook-id': id,
    'webhook-timestamp': timestamp,
    'webhook-signature': signatures(validKeys, id, timestamp, body),
    'ottla-attempt': String(message.attempt),
    ...ofContent,
    ...subscription.headers,
  }
  return { body, headers }
}
