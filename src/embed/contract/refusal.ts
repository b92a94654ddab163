import { ErrorCode, KafkaError } from '#protocol'

/**
 * Adds a stack trace, which `KafkaError` lacks by default, to show the line of the test that made
 * the call.
 */
export function refusal(code: ErrorCode, detail?: string): KafkaError {
  const error = new KafkaError(code, detail)
  Error.captureStackTrace(error, refusal)
  return error
}

/** Returns the `ConflictError` with which a conditional `produce` rejects. */
export function conflict(detail: string, currentOffset: number | undefined): KafkaError {
  const error = refusal(ErrorCode.INVALID_RECORD, detail)
  return Object.defineProperties(error, {
    name: { value: 'ConflictError', enumerable: true },
    currentOffset: { value: currentOffset, enumerable: true },
  })
}
