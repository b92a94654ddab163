import { inChunks } from '../base/in-chunks.ts'
import type { KafkaClient } from '../client/kafka-client.ts'
import { type IsolationLevel, listOffsets } from '../client/offsets.ts'
import { partitionKey, type TopicPartition } from '../client/topic-partition.ts'

const PARTITIONS_PER_REQUEST = 10_000

/** Like `listOffsets`, for any number of partitions. The result is by `partitionKey`. */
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
