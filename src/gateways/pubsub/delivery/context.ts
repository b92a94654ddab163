import type { Clock } from '../../../env/env.ts'
import type { EndUser } from '../../../http/listener-security.ts'
import { ANYBODY } from '../../../http/listener-security.ts'
import type { ServiceContext } from '../../../services/service.ts'
import type { Gateway } from '../gateway.ts'
import type { StoredSubscription } from '../stored.ts'
import type { Backlogs } from './backlogs.ts'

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
    Pick<ServiceContext, 'env' | 'config' | 'userOf'> {
  /** Deadlines, backoff, retention and expiry follow it. Tests may move it. */
  readonly clock: Clock
  /** The machine's clock, for all other waits. */
  readonly machine: Clock
  readonly backlogs: Backlogs
  readonly counts: Counts
}

/** With whose rights messages are pushed, and dead letters are written. */
export function ownerOf(context: DeliveryContext, { owner }: StoredSubscription): EndUser {
  return owner === undefined ? ANYBODY : context.userOf(owner.principal, owner.remoteAddress)
}
