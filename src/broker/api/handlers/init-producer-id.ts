import { ErrorCode, type InitProducerIdRequest, KafkaError } from '#protocol'
import type { ProducerIdentity } from '../../txn/epochs.ts'
import { completionWaitMs } from '../departs-for.ts'
import type { Handler, RequestContext } from '../request-context.ts'
import { transactionErrorCode } from '../responses.ts'
import { isOwnRequest } from '../services-of-nodes.ts'

const NO_PRODUCER_ID = -1
const NO_PRODUCER_EPOCH = -1
const FIRST_VERSION_WITH_PRODUCER_FENCED = 4

// InitProducerId v0–5
// Returns a new producer id with epoch 0 to an idempotent producer, regardless of its previous id.
// A transactional producer gets the id of its transactional id, with an epoch that fences all
// earlier producers.
// v2: flexible (KIP-482). v3: previous id and epoch (KIP-360). v4: PRODUCER_FENCED.
// v5: TRANSACTION_ABORTABLE.
export const initProducerId: Handler<'InitProducerId'> = async (context, request) => {
  try {
    return { throttleTimeMs: 0, errorCode: ErrorCode.NONE, ...(await identity(context, request)) }
  } catch (error) {
    const errorCode = transactionErrorCode(
      error,
      context.apiVersion,
      FIRST_VERSION_WITH_PRODUCER_FENCED,
    )
    return { throttleTimeMs: 0, errorCode, producerId: NO_PRODUCER_ID, producerEpoch: -1 }
  }
}

async function identity(
  context: RequestContext,
  request: InitProducerIdRequest,
): Promise<ProducerIdentity> {
  const { broker } = context
  const { transactionalId, transactionTimeoutMs, producerId, producerEpoch } = request
  if ((producerId === NO_PRODUCER_ID) !== (producerEpoch === NO_PRODUCER_EPOCH)) {
    throw new KafkaError(ErrorCode.INVALID_REQUEST)
  }
  if (transactionalId === null) {
    return { producerId: await broker.controller.allocateProducerId(), producerEpoch: 0 }
  }
  const asked = {
    transactionalId,
    timeoutMs: transactionTimeoutMs,
    producerId,
    producerEpoch,
    isOwn: isOwnRequest(context),
  }
  return broker.transactions.init(asked, completionWaitMs(context))
}
