import type { MetadataResponse } from '#protocol'
import { groupBy } from '../base/group-by.ts'
import { BrokerError } from './broker-error.ts'
import type { KafkaClient } from './kafka-client.ts'
import { listOffsets, OffsetTime } from './offsets.ts'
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
): Promise<ReadonlyMap<string, { readonly startOffset: number; readonly endOffset: number }>> {
  const at = (time: number) =>
    listOffsets(
      client,
      partitions.map(({ topic, partition }) => ({ topic, partition, time })),
    )
  const [starts, ends] = await Promise.all([at(OffsetTime.earliest), at(OffsetTime.latest)])
  return new Map(
    partitions.map((each, index) => [
      partitionKey(each),
      { startOffset: starts[index]?.offset ?? 0, endOffset: ends[index]?.offset ?? 0 },
    ]),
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
  await Promise.all([...groupBy(partitions, ({ leader }) => leader)].map(ask))
  return bytes
}
