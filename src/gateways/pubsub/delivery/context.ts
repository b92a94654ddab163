import type { Clock } from '../../../env/env.ts'
import type { OwnerRights } from '../../../services/owners.ts'
import type { ServiceContext } from '../../../services/service.ts'
import type { Gateway } from '../gateway.ts'
import { parseName } from '../names.ts'
import type { StoredSubscription } from '../stored.ts'
import type { Backlogs } from './backlogs.ts'
import { isPushed } from './terms.ts'

/** Messages of this node, by what has become of them. */
export interface Counts {
  delivered: number
  acknowledged: number
  filtered: number
  expired: number
  dead_lettered: number
}

/** What the parts of delivery share. */
export interface DeliveryContext
  extends Omit<Gateway, 'context'>,
    Pick<ServiceContext, 'env' | 'config'> {
  /** Deadlines, backoff, retention and expiry follow it. Tests may move it. */
  readonly clock: Clock
  /** The machine's clock, for all other waits. */
  readonly machine: Clock
  readonly backlogs: Backlogs
  readonly counts: Counts
  /** With which messages are pushed, and dead letters are written. */
  rightsOf(subscription: StoredSubscription): OwnerRights
}

/** Why its messages may not be pushed at the moment. Undefined also for a pull subscription. */
export function whyNotPushed(context: DeliveryContext, subscription: StoredSubscription) {
  if (!isPushed(subscription)) return undefined
  const rights = context.rightsOf(subscription)
  return (
    rights.whyNotOnTopic('READ', subscription.topic.kafkaTopic) ??
    rights.whyNotInGroup(context.names.inAcls('subscriptions', subscription.name)) ??
    rights.whyNotConnect()
  )
}

/** Why its dead letters may not be written at the moment. Undefined also if it has none. */
export function whyNoDeadLetters(context: DeliveryContext, subscription: StoredSubscription) {
  const { topic, deadLetter } = subscription
  if (deadLetter === undefined) return undefined
  const rights = context.rightsOf(subscription)
  const target = context.directory.kafkaTopicOf(parseName('topics', deadLetter.topic))
  return rights.whyNotOnTopic('READ', topic.kafkaTopic) ?? rights.whyNotOnTopic('WRITE', target)
}
