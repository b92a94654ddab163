import { committedOffsets } from '../../../../client/committed-offsets.ts'
import { listOffsets, OffsetTime } from '../../../../client/offsets.ts'
import { byTopic, type TopicPartition } from '../../../../client/topic-partition.ts'
import type { HttpResponse } from '../../../../env/env.ts'
import type { Method } from '../../../../http/router.ts'
import { shown } from '../../../../services/input/input-error.ts'
import { authorize, may } from '../../access.ts'
import { CodedError } from '../../errors.ts'
import { type Call, NO_CONTENT, type ProxyRoute, urlOf } from '../call.ts'
import type { Instance } from '../consuming/instance.ts'
import type { Instances } from '../consuming/instances.ts'
import type { Polls } from '../consuming/polls.ts'
import { TopicPattern } from '../consuming/topic-pattern.ts'
import { Fields } from '../fields.ts'
import { v2Response } from '../formats.ts'
import { noPartition } from '../topics.ts'
import { settingsIn } from './instance-settings.ts'
import { pollInstance, pollPartition } from './records.ts'

type InstanceHandler = (call: Call, instance: Instance) => Promise<HttpResponse>

const INSTANCE = '/consumers/:group/instances/:instance'
const TOPIC_NAME = /^[\w.-]{1,249}$/
const MAX_TOPICS = 1_000
const MAX_METADATA_LENGTH = 4_096

export function consumerRoutes(instances: Instances, polls: Polls): readonly ProxyRoute[] {
  const below = (method: Method, path: string, handle: InstanceHandler): ProxyRoute => [
    method,
    `${INSTANCE}/${path}`,
    (call) =>
      instances.with(call, (instance) => {
        authorize(call.user, 'READ', 'GROUP', instance.settings.groupId)
        return handle(call, instance)
      }),
  ]
  return [
    ['GET', '/topics/:topic/partitions/:partition/records', (call) => pollPartition(call, polls)],
    ['POST', '/consumers/:group', (call) => create(call, instances)],
    ['DELETE', INSTANCE, (call) => instances.delete(call).then(() => NO_CONTENT)],
    below('GET', 'records', (call, instance) => pollInstance(call, instance, polls)),
    below('POST', 'subscription', async (call, instance) => {
      await subscribe(call, instance)
      instances.announceRebalance(instance.settings.groupId)
      // The response waits for the join, so that the first poll has records and a seek partitions.
      await instance.settled()
      return NO_CONTENT
    }),
    below('GET', 'subscription', async (_, { topics }) => v2Response({ topics })),
    below('DELETE', 'subscription', async (_, instance) => {
      await instance.unsubscribe()
      instances.announceRebalance(instance.settings.groupId)
      return NO_CONTENT
    }),
    below('POST', 'assignments', assign),
    below('GET', 'assignments', async (_, instance) => {
      await instance.settled()
      return v2Response({ partitions: instance.assignment.partitions })
    }),
    below('POST', 'offsets', commit),
    below('GET', 'offsets', committed),
    below('POST', 'positions', seek),
    below('POST', 'positions/beginning', (call, each) => seekTo(call, each, OffsetTime.earliest)),
    below('POST', 'positions/end', (call, each) => seekTo(call, each, OffsetTime.latest)),
  ]
}

async function create(call: Call, instances: Instances): Promise<HttpResponse> {
  authorize(call.user, 'READ', 'GROUP', call.path['group'])
  const settings = await settingsIn(call)
  instances.add(call, settings)
  const { groupId, name } = settings
  const url = urlOf(call, ['consumers', groupId, 'instances', name])
  return v2Response({ instance_id: name, base_uri: url })
}

async function subscribe(call: Call, instance: Instance): Promise<void> {
  const body = (await Fields.ofBody(call)).only(['topics', 'topic_pattern'])
  const [names, pattern] = [body.texts('topics'), body.text('topic_pattern')]
  if (pattern !== undefined) {
    if (names?.length) throw new CodedError(40903, 'topics and topic_pattern exclude each other')
    return instance.subscribe(call, await TopicPattern.of(pattern))
  }
  const topics = [...new Set(names ?? body.refuse('', 'needs topics or a topic_pattern'))].sort()
  if (topics.length > MAX_TOPICS) body.refuse('topics', `has more than ${MAX_TOPICS} items`, 413)
  for (const topic of topics) {
    if (!TOPIC_NAME.test(topic))
      body.refuse('topics', `has ${shown(topic)}, which is no topic name`)
    authorize(call.user, 'READ', 'TOPIC', topic)
  }
  return topics.length === 0 ? instance.unsubscribe() : instance.subscribe(call, topics)
}

async function assign(call: Call, instance: Instance): Promise<HttpResponse> {
  const partitions = await partitionsInBody(call)
  await mustBeReadable(call, partitions)
  await instance.assign(partitions)
  return NO_CONTENT
}

