import { ErrorCode, KafkaError } from '#protocol'

/**
 * Returns the error for a client whose records could not be stored. Clients of coordinators expect
 * only a few codes, and the errors of the log would confuse them (librdkafka treats most as fatal).
 */
export function responseForFailedAppend(error: unknown): KafkaError {
  return new KafkaError(codeFor(error), error instanceof Error ? error.message : undefined)
}

function codeFor(error: unknown): ErrorCode {
  if (!(error instanceof KafkaError)) return ErrorCode.NOT_COORDINATOR
  switch (error.code) {
    case ErrorCode.UNKNOWN_TOPIC_OR_PARTITION:
    case ErrorCode.NOT_ENOUGH_REPLICAS:
    case ErrorCode.NOT_ENOUGH_REPLICAS_AFTER_APPEND:
    case ErrorCode.REQUEST_TIMED_OUT:
      return ErrorCode.COORDINATOR_NOT_AVAILABLE
    default:
      return ErrorCode.NOT_COORDINATOR
  }
}
