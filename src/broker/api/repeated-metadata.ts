import { ErrorCode, KafkaError, type OffsetFetchResponseTopicsDraft } from '#protocol'

const MAX_REPEATED_CHARS = 1024 * 1024

interface GroupOffsets {
  readonly groupId: string
  readonly topics: readonly OffsetFetchResponseTopicsDraft[]
}

/**
 * Counts the metadata that one OffsetFetch response repeats. Naming a partition again takes 4
 * bytes, and the metadata of its offset may have 4,096.
 */
export class RepeatedMetadata {
  readonly #partitions = new Set<string>()
  #chars = 0

  /** Returns the group. Throws INVALID_REQUEST if the response repeats too much. */
  checked<Group extends GroupOffsets>(group: Group): Group {
    for (const { name, topicId, partitions = [] } of group.topics) {
      for (const { partitionIndex, metadata } of partitions) {
        if (!metadata) continue
        const key = `${partitionIndex}/${name || topicId}/${group.groupId}`
        if (this.#partitions.has(key)) this.#chars += metadata.length
        this.#partitions.add(key)
        if (this.#chars > MAX_REPEATED_CHARS) {
          throw new KafkaError(ErrorCode.INVALID_REQUEST, 'partitions are named too often')
        }
      }
    }
    return group
  }
}
