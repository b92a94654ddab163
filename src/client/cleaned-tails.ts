import { ErrorCode, type FetchRequestDraft, type FetchResponse } from '#protocol'
import { buildEmptyBatch } from '../records/build.ts'
import type { BrokerConnection } from './broker-connection.ts'
import { OffsetTime } from './offsets.ts'
import { byTopic, type Position, partitionKey } from './topic-partition.ts'

// Compaction can leave a log whose last offsets have no batch (KAFKA-17076). A fetch there returns
// nothing, so a reader would never reach the end. A fetch also returns nothing if the response is
// full, the client is throttled, or the records are still in a bucket: those must not be skipped.

/** Offsets from `offset` up to `endOffset`, for which a fetch has returned nothing. */
export interface Tail extends Position {
  readonly endOffset: number
}

type FetchedPartition = FetchResponse['responses'][number]['partitions'][number]

/** Brokers without this version of ListOffsets have no remote tier (KIP-405). */
const FIRST_VERSION_WITH_LOCAL_START = 8
/**
 * Only one in this many responses with records is checked for tails that compaction has removed,
 * since a full response is then the likelier cause of an empty partition.
 */
const BUSY_RESPONSES_PER_CHECK = 16

const busyResponses = new WeakMap<BrokerConnection, number>()

/**
 * Returns the response with an empty batch for each partition whose last offsets compaction has
 * removed. Other cleaners leave such a batch, which takes any reader to the end. Request and
 * response must identify topics by name.
 */
export async function withCleanedTails(
  connection: BrokerConnection,
  request: FetchRequestDraft,
  response: FetchResponse,
): Promise<FetchResponse> {
  const unanswered = unansweredIn(request, response)
  if (unanswered.length === 0) return response
  if (hasAnyBatch(response)) {
    const count = (busyResponses.get(connection) ?? 0) + 1
    busyResponses.set(connection, count)
    if (count % BUSY_RESPONSES_PER_CHECK !== 0) return response
  }
  const cleaned = await cleanedTails(connection, unanswered)
  const tails = new Map(cleaned.map((tail) => [partitionKey(tail), tail]))
  const responses = response.responses.map((own) => ({
    ...own,
    partitions: own.partitions.map((fetched) => {
      const tail = tails.get(partitionKey({ topic: own.topic, partition: fetched.partitionIndex }))
      return tail
        ? { ...fetched, records: [buildEmptyBatch(tail.offset, tail.endOffset)] }
        : fetched
    }),
  }))
  return { ...response, responses }
}

function unansweredIn(request: FetchRequestDraft, response: FetchResponse): Tail[] {
  return response.responses.flatMap(({ topic, partitions }) => {
    const empty = partitions.filter((one) => one.errorCode === ErrorCode.NONE && !hasBatches(one))
    if (empty.length === 0) return []
    const asked = request.topics.find((one) => one.topic === topic)?.partitions ?? []
    const offsets = new Map(asked.map(({ partition, fetchOffset }) => [partition, fetchOffset]))
    return empty.flatMap(({ partitionIndex: partition, highWatermark, lastStableOffset }) => {
      const endOffset = request.isolationLevel === 1 ? lastStableOffset : highWatermark
      const offset = offsets.get(partition) ?? endOffset
      return offset < endOffset ? { topic, partition, offset, endOffset } : []
    })
  })
}

/** Asks the leader, and returns the tails that it proves to have no batch. */
export async function cleanedTails<Each extends Tail>(
  connection: BrokerConnection,
  tails: readonly Each[],
): Promise<readonly Each[]> {
  const asked = await onDisk(connection, tails)
  if (asked.length === 0) return []
  const response = await connection.request('Fetch', {
    maxWaitMs: 0,
    minBytes: 0,
    maxBytes: 1,
    topics: byTopic(asked).map(([topic, own]) => ({
      topic,
      partitions: own.map(({ partition, offset }) => ({
        partition,
        fetchOffset: offset,
        partitionMaxBytes: 1,
      })),
    })),
    forgottenTopicsData: [],
  })
  const { responses, throttleTimeMs } = response
  // A broker returns the first batch that it finds, whatever its size (KIP-74), and then no more.
  if (throttleTimeMs > 0 || hasAnyBatch(response)) return []
  const answers = byKey(responses.map(({ topic, partitions }) => ({ name: topic, partitions })))
  const empty = asked.filter((tail) => {
    const fetched = answers.get(partitionKey(tail))
    return fetched?.errorCode === ErrorCode.NONE && fetched.highWatermark >= tail.endOffset
  })
  // Check again, since segments may have moved to the remote tier meanwhile.
  return onDisk(connection, empty)
}

async function onDisk<Each extends Tail>(
  connection: BrokerConnection,
  tails: readonly Each[],
): Promise<readonly Each[]> {
  const hasTiers = (connection.versionOf('ListOffsets') ?? 0) >= FIRST_VERSION_WITH_LOCAL_START
  if (tails.length === 0 || !hasTiers) return tails
  const { topics } = await connection.request('ListOffsets', {
    replicaId: -1,
    topics: byTopic(tails).map(([name, own]) => ({
      name,
      partitions: own.map(({ partition }) => ({
        partitionIndex: partition,
        timestamp: OffsetTime.earliestLocal,
      })),
    })),
  })
  const starts = byKey(topics)
  return tails.filter((tail) => {
    const start = starts.get(partitionKey(tail))
    return start?.errorCode === ErrorCode.NONE && start.offset >= 0 && start.offset <= tail.offset
  })
}

function byKey<Answer extends { readonly partitionIndex: number }>(
  topics: readonly { readonly name: string; readonly partitions: readonly Answer[] }[],
): Map<string, Answer> {
  return new Map(
    topics.flatMap(({ name: topic, partitions }) =>
      partitions.map((one) => [partitionKey({ topic, partition: one.partitionIndex }), one]),
    ),
  )
}

function hasAnyBatch({ responses }: FetchResponse): boolean {
  return responses.some(({ partitions }) => partitions.some(hasBatches))
}

export function hasBatches({ records }: FetchedPartition): boolean {
  return records?.some(({ length }) => length > 0) ?? false
}
