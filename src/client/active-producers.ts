import { ErrorCode } from '#protocol'
import { BrokerError, errorOfLeader } from './broker-error.ts'
import type { KafkaClient } from './kafka-client.ts'
import { Leaders } from './leaders.ts'
import { byTopic, numbersOf, partitionKey, type TopicPartition } from './topic-partition.ts'

/** An idempotent or transactional producer, as one partition knows it. */
export interface ActiveProducer extends TopicPartition {
  readonly producerId: number
  readonly producerEpoch: number
  /** -1 if the partition has no transaction marker of this producer. */
  readonly coordinatorEpoch: number
  readonly lastSequence: number
  readonly lastTimestampMs: number
  /** Undefined if the producer has no open transaction in the partition. */
  readonly transactionStartOffset: number | undefined
}

/**
 * Describes the producers of these partitions, as the leaders know them or the replicas of one
 * broker.
 */
export function describeProducers(
  client: KafkaClient,
  partitions: readonly TopicPartition[],
  brokerId?: number,
): Promise<ActiveProducer[]> {
  return client.withRetries(async () => {
    if (brokerId !== undefined) {
      return send(client, brokerId, partitions, (code, message, partition) => {
        if (!ABSENT.has(code)) return new BrokerError(code, message)
        const reason = `broker ${brokerId} has no replica of ${partitionKey(partition)}`
        return new BrokerError(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, reason)
      })
    }
    const topics = partitions.map(({ topic }) => topic)
    const byLeader = (await Leaders.of(client, topics)).byLeader(partitions)
    const responses = await Promise.all(
      [...byLeader].map(([leader, own]) => send(client, leader, own, errorOfLeader)),
    )
    return responses.flat()
  })
}

const ABSENT: ReadonlySet<number> = new Set([
  ErrorCode.NOT_LEADER_OR_FOLLOWER,
  ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
])

async function send(
  client: KafkaClient,
  brokerId: number,
  partitions: readonly TopicPartition[],
  refusal: (code: number, message: string | null, partition: TopicPartition) => BrokerError,
): Promise<ActiveProducer[]> {
  const requested = byTopic(partitions).map(([name, own]) => ({
    name,
    partitionIndexes: numbersOf(own),
  }))
  const { topics } = await client.sendToBroker(brokerId, 'DescribeProducers', {
    topics: requested,
  })
  return topics.flatMap(({ name: topic, partitions: responses }) =>
    responses.flatMap(({ partitionIndex: partition, errorCode, errorMessage, activeProducers }) => {
      if (errorCode !== ErrorCode.NONE) {
        throw refusal(errorCode, errorMessage, { topic, partition })
      }
      return activeProducers.map((producer) => ({
        topic,
        partition,
        producerId: producer.producerId,
        producerEpoch: producer.producerEpoch,
        coordinatorEpoch: producer.coordinatorEpoch,
        lastSequence: producer.lastSequence,
        lastTimestampMs: producer.lastTimestamp,
        transactionStartOffset:
          producer.currentTxnStartOffset < 0 ? undefined : producer.currentTxnStartOffset,
      }))
    }),
  )
}
