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

interface GroupFilter {
  readonly states?: readonly string[]
  readonly types?: readonly string[]
}

/** Lists the groups of all brokers, sorted by id. */
export function listGroups(client: KafkaClient, filter: GroupFilter = {}): Promise<GroupListing[]> {
  return client.withRetries(async () => {
    const nodes = await client.nodes()
    const responses = await Promise.all(nodes.map(({ id }) => groupsOfBroker(client, id, filter)))
    return responses.flat().sort(byGroupId)
  })
}

/** Lists the groups that one broker coordinates, without retries. */
export async function groupsOfBroker(
  client: KafkaClient,
  nodeId: number,
  filter: GroupFilter = {},
): Promise<GroupListing[]> {
  const request = { statesFilter: filter.states ?? [], typesFilter: filter.types ?? [] }
  const response = await client.sendToBroker(nodeId, 'ListGroups', request)
  throwIfError(response)
  return response.groups.map(({ groupId, protocolType, groupState, groupType }) => ({
    groupId,
    protocolType,
    state: groupState,
    type: groupType,
  }))
}

export function byGroupId(left: GroupListing, right: GroupListing): number {
  return left.groupId < right.groupId ? -1 : 1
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
