import { pushAll } from '../base/push-all.ts'
import type { TopicPartition } from './topic-partition.ts'

/**
 * Assigns partitions like Kafka's `range` assignor: each topic is split into contiguous ranges of
 * nearly equal size, one for each subscribed member, in the order of the member ids.
 */
export function assignRanges(
  subscriptions: ReadonlyMap<string, readonly string[]>,
  partitionsOf: ReadonlyMap<string, readonly number[]>,
): ReadonlyMap<string, readonly TopicPartition[]> {
  const memberIds = [...subscriptions.keys()].sort()
  const assignment = new Map<string, TopicPartition[]>(memberIds.map((id) => [id, []]))
  for (const [topic, partitions] of partitionsOf) {
    const readers = memberIds.filter((id) => subscriptions.get(id)?.includes(topic))
    for (const [index, memberId] of readers.entries()) {
      const from = Math.ceil((index * partitions.length) / readers.length)
      const to = Math.ceil(((index + 1) * partitions.length) / readers.length)
      const own = partitions.slice(from, to).map((partition) => ({ topic, partition }))
      pushAll(assignment.get(memberId) ?? [], own)
    }
  }
  return assignment
}
