import type { KafkaClient } from '../../../client/kafka-client.ts'
import {
  byTopic,
  inOrder,
  numbersOf,
  type TopicPartition,
} from '../../../client/topic-partition.ts'
import { describeTopics } from '../../../client/topics.ts'
import { UsageError } from '../../usage-error.ts'

/** Parses `orders` for all partitions of a topic, and `orders:0,2` for some. */
export async function partitionsOf(
  client: KafkaClient,
  words: readonly string[],
): Promise<TopicPartition[]> {
  const named = words.filter((word) => word.includes(':')).flatMap(somePartitions)
  const whole = words.filter((word) => !word.includes(':'))
  const described = await describeTopics(client, whole)
  const all = described.flatMap(({ name: topic, partitions }) =>
    partitions.map(({ partition }) => ({ topic, partition })),
  )
  return [...named, ...all]
}

function somePartitions(word: string): TopicPartition[] {
  const [topic = '', numbers = ''] = word.split(':')
  return numbers.split(',').map((text) => {
    if (topic !== '' && /^\d{1,9}$/.test(text)) return { topic, partition: Number(text) }
    throw new UsageError(`--topic must be like orders or orders:0,2, not "${word}".`)
  })
}

/** Formats partitions as `orders:0,1;payments:2`. */
export function formatAssignment(partitions: readonly TopicPartition[]): string {
  return byTopic(inOrder(partitions))
    .map(([topic, own]) => `${topic}:${numbersOf(own)}`)
    .join(';')
}
