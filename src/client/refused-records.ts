import { ErrorCode, type ProduceResponse } from '#protocol'
import { BACKLOG_LIMIT } from '../base/known-phrases.ts'
import type { RecordToBuild } from '../records/build.ts'
import { conflictIn, isConditional } from '../records/expected-offset.ts'
import { BrokerError } from './broker-error.ts'

export type PartitionResponse = ProduceResponse['responses'][number]['partitionResponses'][number]

/** The key of a conditional append does not have the expected offset. Nothing was stored. */
export class ConflictError extends BrokerError {
  /** The offset to expect instead, if the broker has told it. */
  readonly currentOffset: number | undefined

  constructor(message: string, currentOffset: number | undefined) {
    super(ErrorCode.INVALID_RECORD, message)
    this.currentOffset = currentOffset
  }
}

/** Returns the errors of the records that a broker names, by their position in the batch. */
export function namedRecords(
  { errorCode, errorMessage, recordErrors }: PartitionResponse,
  recordCount: number,
): ReadonlyMap<number, BrokerError> {
  // Equal errors are shared, since creating an error takes longer than storing a record.
  const made = new Map<string, BrokerError>()
  const named = new Map<number, BrokerError>()
  if (recordErrors.length === 0) return named
  // Stack traces are off here: they are most of an error's cost, and conflicts share no error.
  const { stackTraceLimit } = Error
  Reflect.set(Error, 'stackTraceLimit', 0)
  for (const { batchIndex, batchIndexErrorMessage } of recordErrors) {
    if (batchIndex < 0 || batchIndex >= recordCount) continue
    const message = batchIndexErrorMessage ?? errorMessage ?? ''
    named.set(
      batchIndex,
      made.getOrInsertComputed(message, () => errorOfRecord(errorCode, message)),
    )
  }
  Reflect.set(Error, 'stackTraceLimit', stackTraceLimit)
  return named
}

function errorOfRecord(errorCode: number, message: string): BrokerError {
  const conflict = errorCode === ErrorCode.INVALID_RECORD ? conflictIn(message) : undefined
  if (conflict === undefined) return new BrokerError(errorCode, message)
  return new ConflictError(message, conflict.currentOffset)
}

/** Returns the error for a record that fails because another record of its key was refused. */
export function errorOfCompanion(error: Error): Error {
  if (!(error instanceof BrokerError) || error instanceof ConflictError) return error
  return new BrokerError(error.code, `another record of this key was refused: ${error.message}`)
}

/** Returns the key as Latin-1 text, so that keys which are not UTF-8 stay different. */
export function keyOf({ key }: Pick<RecordToBuild, 'key'>): string | undefined {
  return key?.toString('latin1')
}

/** Returns the keys, as `keyOf` writes them, of which a record has an expected offset. */
export function conditionalKeys(records: readonly RecordToBuild[]): ReadonlySet<string> {
  let keys: Set<string> | undefined
  for (const record of records) {
    const key = isConditional(record) ? keyOf(record) : undefined
    if (key === undefined) continue
    keys ??= new Set()
    keys.add(key)
  }
  return keys ?? NO_KEYS
}

const NO_KEYS: ReadonlySet<string> = new Set()

/** Distinguishes a full backlog from a failing disk, which has the same error code. */
export function isBacklogFull({ code, message }: Pick<BrokerError, 'code' | 'message'>): boolean {
  return code === ErrorCode.KAFKA_STORAGE_ERROR && message.includes(BACKLOG_LIMIT)
}
