import { ErrorCode } from '#protocol'
import { OFFSETS_TOPIC } from '../../../config/internal-topics.ts'
import { completionWaitMs } from '../departs-for.ts'
import type { Handler } from '../request-context.ts'
import { transactionErrorCode } from '../responses.ts'

const FIRST_VERSION_WITH_PRODUCER_FENCED = 2

// AddOffsetsToTxn v0–4
// Adds the group's partition of __consumer_offsets to a transaction.
// v2: PRODUCER_FENCED. v3: flexible (KIP-482). v4: TRANSACTION_ABORTABLE (KIP-890).
export const addOffsetsToTxn: Handler<'AddOffsetsToTxn'> = async (context, request) => {
  const { groups, transactions } = context.broker
  const { transactionalId, producerId, producerEpoch, groupId } = request
  try {
    // Creates __consumer_offsets if necessary: the client may not have looked up the group's
    // coordinator yet.
    await groups.coordinatorOf(groupId)
    const partitions = new Map([[OFFSETS_TOPIC, new Set([groups.partitionOf(groupId)])]])
    const asked = {
      transactionalId,
      producerId,
      producerEpoch,
      partitions,
      clientVersion: 0,
    } as const
    await transactions.add(asked, completionWaitMs(context))
    return { throttleTimeMs: 0, errorCode: ErrorCode.NONE }
  } catch (error) {
    const errorCode = transactionErrorCode(
      error,
      context.apiVersion,
      FIRST_VERSION_WITH_PRODUCER_FENCED,
    )
    return { throttleTimeMs: 0, errorCode }
  }
}
