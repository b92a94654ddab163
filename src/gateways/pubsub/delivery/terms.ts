import type { controlWire } from '#protocol'
import type { Store } from '../store.ts'
import type { Backlog, StoredSubscription, TopicIdentity } from '../stored.ts'

/** The fields of a subscription that identify its share group. */
export interface Group {
  readonly name: string
  readonly topic: Pick<TopicIdentity, 'kafkaTopic' | 'topicId'>
  readonly backlog: Pick<Backlog, 'id'>
}

export function groupIdOf({ name, backlog }: Pick<Group, 'name' | 'backlog'>): string {
  return `ottla-pubsub-${name.slice(name.lastIndexOf('/') + 1)}-${backlog.id}`
}

export function isGroupId(text: string): boolean {
  return /^ottla-pubsub-.+-[\da-f]{10}$/.test(text)
}

export function isPushed({ push, isDetached }: StoredSubscription): boolean {
  return !isDetached && push !== undefined
}

export function termsOf(
  subscription: StoredSubscription,
): controlWire.control.SubscriptionTerms.$Properties {
  const { isOrdered, isExactlyOnce, retry, deadLetter } = subscription
  return {
    orderByKey: isOrdered,
    exactlyOnce: isExactlyOnce && !isPushed(subscription),
    minBackoffMs: Math.ceil(retry?.minBackoffMs ?? 0),
    maxBackoffMs: Math.ceil(retry?.maxBackoffMs ?? 0),
    lastAttempt: deadLetter?.maxAttempts ?? 0,
  }
}

/** Whether the store still has this share group for the subscription. */
export function isCurrent(store: Store, { name, backlog }: Group): boolean {
  const stored = store.subscriptions.get(name)
  return stored?.backlog.id === backlog.id && !stored.isDetached
}

export function topicRetentionMs(store: Store, { topic }: StoredSubscription): number | undefined {
  const stored = store.topics.get(topic.name)
  return stored?.topicId === topic.topicId ? stored.retentionMs : undefined
}

/** Returns when the backlog began. No message has waited longer, whatever its timestamp. */
export function backlogBeganMs({ createdMs, backlog }: StoredSubscription): number {
  return backlog.restoredMs ?? createdMs
}

/** Returns the time before which messages have expired, or undefined if none can have. */
export function expiredBeforeMs(
  store: Store,
  subscription: StoredSubscription,
  nowMs: number,
): number | undefined {
  const keptMs = Math.max(subscription.retentionMs, topicRetentionMs(store, subscription) ?? 0)
  return nowMs - keptMs > backlogBeganMs(subscription) ? nowMs - keptMs : undefined
}
