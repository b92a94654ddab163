import type { controlWire } from '#protocol'
import type { KafkaClient } from './kafka-client.ts'
import { leaseRoutes, sendToLeader } from './lease-requests.ts'

/** The share group of a webhook, or of a subscription of Pub/Sub. */
export interface SubscribedGroup {
  readonly groupId: string
  readonly topic: string
  /** The settings of the subscription, which only Pub/Sub has. */
  readonly terms?: controlWire.control.SubscriptionTerms.$Properties
}

export interface ShareStatus {
  /** Records that were removed before the group was done with them. */
  readonly lostRecords: number
  /** Whether so many records of a partition wait that later ones are not read. */
  readonly isStalled: boolean
  /** When the next record that has failed is tried again, or null if none pauses. */
  readonly nextAttemptAt: number | null
}

/**
 * Asks each leader once for the group's status, which also makes it count newly lost records. The
 * client needs the rights of a node. With `endsPauses`, records that have failed are due at once.
 */
export async function shareStatus(
  client: KafkaClient,
  { groupId, topic, terms }: SubscribedGroup,
  { endsPauses = false } = {},
): Promise<ShareStatus> {
  const routes = await leaseRoutes(client, topic)
  const topicId = Buffer.from(routes.topicId, 'base64url')
  const byLeader = Map.groupBy([...routes.leaders.keys()], (each) => routes.leaders.get(each) ?? -1)
  const asking = [...byLeader].map(([leader, partitions]) => {
    const shareStatus = { groupId, topicId, partitions, terms: terms ?? null, endsPauses }
    return sendToLeader(client, routes, leader, { shareStatus })
  })
  const all = (await Promise.all(asking)).flatMap((each) => each.shareStatus?.partitions ?? [])
  const retries = all.flatMap(({ nextRetryMs }) => nextRetryMs || [])
  return {
    nextAttemptAt: retries.length === 0 ? null : retries.reduce((a, b) => Math.min(a, b)),
    lostRecords: all.reduce((sum, { lostCount }) => sum + (lostCount ?? 0), 0),
    isStalled: all.some(({ isStalled }) => isStalled),
  }
}
