import { ErrorCode } from '#protocol'
import { Refusal, refusalOfLeader } from './broker-error.ts'
import type { Cluster } from './kafka-client.ts'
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

/** Describes the producers of these partitions, as the leaders know them or the replicas of one broker. */
export function describeProducers(
  cluster: Cluster,
  partitions: readonly TopicPartition[],
  brokerId?: number,
): Promise<ActiveProducer[]> {
  return cluster.patiently(async () => {
    if (brokerId !== undefined) {
      return ask(cluster, brokerId, partitions, (code, message, partition) => {
        if (!ABSENT.has(code)) return new Refusal(code, message)
        const reason = `broker ${brokerId} has no replica of ${partitionKey(partition)}`
        return new Refusal(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, reason)
      })
    }
    const topics = partitions.map(({ topic }) => topic)
    const byLeader = (await Leaders.of(cluster, topics)).byLeader(partitions)
    const answers = await Promise.all(
      [...byLeader].map(([leader, own]) => ask(cluster, leader, own, refusalOfLeader)),
    )
    return answers.flat()
  })
}

const ABSENT: ReadonlySet<number> = new Set([
  ErrorCode.NOT_LEADER_OR_FOLLOWER,
  ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
])

async function ask(
  cluster: Cluster,
  brokerId: number,
  partitions: readonly TopicPartition[],
  refusal: (code: number, message: string | null, partition: TopicPartition) => Refusal,
): Promise<ActiveProducer[]> {
  const asked = byTopic(partitions).map(([name, own]) => ({
    name,
    partitionIndexes: numbersOf(own),
  }))
  const { topics } = await cluster.askBroker(brokerId, 'DescribeProducers', { topics: asked })
  return topics.flatMap(({ name: topic, partitions: answers }) =>
    answers.flatMap(({ partitionIndex: partition, errorCode, errorMessage, activeProducers }) => {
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
