import { BrokerError, errorIn, throwIfError } from './broker-error.ts'
import type { KafkaClient } from './kafka-client.ts'
import { byTopic, type TopicPartition } from './topic-partition.ts'

export interface GroupListing {
  readonly groupId: string
  /** The group's type, such as 'Classic' or 'Consumer'. */
  readonly type: string
  readonly protocolType: string
  readonly state: string
}

/** Lists the groups of all brokers, sorted by id. */
export async function listGroups(
  client: KafkaClient,
  filter: { readonly states?: readonly string[]; readonly types?: readonly string[] } = {},
): Promise<GroupListing[]> {
  const request = { statesFilter: filter.states ?? [], typesFilter: filter.types ?? [] }
  return client.withRetries(async () => {
    const nodes = await client.nodes()
    const responses = await Promise.all(
      nodes.map(async ({ id }) => {
        const response = await client.sendToBroker(id, 'ListGroups', request)
        throwIfError(response)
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
export function consumes({ protocolType }: Pick<GroupListing, 'protocolType'>): boolean {
  return protocolType === 'consumer' || protocolType === ''
}

/**
 * Deletes each group independently. The result is undefined for deleted groups, and the reason for
 * the others.
 */
export async function deleteGroups(
  client: KafkaClient,
  groupIds: readonly string[],
): Promise<ReadonlyMap<string, BrokerError | undefined>> {
  const results = new Map<string, BrokerError | undefined>()
  for (const groupId of groupIds) {
    results.set(groupId, await refusalOf(() => deleteGroup(client, groupId)))
  }
  return results
}

async function deleteGroup(client: KafkaClient, groupId: string): Promise<void> {
  await client.withRetries(async () => {
    const request = { groupsNames: [groupId] }
    const { results } = await client.sendToCoordinator(groupId, 'DeleteGroups', request)
    for (const result of results) throwIfError(result)
  })
}

export interface DeletedOffset extends TopicPartition {
  readonly refusal: BrokerError | undefined
}

/** Deletes committed offsets. Rejects with a `BrokerError` if the whole request is refused. */
export async function deleteOffsets(
  client: KafkaClient,
  groupId: string,
  partitions: readonly TopicPartition[],
): Promise<DeletedOffset[]> {
  const topics = byTopic(partitions).map(([name, own]) => ({
    name,
    partitions: own.map(({ partition: partitionIndex }) => ({ partitionIndex })),
  }))
  return client.withRetries(async () => {
    const request = { groupId, topics }
    const response = await client.sendToCoordinator(groupId, 'OffsetDelete', request)
    throwIfError(response)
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
