import { ErrorCode } from '#protocol'
import type { Check, CheckPool, Connection } from '../../log/checker/check-pool.ts'
import {
  type Admission,
  admitIfQuick,
  isLarge,
  mayNeedCodec,
} from '../../log/writing/append-check.ts'
import type { Partition } from '../partition.ts'

// Decides where a producer's batch is checked: by the log, here, or on a thread of the pool.

export { Check, type CheckPool } from '../../log/checker/check-pool.ts'
export type { Admission } from '../../log/writing/append-check.ts'

/** Batches up to this size may be in memory that is overwritten once the handler has returned. */
const BORROWED_BYTES = 64 * 1024

/** Returns the batch in memory that stays valid until its request is answered. */
export function keepBatch(batch: Buffer): Buffer {
  return batch.length <= BORROWED_BYTES ? Buffer.from(batch) : batch
}

/** Starts to check a large queued batch on a thread. The batch must come from `keepBatch`. */
export function checkAhead(
  pool: CheckPool,
  connection: Connection,
  partition: Partition,
  batch: Buffer,
): Check | undefined {
  if (!needsCheck(partition, batch)) return undefined
  const rules = partition.log.appends.currentRules()
  return isLarge(batch, rules) ? pool.submit(connection, batch, rules) : undefined
}

/**
 * Checks a batch that is to be appended now. Returns the result of `admit`, the check that has to
 * finish first, or undefined if the check is left to the log. `finished` is an earlier check of
 * this batch, which counts only if the topic's config is still the same.
 */
export function checkNow(
  pool: CheckPool | undefined,
  connection: Connection,
  partition: Partition,
  batch: Buffer,
  finished: Check | undefined,
): Admission | Check | undefined {
  if (pool === undefined || !needsCheck(partition, batch)) return undefined
  const rules = partition.log.appends.currentRules()
  if (finished?.rules.config === rules.config) return finished.apply(batch)
  return admitIfQuick(batch, rules) ?? pool.submit(connection, keepBatch(batch), rules)
}

function needsCheck(partition: Partition, batch: Buffer): boolean {
  return mayNeedCodec(batch, partition.config) && partition.refusal(-1) === ErrorCode.NONE
}
