import type { MetadataView } from '../metadata/image.ts'
import type { CommittedOffset } from './group-records.ts'
import type { Group } from './group-types.ts'
import { MAX_TOPICS_OF_EMPTY_GROUP } from './limits.ts'
import { sourcesOf } from './streams/streams-topics.ts'
import { subscribedTopics } from './subscribed-topics.ts'

/** The wall-clock time since which a group reads each of its topics, by topic name. */
export type SubscribedSince = ReadonlyMap<string, number>

const NONE: SubscribedSince = new Map()

/**
 * The times at which the groups of one shard were first assigned their topics. In a partition
 * without a committed offset, lag counts from the first record at or after that time: a group that
 * starts at the end has not missed the older ones.
 *
 * The times are those of the groups' records, so the next coordinator finds the same ones. After a
 * compaction it finds that of the last rebalance.
 */
export class SubscriptionTimes {
  readonly #metadata: MetadataView
  readonly #groups = new Map<string, Map<string, number>>()

  constructor(metadata: MetadataView) {
    this.#metadata = metadata
  }

  of(groupId: string): SubscribedSince {
    return this.#groups.get(groupId) ?? NONE
  }

  /**
   * Notes the topics of a group after a rebalance. An empty group keeps its times, because a
   * consumer that fails on its first record leaves and joins again and again.
   */
  rebalanced(group: Group, timestampMs: number): void {
    const { groupId } = group
    const before = this.of(groupId)
    if (group.members.size === 0) {
      if (before.size > MAX_TOPICS_OF_EMPTY_GROUP) this.forget(groupId)
      return
    }
    const times = new Map<string, number>()
    for (const topic of topicsOf(group)) {
      const name = this.#metadata.current.topicsByName.get(topic)?.name
      if (name !== undefined) times.set(name, before.get(name) ?? timestampMs)
    }
    if (times.size === 0) this.forget(groupId)
    else this.#groups.set(groupId, times)
  }

  /**
   * Forgets a topic if its offset is removed from an empty group, whose next member starts afresh.
   * kafkajs resets an offset by committing a negative one.
   */
  offsetChanged(group: Group, topic: string, committed: CommittedOffset | null): void {
    if (group.members.size > 0 || (committed !== null && committed.offset >= 0)) return
    this.#groups.get(group.groupId)?.delete(topic)
  }

  forget(groupId: string): void {
    this.#groups.delete(groupId)
  }
}

function topicsOf(group: Group): Iterable<string> {
  switch (group.type) {
    case 'classic':
      return (group.usesConsumerProtocol && subscribedTopics(group)) || []
    case 'consumer':
      return group.topicsRead
    case 'streams':
      return group.topology?.subtopologies.flatMap(sourcesOf) ?? []
    case 'share':
      return []
  }
}
