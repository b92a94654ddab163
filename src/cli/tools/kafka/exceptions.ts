import { ErrorCode, errorName } from '#protocol'
import { BrokerError } from '../../../client/broker-error.ts'
import { NetworkError } from '../../../env/env.ts'
import { capitalize } from './columns.ts'

const PACKAGE = 'org.apache.kafka.common.errors'

/** Exceptions of Java whose names do not follow from those of the error codes. */
const IRREGULAR: ReadonlyMap<number, string> = new Map([
  [ErrorCode.UNKNOWN_SERVER_ERROR, 'UnknownServerException'],
  [ErrorCode.CORRUPT_MESSAGE, 'CorruptRecordException'],
  [ErrorCode.REQUEST_TIMED_OUT, 'TimeoutException'],
  [ErrorCode.MESSAGE_TOO_LARGE, 'RecordTooLargeException'],
  [ErrorCode.INVALID_TOPIC_EXCEPTION, 'InvalidTopicException'],
  [ErrorCode.RECORD_LIST_TOO_LARGE, 'RecordBatchTooLargeException'],
  [ErrorCode.TOPIC_AUTHORIZATION_FAILED, 'TopicAuthorizationException'],
  [ErrorCode.GROUP_AUTHORIZATION_FAILED, 'GroupAuthorizationException'],
  [ErrorCode.CLUSTER_AUTHORIZATION_FAILED, 'ClusterAuthorizationException'],
  [ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED, 'TransactionalIdAuthorizationException'],
  [ErrorCode.TOPIC_ALREADY_EXISTS, 'TopicExistsException'],
  [ErrorCode.INVALID_CONFIG, 'InvalidConfigurationException'],
  [ErrorCode.SASL_AUTHENTICATION_FAILED, 'SaslAuthenticationException'],
  [ErrorCode.NON_EMPTY_GROUP, 'GroupNotEmptyException'],
  [ErrorCode.FEATURE_UPDATE_FAILED, 'FeatureUpdateFailedException'],
  [ErrorCode.INVALID_REGULAR_EXPRESSION, 'InvalidRegularExpression'],
])

/**
 * Returns the exception that Java's client would have thrown, because scripts search the output for
 * its name.
 */
export function exceptionOf(error: Error): string {
  if (error instanceof NetworkError) return `${PACKAGE}.TimeoutException`
  if (!(error instanceof BrokerError)) return error.name
  const words = errorName(error.code).toLowerCase().split('_')
  const regular = words.map(capitalize).join('')
  return `${PACKAGE}.${IRREGULAR.get(error.code) ?? `${regular}Exception`}`
}

/** Formats an error like Java: the name of the exception, then its message. */
export function javaText(error: Error): string {
  return `${exceptionOf(error)}: ${error.message}`
}
