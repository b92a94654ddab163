import {
  type DescribeTransactionsResponseTransactionState as Described,
  ErrorCode,
  KafkaError,
} from '#protocol'
import { eachAtOnce } from '../each-partition.ts'
import type { Handler, RequestContext } from '../request-context.ts'
import { ResponseBudget } from '../response-budget.ts'

// DescribeTransactions v0
// Returns the state of transactions by transactional id (KIP-664).
export const describeTransactions: Handler<'DescribeTransactions'> = async (context, request) => ({
  throttleTimeMs: 0,
  transactionStates: await eachAtOnce(
    context,
    [...new Set(request.transactionalIds)],
    new ResponseBudget('transactions').around((id: string) => describe(context, id)),
    transactionErrorResponse,
  ),
})

export function transactionErrorResponse(transactionalId: string, errorCode: ErrorCode): Described {
  return {
    errorCode,
    transactionalId,
    transactionState: '',
    transactionTimeoutMs: 0,
    transactionStartTimeMs: 0,
    producerId: 0,
    producerEpoch: 0,
    topics: [],
  }
}

async function describe({ broker }: RequestContext, transactionalId: string): Promise<Described> {
  if (transactionalId === '') throw new KafkaError(ErrorCode.INVALID_REQUEST)
  const transaction = await broker.transactions.describe(transactionalId)
  return {
    errorCode: ErrorCode.NONE,
    transactionalId,
    transactionState: transaction.state,
    transactionTimeoutMs: transaction.timeoutMs,
    transactionStartTimeMs: transaction.startMs,
    producerId: transaction.producerId,
    producerEpoch: transaction.producerEpoch,
    topics: [...transaction.partitions].map(([topic, partitions]) => ({
      topic,
      partitions: [...partitions],
    })),
  }
}
