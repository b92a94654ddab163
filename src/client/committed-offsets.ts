import { accepted } from './broker-error.ts'
import type { Cluster } from './kafka-client.ts'
import { byTopic, numbersOf, type Position, type TopicPartition } from './topic-partition.ts'

export interface CommittedOffset extends Position {
  readonly metadata: string
  /** -1 if the committing client did not know it. */
  readonly leaderEpoch: number
}

/** Returns the committed offsets of a group for these partitions, or for all. Partitions without a commit are omitted. */
export async function committedOffsets(
  cluster: Cluster,
  groupId: string,
  partitions?: readonly TopicPartition[],
): Promise<CommittedOffset[]> {
  const topics =
    partitions === undefined
      ? null
      : byTopic(partitions).map(([name, own]) => ({ name, partitionIndexes: numbersOf(own) }))
  const request = { groups: [{ groupId, topics }], requireStable: false }
  return cluster.patiently(async () => {
    const response = await cluster.askCoordinator(groupId, 'OffsetFetch', request)
    return response.groups.flatMap((group) => {
      accepted(group)
      return group.topics.flatMap(({ name: topic, partitions: answers }) =>
        answers.flatMap((answer) => {
          accepted(answer)
          if (answer.committedOffset < 0) return []
          return [
            {
              topic,
              partition: answer.partitionIndex,
              offset: answer.committedOffset,
              metadata: answer.metadata ?? '',
              leaderEpoch: answer.committedLeaderEpoch,
            },
          ]
        }),
      )
    })
  })
}

/** Identifies the member that commits. Without a member id, the group must be empty. */
export interface Committer {
  readonly groupId: string
  readonly memberId?: string
  readonly generationId?: number
}

/** Rejects with the first `Refusal`. Other partitions may have been committed nevertheless. */
export async function commitOffsets(
  cluster: Cluster,
  { groupId, memberId = '', generationId = -1 }: Committer,
  positions: readonly Position[],
): Promise<void> {
  if (positions.length === 0) return
  const request = {
    groupId,
    memberId,
    generationIdOrMemberEpoch: generationId,
    topics: byTopic(positions).map(([name, own]) => ({
      name,
      partitions: own.map(({ partition, offset }) => ({
        partitionIndex: partition,
        committedOffset: offset,
        committedMetadata: '',
      })),
    })),
  }
  await cluster.patiently(async () => {
    const { topics } = await cluster.askCoordinator(groupId, 'OffsetCommit', request)
    for (const answer of topics.flatMap(({ partitions }) => partitions)) accepted(answer)
  })
}
