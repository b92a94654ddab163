import { ErrorCode } from '#protocol'
import type { RequestContext } from './request-context.ts'
import { isOwnRequest } from './services-of-nodes.ts'

/**
 * Returns the error for a partition that does not exist, or NONE. As in Kafka, a fetch sets such
 * partitions aside and waits for its others, since Java's consumer would ask again at once. Our own
 * clients pause by themselves and may wait for minutes, so their fetches report it without a wait.
 */
export function errorIfMissing(
  context: RequestContext,
  topic: string,
  byId: boolean,
  index: number,
): ErrorCode {
  const reason = context.broker.replicas.absence(topic, byId, index)
  const isMissing =
    reason === ErrorCode.UNKNOWN_TOPIC_ID || reason === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION
  return isMissing && !isOwnRequest(context) ? reason : ErrorCode.NONE
}
