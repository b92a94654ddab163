export interface TopicPartition {
  readonly topic: string
  readonly partition: number
}

export interface Position extends TopicPartition {
  readonly offset: number
}

/** Returns a text such as `orders-0`, as Kafka writes it. */
export function partitionKey({ topic, partition }: TopicPartition): string {
  return `${topic}-${partition}`
}

export function inOrder<Each extends TopicPartition>(partitions: readonly Each[]): Each[] {
  return [...partitions].sort((left, right) => {
    if (left.topic === right.topic) return left.partition - right.partition
    return left.topic < right.topic ? -1 : 1
  })
}

export function byTopic<Each extends TopicPartition>(
  partitions: readonly Each[],
): [topic: string, partitions: Each[]][] {
  return [...Map.groupBy(partitions, ({ topic }) => topic)]
}

export function numbersOf(partitions: readonly TopicPartition[]): number[] {
  return partitions.map(({ partition }) => partition)
}
