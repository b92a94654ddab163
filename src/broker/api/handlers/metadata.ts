import {
  ErrorCode,
  keepEncodings,
  type MetadataRequest,
  type MetadataRequestTopic,
  type MetadataResponseDraft,
  ZERO_UUID,
} from '#protocol'
import { within } from '../../../env/pause.ts'
import { MAX_CHANGES_PER_REQUEST } from '../../controller/limits.ts'
import type { ClusterImage } from '../../metadata/image.ts'
import {
  CLUSTER_OPERATIONS,
  OPERATIONS_NOT_REQUESTED,
  TOPIC_OPERATIONS,
} from '../authorized-operations.ts'
import { controllerForClients, reachableBrokers } from '../broker-endpoints.ts'
import { departsFor } from '../departs-for.ts'
import { areTooMany, inChunks } from '../in-chunks.ts'
import { isKafkajs } from '../kafkajs/is-kafkajs.ts'
import { type TopicDraft, topicDescriber, viewOf } from '../metadata-topics.ts'
import { isPlatformatic } from '../platformatic.ts'
import { presumesLeaders, withPresumedLeaders } from '../presumed-leaders.ts'
import type { Handler, RequestContext } from '../request-context.ts'
import { unknownTopicError } from '../topic-description.ts'

/** Maximum wait for topics created on demand. After that, retrying is better for the client. */
const CREATION_WAIT_MS = 1_000

/**
 * Cached answers about all topics, by image and by everything else they depend on. Clients ask
 * repeatedly, and with thousands of topics building a response takes milliseconds.
 */
const responsesOfImages = new WeakMap<ClusterImage, Map<string, MetadataResponseDraft>>()
/** The most responses that are cached per image. Clients vary little in listeners and flags. */
const MAX_RESPONSES_OF_IMAGE = 16

// Metadata v0–13
// Returns brokers, controller and topics. An unknown topic is created if the request and the broker
// allow it; the response waits briefly for that, so that most clients need no second request. For a
// topic that was just deleted, the first response still reports it as unknown, as in Apache Kafka:
// the tests of kafka-go rely on it.
// v0: an empty list means all topics. v1: null means all topics. v4: allowAutoTopicCreation.
// v5: offline replicas. v6: LISTENER_NOT_FOUND if the leader has no listener of the client's name
// (KIP-302), LEADER_NOT_AVAILABLE before. v8: authorized operations (KIP-430), for the cluster up
// to v10. v9: flexible. v10: topic ids in responses, v12: in requests (KIP-516).
// librdkafka 2.1 to 2.15 writes the null array of v9+ as four zero bytes (its issue 5049), which
// decodes as null, three false flags and extra bytes. A request for all topics must therefore not
// depend on its flags: it creates no topics, and with false flags it gets no authorized operations.
export const metadata: Handler<'Metadata'> = (context, request) => {
  context.caller.metadataVersion = context.apiVersion
  return respond(presumesLeaders(context) ? withPresumedLeaders(context) : context, request)
}

const respond: Handler<'Metadata'> = (context, request) => {
  const { topics } = request
  if (topics === null || (context.apiVersion === 0 && topics.length === 0)) {
    return allTopics(context, request)
  }
  if (topics.some((topic) => isMalformed(topic, context.apiVersion))) {
    return reply(context, request, topics.map(malformed))
  }
  const missing = namesToCreate(context, request, topics)
  if (missing.length === 0) return reply(context, request, describe(context, request, topics))
  return createThenRespond(context, request, missing)
}

async function createThenRespond(
  context: RequestContext,
  request: MetadataRequest,
  names: readonly string[],
): Promise<MetadataResponseDraft> {
  const { controller, clock, config, logger } = context.broker
  const deleted = new Set(names.filter((name) => controller.topics.deletedNames.take(name)))
  const changes = names.map((name) => ({ key: name, size: config.get('num.partitions') }))
  const create = async (chunk: readonly { readonly key: string }[]) => {
    const mayCreate = (partitions: number) => context.usage?.mayCreate(partitions) ?? true
    await controller.topics.createTopicsOnDemand(
      chunk.map(({ key }) => key),
      { mayCreate },
    )
    return []
  }
  const means = { clock, controller, whole: areTooMany(changes) }
  const creation = inChunks(means, changes, create, () => undefined)
  const settled = creation.catch((error: unknown) => {
    logger.error({ err: error, names: names.slice(0, 10) }, 'creating topics on demand failed')
  })
  if (departsFor(context, 'metadata waits')) {
    await within(clock, CREATION_WAIT_MS, settled, () => undefined)
  }
  const topics = describe(context, request, request.topics ?? []).map((topic) => {
    const { name = null } = topic
    if (name === null) return topic
    if (topic.errorCode === UNKNOWN && controller.topics.clashesInCase(name)) {
      return { ...topic, errorCode: ErrorCode.INVALID_TOPIC_EXCEPTION }
    }
    return deleted.has(name) ? unknownTopic(name, ZERO_UUID) : topic
  })
  return reply(context, request, topics)
}

