import { MAX_SECONDS, MIN_SECONDS, millisecondsOf } from '../messages/time.ts'
import type { Handlers } from '../methods.ts'
import { invalid, notFound, StatusError } from '../status.ts'
import type { Backlog, StoredSnapshot, StoredSubscription } from '../stored.ts'
import type { Progress } from './backlogs.ts'
import { refuseDetached } from './checks.ts'
import type { DeliveryContext } from './context.ts'
import type { Dispatchers } from './dispatchers.ts'
import { doneBefore, offsetsFrom, openFrom, progressOf, routesOf } from './progress.ts'
import type { TopicRoutes } from './routes.ts'
import { findSnapshot } from './snapshots.ts'
import { topicRetentionMs } from './terms.ts'

/**
 * Serves Seek. It prepares a new share group, and then switches the stored subscription to it. So a
 * seek takes effect in all partitions or in none, and voids all earlier ack ids.
 */
export function seekOf(context: DeliveryContext, dispatchers: Dispatchers): Handlers['Seek'] {
  const { store, clock } = context
  return async ({ subscription: name, time, snapshot: snapshotName }, { user }) => {
    await store.catchUp()
    const subscription = await dispatchers.find(name, user, refuseDetached)
    if (time !== undefined) {
      const { seconds, nanos } = time
      if (seconds < MIN_SECONDS || seconds > MAX_SECONDS || nanos < 0 || nanos >= 1e9) {
        throw invalid('The time of the SeekRequest is not a valid timestamp.')
      }
      const progress = await progressAt(context, subscription, millisecondsOf(time))
      await replaceBacklog(context, subscription, progress, subscription.backlog)
    } else if (snapshotName !== '') {
      const snapshot = findSnapshot(context, snapshotName, user, 'READ')
      const progress = progressIn(snapshot, await routesOf(context, subscription))
      const firstOffsets = progress.map(([start = 0], partition) =>
        Math.min(start, subscription.backlog.firstOffsets[partition] ?? 0),
      )
      const backlog = { firstOffsets, restoredMs: clock.now() }
      await replaceBacklog(context, subscription, progress, backlog)
    } else throw invalid('No target was specified in the SeekRequest: set a time or a snapshot.')
    return {}
  }
}

function progressIn({ topic, progress }: StoredSnapshot, routes: TopicRoutes): Progress {
  if (topic.topicId !== routes.topicId) {
    const message = 'The topic of the subscription does not match the topic of the snapshot.'
    throw new StatusError('FAILED_PRECONDITION', message)
  }
  return Array.from({ length: routes.leaders.size }, (_, partition) => progress[partition] ?? [0])
}

/** Returns the progress after a seek to a time. Acked messages come back only if retained. */
async function progressAt(
  context: DeliveryContext,
  subscription: StoredSubscription,
  timeMs: number,
): Promise<Progress> {
  const { store, clock } = context
  const { retainAcked, retentionMs, backlog } = subscription
  const routes = await routesOf(context, subscription)
  const keptFor = (ms: number | undefined) =>
    ms === undefined ? undefined : offsetsFrom(context, routes, clock.now() - ms)
  const [progress, atTime, ofSubscription, ofTopic] = await Promise.all([
    progressOf(context, subscription, routes),
    offsetsFrom(context, routes, timeMs),
    keptFor(retainAcked ? retentionMs : undefined),
    keptFor(topicRetentionMs(store, subscription)),
  ])
  const never = Number.POSITIVE_INFINITY
  return progress.map((each, partition) => {
    const own = Math.max(ofSubscription?.[partition] ?? never, backlog.firstOffsets[partition] ?? 0)
    const retained = Math.min(own, ofTopic?.[partition] ?? never)
    return doneBefore(openFrom(each, retained), atTime[partition] ?? 0)
  })
}

async function replaceBacklog(
  { store, backlogs }: DeliveryContext,
  subscription: StoredSubscription,
  progress: Progress,
  rest: Omit<Backlog, 'id'>,
): Promise<void> {
  const { name, topic } = subscription
  const starts = progress.map(([start = 0]) => start)
  const backlog = { ...rest, id: await backlogs.groups.create(name, topic.kafkaTopic, starts) }
  const sought = { ...subscription, backlog }
  let replaced: StoredSubscription | undefined
  try {
    if (progress.some(({ length }) => length > 1)) await backlogs.advance(sought, progress)
    await store.write(() => {
      const current = store.subscriptions.get(name)
      if (current?.id !== subscription.id) throw notFound(name)
      const refusal = refuseDetached(current)
      if (refusal !== undefined) throw refusal
      // An attempt whose outcome was unknown has succeeded.
      if (current.backlog.id === backlog.id) return []
      replaced = current
      return [store.subscriptions.put({ ...current, backlog })]
    })
  } catch (error) {
    // The new group is deleted only if the store cannot have switched the subscription to it.
    if (replaced === undefined) await backlogs.groups.delete(sought)
    throw error
  }
  if (replaced !== undefined) await backlogs.groups.delete(replaced)
}
