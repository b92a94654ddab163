import type { OffsetFetchResponseTopics } from '#protocol'
import { throwIfError } from './broker-error.ts'
import type { KafkaClient } from './kafka-client.ts'
import { byTopic, numbersOf, type Position, type TopicPartition } from './topic-partition.ts'

export interface CommittedOffset extends Position {
  readonly metadata: string
  /** The leader epoch is -1 if the committing client did not know it. */
  readonly leaderEpoch: number
}

/**
 * Returns the committed offsets of a group for these partitions, or for all. Partitions without a
 * commit are omitted. With `requireStable`, waits for open transactions that contain these offsets:
 * a consumer would otherwise read again what such a transaction has processed (KIP-447).
 */
export async function committedOffsets(
  client: KafkaClient,
  groupId: string,
  partitions?: readonly TopicPartition[],
  { requireStable = false }: { readonly requireStable?: boolean } = {},
): Promise<CommittedOffset[]> {
  const topics =
    partitions === undefined
      ? null
      : byTopic(partitions).map(([name, own]) => ({ name, partitionIndexes: numbersOf(own) }))
  const request = { groups: [{ groupId, topics }], requireStable }
  return client.withRetries(async () => {
    const response = await client.sendToCoordinator(groupId, 'OffsetFetch', request)
    return response.groups.flatMap((group) => {
      throwIfError(group)
      return group.topics.flatMap(({ name: topic, partitions: responses }) =>
        responses.flatMap((response) => {
          throwIfError(response)
          if (response.committedOffset < 0) return []
          return [
            {
              topic,
              partition: response.partitionIndex,
              offset: response.committedOffset,
              metadata: response.metadata ?? '',
              leaderEpoch: response.committedLeaderEpoch,
            },
          ]
        }),
      )
    })
  })
}

/** Returns since when a group reads each of its topics. Only Ottla's coordinators tell it. */
export async function subscribedSince(
  client: KafkaClient,
  groupId: string,
): Promise<Map<string, number>> {
  const request = { groups: [{ groupId, topics: null }], includeSubscribed: true }
  return client.withRetries(async () => {
    const { groups } = await client.sendToCoordinator(groupId, 'OffsetFetch', request)
    for (const group of groups) throwIfError(group)
    return subscribedIn(groups.flatMap(({ topics }) => topics))
  })
}

export function subscribedIn(topics: readonly OffsetFetchResponseTopics[]): Map<string, number> {
  const known = topics.filter(({ subscribedSinceMs }) => subscribedSinceMs >= 0)
  return new Map(known.map(({ name, subscribedSinceMs }) => [name, subscribedSinceMs]))
}

/** Identifies the member that commits. Without a member id, the group must be empty. */
export interface Committer {
  readonly groupId: string
  readonly memberId?: string
  readonly generationId?: number
}

export interface OffsetToCommit extends Position {
  readonly metadata?: string | undefined
}

/** Rejects with the first `BrokerError`. Other partitions may have been committed nevertheless. */
export async function commitOffsets(
  client: KafkaClient,
  { groupId, memberId = '', generationId = -1 }: Committer,
  positions: readonly OffsetToCommit[],
): Promise<void> {
  if (positions.length === 0) return
  const request = {
    groupId,
    memberId,
    generationIdOrMemberEpoch: generationId,
    topics: topicsToCommit(positions),
  }
  await client.withRetries(async () => {
    const { topics } = await client.sendToCoordinator(groupId, 'OffsetCommit', request)
    for (const response of topics.flatMap(({ partitions }) => partitions)) throwIfError(response)
  })
}

/** Returns the `topics` of an OffsetCommit or TxnOffsetCommit request. */
export function topicsToCommit(positions: readonly OffsetToCommit[]) {
  return byTopic(positions).map(([name, own]) => ({
    name,
    partitions: own.map(({ partition, offset, metadata = '' }) => ({
      partitionIndex: partition,
      committedOffset: offset,
      committedMetadata: metadata,
    })),
  }))
}
