import {
  type DescribeTransactionsResponseTransactionState as Described,
  ErrorCode,
  KafkaError,
} from '#protocol'
import { eachAtOnce } from '../each-partition.ts'
import type { Call, Handler } from '../request-context.ts'

// DescribeTransactions v0
// Returns the state of transactions by transactional id (KIP-664).
export const describeTransactions: Handler<'DescribeTransactions'> = async (call, request) => ({
  throttleTimeMs: 0,
  transactionStates: await eachAtOnce(
    call,
    [...new Set(request.transactionalIds)],
    (transactionalId) => describe(call, transactionalId),
    undescribed,
  ),
})

export function undescribed(transactionalId: string, errorCode: ErrorCode): Described {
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

async function describe({ rooms }: Call, transactionalId: string): Promise<Described> {
  if (transactionalId === '') throw new KafkaError(ErrorCode.INVALID_REQUEST)
  const transaction = await rooms.transactions.describe(transactionalId)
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