/**
 * Confluent's `offsets` are those of the last records that were processed. Redpanda calls the list
 * `partitions`, and commits its offsets as they are.
 */
async function commit(call: Call, instance: Instance): Promise<HttpResponse> {
  const body = (await Fields.ofBody(call)).only(['offsets', 'partitions'])
  const listed = (name: string, step: number) =>
    Array.from(body.objects(name), (each) => {
      const metadata = each.text('metadata') ?? ''
      if (metadata.length > MAX_METADATA_LENGTH) each.refuse('metadata', 'is too long')
      return { metadata, offset: offsetIn(each, -step) + step, ...partitionIn(each) }
    })
  const isRedpanda = body.json('partitions') !== undefined
  const offsets = [...listed('offsets', 1), ...listed('partitions', 0)]
  const isAll = offsets.length === 0 && body.json('offsets') === undefined
  await mustBeReadable(call, offsets)
  for (const [topic] of isAll ? byTopic(instance.assignment.partitions) : []) {
    authorize(call.user, 'READ', 'TOPIC', topic)
  }
  await instance.commit(isAll ? undefined : offsets)
  return isRedpanda ? NO_CONTENT : v2Response([])
}

/**
 * Returns committed offsets. Without a body, which `fetch` cannot send in a GET, it returns all.
 */
async function committed(call: Call, { client, settings }: Instance): Promise<HttpResponse> {
  const body = (await Fields.ofBody(call)).only(['partitions'])
  const asked = body.json('partitions')
    ? Array.from(body.objects('partitions'), partitionIn)
    : undefined
  for (const { topic } of asked ?? []) authorize(call.user, 'DESCRIBE', 'TOPIC', topic)
  const offsets = (await committedOffsets(client, settings.groupId, asked))
    .filter(({ topic }) => may(call.user, 'DESCRIBE', 'TOPIC', topic))
    .map(({ topic, partition, offset, metadata }) => ({ topic, partition, offset, metadata }))
  return v2Response({ offsets })
}

async function seek(call: Call, instance: Instance): Promise<HttpResponse> {
  const body = (await Fields.ofBody(call)).only(['offsets', 'timestamps'])
  if (body.names.length === 0) body.refuse('', 'needs offsets or timestamps')
  const offsets = Array.from(body.objects('offsets'), (each) => ({
    offset: offsetIn(each, 0),
    ...partitionIn(each),
  }))
  const times = Array.from(body.objects('timestamps'), (each) => ({
    time: each.timeMs('timestamp') ?? each.missing('timestamp'),
    ...partitionIn(each),
  }))
  const { assignment, client } = instance
  await instance.settled()
  assignment.mustHave(times)
  const ends = await assignment.offsetsAt(times, OffsetTime.latest)
  const found = await listOffsets(client, times, 'read_committed')
  // If a partition occurs more than once, its last position counts.
  assignment.seek([...ends, ...found.filter(({ offset }) => offset >= 0), ...offsets])
  return NO_CONTENT
}

/**
 * Seeks to the beginning or the end. As in Kafka's consumer, an empty list means all partitions.
 */
async function seekTo(call: Call, instance: Instance, time: number): Promise<HttpResponse> {
  const listed = await partitionsInBody(call)
  const { assignment } = instance
  await instance.settled()
  assignment.mustHave(listed)
  assignment.seek(
    await assignment.offsetsAt(listed.length > 0 ? listed : assignment.partitions, time),
  )
  return NO_CONTENT
}

async function partitionsInBody(call: Call): Promise<TopicPartition[]> {
  const body = (await Fields.ofBody(call)).only(['partitions'])
  if (body.json('partitions') === undefined) body.missing('partitions')
  return Array.from(body.objects('partitions'), partitionIn)
}

function partitionIn(fields: Fields): TopicPartition {
  const topic = fields.text('topic') ?? fields.missing('topic')
  if (!TOPIC_NAME.test(topic)) fields.refuse('topic', 'is no topic name')
  return { topic, partition: fields.integer('partition') ?? fields.missing('partition') }
}

function offsetIn(fields: Fields, min: number): number {
  return fields.integer('offset', min, Number.MAX_SAFE_INTEGER - 1) ?? fields.missing('offset')
}

async function mustBeReadable({ gateway, user }: Call, partitions: readonly TopicPartition[]) {
  const names = [...new Set(partitions.map(({ topic }) => topic))]
  if (names.length === 0) return
  for (const name of names) authorize(user, 'READ', 'TOPIC', name)
  const { topics } = await gateway.client.metadata(names)
  const counts = new Map(topics.map((each) => [each.name, each.partitions.length]))
  for (const { topic, partition } of partitions) {
    const count = counts.get(topic) ?? 0
    if (count === 0) throw new CodedError(40401, `there is no topic ${topic}`)
    if (partition >= count) throw noPartition(topic, partition)
  }
}
