import { ErrorCode } from '#protocol'
import type { ReplicaRules } from '../../../config/like/rules/replicas.ts'
import {
  HEADER_BYTES,
  isTransactional,
  producerEpochOf,
  producerIdOf,
} from '../../../records/batch.ts'
import type { Admission } from '../../log/writing/append-check.ts'
import type { AppendResult } from '../../log/writing/append-result.ts'
import type { Partition } from '../partition.ts'
import type { AppendRequest, PartitionAppend } from './append-request.ts'
import type { RetryOrder } from './retry-order.ts'
import {
  type Joining,
  refusalOfWrite,
  type TransactionalWriter,
  type VerificationHost,
  whenInTransaction,
} from './transaction-verification.ts'

/** A batch that waits for confirmation that its partition belongs to its transaction. */
export interface DeferredBatch {
  readonly append: PartitionAppend
  /** Topic name or id, as in the request. */
  readonly topic: string
  readonly partition: Partition
  readonly batch: Buffer
  readonly checked: Admission | undefined
}

export interface DeferredBatchesHost extends VerificationHost {
  readonly replicas: { readonly retryOrder: RetryOrder; readonly rules: ReplicaRules }
}

/**
 * Reports whether a batch must wait: its transaction has no records in the partition yet, or
 * earlier batches of the same producer are waiting.
 */
export function mustDefer(partition: Partition, batch: Buffer): boolean {
  if (batch.length < HEADER_BYTES || !isTransactional(batch, 0)) return false
  return (
    partition.verifications.isQueued(producerIdOf(batch, 0)) || partition.needsVerification(batch)
  )
}

/**
 * Appends the waiting batches once the coordinator has confirmed their partitions. With `isAtOnce`,
 * none is appended if a key index refuses one. An unexpected error is an unhandled rejection, as
 * for any bug outside of a handler.
 */
export function appendDeferred(
  host: DeferredBatchesHost,
  appends: AppendRequest,
  deferred: readonly DeferredBatch[],
  transactionalId: string | null,
  joining: Joining,
  knowsAbortable: boolean,
  isAtOnce: boolean,
): void {
  if (isAtOnce && !deferred.some(({ partition, batch }) => mustDefer(partition, batch))) {
    resumeDeferred(host, appends, deferred, () => ErrorCode.NONE, isAtOnce)
    return
  }
  const writer = writerOf(transactionalId, deferred)
  if (typeof writer === 'number') {
    for (const { append } of deferred) appends.refuseDeferred(append, writer)
    return
  }
  // A request may contain a partition twice; it is queued once.
  const partitions = [...new Set(deferred.map(({ partition }) => partition))]
  void whenInTransaction(host, writer, joining, partitions, (codes) => {
    const codeOf = new Map(partitions.map((partition, index) => [partition, codes[index]!]))
    const refusalOf = (partition: Partition) => {
      const code = codeOf.get(partition)!
      return code === ErrorCode.NONE ? code : refusalOfWrite(code, joining, knowsAbortable)
    }
    resumeDeferred(host, appends, deferred, refusalOf, isAtOnce)
  })
}

/** Appends or refuses each batch. With `isAtOnce`, all are refused if a key index refuses one. */
function resumeDeferred(
  { replicas: { retryOrder, rules } }: DeferredBatchesHost,
  appends: AppendRequest,
  deferred: readonly DeferredBatch[],
  refusalOf: (partition: Partition) => ErrorCode,
  isAtOnce: boolean,
): void {
  const refusal = isAtOnce ? firstKeyRefusal(deferred) : undefined
  for (const { append, topic, partition, batch, checked } of deferred) {
    const code = refusalOf(partition)
    const isAhead =
      rules.refusesBatchAheadOfUnverified &&
      partition.needsVerification(batch) &&
      partition.verifications.overtakesUnverified(batch, code === ErrorCode.NONE)
    if (code !== ErrorCode.NONE) appends.refuseDeferred(append, code)
    else if (refusal !== undefined) {
      appends.refuseDeferred(append, refusal.errorCode, refusal.message)
    } else if (isAhead || retryOrder.overtakes(topic, partition, batch)) {
      appends.refuseDeferred(append, ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER)
    } else appends.resume(append, partition, batch, checked)
    if (append.errorCode !== ErrorCode.NONE) retryOrder.rejected(topic, partition, append, batch)
  }
}

function firstKeyRefusal(deferred: readonly DeferredBatch[]): AppendResult | undefined {
  for (const { partition, checked } of deferred) {
    const { log } = partition
    if (!Buffer.isBuffer(checked) || partition.refusal(-1) !== ErrorCode.NONE) continue
    const refusal = log.appends.isRetry(checked)
      ? undefined
      : log.keyIndex?.batches.check(checked, true)
    if (refusal !== undefined) return refusal
  }
  return undefined
}

/** Returns the transaction to which the batches belong, or the error if there is none. */
function writerOf(
  transactionalId: string | null,
  deferred: readonly DeferredBatch[],
): TransactionalWriter | ErrorCode {
  if (transactionalId === null) return ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED
  const first = deferred[0]!.batch
  const producerId = producerIdOf(first, 0)
  const producerEpoch = producerEpochOf(first, 0)
  const isOne = deferred.every(
    ({ batch }) =>
      producerIdOf(batch, 0) === producerId && producerEpochOf(batch, 0) === producerEpoch,
  )
  return isOne
    ? { transactionalId, producerId, producerEpoch }
    : ErrorCode.INVALID_PRODUCER_ID_MAPPING
}
