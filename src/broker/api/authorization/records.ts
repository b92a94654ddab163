import type { ErrorCode, ProduceRequest, Requests, ResponseDrafts } from '#protocol'
import { hasHeader, isTransactional } from '../../../records/batch.ts'
import { Operation } from '../../../security/acls/acl.ts'
import type { Access } from '../../../security/acls/authorizer.ts'
import { ACKS_NONE } from '../../replica/partition.ts'
import { notDeleted } from '../handlers/delete-records.ts'
import { withoutOffset } from '../handlers/list-offsets.ts'
import { withoutEndOffset } from '../handlers/offset-for-leader-epoch.ts'
import { CLOSE_CONNECTION } from '../request-context.ts'
import { onResponse } from '../responses.ts'
import {
  type AuthorizationFor,
  type Authorizations,
  allowedTopics,
  clusterRefused,
  mapResponse,
  splitByAccess,
  TOPIC,
  TRANSACTIONAL_ID,
  topicRefused,
  transactionRefused,
} from './authorization.ts'

const FIRST_PRODUCE_BY_ID = 13
/** Produce versions before this one carry legacy messages, which have no transactions. */
const FIRST_PRODUCE_OF_BATCHES = 3

type TopicsApi = 'ListOffsets' | 'OffsetForLeaderEpoch' | 'DeleteRecords' | 'DescribeProducers'

export const recordAuthorizations = {
  /** Requires Write on each topic, and for transactional batches also on the transactional id. */
  Produce(access, context, request, handle) {
    const { transactionalId, acks } = request
    const isTransactionAllowed =
      context.apiVersion < FIRST_PRODUCE_OF_BATCHES ||
      !hasTransactionalBatch(request) ||
      (transactionalId !== null && access.may(Operation.WRITE, TRANSACTIONAL_ID, transactionalId))
    if (!isTransactionAllowed) {
      if (acks === ACKS_NONE) return CLOSE_CONNECTION
      return { responses: refusals(request.topicData, transactionRefused), throttleTimeMs: 0 }
    }
    const mayWrite = allowedTopics(access, context, Operation.WRITE, FIRST_PRODUCE_BY_ID)
    const { allowed, refused } = splitByAccess(request.topicData, mayWrite)
    if (refused.length === 0) return handle(context, request)
    const reply = handle(context, { ...request, topicData: allowed })
    // With acks=0 there is no response, so an error closes the connection. Batches for allowed
    // topics have been appended.
    if (acks === ACKS_NONE) return onResponse(reply, () => CLOSE_CONNECTION)
    return mapResponse(reply, (response) => ({
      ...response,
      responses: [...response.responses, ...refusals(refused, topicRefused)],
    }))
  },

  ListOffsets: topicsAuthorization<'ListOffsets'>(
    (access, { name }) => access.may(Operation.DESCRIBE, TOPIC, name),
    ({ name, partitions }) => ({
      name,
      partitions: partitions.map((partition) => withoutOffset(partition, topicRefused.errorCode)),
    }),
  ),

  /** Requires Describe on each topic, or ClusterAction, which other brokers have. */
  OffsetForLeaderEpoch: topicsAuthorization<'OffsetForLeaderEpoch'>(
    (access, { topic }) =>
      access.mayOnCluster(Operation.CLUSTER_ACTION) || access.may(Operation.DESCRIBE, TOPIC, topic),
    ({ topic, partitions }) => ({
      topic,
      partitions: partitions.map((partition) =>
        withoutEndOffset(partition, topicRefused.errorCode),
      ),
    }),
  ),

  DeleteRecords: topicsAuthorization<'DeleteRecords'>(
    (access, { name }) => access.may(Operation.DELETE, TOPIC, name),
    ({ name, partitions }) => ({
      name,
      partitions: partitions.map((partition) => notDeleted(partition, topicRefused.errorCode)),
    }),
  ),

  DescribeProducers: topicsAuthorization<'DescribeProducers'>(
    (access, { name }) => access.may(Operation.READ, TOPIC, name),
    ({ name, partitionIndexes }) => ({
      name,
      partitions: partitionIndexes.map((partitionIndex) => ({
        partitionIndex,
        ...topicRefused,
        activeProducers: [],
      })),
    }),
  ),

  /** Requires Read on the topic, as a fetch does. */
  OttlaReadKey: (access, context, request, handle) =>
    access.may(Operation.READ, TOPIC, request.topic)
      ? handle(context, request)
      : { throttleTimeMs: 0, records: [], ...topicRefused },

  /** Requires DescribeConfigs on the topic, whose config names the groups. */
  OttlaDescribeBacklogs: (access, context, request, handle) =>
    access.may(Operation.DESCRIBE_CONFIGS, TOPIC, request.topic)
      ? handle(context, request)
      : { errorCode: topicRefused.errorCode, backlogs: [] },

  /** Requires Write on the transactional id. Without one, Write on any topic will do (KIP-679). */
  InitProducerId(access, context, request, handle) {
    const { transactionalId } = request
    const nothing = { throttleTimeMs: 0, producerId: -1, producerEpoch: -1 }
    if (transactionalId !== null) {
      return access.may(Operation.WRITE, TRANSACTIONAL_ID, transactionalId)
        ? handle(context, request)
        : { ...nothing, errorCode: transactionRefused.errorCode }
    }
    return access.mayOnCluster(Operation.IDEMPOTENT_WRITE) || access.mayOnAnyTopic(Operation.WRITE)
      ? handle(context, request)
      : { ...nothing, errorCode: clusterRefused.errorCode }
  },
} satisfies Partial<Authorizations>

function hasTransactionalBatch({ topicData }: ProduceRequest): boolean {
  return topicData.some(({ partitionData }) =>
    partitionData.some(
      ({ records }) => records !== null && hasHeader(records) && isTransactional(records, 0),
    ),
  )
}

function refusals(
  topics: ProduceRequest['topicData'],
  refusal: { readonly errorCode: ErrorCode; readonly errorMessage: string },
) {
  return topics.map(({ name, topicId, partitionData }) => ({
    name,
    topicId,
    partitionResponses: partitionData.map(({ index }) => ({ index, baseOffset: -1, ...refusal })),
  }))
}

/** Returns an authorization that checks each topic, and answers refused ones with `refuse`. */
function topicsAuthorization<
  Name extends TopicsApi,
  Requested = Requests[Name]['topics'][number],
  Result = ResponseDrafts[Name]['topics'][number],
>(
  isAllowed: (access: Access, topic: Requested) => boolean,
  refuse: (topic: Requested) => Result,
): AuthorizationFor<
  { readonly topics: readonly Requested[] },
  { readonly topics: readonly Result[] }
> {
  return (access, context, request, handle) => {
    const { allowed, refused } = splitByAccess(request.topics, (topic) => isAllowed(access, topic))
    if (refused.length === 0) return handle(context, request)
    return mapResponse(handle(context, { ...request, topics: allowed }), (response) => ({
      ...response,
      topics: [...response.topics, ...refused.map(refuse)],
    }))
  }
}
