import { ErrorCode, KafkaError } from '#protocol'
import type { AbortedTransaction, LogSlice } from '../../log/log.ts'

export interface WholeSlice extends LogSlice {
  /** The aborted transactions with records in the slice, ordered by first offset. */
  readonly aborted: readonly AbortedTransaction[]
}

/** Returns the error for clients when the bucket fails. The reason is only in the broker's log. */
export function bucketIsAway(): KafkaError {
  return new KafkaError(ErrorCode.KAFKA_STORAGE_ERROR, 'the bucket cannot be read at the moment')
}

/** Orders transactions by first offset, as kafkajs (2.2) needs them, and drops repetitions. */
export function inOrderOnce<Aborted extends AbortedTransaction>(
  aborted: readonly Aborted[],
): Aborted[] {
  return aborted
    .toSorted((a, b) => a.firstOffset - b.firstOffset)
    .filter(({ firstOffset }, at, all) => firstOffset !== all[at - 1]?.firstOffset)
}
