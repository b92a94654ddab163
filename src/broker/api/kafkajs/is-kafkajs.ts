import type { ProduceRequest } from '#protocol'
import { hasHeader, producerEpochOf } from '../../../records/batch.ts'
import type { RequestContext } from '../request-context.ts'

/** Highest version of Metadata that kafkajs 2 knows. */
export const METADATA_OF_KAFKAJS = 6

/**
 * Reports whether a request comes from kafkajs 2. Clients that send the same versions of other
 * requests differ in this: kafkajs asks only the first broker for its versions, and then for
 * metadata.
 */
export function isKafkajs({ caller }: RequestContext): boolean {
  return caller.apiVersionsVersion === undefined || caller.metadataVersion === METADATA_OF_KAFKAJS
}

/** Reports whether a request comes from kafkajs 2, and another broker could carry it out. */
export function isKafkajsInCluster(context: RequestContext): boolean {
  return isKafkajs(context) && context.broker.metadata.current.brokers.size > 1
}

/**
 * Reports whether the batches of a request rule out kafkajs. Other clients with its versions, such as
 * Sarama and kafka-python 2.0, send epoch -1 unless they are idempotent.
 */
export function isOfOtherProducer({ topicData }: ProduceRequest): boolean {
  const first = topicData[0]?.partitionData[0]?.records
  return first !== undefined && first !== null && hasHeader(first) && producerEpochOf(first, 0) < 0
}
