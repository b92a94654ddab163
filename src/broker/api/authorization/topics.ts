import {
  type CreateTopicsResponseDraft,
  type DescribeTopicPartitionsResponseDraft,
  ErrorCode,
  type MetadataRequest,
  type MetadataRequestTopic,
  ZERO_UUID,
} from '#protocol'
import { CLUSTER_NAME, Operation, ResourceType } from '../../../security/acls/acl.ts'
import type { Access } from '../../../security/acls/authorizer.ts'
import { mayManageTopic } from '../../../security/acls/topic-rights.ts'
import {
  CLUSTER_OPERATIONS,
  OPERATIONS_NOT_REQUESTED,
  TOPIC_OPERATIONS,
} from '../authorized-operations.ts'
import { type TopicDraft, withOperations } from '../metadata-topics.ts'
import type { RequestContext } from '../request-context.ts'
import {
  type Authorizations,
  allowedOperations,
  mapResponse,
  splitByAccess,
  TOPIC,
  topicName,
  topicRefused,
} from './authorization.ts'

const { errorCode: TOPIC_REFUSED } = topicRefused
const FIRST_CREATE_WITH_CONFIGS = 5
const FIRST_DELETE_BY_ID = 6

export const topicAuthorizations = {
  /**
   * Requires Describe on each topic; if all topics are requested, returns those that the caller may
   * describe. Creating a topic on demand also requires Create on the topic or on the cluster. The
   * response does not reveal whether a topic exists that the caller may not describe.
   */
  Metadata(access, context, request, handle) {
    const { topics } = request
    const isAll = topics === null || (context.apiVersion === 0 && topics.length === 0)
    const requested = splitByAccess(topics ?? [], (topic) =>
      mayAskFor(access, context, request, topic),
    )
    const onlyAllowed = isAll ? request : { ...request, topics: requested.allowed }
    return mapResponse(handle(context, onlyAllowed), (response) => {
      // In v0 an empty list requests all topics, so the handler's answer is dropped if every
      // requested topic was refused.
      const visible = isAll
        ? response.topics.filter(({ name }) => access.may(Operation.DESCRIBE, TOPIC, name ?? ''))
        : requested.allowed.length === 0
          ? []
          : response.topics
      const asksForOperations =
        request.includeTopicAuthorizedOperations || request.includeClusterAuthorizedOperations
      // The handler's own response has its encoding already.
      if (isAll && !asksForOperations && visible.length === response.topics.length) return response
      return {
        ...response,
        topics: [
          ...visible.map((topic) => withOwnOperations(access, topic)),
          ...refusedTopics(requested.refused),
        ],
        clusterAuthorizedOperations: clusterOperations(
          access,
          response.clusterAuthorizedOperations,
        ),
      }
    })
  },

  /** Requires Describe on each topic. A page contains only topics that the caller may describe. */
  DescribeTopicPartitions(access, context, request, handle) {
    const mayDescribe = (name: string) => access.may(Operation.DESCRIBE, TOPIC, name)
    const withAllowedOperations = (response: DescribeTopicPartitionsResponseDraft) =>
      response.topics.map((topic) => {
        if (topic.errorCode !== ErrorCode.NONE || typeof topic.name !== 'string') return topic
        const operations = allowedOperations(access, TOPIC, topic.name, TOPIC_OPERATIONS)
        return { ...topic, topicAuthorizedOperations: operations }
      })
    if (request.topics.length === 0) {
      const names = [...context.broker.metadata.current.topicsByName.keys()].filter(mayDescribe)
      if (names.length === 0) return { throttleTimeMs: 0, topics: [], nextCursor: null }
      // The cursor may name a deleted topic, which the handler accepts only if all topics are
      // requested.
      const start = request.cursor?.topicName ?? ''
      const from = names.filter((name) => name >= start)
      if (from.length === 0) return { throttleTimeMs: 0, topics: [], nextCursor: null }
      const cursor = from.includes(start) ? request.cursor : null
      const topics = from.map((name) => ({ name }))
      return mapResponse(handle(context, { ...request, topics, cursor }), (response) => ({
        ...response,
        topics: withAllowedOperations(response),
      }))
    }
    const { allowed, refused } = splitByAccess(request.topics, ({ name }) => mayDescribe(name))
    const refusals = [...new Set(refused.map(({ name }) => name))].map((name) => ({
      errorCode: TOPIC_REFUSED,
      name,
      topicId: ZERO_UUID,
      partitions: [],
    }))
    // An empty list would request all topics.
    if (allowed.length === 0) return { throttleTimeMs: 0, topics: refusals, nextCursor: null }
    return mapResponse(handle(context, { ...request, topics: allowed }), (response) => ({
      ...response,
      topics: [...withAllowedOperations(response), ...refusals],
    }))
  },

  /**
   * Requires Create on the topic or on the cluster. The configs of a new topic are only returned
   * with DescribeConfigs on it.
   */
  CreateTopics(access, context, request, handle) {
    const { allowed, refused } = splitByAccess(request.topics, ({ name }) =>
      mayManageTopic(access, 'CREATE', name),
    )
    const hideConfigs = (topic: CreateTopicsResponseDraft['topics'][number]) => {
      const isHidden =
        context.apiVersion >= FIRST_CREATE_WITH_CONFIGS &&
        topic.errorCode === ErrorCode.NONE &&
        !access.may(Operation.DESCRIBE_CONFIGS, TOPIC, topic.name)
      if (!isHidden) return topic
      const { name, topicId, errorCode, errorMessage } = topic
      const shown = { name, topicId, errorCode, errorMessage }
      return { ...shown, configs: [], topicConfigErrorCode: TOPIC_REFUSED }
    }
    return mapResponse(handle(context, { ...request, topics: allowed }), (response) => ({
      ...response,
      topics: [
        ...response.topics.map(hideConfigs),
        ...[...new Set(refused.map(({ name }) => name))].map((name) => ({ name, ...topicRefused })),
      ],
    }))
  },

  /**
   * Requires Delete on the topic or on the cluster. With Describe, the caller learns that a topic
   * does not exist; otherwise the response reveals nothing about the name.
   */
  DeleteTopics(access, context, request, handle) {
    const mayDescribe = (name: string) =>
      access.may(Operation.DESCRIBE, TOPIC, name) || mayManageTopic(access, 'DELETE', name)
    const { topicsByName } = context.broker.metadata.current
    const mayDelete = (name: string) =>
      mayManageTopic(access, 'DELETE', name) || (!topicsByName.has(name) && mayDescribe(name))
    if (context.apiVersion < FIRST_DELETE_BY_ID) {
      const names = splitByAccess(request.topicNames, mayDelete)
      const reply = handle(context, { ...request, topicNames: names.allowed })
      return mapResponse(reply, (response) => ({
        ...response,
        responses: [
          ...response.responses,
          ...names.refused.map((name) => ({ name, topicId: ZERO_UUID, ...topicRefused })),
        ],
      }))
    }
    const nameOf = ({
      name,
      topicId,
    }: {
      readonly name: string | null
      readonly topicId: string
    }) => name ?? topicName(context, topicId)
    const topics = splitByAccess(request.topics, (topic) => {
      const named = [topic.name, topicName(context, topic.topicId)]
      return named.every((name) => name === null || name === undefined || mayDelete(name))
    })
    const reply = handle(context, { ...request, topics: topics.allowed })
    return mapResponse(reply, (response) => ({
      ...response,
      responses: [
        ...response.responses,
        ...topics.refused.map((topic) => {
          const name = nameOf(topic)
          const shown = name !== undefined && mayDescribe(name) ? name : topic.name
          return { name: shown, topicId: topic.topicId, ...topicRefused }
        }),
      ],
    }))
  },

  CreatePartitions(access, context, request, handle) {
    const { allowed, refused } = splitByAccess(request.topics, ({ name }) =>
      access.may(Operation.ALTER, TOPIC, name),
    )
    const reply = handle(context, { ...request, topics: allowed })
    return mapResponse(reply, (response) => ({
      ...response,
      results: [
        ...response.results,
        ...[...new Set(refused.map(({ name }) => name))].map((name) => ({ name, ...topicRefused })),
      ],
    }))
  },

  DescribeCluster: (access, context, request, handle) =>
    mapResponse(handle(context, request), (response) => ({
      ...response,
      clusterAuthorizedOperations: clusterOperations(access, response.clusterAuthorizedOperations),
    })),
} satisfies Partial<Authorizations>

