import {
  ErrorCode,
  type FetchResponseDraft,
  inMemory,
  type ProduceRequest,
  type ProduceResponseDraft,
} from '#protocol'
import type { RequestContext } from '../../broker/api/request-context.ts'
import type { TopicImage } from '../../broker/metadata/image.ts'
import { AbortedRanges } from '../../records/aborted-ranges.ts'
import { HEADER_BYTES, hasHeader, recordCountOf, sizeOf } from '../../records/batch.ts'
import { topicOf } from './rule.ts'

export interface ProducedBatch {
  readonly topic: TopicImage
  readonly partition: number
  readonly batch: Buffer
}

/** Returns the batches for partitions that exist. It leaves out the formats before Kafka 0.11. */
export function producedBatches({ broker }: RequestContext, request: ProduceRequest) {
  const batches: ProducedBatch[] = []
  for (const { name, topicId, partitionData } of request.topicData) {
    const topic = topicOf(broker, name, topicId)
    for (const { index, records } of partitionData) {
      if (topic?.partitions[index] === undefined || records === null) continue
      const isWhole = hasHeader(records) && sizeOf(records, 0) === records.length
      if (isWhole) batches.push({ topic, partition: index, batch: records })
    }
  }
  return batches
}

/** Returns the error code for a batch, or undefined if there is no response for it. */
export function outcomeOf(
  response: ProduceResponseDraft | undefined,
  { topic, partition }: Omit<ProducedBatch, 'batch'>,
): number | undefined {
  const ofTopic = response?.responses.find(
    ({ name, topicId }) => name === topic.name || topicId === topic.topicId,
  )
  const ofPartition = ofTopic?.partitionResponses.find(({ index }) => index === partition)
  return ofPartition && (ofPartition.errorCode ?? ErrorCode.NONE)
}

type Aborted = ConstructorParameters<typeof AbortedRanges>[0]

/** Returns the positions of the batches whose records a consumer hands to its application. */
export function visibleBatches(bytes: Buffer, aborted: Aborted): number[] {
  const hidden = new AbortedRanges(aborted)
  const positions: number[] = []
  for (let at = 0; at + HEADER_BYTES <= bytes.length; at += sizeOf(bytes, at)) {
    if (sizeOf(bytes, at) < HEADER_BYTES || at + sizeOf(bytes, at) > bytes.length) break
    if (!hidden.leavesOut(bytes, at) && recordCountOf(bytes, at) > 0) positions.push(at)
  }
  return positions
}

const FIRST_FETCH_OF_BATCHES = 4

/** Yields each partition that has records in the response, with the positions of its batches. */
export function* fetchedBatches(context: RequestContext, response: FetchResponseDraft | undefined) {
  if (context.apiVersion < FIRST_FETCH_OF_BATCHES) return
  for (const { topic: name, topicId, partitions } of response?.responses ?? []) {
    const topic = topicOf(context.broker, name, topicId)
    if (topic === undefined) continue
    for (const { partitionIndex: partition, records, abortedTransactions } of partitions) {
      const chunks = (records ?? []).map(inMemory)
      const bytes = chunks.length === 1 ? chunks[0]! : Buffer.concat(chunks)
      const positions = visibleBatches(bytes, abortedTransactions ?? [])
      if (positions.length > 0) yield { topic, partition, bytes, positions }
    }
  }
}
