import { pushAll } from '../../../base/push-all.ts'
import { BrokerError } from '../../../client/broker-error.ts'
import { NetworkError } from '../../../env/env.ts'
import type { StoredSubscription } from '../stored.ts'
import type { PullAction } from './backlogs.ts'
import { MAX_BYTES, MAX_MESSAGES } from './batches.ts'
import type { DeliveryContext } from './context.ts'
import type { Leased } from './leased.ts'
import { readLeased } from './read-leased.ts'

export interface Acquired {
  /** The leased messages, which may be more than were wanted. */
  readonly messages: readonly Leased[]
  /** Why some partition could not be asked. */
  readonly failure: BrokerError | NetworkError | undefined
}

/** Asks each leader for what it has now, until there is enough or `isOver`. */
export async function acquireNow(
  context: DeliveryContext,
  subscription: StoredSubscription,
  wanted: Pick<PullAction, 'leaseMs' | 'minDeliveryCount'> & { readonly count: number },
  isOver: () => boolean,
  routing: 'current' | 'recent' = 'current',
): Promise<Acquired> {
  const { backlogs, client } = context
  const { count, ...terms } = wanted
  const messages: Leased[] = []
  let bytes = 0
  let failure: Acquired['failure']
  const routes = await backlogs.routes[routing](subscription.topic)
  if (routes === undefined) return { messages, failure }
  const leaders = [...routes.byLeader]
  leaders.push(...leaders.splice(0, client.world.random.below(leaders.length)))
  for (const [leader, partitions] of leaders) {
    for (let extra = 0; messages.length < count && bytes < MAX_BYTES && !isOver();) {
      const maxRecords = Math.min(MAX_MESSAGES, count - messages.length + extra)
      const pull = { maxRecords, maxBytes: MAX_BYTES - bytes, ...terms }
      try {
        const leased = await backlogs.acquire(subscription, routes, leader, partitions, pull)
        const read = await readLeased(context, subscription, leased)
        pushAll(messages, read.messages)
        for (const message of read.messages) bytes += message.bytes
        failure ??= read.failures[0]?.error
        if (read.messages.length + read.droppedCount === 0) break
        extra = 2 * read.droppedCount
        await read.dropping
      } catch (error) {
        if (!(error instanceof BrokerError || error instanceof NetworkError)) throw error
        failure = error
        break
      }
    }
  }
  return { messages, failure }
}
