import { inOrder, type TopicPartition } from './topic-partition.ts'

/**
 * Assigns partitions like Kafka's `roundrobin` assignor: the members take turns, in the order of
 * their ids, and each passes on topics to which it has not subscribed.
 */
export function assignRoundRobin(
  subscriptions: ReadonlyMap<string, readonly string[]>,
  partitionsOf: ReadonlyMap<string, readonly number[]>,
): ReadonlyMap<string, readonly TopicPartition[]> {
  const members = [...subscriptions.keys()].sort().map((id) => {
    const own: TopicPartition[] = []
    return { id, topics: new Set(subscriptions.get(id)), own }
  })
  const partitions = [...partitionsOf].flatMap(([topic, numbers]) =>
    numbers.map((partition) => ({ topic, partition })),
  )
  let turn = 0
  for (const partition of inOrder(partitions)) {
    for (let asked = 0; asked < members.length; asked++) {
      const member = members[turn++ % members.length]
      if (!member?.topics.has(partition.topic)) continue
      member.own.push(partition)
      break
    }
  }
  return new Map(members.map(({ id, own }) => [id, own]))
}
