import type { ShareFetchRequest } from '#protocol'

/** Returns the acknowledgements of a ShareFetch or ShareAcknowledge request, by partition. */
export function acknowledgementsIn(topics: ShareFetchRequest['topics']) {
  return topics.flatMap(({ topicId, partitions }) =>
    partitions.map(({ partitionIndex: partition, acknowledgementBatches: batches }) => ({
      topicId,
      partition,
      batches,
    })),
  )
}
