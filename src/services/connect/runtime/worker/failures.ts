import { ErrorCode, errorName } from '#protocol'
import { errorText } from '../../../../base/error-text.ts'
import { BrokerError } from '../../../../client/broker-error.ts'
import {
  ProducerFencedError,
  TransactionAbortableError,
} from '../../../../client/transactional-producer.ts'
import { NetworkError } from '../../../../env/env.ts'
import { ObjectStoreError } from '../../../../env/object-store.ts'
import { type Failure, JobError } from '../../../jobs/messages.ts'
import { isTemporary } from '../../../jobs/temporary-errors.ts'
import { ConnectError, FencedError, RetriableError } from '../../errors.ts'

/** These errors mean that a topic, transaction or member is gone. The next start finds why. */
const GONE: ReadonlySet<number> = new Set([
  ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
  ErrorCode.UNKNOWN_TOPIC_ID,
  ErrorCode.PRODUCER_FENCED,
  ErrorCode.INVALID_PRODUCER_EPOCH,
  ErrorCode.UNKNOWN_MEMBER_ID,
  ErrorCode.ILLEGAL_GENERATION,
  ErrorCode.FENCED_INSTANCE_ID,
])

/** These are faults of the worker or a broker, which no change to a connector would mend. */
const OF_THE_CLUSTER: ReadonlySet<number> = new Set([
  ErrorCode.SASL_AUTHENTICATION_FAILED,
  ErrorCode.UNKNOWN_SERVER_ERROR,
])

/** Classifies an error. `unavailable` restarts the task, and other kinds leave it FAILED. */
export function failureOf(error: unknown): Failure {
  if (error instanceof TransactionAbortableError) return failureOf(error.cause)
  if (error instanceof JobError) return error.failure
  const message = errorText(error)
  if (isRetriable(error)) return { kind: 'unavailable', message }
  if (error instanceof ConnectError) return { kind: 'invalid', message, choices: error.choices }
  if (!(error instanceof BrokerError)) return { kind: 'invalid', message }
  return {
    kind: 'invalid',
    message: `The cluster refuses with ${errorName(error.code)}: ${message}`,
  }
}

function isRetriable(error: unknown): boolean {
  if (error instanceof ObjectStoreError) return error.failure !== 'settings'
  if (error instanceof BrokerError && (GONE.has(error.code) || OF_THE_CLUSTER.has(error.code)))
    return true
  // EACCES means that the operator does not allow the address.
  if (error instanceof NetworkError) return error.code !== 'EACCES'
  const kinds = [RetriableError, FencedError, ProducerFencedError]
  return kinds.some((kind) => error instanceof kind) || isTemporary(error)
}
