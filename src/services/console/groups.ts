import { BrokerError } from '../../client/broker-error.ts'
import { describeAnyGroups } from '../../client/group-descriptions.ts'
import { type GroupProgress, groupProgress } from '../../client/group-offsets.ts'
import { listGroups } from '../../client/groups.ts'
import type { KafkaClient } from '../../client/kafka-client.ts'
import type { EndUser } from '../../http/listener-security.ts'
import { Operation, ResourceType } from '../../security/acls/acl.ts'
import type { GroupData, GroupDetails } from './data.ts'

/** Above this number, asking for the progress of every group would be a burden on the cluster. */
const MAX_MEASURED_GROUPS = 200

export async function groupsData(client: KafkaClient, user: EndUser): Promise<GroupData[]> {
  const groups = (await listGroups(client)).filter(({ groupId }) =>
    user.may(Operation.DESCRIBE, ResourceType.GROUP, groupId),
  )
  const isMeasured = groups.length <= MAX_MEASURED_GROUPS
  return Promise.all(
    groups.map(async ({ groupId, type, state }) => {
      const progress = isMeasured ? await progressIfAny(client, groupId, user) : undefined
      return { groupId, type, state, ...(progress === undefined ? {} : summaryOf(progress)) }
    }),
  )
}

export async function groupDetails(
  client: KafkaClient,
  groupId: string,
  user: EndUser,
): Promise<GroupDetails> {
  const { group, partitions = [] } = (await progressOf(client, groupId, user)) ?? {}
  return {
    groupId,
    state: group?.state ?? '',
    assignor: group?.assignor ?? '',
    coordinator: group?.coordinator.id ?? -1,
    members: (group?.members ?? []).map(({ memberId, clientId, host, assignment }) => ({
      memberId,
      clientId,
      host: host.replace(/^\//, ''),
      partitions: assignment.length,
    })),
    partitions: partitions.map(({ topic, partition, committed, endOffset, lag, members }) => ({
      topic,
      partition,
      ...(endOffset === undefined ? {} : { endOffset }),
      ...(committed === undefined ? {} : { committedOffset: committed.offset }),
      ...(lag === undefined ? {} : { lag }),
      readBy: members.map(({ clientId }) => clientId),
    })),
  }
}

async function progressOf(
  client: KafkaClient,
  groupId: string,
  user: EndUser,
): Promise<GroupProgress | undefined> {
  const [progress] = await groupProgress(client, await describeAnyGroups(client, [groupId]))
  const partitions = progress?.partitions.filter(({ topic }) =>
    user.may(Operation.DESCRIBE, ResourceType.TOPIC, topic),
  )
  return progress && partitions && { ...progress, partitions }
}

/** Undefined for a group that is gone by now, or that the user may not describe. */
async function progressIfAny(
  client: KafkaClient,
  groupId: string,
  user: EndUser,
): Promise<GroupProgress | undefined> {
  try {
    return await progressOf(client, groupId, user)
  } catch (error) {
    if (error instanceof BrokerError) return undefined
    throw error
  }
}

function summaryOf({ group, partitions }: GroupProgress) {
  return {
    members: group.members.length,
    lag: partitions.reduce((sum, { lag = 0 }) => sum + lag, 0),
  }
}
