import type { MetadataResponse } from '#protocol'
import { BrokerError } from './broker-error.ts'
import type { KafkaClient } from './kafka-client.ts'
import { type IsolationLevel, OffsetTime, offsetsAt } from './offsets.ts'
import { byTopic, numbersOf, partitionKey, type TopicPartition } from './topic-partition.ts'

export interface LedPartition extends TopicPartition {
  readonly leader: number
}

export function ledIn(topics: Readonly<MetadataResponse['topics']>): readonly LedPartition[] {
  return topics.flatMap(({ name, partitions }) =>
    partitions.flatMap(({ partitionIndex: partition, leaderId: leader }) =>
      leader < 0 ? [] : [{ topic: name ?? '', partition, leader }],
    ),
  )
}

/** The first and the next offset of each partition. */
export async function bordersOf(
  client: KafkaClient,
  partitions: readonly TopicPartition[],
  isolation?: IsolationLevel,
): Promise<ReadonlyMap<string, { readonly startOffset: number; readonly endOffset: number }>> {
  const at = (time: number) => offsetsAt(client, partitions, time, isolation)
  const [starts, ends] = await Promise.all([at(OffsetTime.earliest), at(OffsetTime.latest)])
  return new Map(
    [...ends].map(([key, endOffset]) => [key, { startOffset: starts.get(key) ?? 0, endOffset }]),
  )
}

/** Returns the size of each partition on its leader, unless the leader refuses to tell. */
export async function leaderBytesOf(
  client: KafkaClient,
  partitions: readonly LedPartition[],
): Promise<ReadonlyMap<string, number>> {
  const bytes = new Map<string, number>()
  const ask = async ([leader, led]: readonly [number, readonly LedPartition[]]) => {
    const topics = byTopic(led).map(([topic, own]) => ({ topic, partitions: numbersOf(own) }))
    const response = await client
      .withRetries(() => client.sendToBroker(leader, 'DescribeLogDirs', { topics }))
      .catch((error: unknown) => {
        if (!(error instanceof BrokerError)) throw error
      })
    for (const { name: topic, partitions } of response?.results.flatMap(({ topics }) => topics) ??
      []) {
      for (const { partitionIndex: partition, partitionSize, isFutureKey } of partitions) {
        if (!isFutureKey) bytes.set(partitionKey({ topic, partition }), partitionSize)
      }
    }
  }
  await Promise.all([...Map.groupBy(partitions, ({ leader }) => leader)].map(ask))
  return bytes
}
