import type { ErrorCode, ProduceRequest, Requests, ResponseDrafts } from '#protocol'
import { HEADER_BYTES, isTransactional } from '../../../records/batch.ts'
import { Operation } from '../../../security/acls/acl.ts'
import type { Access } from '../../../security/acls/authorizer.ts'
import { ACKS_NONE } from '../../replica/partition.ts'
import { notDeleted } from '../handlers/delete-records.ts'
import { withoutOffset } from '../handlers/list-offsets.ts'
import { withoutEndOffset } from '../handlers/offset-for-leader-epoch.ts'
import { CLOSE_CONNECTION } from '../request-context.ts'
import { whenAnswered } from '../responses.ts'
import {
  allowedTopics,
  answered,
  clusterRefused,
  divided,
  type Gate,
  type GateFor,
  TOPIC,
  TRANSACTIONAL_ID,
  topicRefused,
  transactionRefused,
} from './authorization.ts'

const FIRST_PRODUCE_BY_ID = 13
/** Older versions carry messages, which have no transactions. */
const FIRST_PRODUCE_OF_BATCHES = 3

/** Requires Write on each topic, and for transactional batches also on the transactional id. */
export const produceGate: Gate<'Produce'> = (access, call, request, handle) => {
  const { transactionalId, acks } = request
  const isTransactionAllowed =
    call.apiVersion < FIRST_PRODUCE_OF_BATCHES ||
    !hasTransactionalBatch(request) ||
    (transactionalId !== null && access.may(Operation.WRITE, TRANSACTIONAL_ID, transactionalId))
  if (!isTransactionAllowed) {
    if (acks === ACKS_NONE) return CLOSE_CONNECTION
    return { responses: refusals(request.topicData, transactionRefused), throttleTimeMs: 0 }
  }
  const mayWrite = allowedTopics(access, call, Operation.WRITE, FIRST_PRODUCE_BY_ID)
  const { allowed, refused } = divided(request.topicData, mayWrite)
  if (refused.length === 0) return handle(call, request)
  const answer = handle(call, { ...request, topicData: allowed })
  // With acks=0 there is no answer, so an error closes the connection. Batches for allowed topics have been appended.
  if (acks === ACKS_NONE) return whenAnswered(answer, () => CLOSE_CONNECTION)
  return answered(answer, (response) => ({
    ...response,
    responses: [...response.responses, ...refusals(refused, topicRefused)],
  }))
}

function hasTransactionalBatch({ topicData }: ProduceRequest): boolean {
  return topicData.some(({ partitionData }) =>
    partitionData.some(
      ({ records }) =>
        records !== null && records.length >= HEADER_BYTES && isTransactional(records, 0),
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

type TopicsApi = 'ListOffsets' | 'OffsetForLeaderEpoch' | 'DeleteRecords' | 'DescribeProducers'

/** Returns a gate that requires a permission on each topic. `refuse` returns the answer for a topic without it. */
function topicsGate<
  Name extends TopicsApi,
  Asked = Requests[Name]['topics'][number],
  Result = ResponseDrafts[Name]['topics'][number],
>(
  isAllowed: (access: Access, topic: Asked) => boolean,
  refuse: (topic: Asked) => Result,
): GateFor<{ readonly topics: readonly Asked[] }, { readonly topics: readonly Result[] }> {
  return (access, call, request, handle) => {
    const { allowed, refused } = divided(request.topics, (topic) => isAllowed(access, topic))
    if (refused.length === 0) return handle(call, request)
    return answered(handle(call, { ...request, topics: allowed }), (response) => ({
      ...response,
      topics: [...response.topics, ...refused.map(refuse)],
    }))
  }
}

export const listOffsetsGate = topicsGate<'ListOffsets'>(
  (access, { name }) => access.may(Operation.DESCRIBE, TOPIC, name),
  ({ name, partitions }) => ({
    name,
    partitions: partitions.map((partition) => withoutOffset(partition, topicRefused.errorCode)),
  }),
)

/** Requires Describe on each topic, or ClusterAction, which other brokers have. */
export const offsetForLeaderEpochGate = topicsGate<'OffsetForLeaderEpoch'>(
  (access, { topic }) =>
    access.mayOnCluster(Operation.CLUSTER_ACTION) || access.may(Operation.DESCRIBE, TOPIC, topic),
  ({ topic, partitions }) => ({
    topic,
    partitions: partitions.map((partition) => withoutEndOffset(partition, topicRefused.errorCode)),
  }),
)

export const deleteRecordsGate = topicsGate<'DeleteRecords'>(
  (access, { name }) => access.may(Operation.DELETE, TOPIC, name),
  ({ name, partitions }) => ({
    name,
    partitions: partitions.map((partition) => notDeleted(partition, topicRefused.errorCode)),
  }),
)

export const describeProducersGate = topicsGate<'DescribeProducers'>(
  (access, { name }) => access.may(Operation.READ, TOPIC, name),
  ({ name, partitionIndexes }) => ({
    name,
    partitions: partitionIndexes.map((partitionIndex) => ({
      partitionIndex,
      ...topicRefused,
      activeProducers: [],
    })),
  }),
)

/** Requires Write on the transactional id. Without one, Write on any topic is enough (KIP-679). */
export const initProducerIdGate: Gate<'InitProducerId'> = (access, call, request, handle) => {
  const { transactionalId } = request
  const nothing = { throttleTimeMs: 0, producerId: -1, producerEpoch: -1 }
  if (transactionalId !== null) {
    return access.may(Operation.WRITE, TRANSACTIONAL_ID, transactionalId)
      ? handle(call, request)
      : { ...nothing, errorCode: transactionRefused.errorCode }
  }
  return access.mayOnCluster(Operation.IDEMPOTENT_WRITE) || access.mayOnAnyTopic(Operation.WRITE)
    ? handle(call, request)
    : { ...nothing, errorCode: clusterRefused.errorCode }
}
