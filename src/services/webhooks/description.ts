import { BrokerError } from '../../client/broker-error.ts'
import type { KafkaClient } from '../../client/kafka-client.ts'
import { shareProgress } from '../../client/share-offsets.ts'
import { type SubscribedGroup, shareStatus } from '../../client/share-status.ts'
import { topicExists } from '../../client/topic-existence.ts'
import { NetworkError } from '../../env/env.ts'
import { within } from '../../env/pause.ts'
import { describeOwnership } from '../owners.ts'
import { waitingLetters } from './dead-letters.ts'
import { distance, groupOf, lettersToRedrive, type Subscription } from './subscription.ts'

/** A figure is unknown after this time, so that a description does not wait for a dead node. */
const FIGURE_TIMEOUT_MS = 3_000
const STALLED =
  'too many records of a partition wait for a retry or their key; later ones are not sent'

/**
 * Returns what users see of a subscription, which has no secret. Unknown figures are null.
 * `refusal` is that of `WebhookContext.refusalOf`.
 */
export async function describe(client: KafkaClient, subscription: Subscription, refusal?: string) {
  const group = { groupId: groupOf(subscription), topic: subscription.topic }
  const asking = ifKnown(client, shareStatus(client, group))
  const [status, hasTopic, lag, deadLetters] = await Promise.all([
    asking,
    ifKnown(client, topicExists(client, subscription.topic)),
    // The lag is read after the status, which drops the lost records from it.
    ifKnown(
      client,
      asking.then(() => lagOf(client, group)),
    ),
    ifKnown(client, deadLettersOf(client, subscription)),
  ])
  const { name, topic, url, state, filter, concurrency, orderedByKey, payload } = subscription
  const { retryDelaysMs, maxAttempts, timeoutMs, deadLetterTopic, lastFailure } = subscription
  const stalled = status?.isStalled ? STALLED : null
  const problem = state === 'active' ? (refusal ?? subscription.problem ?? stalled) : null
  return {
    ...{ name, topic, url, state, filter, concurrency, orderedByKey, payload },
    ...{ retryDelaysMs, maxAttempts, timeoutMs, deadLetterTopic },
    cloudEvents: subscription.cloudEvents,
    headerNames: Object.keys(subscription.headers),
    group: group.groupId,
    createdAt: subscription.createdAt,
    ...describeOwnership(subscription),
    lag,
    lostRecords: status?.lostRecords ?? null,
    deadLetters,
    lastFailure: lastFailure && {
      time: lastFailure.time,
      reason: lastFailure.reason,
      ...(lastFailure.record ?? { partition: null, offset: null, attempt: null }),
    },
    problem: hasTopic === false ? `there is no topic ${topic}` : problem,
    redrive: progressOf(subscription),
  }
}

function progressOf(subscription: Subscription) {
  if (subscription.redrive === null) return null
  const { startedAt, total, failed } = subscription.redrive
  return { startedAt, total, done: total - lettersToRedrive(subscription), failed }
}

export async function lagOf(client: KafkaClient, group: SubscribedGroup): Promise<number | null> {
  const all = await shareProgress(client, group.groupId)
  const lags = all.flatMap(({ topic, lag }) => (topic === group.topic ? [lag] : []))
  const known = lags.flatMap((lag) => lag ?? [])
  return lags.length === 0 || known.length < lags.length ? null : known.reduce((a, b) => a + b)
}

async function deadLettersOf(client: KafkaClient, subscription: Subscription): Promise<number> {
  const waiting = await waitingLetters(
    client,
    subscription.deadLetterTopic,
    subscription.deadLetters,
  )
  return waiting === undefined ? 0 : distance(waiting.from.offsets, waiting.until)
}

export function ifKnown<Value>(client: KafkaClient, figure: Promise<Value>): Promise<Value | null> {
  return within(client.world.clock, FIGURE_TIMEOUT_MS, figure, () => null).catch((error) => {
    if (error instanceof BrokerError || error instanceof NetworkError) return null
    throw error
  })
}
