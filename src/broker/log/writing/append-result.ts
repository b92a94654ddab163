import { ErrorCode } from '#protocol'
import type { BatchDefect } from '../../../records/validate.ts'

/**
 * Where a batch comes from: a `client`, whose batches are fully validated, a `coordinator` of this
 * broker, or `replication` from the leader.
 */
export type AppendOrigin = 'client' | 'coordinator' | 'replication'

/** The result of an append. All results have the same properties in the same order. */
export interface AppendResult {
  readonly errorCode: ErrorCode
  /** The offset of the first appended record, or -1 if nothing was appended. */
  readonly baseOffset: number
  readonly lastOffset: number
  /** The time of the append, or -1 unless the topic uses LogAppendTime. */
  readonly logAppendTimeMs: number
  /** True for a retry of an earlier batch; the offsets are those of the first attempt. */
  readonly duplicate: boolean
  readonly message: string | undefined
  /** The records at fault (KIP-467). */
  readonly recordErrors: readonly RecordError[] | undefined
}

export interface RecordError {
  readonly batchIndex: number
  readonly message: string
}

export function acceptAppend(
  baseOffset: number,
  lastOffset: number,
  logAppendTimeMs: number,
): AppendResult {
  return {
    errorCode: ErrorCode.NONE,
    baseOffset,
    lastOffset,
    logAppendTimeMs,
    duplicate: false,
    message: undefined,
    recordErrors: undefined,
  }
}

export function duplicate(
  baseOffset: number,
  lastOffset: number,
  logAppendTimeMs: number,
): AppendResult {
  return { ...acceptAppend(baseOffset, lastOffset, logAppendTimeMs), duplicate: true }
}

export function refuseAppend(errorCode: ErrorCode, message?: string): AppendResult {
  return {
    errorCode,
    baseOffset: -1,
    lastOffset: -1,
    logAppendTimeMs: -1,
    duplicate: false,
    message,
    recordErrors: undefined,
  }
}

export function refusedFor(defect: BatchDefect): AppendResult {
  const { errorCode, message, batchIndexes } = defect
  const recordErrors = batchIndexes?.map((batchIndex) => ({ batchIndex, message }))
  return { ...refuseAppend(errorCode, message), recordErrors }
}
