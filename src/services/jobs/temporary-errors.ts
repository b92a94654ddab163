import { ErrorCode } from '#protocol'
import { BrokerError } from '../../client/broker-error.ts'
import { isRetriable } from '../../client/kafka-client.ts'
import { TransactionAbortableError } from '../../client/transactional-producer.ts'
import { NetworkError } from '../../env/env.ts'

/** These errors end one transaction, and a new transaction may succeed. */
const OF_ONE_TRANSACTION: ReadonlySet<number> = new Set([
  ErrorCode.BROKER_NOT_AVAILABLE,
  ErrorCode.INVALID_TXN_STATE,
  ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER,
  ErrorCode.TRANSACTION_ABORTABLE,
  ErrorCode.UNKNOWN_PRODUCER_ID,
])

/** Whether the error passes by itself, as an outage of the cluster does. */
export function isTemporary(error: unknown): error is Error {
  if (error instanceof TransactionAbortableError) return isTemporary(error.cause)
  if (error instanceof BrokerError && OF_ONE_TRANSACTION.has(error.code)) return true
  if (error instanceof NetworkError && error.code === 'ECANCELED') return false
  return error instanceof Error && isRetriable(error)
}
