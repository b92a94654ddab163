import type { CommittedOffset } from '../group-records.ts'

export type PartitionOffsets = ReadonlyMap<number, CommittedOffset>
export type TopicOffsets = ReadonlyMap<string, PartitionOffsets>

const NONE: TopicOffsets = new Map()

/** Committed offsets by group, topic and partition. Empty maps are removed. */
export class CommittedOffsets {
  readonly #groups = new Map<string, Map<string, Map<number, CommittedOffset>>>()

  get(groupId: string, topic: string, partition: number): CommittedOffset | undefined {
    return this.#groups.get(groupId)?.get(topic)?.get(partition)
  }

  ofGroup(groupId: string): TopicOffsets {
    return this.#groups.get(groupId) ?? NONE
  }

  groupIds(): Iterable<string> {
    return this.#groups.keys()
  }

  /** Sets an offset, and returns the one that it replaces. */
  set(
    groupId: string,
    topic: string,
    partition: number,
    committed: CommittedOffset,
  ): CommittedOffset | undefined {
    const topics = this.#groups.getOrInsertComputed(groupId, () => new Map())
    const partitions = topics.getOrInsertComputed(topic, () => new Map())
    const before = partitions.get(partition)
    partitions.set(partition, committed)
    return before
  }

  /** Removes an offset, and returns it. */
  delete(groupId: string, topic: string, partition: number): CommittedOffset | undefined {
    const topics = this.#groups.get(groupId)
    const partitions = topics?.get(topic)
    if (topics === undefined || partitions === undefined) return undefined
    const before = partitions.get(partition)
    partitions.delete(partition)
    if (partitions.size === 0) topics.delete(topic)
    if (topics.size === 0) this.#groups.delete(groupId)
    return before
  }
}
