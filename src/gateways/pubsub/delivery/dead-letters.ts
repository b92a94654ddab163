import type { RecordToPublish } from '../../../client/publisher.ts'
import { parseName } from '../names.ts'
import { notFound, StatusError } from '../status.ts'
import type { StoredSubscription } from '../stored.ts'
import { type DeliveryContext, whyNoDeadLetters } from './context.ts'
import { type Leased, publishTimeOf } from './leased.ts'

const PREFIX = 'CloudPubSubDeadLetterSource'
const WARNING_INTERVAL_MS = 60_000

const warnedMs = new WeakMap<StoredSubscription, number>()

/** Forwards messages to the dead letter topic, and resolves to those stored. Never rejects. */
export async function writeDeadLetters(
  context: DeliveryContext,
  subscription: StoredSubscription,
  messages: readonly Leased[],
): Promise<readonly Leased[]> {
  const { directory, publisher, clock, counts, client } = context
  const name = subscription.deadLetter?.topic ?? ''
  try {
    const topic = await directory.recentTopic(name)
    if (topic === undefined) throw notFound(name)
    const refusal = whyNoDeadLetters(context, subscription)
    if (refusal !== undefined) throw new StatusError('PERMISSION_DENIED', refusal)
    const letters = messages.map((message) => letterOf(subscription, message))
    const options = { mayCreate: () => false, timestampMs: clock.now() }
    const outcomes = await publisher.publish(topic.kafkaTopic, letters, options)
    const stored = messages.filter((_, index) => !(outcomes[index] instanceof Error))
    context
      .rightsOf(subscription)
      .owner.quota(client.settings.clientId)
      ?.produced(stored.reduce((sum, { bytes }) => sum + bytes, 0))
    counts.dead_lettered += stored.length
    const failure = outcomes.find((outcome) => outcome instanceof Error)
    if (failure !== undefined) warn(context, subscription, failure)
    return stored
  } catch (error) {
    warn(context, subscription, error)
    return []
  }
}

function letterOf(subscription: StoredSubscription, message: Leased): RecordToPublish {
  const { key, value, headers } = message.record
  const { id, project } = parseName('subscriptions', subscription.name)
  const added = Object.entries({
    // The lease under which the message is forwarded does not count as a delivery.
    DeliveryCount: String(message.deliveryCount - 1),
    Subscription: id,
    SubscriptionProject: project,
    TopicPublishTime: publishTimeOf(message).replace('Z', '+00:00'),
  }).map(([name, text]) => ({ key: PREFIX + name, value: Buffer.from(text) }))
  const kept = headers.filter((header) => !added.some((each) => each.key === header.key))
  return { key, value, headers: [...kept, ...added] }
}

function warn({ env, machine }: DeliveryContext, subscription: StoredSubscription, err: unknown) {
  const nowMs = machine.monotonicMs()
  if (nowMs - (warnedMs.get(subscription) ?? Number.NEGATIVE_INFINITY) < WARNING_INTERVAL_MS) return
  warnedMs.set(subscription, nowMs)
  const fields = { err, subscription: subscription.name }
  env.logger.warn(fields, 'dead letters cannot be forwarded, and are delivered again')
}
