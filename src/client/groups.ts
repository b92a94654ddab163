import { accepted, BrokerError, errorIn } from './broker-error.ts'
import type { KafkaClient } from './kafka-client.ts'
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
  cluster: KafkaClient,
  filter: { readonly states?: readonly string[]; readonly types?: readonly string[] } = {},
): Promise<GroupListing[]> {
  const request = { statesFilter: filter.states ?? [], typesFilter: filter.types ?? [] }
  return cluster.withRetries(async () => {
    const nodes = await cluster.nodes()
    const responses = await Promise.all(
      nodes.map(async ({ id }) => {
        const response = await cluster.sendToBroker(id, 'ListGroups', request)
        accepted(response)
        return response.groups
      }),
    )
    return responses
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

/**
 * Reports whether a group is a consumer group. Others, such as those of Kafka Connect, use the same
 * coordinators.
 */
export function consumes({ protocolType }: GroupListing): boolean {
  return protocolType === 'consumer' || protocolType === ''
}

/**
 * Deletes each group independently. The result is undefined for deleted groups, and the reason for
 * the others.
 */
export async function deleteGroups(
  cluster: KafkaClient,
  groupIds: readonly string[],
): Promise<ReadonlyMap<string, BrokerError | undefined>> {
  const results = new Map<string, BrokerError | undefined>()
  for (const groupId of groupIds) {
    results.set(groupId, await refusalOf(() => deleteGroup(cluster, groupId)))
  }
  return results
}

async function deleteGroup(cluster: KafkaClient, groupId: string): Promise<void> {
  await cluster.withRetries(async () => {
    const request = { groupsNames: [groupId] }
    const { results } = await cluster.sendToCoordinator(groupId, 'DeleteGroups', request)
    for (const result of results) accepted(result)
  })
}

export interface DeletedOffset extends TopicPartition {
  readonly refusal: BrokerError | undefined
}

/** Deletes committed offsets. Rejects with a `Refusal` if the whole request is refused. */
export async function deleteOffsets(
  cluster: KafkaClient,
  groupId: string,
  partitions: readonly TopicPartition[],
): Promise<DeletedOffset[]> {
  const topics = byTopic(partitions).map(([name, own]) => ({
    name,
    partitions: own.map(({ partition: partitionIndex }) => ({ partitionIndex })),
  }))
  return cluster.withRetries(async () => {
    const request = { groupId, topics }
    const response = await cluster.sendToCoordinator(groupId, 'OffsetDelete', request)
    accepted(response)
    return response.topics.flatMap(({ name: topic, partitions: responses }) =>
      responses.map((response) => ({
        topic,
        partition: response.partitionIndex,
        refusal: errorIn(response),
      })),
    )
  })
}

async function refusalOf(run: () => Promise<void>): Promise<BrokerError | undefined> {
  try {
    await run()
    return undefined
  } catch (error) {
    if (error instanceof BrokerError) return error
    throw error
  }
}
