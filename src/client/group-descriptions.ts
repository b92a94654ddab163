import {
  ErrorCode,
  type StreamsGroupDescribeResponseDescribedGroup as StreamsGroup,
} from '#protocol'
import { BrokerError, hasCode, throwIfError } from './broker-error.ts'
import { assignedPartitions } from './group-member.ts'
import { consumes } from './groups.ts'
import type { KafkaClient, Node } from './kafka-client.ts'
import type { TopicPartition } from './topic-partition.ts'

export interface MemberDescription {
  readonly memberId: string
  readonly instanceId: string | null
  readonly clientId: string
  readonly host: string
  readonly assignment: readonly TopicPartition[]
  /** The member epoch, or undefined in groups of the classic protocol. */
  readonly epoch: number | undefined
  /** The member's partitions after the rebalance. Only the consumer protocol has them (KIP-848). */
  readonly target: readonly TopicPartition[] | undefined
}

export interface GroupDescription {
  readonly groupId: string
  readonly kind: 'consumer' | 'share' | 'streams'
  readonly state: string
  readonly assignor: string
  readonly coordinator: Node
  readonly members: readonly MemberDescription[]
  /** Undefined for groups of the classic protocol. */
  readonly epochs: { readonly group: number; readonly assignment: number } | undefined
}

/**
 * Describes consumer groups in the order of `groupIds`. Rejects with GROUP_ID_NOT_FOUND if one does
 * not exist or is of another kind.
 */
export async function describeConsumerGroups(
  client: KafkaClient,
  groupIds: readonly string[],
): Promise<GroupDescription[]> {
  return Promise.all(
    groupIds.map((groupId) => client.withRetries(() => describeConsumerGroup(client, groupId))),
  )
}

async function describeConsumerGroup(
  client: KafkaClient,
  groupId: string,
): Promise<GroupDescription> {
  const connection = await client.coordinator(groupId)
  const coordinator = await client.nodeAt(connection.endpoint)
  if (connection.versionOf('ConsumerGroupDescribe') !== undefined) {
    const { groups } = await connection.request('ConsumerGroupDescribe', {
      groupIds: [groupId],
      includeAuthorizedOperations: false,
    })
    const [group] = groups
    if (group !== undefined && !ELSEWHERE.has(group.errorCode)) {
      throwIfError(group)
      return described('consumer', group, coordinator, ({ assignment, targetAssignment }) => ({
        assignment: flattened(assignment.topicPartitions),
        target: flattened(targetAssignment.topicPartitions),
      }))
    }
  }
  const { groups } = await connection.request('DescribeGroups', { groups: [groupId] })
  const [group] = groups
  if (group === undefined || group.groupState === 'Dead') {
    const reason = group?.errorMessage ?? `there is no group ${groupId}`
    throw new BrokerError(ErrorCode.GROUP_ID_NOT_FOUND, reason)
  }
  throwIfError(group)
  return {
    groupId,
    kind: 'consumer',
    state: group.groupState,
    assignor: group.protocolData,
    coordinator,
    epochs: undefined,
    members: group.members.map((member) => ({
      memberId: member.memberId,
      instanceId: member.groupInstanceId,
      clientId: member.clientId,
      host: member.clientHost,
      // Other groups, such as those of Kafka Connect, have assignments in formats of their own.
      assignment: consumes(group) ? assignedPartitions(member.memberAssignment) : [],
      epoch: undefined,
      target: undefined,
    })),
  }
}

/**
 * Errors after which the group may still exist as another type of group. UNSUPPORTED_VERSION means
 * that the cluster has disabled the type that was asked for.
 */
const ELSEWHERE: ReadonlySet<number> = new Set([
  ErrorCode.GROUP_ID_NOT_FOUND,
  ErrorCode.UNSUPPORTED_VERSION,
])

/**
 * Describes share groups in the order of `groupIds`. Rejects with GROUP_ID_NOT_FOUND if one is not
 * a share group.
 */
export function describeShareGroups(
  client: KafkaClient,
  groupIds: readonly string[],
): Promise<GroupDescription[]> {
  return Promise.all(
    groupIds.map((groupId) => client.withRetries(() => describeShareGroup(client, groupId))),
  )
}

async function describeShareGroup(client: KafkaClient, groupId: string): Promise<GroupDescription> {
  const request = { groupIds: [groupId], includeAuthorizedOperations: false }
  const connection = await client.coordinator(groupId)
  const group = only((await connection.request('ShareGroupDescribe', request)).groups)
  const coordinator = await client.nodeAt(connection.endpoint)
  return described('share', group, coordinator, ({ assignment }) => ({
    assignment: flattened(assignment.topicPartitions),
  }))
}

