import { ErrorCode } from '#protocol'
import { BrokerError } from '../../client/broker-error.ts'
import type { Published, RecordToPublish } from '../../client/publisher.ts'
import { CLUSTER_METADATA_TOPIC, isInternalTopic } from '../../config/internal-topics.ts'
import { HttpError } from '../../http/http-error.ts'
import type { EndUser, Quota } from '../../http/listener-security.ts'
import { recordBytes } from '../../records/build.ts'
import { authorize, charge, mayCreateTopic } from './access.ts'
import { asHttpError, CodedError } from './errors.ts'
import type { Gateway } from './gateway.ts'

/**
 * Stores records for a user, with that user's ACLs and quota, and resolves to an outcome for each.
 * Calls are stored in their order, also if one is made before another has resolved. Rejects with
 * `HttpError` if no record was sent.
 */
export async function publish(
  gateway: Gateway,
  user: EndUser,
  topic: string,
  records: readonly RecordToPublish[],
): Promise<readonly Published[]> {
  checkMayPublish(user, topic)
  charge({ gateway, user }, 'writing', (quota) => takeFrom(quota, records))
  const mayCreate = () => isCreatedFor(gateway, user, topic)
  const timestampMs = gateway.context.env.clock.now()
  try {
    return await gateway.publisher.publish(topic, records, { mayCreate, timestampMs })
  } catch (error) {
    throw refusalOfTopic(error)
  }
}

/** Converts an error that concerns a topic as a whole. */
export function refusalOfTopic(error: unknown): unknown {
  const isUnknown =
    error instanceof BrokerError && error.code === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION
  return isUnknown ? new CodedError(40401, error.message) : asHttpError(error)
}

/** Throws `HttpError` unless the user may write to the topic, whether it exists or not. */
export function checkMayPublish(user: EndUser, topic: string): void {
  authorize(user, 'WRITE', 'TOPIC', topic)
  if (isInternalTopic(topic) || topic === CLUSTER_METADATA_TOPIC) {
    throw new CodedError(40301, `${topic} is an internal topic, to which only brokers write`)
  }
}

/** Converts the error of a record. Only after a 504 may the record have been stored. */
export function refusalOf(failure: Error): HttpError {
  if (failure instanceof BrokerError && failure.code === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION) {
    return new CodedError(40402, failure.message)
  }
  const error = asHttpError(failure)
  return error instanceof HttpError ? error : new HttpError(500, failure.message)
}

/** Charges the quota. As with Kafka clients, the request that exceeds it still passes. */
function takeFrom(quota: Quota, records: readonly RecordToPublish[]): boolean {
  quota.produced(0)
  if (quota.throttleMs > 0) return false
  quota.produced(records.reduce((sum, record) => sum + recordBytes(record, 0, 0), 0))
  return true
}

function isCreatedFor(
  { context: { config }, client }: Gateway,
  user: EndUser,
  topic: string,
): boolean {
  return (
    config.get('auto.create.topics.enable') &&
    mayCreateTopic(user, topic) &&
    user.quota(client.settings.clientId)?.mayCreate(config.get('num.partitions')) !== false
  )
}
