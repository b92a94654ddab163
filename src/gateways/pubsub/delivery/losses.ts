import { type SubscribedGroup, shareStatus } from '../../../client/share-status.ts'
import { within } from '../../../env/pause.ts'
import { LossWatch } from '../../../services/push/loss-watch.ts'
import type { StoredSubscription } from '../stored.ts'
import type { DeliveryContext } from './context.ts'
import { groupIdOf, termsOf } from './terms.ts'

// These functions count messages that were removed or expired before they were acknowledged.

const TIMEOUT_MS = 3_000

export function watchLosses({ client, env, store }: DeliveryContext): LossWatch {
  const attached = () => store.subscriptions.all().filter(({ isDetached }) => !isDetached)
  const watch = new LossWatch(client, env.logger, () => attached().map(groupOf))
  store.subscriptions.watch(() => watch.start())
  return watch
}

/** Resolves to the messages lost since the creation or the last seek, or to -1 if unknown. */
export async function lostRecordsOf(
  { client, env, machine, backlogs }: DeliveryContext,
  subscription: StoredSubscription,
): Promise<number> {
  const asking = backlogs.routes
    .recent(subscription.topic)
    .then((routes) => routes && shareStatus(client, groupOf(subscription)))
    .catch((err: unknown) => void env.logger.debug({ err }, 'cannot count lost messages'))
  return (await within(machine, TIMEOUT_MS, asking, () => undefined))?.lostRecords ?? -1
}

function groupOf(subscription: StoredSubscription): SubscribedGroup {
  const topic = subscription.topic.kafkaTopic
  return { groupId: groupIdOf(subscription), topic, terms: termsOf(subscription) }
}
