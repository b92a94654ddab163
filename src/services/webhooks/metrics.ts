import type { Metric } from '../service.ts'
import { retryDelayAfter, type Subscription } from './subscription.ts'

/** A retry may end this long after its pause and its timeout. */
const LATE_MS = 60_000
/** A failure without a retry counts for this long, which is enough for an alert. */
const GIVEN_UP_MS = 15 * 60_000

export function failingMetric(
  subscriptions: readonly Subscription[],
  isFailing: (subscription: Subscription) => boolean,
): Metric {
  return {
    name: 'ottla_webhook_failing',
    type: 'gauge',
    help: '1 while a webhook is held up or disabled, or its last request has failed.',
    samples: subscriptions.map((each) => ({
      value: Number(isFailing(each)),
      labels: { webhook: each.name },
    })),
  }
}

/**
 * Whether the record of the last failure still waits for its retry, or was given up a short time
 * ago. The failure is stored, so a node that takes over knows it too.
 */
export function hasOpenFailure(subscription: Subscription, nowMs: number): boolean {
  const { lastFailure, timeoutMs } = subscription
  if (lastFailure === null) return false
  const { record, time } = lastFailure
  const delayMs = record === null ? undefined : retryDelayAfter(subscription, record.attempt)
  return nowMs - time < (delayMs === undefined ? GIVEN_UP_MS : delayMs + timeoutMs + LATE_MS)
}
