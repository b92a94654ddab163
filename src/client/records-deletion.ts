import { ErrorCode } from '#protocol'
import { BrokerError, errorOfLeader, hasCode } from './broker-error.ts'
import type { KafkaClient } from './kafka-client.ts'
import { Leaders } from './leaders.ts'
import { byTopic, type Position, partitionKey, type TopicPartition } from './topic-partition.ts'

export interface RecordsDeleted extends TopicPartition {
  /** The new log start offset; -1 if nothing was deleted. */
  readonly lowWatermark: number
  readonly refusal: BrokerError | undefined
}

const TIMEOUT_MS = 30_000

/**
 * Deletes the records before the given offsets; -1 stands for the high watermark. Returns the
 * results in the order of the positions. A partition that does not exist does not affect the
 * others. One whose leader changes is tried again, since freeing a full disk moves leaderships.
 */
export async function deleteRecords(
  client: KafkaClient,
  positions: readonly Position[],
): Promise<RecordsDeleted[]> {
  const results = new Map<string, RecordsDeleted>()
  const refusalOf = (position: Position) => results.get(partitionKey(position))?.refusal
  const hasMoved = (error: unknown) => hasCode(error, ErrorCode.NOT_LEADER_OR_FOLLOWER)
  let left = positions
  try {
    await client.withRetries(async () => {
      await deleteAtLeaders(client, left, results)
      left = left.filter((position) => hasMoved(refusalOf(position)))
      if (left.length > 0) throw new BrokerError(ErrorCode.NOT_LEADER_OR_FOLLOWER)
    })
  } catch (error) {
    if (!hasMoved(error)) throw error
  }
  return positions.map(
    ({ topic, partition }) =>
      results.get(partitionKey({ topic, partition })) ?? {
        topic,
        partition,
        lowWatermark: -1,
        refusal: new BrokerError(ErrorCode.UNKNOWN_SERVER_ERROR),
      },
  )
}

async function deleteAtLeaders(
  client: KafkaClient,
  positions: readonly Position[],
  results: Map<string, RecordsDeleted>,
): Promise<void> {
  const leadersOf = new Map<string, Promise<Leaders>>()
  const byLeader = new Map<number, Position[]>()
  for (const position of positions) {
    const { topic, partition } = position
    const leaders = leadersOf.getOrInsertComputed(topic, () =>
      client.withRetries(() => Leaders.of(client, [topic])),
    )
    try {
      byLeader.getOrInsertComputed((await leaders).of(position), () => []).push(position)
    } catch (error) {
      if (!(error instanceof BrokerError)) throw error
      results.set(partitionKey(position), { topic, partition, lowWatermark: -1, refusal: error })
    }
  }
  for (const [leader, led] of byLeader) {
    const topics = byTopic(led).map(([name, own]) => ({
      name,
      partitions: own.map(({ partition, offset }) => ({ partitionIndex: partition, offset })),
    }))
    const request = { topics, timeoutMs: TIMEOUT_MS }
    const response = await client.withRetries(() =>
      client.sendToBroker(leader, 'DeleteRecords', request),
    )
    for (const { name: topic, partitions } of response.topics) {
      for (const { partitionIndex: partition, lowWatermark, errorCode } of partitions) {
        const brokerError = errorCode === ErrorCode.NONE ? undefined : errorOfLeader(errorCode)
        const result = { topic, partition, lowWatermark, refusal: brokerError }
        results.set(partitionKey(result), result)
      }
    }
  }
}
