import { type AddPartitionsToTxnRequest, ErrorCode, type Requests } from '#protocol'
import { Operation } from '../../../security/acls/acl.ts'
import type { Access } from '../../../security/acls/authorizer.ts'
import { undescribed } from '../handlers/describe-transactions.ts'
import {
  allowedTopics,
  answered,
  divided,
  type Gate,
  GROUP,
  groupRefused,
  TOPIC,
  TRANSACTIONAL_ID,
  topicRefused,
  transactionRefused,
} from './authorization.ts'

const FIRST_BATCHED_VERSION = 4
const FIRST_COMMIT_BY_ID = 6

type Topics = AddPartitionsToTxnRequest['v3AndBelowTopics']

/**
 * Requires Write on the transactional id and on each topic. For v4+ Kafka requires ClusterAction; here clients
 * (@platformatic/kafka) may use it too, with the same permissions as for older versions.
 */
export const addPartitionsToTxnGate: Gate<'AddPartitionsToTxn'> = (
  access,
  call,
  request,
  handle,
) => {
  if (call.apiVersion < FIRST_BATCHED_VERSION) {
    const { v3AndBelowTransactionalId: id, v3AndBelowTopics: topics } = request
    const codeOf = refusalOf(access, id, topics)
    if (codeOf === undefined) return handle(call, request)
    return { throttleTimeMs: 0, resultsByTopicV3AndBelow: results(topics, codeOf) }
  }
  if (access.mayOnCluster(Operation.CLUSTER_ACTION)) return handle(call, request)
  const { allowed, refused } = divided(
    request.transactions,
    ({ transactionalId, topics }) => refusalOf(access, transactionalId, topics) === undefined,
  )
  const answer = handle(call, { ...request, transactions: allowed })
  return answered(answer, (response) => ({
    ...response,
    resultsByTransaction: [
      ...(response.resultsByTransaction ?? []),
      ...refused.map(({ transactionalId, topics }) => ({
        transactionalId,
        topicResults: results(topics, refusalOf(access, transactionalId, topics) ?? (() => 0)),
      })),
    ],
  }))
}

/**
 * Returns the error code by topic, or undefined if the whole transaction is allowed. If one topic is refused, the
 * others are not attempted.
 */
function refusalOf(
  access: Access,
  transactionalId: string,
  topics: Topics,
): ((topic: string) => ErrorCode) | undefined {
  if (!access.may(Operation.WRITE, TRANSACTIONAL_ID, transactionalId)) {
    return () => transactionRefused.errorCode
  }
  const isAllowed = (name: string) => access.may(Operation.WRITE, TOPIC, name)
  if (topics.every(({ name }) => isAllowed(name))) return undefined
  return (name) => (isAllowed(name) ? ErrorCode.OPERATION_NOT_ATTEMPTED : topicRefused.errorCode)
}

function results(topics: Topics, codeOf: (topic: string) => ErrorCode) {
  return topics.map(({ name, partitions }) => ({
    name,
    resultsByPartition: partitions.map((partitionIndex) => ({
      partitionIndex,
      partitionErrorCode: codeOf(name),
    })),
  }))
}

export const addOffsetsToTxnGate: Gate<'AddOffsetsToTxn'> = (access, call, request, handle) => {
  const { transactionalId, groupId } = request
  if (!access.may(Operation.WRITE, TRANSACTIONAL_ID, transactionalId)) {
    return { throttleTimeMs: 0, errorCode: transactionRefused.errorCode }
  }
  if (!access.may(Operation.READ, GROUP, groupId)) {
    return { throttleTimeMs: 0, errorCode: groupRefused.errorCode }
  }
  return handle(call, request)
}

export const endTxnGate: Gate<'EndTxn'> = (access, call, request, handle) =>
  access.may(Operation.WRITE, TRANSACTIONAL_ID, request.transactionalId)
    ? handle(call, request)
    : { throttleTimeMs: 0, errorCode: transactionRefused.errorCode }

export const txnOffsetCommitGate: Gate<'TxnOffsetCommit'> = (access, call, request, handle) => {
  if (!access.may(Operation.WRITE, TRANSACTIONAL_ID, request.transactionalId)) {
    return { throttleTimeMs: 0, topics: refusedOffsets(request, transactionRefused.errorCode) }
  }
  if (!access.may(Operation.READ, GROUP, request.groupId)) {
    return { throttleTimeMs: 0, topics: refusedOffsets(request, groupRefused.errorCode) }
  }
  const mayRead = allowedTopics(access, call, Operation.READ, FIRST_COMMIT_BY_ID)
  const { allowed, refused } = divided(request.topics, mayRead)
  if (refused.length === 0) return handle(call, request)
  const answer = handle(call, { ...request, topics: allowed })
  return answered(answer, (response) => ({
    ...response,
    topics: [...response.topics, ...refusedOffsets({ topics: refused }, topicRefused.errorCode)],
  }))
}

function refusedOffsets(
  { topics }: Pick<Requests['TxnOffsetCommit'], 'topics'>,
  errorCode: ErrorCode,
) {
  return topics.map(({ name, topicId, partitions }) => ({
    name,
    topicId,
    partitions: partitions.map(({ partitionIndex }) => ({ partitionIndex, errorCode })),
  }))
}

/** Requires Alter or ClusterAction on the cluster. */
export const writeTxnMarkersGate: Gate<'WriteTxnMarkers'> = (access, call, request, handle) => {
  const isAllowed =
    access.mayOnCluster(Operation.ALTER) || access.mayOnCluster(Operation.CLUSTER_ACTION)
  if (isAllowed) return handle(call, request)
  return {
    markers: request.markers.map(({ producerId, topics }) => ({
      producerId,
      topics: topics.map(({ name, partitionIndexes }) => ({
        name,
        partitions: partitionIndexes.map((partitionIndex) => ({
          partitionIndex,
          errorCode: ErrorCode.CLUSTER_AUTHORIZATION_FAILED,
        })),
      })),
    })),
  }
}

/** Requires Describe on the transactional id. Topics that the caller may not describe are left out. */
export const describeTransactionsGate: Gate<'DescribeTransactions'> = (
  access,
  call,
  request,
  handle,
) => {
  const { allowed, refused } = divided(request.transactionalIds, (id) =>
    access.may(Operation.DESCRIBE, TRANSACTIONAL_ID, id),
  )
  const answer = handle(call, { ...request, transactionalIds: allowed })
  return answered(answer, (response) => ({
    ...response,
    transactionStates: [
      ...response.transactionStates.map((state) => ({
        ...state,
        topics: state.topics.filter(({ topic }) => access.may(Operation.DESCRIBE, TOPIC, topic)),
      })),
      ...refused.map((id) => undescribed(id, transactionRefused.errorCode)),
    ],
  }))
}

export const listTransactionsGate: Gate<'ListTransactions'> = (access, call, request, handle) =>
  answered(handle(call, request), (response) => ({
    ...response,
    transactionStates: response.transactionStates.filter(({ transactionalId }) =>
      access.may(Operation.DESCRIBE, TRANSACTIONAL_ID, transactionalId),
    ),
  }))
