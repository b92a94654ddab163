import { ErrorCode, KafkaError, type TxnOffsetCommitRequest } from '#protocol'
import { OFFSETS_TOPIC } from '../../../config/internal-topics.ts'
import type { OffsetToCommit } from '../../group/offsets/offset-protocol.ts'
import {
  refusalOfWrite,
  whenInTransaction,
} from '../../replica/produce/transaction-verification.ts'
import { clientHostOf } from '../client-host.ts'
import { commitEach } from '../commit-each.ts'
import type { Handler, RequestContext } from '../request-context.ts'

const FIRST_VERSION_WITH_LOADING = 2
const FIRST_VERSION_WITH_ABORTABLE = 4
const FIRST_ADDING_VERSION = 5
const FIRST_VERSION_WITH_TOPIC_IDS = 6

// TxnOffsetCommit v0–6
// Stores offsets of a group that take effect when the transaction commits. The group need not have
// members; a client that names a member must belong to the current generation (KIP-447).
// v2: leader epoch (KIP-320). v3: flexible, member and generation. v4: TRANSACTION_ABORTABLE.
// v5: adds the group's partition of __consumer_offsets to the transaction (KIP-890). v6: topic ids
// instead of names, GROUP_ID_NOT_FOUND (KIP-1319).
export const txnOffsetCommit: Handler<'TxnOffsetCommit'> = async (context, request) => {
  const byId = context.apiVersion >= FIRST_VERSION_WITH_TOPIC_IDS
  const topics = await commitEach(context, request.topics, byId, (offsets) =>
    commit(context, request, offsets),
  )
  return { throttleTimeMs: 0, topics }
}

/** Commits the offsets. Returns one code per offset, or a single code for all of them. */
async function commit(
  context: RequestContext,
  request: TxnOffsetCommitRequest,
  offsets: readonly OffsetToCommit[],
): Promise<readonly ErrorCode[] | ErrorCode> {
  const { groups, replicas } = context.broker
  const { groupId } = request
  const joining = context.apiVersion >= FIRST_ADDING_VERSION ? 'add' : 'verify'
  try {
    const partition = replicas.leaderOf(OFFSETS_TOPIC, groups.partitionOf(groupId))
    const write = () =>
      groups.commitTransactionalOffsets(
        {
          groupId,
          memberId: request.memberId,
          groupInstanceId: request.groupInstanceId,
          clientHost: clientHostOf(context.caller),
          generation: request.generationIdOrMemberEpoch,
          knowsGroupIdNotFound: context.apiVersion >= FIRST_VERSION_WITH_TOPIC_IDS,
          retentionTimeMs: -1,
          offsets,
        },
        request,
      )
    return await whenInTransaction(context.broker, request, joining, [partition], ([code]) => {
      if (code === ErrorCode.NONE) return write()
      const knowsAbortable = context.apiVersion >= FIRST_VERSION_WITH_ABORTABLE
      throw new KafkaError(refusalOfWrite(code!, joining, knowsAbortable))
    })
  } catch (error) {
    if (error instanceof KafkaError) return inVersion(error.code, context.apiVersion)
    throw error
  }
}

/** Converts errors of partition leaders to coordinator errors, which clients of this API expect. */
function inVersion(code: ErrorCode, apiVersion: number): ErrorCode {
  switch (code) {
    case ErrorCode.NOT_LEADER_OR_FOLLOWER:
    case ErrorCode.KAFKA_STORAGE_ERROR:
      return ErrorCode.NOT_COORDINATOR
    case ErrorCode.NOT_ENOUGH_REPLICAS:
    case ErrorCode.UNKNOWN_TOPIC_OR_PARTITION:
      return ErrorCode.COORDINATOR_NOT_AVAILABLE
    case ErrorCode.COORDINATOR_LOAD_IN_PROGRESS:
      return apiVersion < FIRST_VERSION_WITH_LOADING ? ErrorCode.COORDINATOR_NOT_AVAILABLE : code
    default:
      return code
  }
}
