import { ErrorCode } from '#protocol'
import { inChunks } from '../base/in-chunks.ts'
import type { BrokerConnection } from './broker-connection.ts'
import { errorOfLeader } from './broker-error.ts'
import type { KafkaClient } from './kafka-client.ts'
import { Leaders } from './leaders.ts'
import { byTopic, partitionKey, type TopicPartition } from './topic-partition.ts'

/** Special values that ListOffsets accepts in place of a timestamp. */
export const OffsetTime = {
  latest: -1,
  earliest: -2,
  maxTimestamp: -3,
  earliestLocal: -4,
  latestTiered: -5,
} as const

export interface OffsetQuestion extends TopicPartition {
  /** A timestamp, to find the first record at or after it, or a value of `OffsetTime`. */
  readonly time: number
}

export interface OffsetResponse extends TopicPartition {
  /** -1 if there is no such record. */
  readonly offset: number
  readonly timestampMs: number
}

export type IsolationLevel = 'read_uncommitted' | 'read_committed'

/** Returns the responses in the order of the questions. */
export async function listOffsets(
  client: KafkaClient,
  questions: readonly OffsetQuestion[],
  isolation: IsolationLevel = 'read_uncommitted',
): Promise<OffsetResponse[]> {
  if (questions.length === 0) return []
  return client.withRetries(async () => {
    const topics = questions.map(({ topic }) => topic)
    const leaders = await Leaders.of(client, topics)
    const asking = [...leaders.byLeader(questions)].map(async ([leader, led]) =>
      offsetsOfLeader(await client.broker(leader), led, isolation),
    )
    const responses = new Map((await Promise.all(asking)).flatMap((own) => [...own]))
    return questions.map(({ topic, partition }) => {
      const unanswered = { topic, partition, offset: -1, timestampMs: -1 }
      return responses.get(partitionKey(unanswered)) ?? unanswered
    })
  })
}

export const PARTITIONS_PER_REQUEST = 10_000

/** Returns the offsets of any number of partitions at one time, by `partitionKey`. */
export async function offsetsAt(
  client: KafkaClient,
  partitions: readonly TopicPartition[],
  time: number,
  isolation?: IsolationLevel,
): Promise<Map<string, number>> {
  const offsets = new Map<string, number>()
  for (const some of inChunks(partitions, PARTITIONS_PER_REQUEST)) {
    const questions = some.map(({ topic, partition }) => ({ topic, partition, time }))
    for (const found of await listOffsets(client, questions, isolation)) {
      offsets.set(partitionKey(found), found.offset)
    }
  }
  return offsets
}

/**
 * Asks one leader for offsets, without retries, and returns the responses by `partitionKey`. With
 * the `replicaId` -2, records that are not replicated yet count too.
 */
export async function offsetsOfLeader(
  leader: BrokerConnection,
  questions: readonly OffsetQuestion[],
  isolation: IsolationLevel,
  replicaId = -1,
): Promise<ReadonlyMap<string, OffsetResponse>> {
  const responses = new Map<string, OffsetResponse>()
  const answers = await answersOfLeader(leader, questions, isolation, replicaId)
  for (const { errorCode, ...response } of answers) {
    if (errorCode !== ErrorCode.NONE) throw errorOfLeader(errorCode)
    responses.set(partitionKey(response), response)
  }
  return responses
}

/** Like `offsetsOfLeader`, but each partition has its own error code. */
export async function answersOfLeader(
  leader: BrokerConnection,
  questions: readonly OffsetQuestion[],
  isolation: IsolationLevel,
  replicaId = -1,
): Promise<(OffsetResponse & { readonly errorCode: number })[]> {
  const { topics } = await leader.request('ListOffsets', {
    replicaId,
    isolationLevel: isolation === 'read_committed' ? 1 : 0,
    topics: byTopic(questions).map(([name, own]) => ({
      name,
      partitions: own.map(({ partition, time }) => ({
        partitionIndex: partition,
        timestamp: time,
      })),
    })),
  })
  return topics.flatMap(({ name: topic, partitions }) =>
    partitions.map(({ partitionIndex: partition, errorCode, offset, timestamp: timestampMs }) => {
      return { topic, partition, errorCode, offset, timestampMs }
    }),
  )
}