export interface StreamsGroupDescription extends GroupDescription {
  /** The broker's full description, with topology and tasks. */
  readonly details: StreamsGroup
}

/** Describes a streams group. Rejects with GROUP_ID_NOT_FOUND if it is not one. */
export async function describeStreamsGroup(
  client: KafkaClient,
  groupId: string,
): Promise<StreamsGroupDescription> {
  const request = { groupIds: [groupId], includeAuthorizedOperations: false }
  const connection = await client.coordinator(groupId)
  const details = only((await connection.request('StreamsGroupDescribe', request)).groups)
  const coordinator = await client.nodeAt(connection.endpoint)
  const common = described('streams', details, coordinator, (member) => ({
    assignment: readBy(member, details),
  }))
  return { ...common, details }
}

/**
 * Describes groups of any kind in the order of `groupIds`. Rejects with GROUP_ID_NOT_FOUND if one
 * does not exist.
 */
export async function describeAnyGroups(
  client: KafkaClient,
  groupIds: readonly string[],
): Promise<GroupDescription[]> {
  const groups = await Promise.all(
    groupIds.map((groupId) =>
      describeConsumerGroups(client, [groupId]).catch(async (error: unknown) => {
        if (!hasCode(error, ErrorCode.GROUP_ID_NOT_FOUND)) throw error
        const other = await client.withRetries(() => describeOther(client, groupId))
        if (other === undefined) throw error
        return [other]
      }),
    ),
  )
  return groups.flat()
}

/** Describes a share group or a streams group. Returns undefined if there is neither. */
async function describeOther(
  client: KafkaClient,
  groupId: string,
): Promise<GroupDescription | undefined> {
  for (const describe of [describeShareGroup, describeStreamsGroup]) {
    try {
      return await describe(client, groupId)
    } catch (error) {
      if (!(error instanceof BrokerError) || !ELSEWHERE.has(error.code)) throw error
    }
  }
  return undefined
}

function only<Group extends { readonly errorCode: number; readonly errorMessage: string | null }>([
  group,
]: readonly Group[]): Group {
  if (group === undefined) throw new BrokerError(ErrorCode.GROUP_ID_NOT_FOUND)
  throwIfError(group)
  return group
}

/** The fields that the descriptions of consumer, share and streams groups have in common. */
interface DescribedGroup<Member> {
  readonly groupId: string
  readonly groupState: string
  readonly groupEpoch: number
  readonly assignmentEpoch: number
  readonly assignorName: string | null
  readonly members: readonly Member[]
}

interface DescribedMember {
  readonly memberId: string
  readonly memberEpoch: number
  readonly instanceId?: string | null
  readonly clientId: string
  readonly clientHost: string
}

function described<Member extends DescribedMember>(
  kind: GroupDescription['kind'],
  group: DescribedGroup<Member>,
  coordinator: Node,
  partitionsOf: (member: Member) => {
    readonly assignment: TopicPartition[]
    readonly target?: TopicPartition[]
  },
): GroupDescription {
  return {
    groupId: group.groupId,
    kind,
    state: group.groupState,
    assignor: group.assignorName ?? '',
    coordinator,
    epochs: { group: group.groupEpoch, assignment: group.assignmentEpoch },
    members: group.members.map((member) => ({
      memberId: member.memberId,
      instanceId: member.instanceId ?? null,
      clientId: member.clientId,
      host: member.clientHost,
      epoch: member.memberEpoch,
      target: undefined,
      ...partitionsOf(member),
    })),
  }
}

/**
 * Returns the partitions that a member of a streams group reads. An active task reads the same
 * partition of each topic of its subtopology, and a standby task reads none.
 */
function readBy(
  { assignment }: StreamsGroup['members'][number],
  { topology }: StreamsGroup,
): TopicPartition[] {
  return assignment.activeTasks.flatMap(({ subtopologyId, partitions }) => {
    const own = topology?.subtopologies?.find((each) => each.subtopologyId === subtopologyId)
    const repartitioned = own?.repartitionSourceTopics.map(({ name }) => name) ?? []
    return [...(own?.sourceTopics ?? []), ...repartitioned].flatMap((topic) =>
      partitions.map((partition) => ({ topic, partition })),
    )
  })
}

function flattened(
  topics: readonly { readonly topicName: string; readonly partitions: readonly number[] }[],
): TopicPartition[] {
  return topics.flatMap(({ topicName: topic, partitions }) =>
    partitions.map((partition) => ({ topic, partition })),
  )
}
