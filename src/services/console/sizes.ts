import { groupBy } from '../../base/group-by.ts'
import type { KafkaClient } from '../../client/kafka-client.ts'
import { listOffsets, OffsetTime } from '../../client/offsets.ts'
import {
  byTopic,
  numbersOf,
  partitionKey,
  type TopicPartition,
} from '../../client/topic-partition.ts'
import type { EndUser } from '../../http/listener-security.ts'
import { CLUSTER_NAME, Operation, ResourceType } from '../../security/acls/acl.ts'
import { ifAllowed } from '../refusals.ts'

export interface LedPartition extends TopicPartition {
  readonly leader: number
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

export function maySeeSizes(user: EndUser): boolean {
  return user.may(Operation.DESCRIBE, ResourceType.CLUSTER, CLUSTER_NAME)
}

/** The bytes in the log of each partition's leader, as far as the user may know. */
export async function bytesOf(
  client: KafkaClient,
  user: EndUser,
  partitions: readonly LedPartition[],
): Promise<ReadonlyMap<string, number>> {
  const bytes = new Map<string, number>()
  if (!maySeeSizes(user)) return bytes
  const ask = async ([leader, led]: readonly [number, readonly LedPartition[]]) => {
    const topics = byTopic(led).map(([topic, own]) => ({ topic, partitions: numbersOf(own) }))
    const response = await ifAllowed(
      client.withRetries(() => client.sendToBroker(leader, 'DescribeLogDirs', { topics })),
    )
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
