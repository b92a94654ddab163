import type { Clock } from '../../../env/env.ts'
import type { OwnerRights } from '../../../services/owners.ts'
import type { ServiceContext } from '../../../services/service.ts'
import type { Gateway } from '../gateway.ts'
import { parseName } from '../names.ts'
import type { StoredSubscription } from '../stored.ts'
import type { Backlogs } from './backlogs.ts'
import { isPushed } from './terms.ts'

/** The numbers of this node's messages, by what has become of them. */
export interface Counts {
  delivered: number
  acknowledged: number
  filtered: number
  expired: number
  dead_lettered: number
}

export interface DeliveryContext
  extends Omit<Gateway, 'context'>,
    Pick<ServiceContext, 'env' | 'config'> {
  /**
   * The broker's clock, which tests may move. Deadlines, backoff, retention and expiry follow it.
   */
  readonly clock: Clock
  /** The machine's clock, for all other waits. */
  readonly machine: Clock
  readonly backlogs: Backlogs
  readonly counts: Counts
  /** Returns the owner's rights, with which messages are pushed and dead letters are written. */
  rightsOf(subscription: StoredSubscription): OwnerRights
}

/** Returns which right the owner of a push subscription lacks for pushing, if any. */
export function whyNotPushed(context: DeliveryContext, subscription: StoredSubscription) {
  if (!isPushed(subscription)) return undefined
  const rights = context.rightsOf(subscription)
  return (
    rights.whyNotOnTopic('READ', subscription.topic.kafkaTopic) ??
    rights.whyNotInGroup(context.names.inAcls('subscriptions', subscription.name)) ??
    rights.whyNotConnect()
  )
}

/** Returns which right the owner lacks for writing the subscription's dead letters, if any. */
export function whyNoDeadLetters(context: DeliveryContext, subscription: StoredSubscription) {
  const { topic, deadLetter } = subscription
  if (deadLetter === undefined) return undefined
  const rights = context.rightsOf(subscription)
  const target = context.directory.kafkaTopicOf(parseName('topics', deadLetter.topic))
  return rights.whyNotOnTopic('READ', topic.kafkaTopic) ?? rights.whyNotOnTopic('WRITE', target)
}
