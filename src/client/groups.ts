import { accepted, Refusal, refusalIn } from './broker-error.ts'
import type { Cluster } from './kafka-client.ts'
import { byTopic, type TopicPartition } from './topic-partition.ts'

export interface GroupListing {
  readonly groupId: string
  /** 'Classic', 'Consumer' and so on. */
  readonly type: string
  /** 'consumer' for consumer groups. */
  readonly protocolType: string
  readonly state: string
}

/** Lists the groups of all brokers, sorted by id. */
export async function listGroups(
  cluster: Cluster,
  filter: { readonly states?: readonly string[]; readonly types?: readonly string[] } = {},
): Promise<GroupListing[]> {
  const request = { statesFilter: filter.states ?? [], typesFilter: filter.types ?? [] }
  return cluster.patiently(async () => {
    const nodes = await cluster.nodes()
    const answers = await Promise.all(
      nodes.map(async ({ id }) => {
        const answer = await cluster.askBroker(id, 'ListGroups', request)
        accepted(answer)
        return answer.groups
      }),
    )
    return answers
      .flat()
      .map(({ groupId, protocolType, groupState, groupType }) => ({
        groupId,
        protocolType,
        state: groupState,
        type: groupType,
      }))
      .sort((left, right) => (left.groupId < right.groupId ? -1 : 1))
  })
}

/** Reports whether a group is a consumer group. Others, such as those of Kafka Connect, use the same coordinators. */
export function consumes({ protocolType }: GroupListing): boolean {
  return protocolType === 'consumer' || protocolType === ''
}

/** Deletes each group independently. The result is undefined for deleted groups, and the reason for the others. */
export async function deleteGroups(
  cluster: Cluster,
  groupIds: readonly string[],
): Promise<ReadonlyMap<string, Refusal | undefined>> {
  const results = new Map<string, Refusal | undefined>()
  for (const groupId of groupIds) {
    results.set(groupId, await refusalOf(() => deleteGroup(cluster, groupId)))
  }
  return results
}

async function deleteGroup(cluster: Cluster, groupId: string): Promise<void> {
  await cluster.patiently(async () => {
    const request = { groupsNames: [groupId] }
    const { results } = await cluster.askCoordinator(groupId, 'DeleteGroups', request)
    for (const result of results) accepted(result)
  })
}

export interface DeletedOffset extends TopicPartition {
  readonly refusal: Refusal | undefined
}

/** Deletes committed offsets. Rejects with a `Refusal` if the whole request is refused. */
export async function deleteOffsets(
  cluster: Cluster,
  groupId: string,
  partitions: readonly TopicPartition[],
): Promise<DeletedOffset[]> {
  const topics = byTopic(partitions).map(([name, own]) => ({
    name,
    partitions: own.map(({ partition: partitionIndex }) => ({ partitionIndex })),
  }))
  return cluster.patiently(async () => {
    const request = { groupId, topics }
    const response = await cluster.askCoordinator(groupId, 'OffsetDelete', request)
    accepted(response)
    return response.topics.flatMap(({ name: topic, partitions: answers }) =>
      answers.map((answer) => ({
        topic,
        partition: answer.partitionIndex,
        refusal: refusalIn(answer),
      })),
    )
  })
}

async function refusalOf(run: () => Promise<void>): Promise<Refusal | undefined> {
  try {
    await run()
    return undefined
  } catch (error) {
    if (error instanceof Refusal) return error
    throw error
  }
}
