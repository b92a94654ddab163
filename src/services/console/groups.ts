import { BrokerError } from '../../client/broker-error.ts'
import { describeAnyGroups } from '../../client/group-descriptions.ts'
import { type GroupProgress, groupProgress } from '../../client/group-offsets.ts'
import { listGroups } from '../../client/groups.ts'
import type { KafkaClient } from '../../client/kafka-client.ts'
import type { GroupData, GroupDetails } from './data.ts'

/** Above this number, asking for the progress of every group would be a burden on the cluster. */
const MAX_MEASURED_GROUPS = 200

export async function groupsData(cluster: KafkaClient): Promise<GroupData[]> {
  const groups = await listGroups(cluster)
  const isMeasured = groups.length <= MAX_MEASURED_GROUPS
  return Promise.all(
    groups.map(async ({ groupId, type, state }) => {
      const progress = isMeasured ? await progressIfAny(cluster, groupId) : undefined
      return { groupId, type, state, ...(progress === undefined ? {} : summaryOf(progress)) }
    }),
  )
}

export async function groupDetails(cluster: KafkaClient, groupId: string): Promise<GroupDetails> {
  const { group, partitions = [] } = (await progressOf(cluster, groupId)) ?? {}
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
  cluster: KafkaClient,
  groupId: string,
): Promise<GroupProgress | undefined> {
  const [progress] = await groupProgress(cluster, await describeAnyGroups(cluster, [groupId]))
  return progress
}

/** Undefined for a group that is gone by now, or that the user may not describe. */
async function progressIfAny(
  cluster: KafkaClient,
  groupId: string,
): Promise<GroupProgress | undefined> {
  try {
    return await progressOf(cluster, groupId)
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
