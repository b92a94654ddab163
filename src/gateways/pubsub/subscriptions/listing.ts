import type { PubSubRow } from '../../../services/listings.ts'
import { type List, listPage } from '../../../services/offers.ts'
import { ifKnown, lagOf } from '../../../services/webhooks/description.ts'
import type { Delivery } from '../delivery/delivery.ts'
import { groupIdOf } from '../delivery/terms.ts'
import type { Gateway } from '../gateway.ts'
import { may } from '../rights.ts'

/** Lists the subscriptions of all projects for the console. */
export function allSubscriptions(
  { client, store, names, directory }: Gateway,
  delivery: Delivery,
): List<PubSubRow> {
  // Lag queries can be slow, so they get a connection on which they hold up nothing else.
  const forFigures = client.fork()
  return async (user, selection) => {
    await store.catchUp()
    const chosen = store.subscriptions
      .all()
      .filter(
        ({ name, topic: { kafkaTopic } }) =>
          kafkaTopic === (selection.topic ?? kafkaTopic) &&
          may(user, 'DESCRIBE', 'GROUP', names.inAcls('subscriptions', name)) &&
          may(user, 'DESCRIBE', 'TOPIC', kafkaTopic),
      )
    return listPage(chosen, selection, async (subscription) => {
      const { name, push, filter, isDetached } = subscription
      const [groupId, topic] = [groupIdOf(subscription), subscription.topic.kafkaTopic]
      const hasTopic = await ifKnown(client, directory.exists(subscription.topic))
      return {
        name,
        topic,
        group: groupId,
        pushOrigin: URL.parse(push?.endpoint ?? '')?.origin ?? null,
        filter,
        isDetached,
        backlog: await ifKnown(client, lagOf(forFigures, { groupId, topic })),
        problem:
          delivery.refusalOf(subscription) ?? (hasTopic === false ? 'its topic is deleted' : null),
      }
    })
  }
}
