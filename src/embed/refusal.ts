import { type ErrorCode, KafkaError } from '#protocol'

/**
 * Adds a stack trace, which `KafkaError` lacks by default, to show the line of the test that made
 * the call.
 */
export function refusal(code: ErrorCode, detail?: string): KafkaError {
  const error = new KafkaError(code, detail)
  Error.captureStackTrace(error, refusal)
  return error
}