/** Returns the topics to create on demand, which requests before v4 always allow. */
function namesToCreate(
  context: RequestContext,
  request: MetadataRequest,
  topics: readonly MetadataRequestTopic[],
): readonly string[] {
  const { config, metadata: view } = context.broker
  if (!request.allowAutoTopicCreation || !config.get('auto.create.topics.enable')) return []
  const { topicsByName } = view.current
  const missing = topics.flatMap(({ name, topicId }) =>
    name === null ||
    topicId !== ZERO_UUID ||
    topicsByName.has(name) ||
    unknownTopicError(name) !== UNKNOWN
      ? []
      : [name],
  )
  const names = new Set(missing)
  // Too many names create nothing: the controller would take 0.1 s only to refuse them all.
  return names.size > MAX_CHANGES_PER_REQUEST ? [] : [...names]
}

const UNKNOWN = ErrorCode.UNKNOWN_TOPIC_OR_PARTITION

/** Reports whether a topic is requested by id before v12, although v10 has the field. */
function isMalformed({ name, topicId }: MetadataRequestTopic, apiVersion: number): boolean {
  return apiVersion < 12 && (name === null || topicId !== ZERO_UUID)
}

function malformed({ name, topicId }: MetadataRequestTopic): TopicDraft {
  return { errorCode: ErrorCode.INVALID_REQUEST, name: name ?? '', topicId, partitions: [] }
}

function allTopics(context: RequestContext, request: MetadataRequest): MetadataResponseDraft {
  const image = context.broker.metadata.current
  const { advertised } = context.caller
  const operations = topicOperations(context, request)
  // All versions share the same object; the writer skips fields that a version does not have.
  const key = `${viewOf(context)}/${advertised.host}:${advertised.port}/${operations}/${clusterOperations(context, request)}/${listedIfFenced(context)}/${unlisted(context)}`
  const responses = responsesOfImages.getOrInsertComputed(image, () => new Map())
  if (responses.size > MAX_RESPONSES_OF_IMAGE) responses.clear()
  return responses.getOrInsertComputed(key, () => {
    const topics = [...image.topicsByName.values()].map(topicDescriber(context, operations))
    return keepEncodings(reply(context, request, topics))
  })
}

function describe(
  context: RequestContext,
  request: MetadataRequest,
  topics: readonly MetadataRequestTopic[],
): TopicDraft[] {
  const image = context.broker.metadata.current
  const draftOf = topicDescriber(context, topicOperations(context, request))
  const drafts = new Map<string, TopicDraft>()
  for (const topic of topics) {
    const { topicId } = topic
    // The Java client sends an empty name next to the id.
    const name = topicId === ZERO_UUID ? topic.name : null
    const key = name ?? topicId
    if (drafts.has(key)) continue
    const found = name === null ? image.topicsById.get(topicId) : image.topicsByName.get(name)
    drafts.set(key, found === undefined ? unknownTopic(name, topicId) : draftOf(found))
  }
  return [...drafts.values()]
}

function unknownTopic(name: string | null, topicId: string): TopicDraft {
  if (name !== null) return { errorCode: unknownTopicError(name), name, partitions: [] }
  return { errorCode: ErrorCode.UNKNOWN_TOPIC_ID, name: null, topicId, partitions: [] }
}

function topicOperations(context: RequestContext, request: MetadataRequest): number {
  const requested = context.apiVersion >= 8 && request.includeTopicAuthorizedOperations
  return requested ? TOPIC_OPERATIONS : OPERATIONS_NOT_REQUESTED
}

function clusterOperations({ apiVersion }: RequestContext, request: MetadataRequest): number {
  const exists = apiVersion >= 8 && apiVersion <= 10
  return exists && request.includeClusterAuthorizedOperations
    ? CLUSTER_OPERATIONS
    : OPERATIONS_NOT_REQUESTED
}

/** This broker is among them: librdkafka drops unlisted brokers, and may keep none. */
function listedIfFenced({ broker, caller, apiVersion }: RequestContext): number[] {
  const others = isPlatformatic(caller, apiVersion) ? broker.justFenced?.brokerIds : undefined
  return [broker.brokerId, ...(others ?? [])]
}

/** The two clients for Node would drop an unlisted coordinator before it tells them to move. */
function unlisted(context: RequestContext): number[] {
  const { broker, caller, apiVersion } = context
  if (isKafkajs(context) || isPlatformatic(caller, apiVersion)) return []
  return broker.lingering?.brokerIds ?? []
}

function reply(
  context: RequestContext,
  request: MetadataRequest,
  topics: readonly TopicDraft[],
): MetadataResponseDraft {
  const image = context.broker.metadata.current
  const [listed, left] = [listedIfFenced(context), unlisted(context)]
  const reachable = reachableBrokers(context, (id) => listed.includes(id))
  const staying = reachable.filter(({ brokerId }) => !left.includes(brokerId))
  const controllerId = controllerForClients(image)
  return {
    brokers: (staying.length > 0 ? staying : reachable).map(({ brokerId, host, port, rack }) => ({
      nodeId: brokerId,
      host,
      port,
      rack,
    })),
    clusterId: image.clusterId,
    controllerId: (left.includes(controllerId) ? staying[0]?.brokerId : undefined) ?? controllerId,
    topics,
    clusterAuthorizedOperations: clusterOperations(context, request),
  }
}
