import { throwIfError } from '../../../../client/broker-error.ts'
import { createPartitions, deleteTopics, type TopicListing } from '../../../../client/topics.ts'
import { isInternalTopic } from '../../../../config/internal-topics.ts'
import type { HttpResponse } from '../../../../env/env.ts'
import { jsonResponse, withHeaders } from '../../../../http/responses.ts'
import { OPERATIONS_ON, Operation, ResourceType } from '../../../../security/acls/acl.ts'
import { mayManageTopic } from '../../../../security/acls/topic-rights.ts'
import { authorize, charge } from '../../access.ts'
import { CodedError } from '../../errors.ts'
import { NO_CONTENT } from '../call.ts'
import { Fields, MAX_ITEMS } from '../fields.ts'
import { topicOf, visibleTopics } from '../topics.ts'
import {
  type ClusterCall,
  type ClusterRoute,
  change,
  link,
  list,
  readRoute,
  resource,
} from './resources.ts'

type Topic = Omit<TopicListing, 'topicId'>

const CREATE_FIELDS = [
  ...['topic_name', 'partitions_count', 'replication_factor', 'replicas_assignments'],
  ...['configs', 'validate_only'],
]
const TIMEOUT_MS = 30_000
const MAX_SHORT = 2 ** 15 - 1
/** In CreateTopics, this value asks for the default of the cluster. */
const DEFAULT = -1

export const topicRoutes: readonly ClusterRoute[] = [
  readRoute('/topics', async (call) => {
    const topics = await visibleTopics(call)
    return list(
      call,
      'KafkaTopic',
      topics.map((each) => topicData(call, each)),
    )
  }),
  ['POST', '/topics', create],
  readRoute('/topics/:topic', async (call) => topicData(call, await summaryOf(call))),
  ['PATCH', '/topics/:topic', addPartitions],
  ['DELETE', '/topics/:topic', remove],
]

async function create(call: ClusterCall): Promise<HttpResponse> {
  const body = (await Fields.ofBody(call, 400)).only(CREATE_FIELDS)
  const name = body.text('topic_name') ?? body.missing('topic_name')
  if (!mayManageTopic(call.user, 'CREATE', name)) authorize(call.user, 'CREATE', 'TOPIC', name)
  if (!/^[\w.-]{1,249}$/.test(name)) {
    body.refuse(
      'topic_name',
      'must be 1 to 249 letters, digits, dots, dashes or underscores',
      42206,
    )
  }
  mustNotBeInternal(name)
  const topic = topicIn(body, name)
  const validateOnly = body.boolean('validate_only') ?? false
  const count = topic.assignments.length || topic.numPartitions
  if (!validateOnly)
    chargePartitions(call, count > 0 ? count : call.gateway.context.config.get('num.partitions'))
  const request = { topics: [topic], timeoutMs: TIMEOUT_MS, validateOnly }
  const created = await change(call, (client) =>
    client.withRetries(async () => {
      const [result] = (await client.send('CreateTopics', request)).topics
      if (result !== undefined) throwIfError(result)
      return result
    }),
  )
  const { numPartitions: partitionCount = 0, replicationFactor = 0 } = created ?? {}
  const data = topicData(call, { name, isInternal: false, partitionCount, replicationFactor })
  return withHeaders(jsonResponse(validateOnly ? 200 : 201, data), { location: data.metadata.self })
}

function topicIn(body: Fields, name: string) {
  const replicas = body.object('replicas_assignments')
  const assignments = (replicas?.names ?? []).map((partition) => {
    if (!/^\d{1,9}$/.test(partition)) replicas?.refuse('', 'must have partitions as its names')
    return { partitionIndex: Number(partition), brokerIds: replicas?.integers(partition) ?? [] }
  })
  if (assignments.flatMap(({ brokerIds }) => [0, ...brokerIds]).length > 4 * MAX_ITEMS) {
    body.refuse('replicas_assignments', 'is too long; give partitions_count instead', 413)
  }
  return {
    name,
    numPartitions: body.integer('partitions_count', DEFAULT) ?? DEFAULT,
    replicationFactor: body.integer('replication_factor', DEFAULT, MAX_SHORT) ?? DEFAULT,
    assignments,
    configs: Array.from(body.objects('configs'), (each) => ({
      name: each.word('name') ?? each.missing('name'),
      value: each.word('value') ?? null,
    })),
  }
}

async function addPartitions(call: ClusterCall): Promise<HttpResponse> {
  const { topic: name = '' } = call.path
  authorize(call.user, 'ALTER', 'TOPIC', name)
  mustNotBeInternal(name)
  const body = (await Fields.ofBody(call, 400)).only(['partitions_count'])
  const partitionCount = body.integer('partitions_count') ?? body.missing('partitions_count')
  const before = await summaryOf(call)
  chargePartitions(call, Math.max(0, partitionCount - before.partitionCount))
  await change(call, (client) => createPartitions(client, [{ name, partitionCount }]))
  return jsonResponse(200, topicData(call, { ...before, partitionCount }))
}

async function remove(call: ClusterCall): Promise<HttpResponse> {
  const { topic: name = '' } = call.path
  authorize(call.user, 'DELETE', 'TOPIC', name)
  mustNotBeInternal(name)
  chargePartitions(call, (await summaryOf(call)).partitionCount)
  await change(call, (client) => deleteTopics(client, [name]))
  return NO_CONTENT
}

function mustNotBeInternal(name: string): void {
  if (isInternalTopic(name)) throw new CodedError(40301, `only brokers manage the topic ${name}`)
}

function chargePartitions(call: ClusterCall, count: number): void {
  charge(call, 'changing partitions', (quota) => quota.mayCreate(count))
}

async function summaryOf(call: ClusterCall): Promise<Topic> {
  const { name, isInternal, partitions } = await topicOf(call)
  const replicationFactor = partitions[0]?.replicas.length ?? 0
  return { name, isInternal, partitionCount: partitions.length, replicationFactor }
}

function topicData(
  call: ClusterCall,
  { name, isInternal, partitionCount, replicationFactor }: Topic,
) {
  return resource(call, 'KafkaTopic', ['topics', name], {
    topic_name: name,
    is_internal: isInternal,
    replication_factor: replicationFactor,
    partitions_count: partitionCount,
    partitions: link(call, 'topics', name, 'partitions'),
    configs: link(call, 'topics', name, 'configs'),
    partition_reassignments: link(call, 'topics', name, 'partitions', '-', 'reassignment'),
    authorized_operations: operationsOn(call, name),
  })
}

/**
 * Returns the authorized operations if asked for. The two routes spell the parameter differently.
 */
function operationsOn({ request: { query }, user }: ClusterCall, topic: string): string[] {
  const asked =
    query.get('include_authorized_operations') ?? query.get('includeAuthorizedOperations')
  if (asked !== 'true') return []
  const isAllowed = (operation: Operation) =>
    OPERATIONS_ON[ResourceType.TOPIC].includes(operation) &&
    user.may(operation, ResourceType.TOPIC, topic)
  return Object.entries(Operation).flatMap(([name, operation]) =>
    isAllowed(operation) ? name : [],
  )
}
