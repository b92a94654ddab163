import { BrokerError } from '../../client/broker-error.ts'
import type { KafkaClient } from '../../client/kafka-client.ts'
import { shareProgress } from '../../client/share-offsets.ts'
import { type SubscribedGroup, shareStatus } from '../../client/share-status.ts'
import { topicExists } from '../../client/topic-existence.ts'
import { NetworkError } from '../../env/env.ts'
import { within } from '../../env/pause.ts'
import { describeOwnership } from '../owners.ts'
import { waitingLetters } from './dead-letters.ts'
import { type Figures, problemOf, webhookNotices } from './notices.ts'
import { distance, groupOf, lettersToRedrive, type Subscription } from './subscription.ts'

/** A figure is unknown after this time, so that a description does not wait for a dead node. */
const FIGURE_TIMEOUT_MS = 3_000

/**
 * Returns what users see of a subscription, which has no secret. Unknown figures are null.
 * `refusal` is that of `WebhookContext.refusalOf`.
 */
export async function describe(client: KafkaClient, subscription: Subscription, refusal?: string) {
  const group = { groupId: groupOf(subscription), topic: subscription.topic }
  const asking = statusOf(client, subscription)
  const [figures, lag] = await Promise.all([
    figuresOf(client, subscription, asking),
    // The lag is read after the status, which drops the lost records from it.
    ifKnown(
      client,
      asking.then(() => lagOf(client, group)),
    ),
  ])
  const { name, topic, url, state, filter, concurrency, orderedByKey, payload } = subscription
  const { retryDelaysMs, maxAttempts, timeoutMs, deadLetterTopic, lastFailure } = subscription
  return {
    ...{ name, topic, url, state, filter, concurrency, orderedByKey, payload },
    ...{ retryDelaysMs, maxAttempts, timeoutMs, deadLetterTopic },
    cloudEvents: subscription.cloudEvents,
    headerNames: Object.keys(subscription.headers),
    group: group.groupId,
    createdAt: subscription.createdAt,
    ...describeOwnership(subscription),
    lag,
    lostRecords: figures.lostRecords,
    deadLetters: figures.deadLetters,
    lastFailure: lastFailure && {
      time: lastFailure.time,
      reason: lastFailure.reason,
      ...(lastFailure.record ?? { partition: null, offset: null, attempt: null }),
    },
    nextAttemptAt: state === 'active' ? figures.nextAttemptAt : null,
    problem: problemOf(subscription, figures, refusal),
    notices: webhookNotices(subscription, figures, refusal, client.world.clock.now()),
    redrive: progressOf(subscription),
  }
}

export async function figuresOf(
  client: KafkaClient,
  subscription: Subscription,
  asking = statusOf(client, subscription),
): Promise<Figures> {
  const [status, hasTopic, deadLetters] = await Promise.all([
    asking,
    ifKnown(client, topicExists(client, subscription.topic)),
    ifKnown(client, deadLettersOf(client, subscription)),
  ])
  return {
    hasTopic,
    deadLetters,
    isStalled: null,
    nextAttemptAt: null,
    lostRecords: null,
    ...status,
  }
}

function statusOf(client: KafkaClient, subscription: Subscription) {
  const group = { groupId: groupOf(subscription), topic: subscription.topic }
  return ifKnown(client, shareStatus(client, group))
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
