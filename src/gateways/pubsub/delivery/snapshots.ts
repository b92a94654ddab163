import { once } from '../../../base/once.ts'
import { DAY_MS, HOUR_MS, MIB } from '../../../config/keys/row.ts'
import type { EndUser } from '../../../http/listener-security.ts'
import { applyFieldMask, labelsOf, mapOf } from '../checks.ts'
import { MAX_SNAPSHOTS } from '../limits.ts'
import { millisecondsOf, timeOf } from '../messages/time.ts'
import type { Message } from '../messages/types.ts'
import type { Handlers } from '../methods.ts'
import { DELETED_TOPIC, nameOf, parseName, parseProject } from '../names.ts'
import { pageOf } from '../paging.ts'
import { authorize, may } from '../rights.ts'
import { alreadyExists, invalid, notFound, StatusError } from '../status.ts'
import type { StoredSnapshot } from '../stored.ts'
import { refuseDetached } from './checks.ts'
import type { DeliveryContext } from './context.ts'
import type { Dispatchers } from './dispatchers.ts'
import { oldestTimestampMs, progressOf, routesOf } from './progress.ts'
import { backlogBeganMs } from './terms.ts'

/** A snapshot's lifetime counts from the timestamp of its oldest message. */
const LIFETIME_MS = 7 * DAY_MS
/** Size limits for one snapshot and for all of them. A gap between acks takes 4 bytes. */
const MAX_BYTES = 4 * MIB
const MAX_NUMBERS_OF_ALL = 16_000_000

type SnapshotHandlers = Pick<
  Handlers,
  'CreateSnapshot' | 'GetSnapshot' | 'ListSnapshots' | 'UpdateSnapshot' | 'DeleteSnapshot'
>

/** Finds a snapshot, which counts as a group for ACLs. Throws `StatusError`. */
export function findSnapshot(
  { store, names, clock }: DeliveryContext,
  name: string,
  user: EndUser,
  right: 'READ' | 'DESCRIBE' | 'DELETE',
): StoredSnapshot {
  authorize(user, right, 'GROUP', names.inAcls('snapshots', name))
  const snapshot = store.snapshots.get(name)
  if (snapshot === undefined || snapshot.expireMs <= clock.now()) throw notFound(name)
  return snapshot
}

export function snapshotHandlers(
  context: DeliveryContext,
  dispatchers: Dispatchers,
): SnapshotHandlers {
  const { store, names, clock, directory } = context
  const { snapshots } = store
  const describe = async (snapshot: StoredSnapshot) =>
    messageOf(snapshot, await directory.exists(snapshot.topic))
  return {
    CreateSnapshot: creationHandler(context, dispatchers),

    async GetSnapshot({ snapshot: name }, { user }) {
      await store.catchUp()
      return describe(findSnapshot(context, name, user, 'DESCRIBE'))
    },

    async ListSnapshots(request, { user }) {
      const prefix = nameOf(parseProject(request.project), 'snapshots', '')
      await store.catchUp()
      const visible = unexpired(context).filter(
        ({ name }) =>
          name.startsWith(prefix) &&
          may(user, 'DESCRIBE', 'GROUP', names.inAcls('snapshots', name)),
      )
      const { items, nextPageToken } = pageOf(visible, request, ({ name }) => name)
      return { snapshots: await Promise.all(items.map(describe)), nextPageToken }
    },

    async UpdateSnapshot({ snapshot: given, updateMask }, { user }) {
      if (given === undefined)
        throw invalid('The snapshot in the UpdateSnapshotRequest must be set.')
      const updated = await store.change(() => {
        const current = findSnapshot(context, given.name, user, 'READ')
        const mutable = ['labels', 'expireTime'] as const
        const { merged } = applyFieldMask(
          'Snapshot',
          messageOf(current, true),
          given,
          updateMask,
          mutable,
        )
        const expireMs = millisecondsOf(merged.expireTime ?? timeOf(0))
        // The expiry cannot be postponed, since the topic may not keep the messages for longer.
        if (expireMs <= clock.now() || expireMs > current.expireMs) {
          throw invalid(
            'The expire_time of a snapshot must be in the future, and cannot be raised.',
          )
        }
        const result = { ...current, labels: labelsOf(merged.labels), expireMs }
        return { records: [snapshots.put(result)], result }
      })
      return describe(updated)
    },

    async DeleteSnapshot({ snapshot: name }, { user }) {
      await store.write(() => {
        findSnapshot(context, name, user, 'DELETE')
        return [snapshots.remove(name)]
      })
      return {}
    },
  }
}

function creationHandler(
  context: DeliveryContext,
  dispatchers: Dispatchers,
): SnapshotHandlers['CreateSnapshot'] {
  const { store, names, clock, client, env } = context
  const warnOfTags = once(() =>
    env.logger.warn({}, 'the tags of a Pub/Sub snapshot have no effect'),
  )
  return async (request, { user }) => {
    const { project } = parseName('subscriptions', request.subscription)
    const random = `snapshot-${client.world.random.bytes(8).toString('hex')}`
    const name = request.name || nameOf(project, 'snapshots', random)
    authorize(user, 'READ', 'GROUP', names.inAcls('snapshots', name))
    if (request.tags.size > 0) warnOfTags()
    const labels = labelsOf(request.labels)
    await store.catchUp()
    const subscription = await dispatchers.find(request.subscription, user, refuseDetached)
    const routes = await routesOf(context, subscription)
    const progress = await progressOf(context, subscription, routes)
    const oldestMs = await oldestTimestampMs(context, subscription, progress)
    const sinceMs = Math.min(clock.now(), Math.max(oldestMs, backlogBeganMs(subscription)))
    const expireMs = sinceMs + LIFETIME_MS
    if (expireMs < clock.now() + HOUR_MS) {
      const message = 'The backlog is too old: the snapshot would expire in less than an hour.'
      throw new StatusError('FAILED_PRECONDITION', message)
    }
    const snapshot = { name, topic: subscription.topic, labels, expireMs, progress }
    const record = store.snapshots.put(snapshot)
    await store.write(() => {
      const others = unexpired(context)
      if (others.some((each) => each.name === name)) throw alreadyExists(name)
      checkRoom([...others, snapshot], record.value?.length ?? 0)
      return [record]
    })
    return messageOf(snapshot, true)
  }
}

function unexpired({ store, clock }: DeliveryContext): StoredSnapshot[] {
  return store.snapshots.all().filter(({ expireMs }) => expireMs > clock.now())
}

function messageOf(snapshot: StoredSnapshot, hasTopic: boolean): Message<'Snapshot'> {
  return {
    name: snapshot.name,
    topic: hasTopic ? snapshot.topic.name : DELETED_TOPIC,
    expireTime: timeOf(snapshot.expireMs),
    labels: mapOf(snapshot.labels),
  }
}

function checkRoom(all: readonly StoredSnapshot[], newBytes: number): void {
  if (all.length > MAX_SNAPSHOTS) {
    throw new StatusError('RESOURCE_EXHAUSTED', `There can be ${MAX_SNAPSHOTS} snapshots at most.`)
  }
  const numbers = all.flatMap(({ progress }) => progress).reduce((sum, it) => sum + it.length, 0)
  if (newBytes <= MAX_BYTES && numbers <= MAX_NUMBERS_OF_ALL) return
  const message = 'Snapshots have too many gaps between acknowledged messages.'
  throw new StatusError('RESOURCE_EXHAUSTED', message)
}
