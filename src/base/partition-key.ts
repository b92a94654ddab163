/**
 * Returns the key of a partition in a map, from its topic's name or id. Unlike Kafka's `orders-0`,
 * the key is also unique for the negative numbers that a request may have.
 */
export function keyOfPartition(topic: string, partition: number): string {
  return `${topic}:${partition}`
}
