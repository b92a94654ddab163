import { ErrorCode } from '#protocol'
import { BrokerError } from '../../client/broker-error.ts'
import {
  alterConfigs,
  type ConfigChange,
  describeConfigs,
  ResourceType,
} from '../../client/configs.ts'
import { plannedOffsets } from '../../client/group-offsets.ts'
import { bordersOf } from '../../client/partition-sizes.ts'
import { deleteRecords } from '../../client/records-deletion.ts'
import { partitionKey } from '../../client/topic-partition.ts'
import { createPartitions, createTopic, deleteTopics, describeTopics } from '../../client/topics.ts'
import { inMilliseconds, withMilliseconds } from '../../config/with-milliseconds.ts'
import { HttpError } from '../../http/http-error.ts'
import { mayManageTopic } from '../../security/acls/topic-rights.ts'
import { ifAllowed } from '../refusals.ts'
import { requireBasis } from '../stale-edits.ts'
import type { OffsetChange } from './data.ts'
import { destinationIn } from './offset-reset.ts'
import { promptly } from './outages.ts'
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
const ONLY_WITH_DELETE = 'a topic can be trimmed only if its cleanup.policy has delete'
/** Messages for the error codes of DeleteRecords, whose response has none. */
const TRIM_REFUSALS: ReadonlyMap<number, string> = new Map([
  [ErrorCode.POLICY_VIOLATION, ONLY_WITH_DELETE],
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
      configs: withMilliseconds(settings),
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

/**
 * Has the cluster check the query's `value` for its `setting`, and resolves to the value that would
 * be stored. Without a value, that is null for the default.
 */
export async function planSetting(request: ConsoleRequest): Promise<{ value: string | null }> {
  const { client, user, name, query } = request
  authorize(user, 'ALTER_CONFIGS', 'TOPIC', name)
  const change = changeOf(query.get('setting') ?? '', query.get('value') ?? undefined)
  const resource = { type: ResourceType.topic, name }
  // Without a quorum this request hangs, and would hold up all views that share its connection.
  const own = client.fork()
  try {
    await promptly(client, alterConfigs(own, resource, [change], { validateOnly: true }))
  } finally {
    own.close()
  }
  return { value: change.operation === 'delete' ? null : change.value }
}

/**
 * Applies the body's `settings`, a list of `name`, `value` and `basis`. The value null restores the
 * default. Kafka cannot make the change depend on the basis, so that is compared just before.
 */
export async function configure(request: ActionRequest): Promise<void> {
  const { client, user, name, body, note } = request
  const settings = body.list('settings')
  const changes = settings.map((each) => changeOf(each.text('name'), each.optionalText('value')))
  authorize(user, 'ALTER_CONFIGS', 'TOPIC', name)
  note({ changes })
  await requireShownTopic(request)
  const present = await settingsOf(request)
  for (const each of present === undefined ? [] : settings) {
    const setting = each.text('name')
    requireBasis(each.fields['basis'], present?.get(setting), `${setting} of ${name}`)
  }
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
  refuseInternal(request, name)
  const policy = (await settingsOf(request))?.get('cleanup.policy') ?? 'delete'
  if (!policy.includes('delete')) throw new HttpError(400, ONLY_WITH_DELETE)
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

function changeOf(name: string, value: string | undefined): ConfigChange {
  if (value === undefined) return { name, operation: 'delete' }
  return { name, operation: 'set', value: inMilliseconds(name, value) }
}

/** Resolves to the topic's settings, or to undefined if the console's client may not see them. */
async function settingsOf({ client, name }: ConsoleRequest) {
  const described = await ifAllowed(describeConfigs(client, [{ type: ResourceType.topic, name }]))
  return described && new Map(described.flat().map((each) => [each.name, each.value]))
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
