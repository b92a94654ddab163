import { type AddPartitionsToTxnRequest, ErrorCode, type Requests } from '#protocol'
import { Operation } from '../../../security/acls/acl.ts'
import type { Access } from '../../../security/acls/authorizer.ts'
import { departsFor } from '../departs-for.ts'
import { transactionErrorResponse } from '../handlers/describe-transactions.ts'
import {
  type Authorizations,
  allowedTopics,
  GROUP,
  groupRefused,
  mapResponse,
  splitByAccess,
  TOPIC,
  TRANSACTIONAL_ID,
  topicRefused,
  transactionRefused,
} from './authorization.ts'

const FIRST_BATCHED_VERSION = 4
const FIRST_COMMIT_BY_ID = 6

type Topics = AddPartitionsToTxnRequest['v3AndBelowTopics']

export const transactionAuthorizations = {
  /**
   * Requires Write on the transactional id and on each topic. For v4+ Kafka requires ClusterAction;
   * here clients (@platformatic/kafka) may use it too, with the same permissions as for older
   * versions.
   */
  AddPartitionsToTxn(access, context, request, handle) {
    if (context.apiVersion < FIRST_BATCHED_VERSION) {
      const { v3AndBelowTransactionalId: id, v3AndBelowTopics: topics } = request
      const codeOf = refusalOf(access, id, topics)
      if (codeOf === undefined) return handle(context, request)
      return { throttleTimeMs: 0, resultsByTopicV3AndBelow: results(topics, codeOf) }
    }
    if (access.mayOnCluster(Operation.CLUSTER_ACTION)) return handle(context, request)
    if (!departsFor(context, 'batched AddPartitionsToTxn')) {
      return { throttleTimeMs: 0, errorCode: ErrorCode.CLUSTER_AUTHORIZATION_FAILED }
    }
    const { allowed, refused } = splitByAccess(
      request.transactions,
      ({ transactionalId, topics }) => refusalOf(access, transactionalId, topics) === undefined,
    )
    const reply = handle(context, { ...request, transactions: allowed })
    return mapResponse(reply, (response) => ({
      ...response,
      resultsByTransaction: [
        ...(response.resultsByTransaction ?? []),
        ...refused.map(({ transactionalId, topics }) => ({
          transactionalId,
          topicResults: results(topics, refusalOf(access, transactionalId, topics) ?? (() => 0)),
        })),
      ],
    }))
  },

  AddOffsetsToTxn(access, context, request, handle) {
    const { transactionalId, groupId } = request
    if (!access.may(Operation.WRITE, TRANSACTIONAL_ID, transactionalId)) {
      return { throttleTimeMs: 0, errorCode: transactionRefused.errorCode }
    }
    if (!access.may(Operation.READ, GROUP, groupId)) {
      return { throttleTimeMs: 0, errorCode: groupRefused.errorCode }
    }
    return handle(context, request)
  },

  EndTxn: (access, context, request, handle) =>
    access.may(Operation.WRITE, TRANSACTIONAL_ID, request.transactionalId)
      ? handle(context, request)
      : { throttleTimeMs: 0, errorCode: transactionRefused.errorCode },

  TxnOffsetCommit(access, context, request, handle) {
    if (!access.may(Operation.WRITE, TRANSACTIONAL_ID, request.transactionalId)) {
      return { throttleTimeMs: 0, topics: refusedOffsets(request, transactionRefused.errorCode) }
    }
    if (!access.may(Operation.READ, GROUP, request.groupId)) {
      return { throttleTimeMs: 0, topics: refusedOffsets(request, groupRefused.errorCode) }
    }
    const mayRead = allowedTopics(access, context, Operation.READ, FIRST_COMMIT_BY_ID)
    const { allowed, refused } = splitByAccess(request.topics, mayRead)
    if (refused.length === 0) return handle(context, request)
    const reply = handle(context, { ...request, topics: allowed })
    return mapResponse(reply, (response) => ({
      ...response,
      topics: [...response.topics, ...refusedOffsets({ topics: refused }, topicRefused.errorCode)],
    }))
  },

  /** Requires Alter or ClusterAction on the cluster. */
  WriteTxnMarkers(access, context, request, handle) {
    const isAllowed =
      access.mayOnCluster(Operation.ALTER) || access.mayOnCluster(Operation.CLUSTER_ACTION)
    if (isAllowed) return handle(context, request)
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
  },

  /** Requires Describe on the transactional id, and omits topics that the caller may not see. */
  DescribeTransactions(access, context, request, handle) {
    const { allowed, refused } = splitByAccess(request.transactionalIds, (id) =>
      access.may(Operation.DESCRIBE, TRANSACTIONAL_ID, id),
    )
    const reply = handle(context, { ...request, transactionalIds: allowed })
    return mapResponse(reply, (response) => ({
      ...response,
      transactionStates: [
        ...response.transactionStates.map((state) => ({
          ...state,
          topics: state.topics.filter(({ topic }) => access.may(Operation.DESCRIBE, TOPIC, topic)),
        })),
        ...refused.map((id) => transactionErrorResponse(id, transactionRefused.errorCode)),
      ],
    }))
  },

  ListTransactions: (access, context, request, handle) =>
    mapResponse(handle(context, request), (response) => ({
      ...response,
      transactionStates: response.transactionStates.filter(({ transactionalId }) =>
        access.may(Operation.DESCRIBE, TRANSACTIONAL_ID, transactionalId),
      ),
    })),
} satisfies Partial<Authorizations>

/**
 * Returns the error code by topic, or undefined if the whole transaction is allowed. If one topic
 * is refused, the others are not attempted.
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
