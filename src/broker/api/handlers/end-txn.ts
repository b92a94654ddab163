import { ErrorCode } from '#protocol'
import { completionWaitMs } from '../departs-for.ts'
import type { Handler } from '../request-context.ts'
import { transactionErrorCode } from '../responses.ts'
import { isOwnRequest } from '../services-of-nodes.ts'

const FIRST_VERSION_WITH_PRODUCER_FENCED = 2
const FIRST_VERSION_WITH_BUMP = 5

// EndTxn v0–5
// Commits or aborts a transaction. The response is sent once the decision is stored; the markers
// follow.
// v2: PRODUCER_FENCED. v3: flexible (KIP-482). v4: TRANSACTION_ABORTABLE. v5: every transaction
// ends with a new producer epoch, which is returned (KIP-890).
export const endTxn: Handler<'EndTxn'> = async (context, request) => {
  const { transactionalId, producerId, producerEpoch, committed } = request
  const bumpsEpoch = context.apiVersion >= FIRST_VERSION_WITH_BUMP
  try {
    const asked = {
      transactionalId,
      producerId,
      producerEpoch,
      committed,
      bumpsEpoch,
      isOwn: isOwnRequest(context),
    }
    const next = await context.broker.transactions.end(asked, completionWaitMs(context))
    return { throttleTimeMs: 0, errorCode: ErrorCode.NONE, ...next }
  } catch (error) {
    const errorCode = transactionErrorCode(
      error,
      context.apiVersion,
      FIRST_VERSION_WITH_PRODUCER_FENCED,
    )
    return { throttleTimeMs: 0, errorCode }
  }
}