function mayAskFor(
  access: Access,
  context: RequestContext,
  request: MetadataRequest,
  { name, topicId }: MetadataRequestTopic,
): boolean {
  // As in the handler, the id takes precedence over a name next to it.
  const topic = topicId === ZERO_UUID ? (name ?? undefined) : topicName(context, topicId)
  if (topic === undefined) return true
  if (!access.may(Operation.DESCRIBE, TOPIC, topic)) return false
  const { config, metadata } = context.broker
  const wouldCreate =
    request.allowAutoTopicCreation &&
    config.get('auto.create.topics.enable') &&
    !metadata.current.topicsByName.has(topic)
  return !wouldCreate || mayManageTopic(access, 'CREATE', topic)
}

function withOwnOperations(access: Access, topic: TopicDraft): TopicDraft {
  const all = topic.topicAuthorizedOperations ?? OPERATIONS_NOT_REQUESTED
  if (all === OPERATIONS_NOT_REQUESTED || typeof topic.name !== 'string') return topic
  const operations = allowedOperations(access, TOPIC, topic.name, TOPIC_OPERATIONS)
  return withOperations(topic, operations)
}

/** Returns errors for the refused topics, without revealing the name of one requested by id. */
function refusedTopics(topics: readonly MetadataRequestTopic[]): TopicDraft[] {
  const byKey = new Map(
    topics.map((topic) => [topic.topicId === ZERO_UUID ? topic.name : topic.topicId, topic]),
  )
  return [...byKey.values()].map(({ name, topicId }) => ({
    errorCode: TOPIC_REFUSED,
    name: topicId === ZERO_UUID ? name : null,
    topicId,
    partitions: [],
  }))
}

/** Returns the allowed operations on the cluster; none without Describe on it. */
function clusterOperations(access: Access, requested = OPERATIONS_NOT_REQUESTED): number {
  if (requested === OPERATIONS_NOT_REQUESTED) return requested
  if (!access.mayOnCluster(Operation.DESCRIBE)) return 0
  return allowedOperations(access, ResourceType.CLUSTER, CLUSTER_NAME, CLUSTER_OPERATIONS)
}
