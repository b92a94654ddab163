import { ErrorCode } from '#protocol'
import { BrokerError } from '../../client/broker-error.ts'
import { alterConfigs, type ConfigChange, ResourceType } from '../../client/configs.ts'
import { plannedOffsets } from '../../client/group-offsets.ts'
import { bordersOf } from '../../client/partition-sizes.ts'
import { deleteRecords } from '../../client/records-deletion.ts'
import { partitionKey } from '../../client/topic-partition.ts'
import { createPartitions, createTopic, deleteTopics, describeTopics } from '../../client/topics.ts'
import { HttpError } from '../../http/http-error.ts'
import { mayManageTopic } from '../../security/acls/topic-rights.ts'
import type { OffsetChange } from './data.ts'
import { destinationIn } from './offset-reset.ts'
import {
  type ActionRequest,
  authorize,
  type ConsoleRequest,
  forLog,
  overQuota,
  quotaOf,
  refuseInternal,
} from './request.ts'
import { requirePlannedTopics, requireShownTopic, topicIds } from './same-topic.ts'
import { allChosen } from './topics.ts'

const MAX_INT16 = 2 ** 15 - 1
/** Messages for the error codes of DeleteRecords, whose response has none. */
const TRIM_REFUSALS: ReadonlyMap<number, string> = new Map([
  [ErrorCode.POLICY_VIOLATION, 'a topic can be trimmed only if its cleanup.policy has delete'],
  [ErrorCode.OFFSET_OUT_OF_RANGE, 'an offset is beyond the end of its partition'],
])

/** Creates a topic. The body has `name`, and may have `partitions`, `replicas` and `settings`. */
export async function create(request: ActionRequest): Promise<void> {
  const { client, user, body, note } = request
  const name = body.text('name')
  const partitionCount = body.optionalNumber('partitions', 1)
  const replicationFactor = body.optionalNumber('replicas', 1, MAX_INT16)
  const settings = body
    .list('settings')
    .map((each) => [each.text('name'), each.text('value')] as const)
  note({ name: forLog(name) })
  if (!mayManageTopic(user, 'CREATE', name)) {
    authorize(user, 'CREATE', 'TOPIC', name)
  }
  refuseInternal(request, name)
  note({ partitionCount, replicationFactor, settings: Object.fromEntries(settings) })
  chargePartitions(request, partitionCount ?? 1)
  try {
    await createTopic(client, {
      name,
      partitionCount,
      replicationFactor,
      configs: new Map(settings),
    })
  } catch (error) {
    const isBadName =
      error instanceof BrokerError && error.code === ErrorCode.INVALID_TOPIC_EXCEPTION
    throw isBadName ? new HttpError(400, error.message) : error
  }
}

export async function remove(request: ActionRequest): Promise<void> {
  const { client, user, name } = request
  if (!mayManageTopic(user, 'DELETE', name)) {
    throw new HttpError(403, `you may not delete the topic ${name}`)
  }
  refuseInternal(request, name)
  chargePartitions(request, await partitionCountOf(request))
  await requireShownTopic(request)
  await deleteTopics(client, [name])
}

/** Applies the body's `settings`, a list of `name` and `value`. Null restores the default. */
export async function configure(request: ActionRequest): Promise<void> {
  const { client, user, name, body, note } = request
  const changes = body.list('settings').map((each): ConfigChange => {
    const [setting, value] = [each.text('name'), each.optionalText('value')]
    return value === undefined
      ? { name: setting, operation: 'delete' }
      : { name: setting, operation: 'set', value }
  })
  authorize(user, 'ALTER_CONFIGS', 'TOPIC', name)
  note({ changes })
  await requireShownTopic(request)
  await alterConfigs(client, { type: ResourceType.topic, name }, changes)
}

export async function addPartitions(request: ActionRequest): Promise<void> {
  const { client, user, name, body, note } = request
  const partitionCount = body.number('partitions', 1)
  authorize(user, 'ALTER', 'TOPIC', name)
  note({ partitionCount })
  refuseInternal(request, name)
  chargePartitions(request, Math.max(0, partitionCount - (await partitionCountOf(request))))
  await requireShownTopic(request)
  await createPartitions(client, [{ name, partitionCount }])
}

/**
 * Returns how a trim `to` the place in the query would move the start of a `partition`, or of all.
 */
export async function planTrim(request: ConsoleRequest): Promise<OffsetChange[]> {
  const { client, user, name, query } = request
  authorize(user, 'DESCRIBE', 'TOPIC', name)
  const destination = destinationIn(query)
  if (typeof destination === 'object' && 'shiftBy' in destination) {
    throw new HttpError(400, 'a topic is trimmed to an offset, a time or its end')
  }
  // The id is read first, so that offsets of an older topic never get the id of a newer one.
  const ids = await topicIds(client, [name])
  const partitions = await allChosen(client, name, query.get('partition'))
  const borders = await bordersOf(client, partitions)
  const planned = await plannedOffsets(client, partitions, destination, async () => [])
  return planned.map(({ topic, partition, offset }) => {
    const { startOffset, endOffset = offset } =
      borders.get(partitionKey({ topic, partition })) ?? {}
    return {
      topic,
      topicId: ids.get(topic),
      partition,
      current: startOffset,
      offset,
      endOffset: Math.max(offset, endOffset),
    }
  })
}

/** Deletes the records before the previewed `offsets`, so that no record written since is hit. */
export async function trim(request: ActionRequest): Promise<void> {
  const { client, user, name, body, note } = request
  const planned = body.offsets('offsets')
  const offsets = planned.map(([place]) => place)
  authorize(user, 'DELETE', 'TOPIC', name)
  note({ offsets })
  refuseInternal(request, name)
  await requireShownTopic(request)
  await requirePlannedTopics(
    client,
    planned.map(([, each]) => [name, each]),
  )
  const results = await deleteRecords(
    client,
    offsets.map((place) => ({ topic: name, ...place })),
  )
  const refused = results.flatMap(({ refusal }) => refusal ?? [])
  const [first] = refused
  if (first === undefined) return
  const others = refused.length < results.length ? '; the other partitions are trimmed' : ''
  const reason = TRIM_REFUSALS.get(first.code) ?? first.message
  throw new BrokerError(first.code, reason + others)
}

async function partitionCountOf({ client, name }: ConsoleRequest): Promise<number> {
  const [topic] = await describeTopics(client, [name])
  return topic?.partitions.length ?? 0
}

/** Partitions that are created or deleted count against `controller_mutation_rate`. */
function chargePartitions(request: ConsoleRequest, count: number): void {
  const quota = quotaOf(request)
  if (quota?.mayCreate(count) === false) throw overQuota(quota, 'changing topics')
}
