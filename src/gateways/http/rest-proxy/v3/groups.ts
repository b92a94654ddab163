import { ErrorCode } from '#protocol'
import { BrokerError } from '../../../../client/broker-error.ts'
import {
  describeConsumerGroups,
  type GroupDescription,
  type MemberDescription,
} from '../../../../client/group-descriptions.ts'
import { type GroupPartition, groupProgress } from '../../../../client/group-offsets.ts'
import { consumes, listGroups } from '../../../../client/groups.ts'
import { inOrder, type TopicPartition } from '../../../../client/topic-partition.ts'
import { eachInChunks } from '../../../../env/time-budget.ts'
import { authorize, may } from '../../access.ts'
import { numberIn } from '../call.ts'
import {
  type ClusterCall,
  type ClusterRoute,
  link,
  list,
  notFound,
  readRoute,
  resource,
} from './resources.ts'

const GROUP = '/consumer-groups/:group'
const CONSUMER = `${GROUP}/consumers/:consumer`
const PARTITION = ':topic/partitions/:partition'

export const groupRoutes: readonly ClusterRoute[] = [
  readRoute('/consumer-groups', async (call) => {
    const groups = await visibleGroups(call)
    return list(
      call,
      'KafkaConsumerGroup',
      groups.map((each) => groupData(call, each)),
    )
  }),
  readRoute(GROUP, async (call) => groupData(call, await groupOf(call))),
  readRoute(`${GROUP}/consumers`, async (call) => {
    const { members } = await groupOf(call)
    return list(
      call,
      'KafkaConsumer',
      members.map((each) => consumerData(call, each)),
    )
  }),
  readRoute(CONSUMER, async (call) => consumerData(call, await memberOf(call))),
  readRoute(`${CONSUMER}/assignments`, async (call) => {
    const partitions = await assignmentOf(call)
    return list(
      call,
      'KafkaConsumerAssignment',
      partitions.map((each) => assignmentData(call, each)),
    )
  }),
  readRoute(`${CONSUMER}/assignments/${PARTITION}`, async (call) =>
    assignmentData(call, inPath(call, await assignmentOf(call))),
  ),
  readRoute(`${GROUP}/lags`, async (call) =>
    list(
      call,
      'KafkaConsumerLag',
      (await lagsOf(call)).map((each) => lagData(call, each)),
    ),
  ),
  readRoute(`${GROUP}/lags/${PARTITION}`, async (call) =>
    lagData(call, inPath(call, await lagsOf(call))),
  ),
  readRoute(`${GROUP}/lag-summary`, lagSummary),
]

async function visibleGroups({ gateway: { client }, user }: ClusterCall) {
  const listed = (await listGroups(client)).filter(
    (each) => consumes(each) && may(user, 'DESCRIBE', 'GROUP', each.groupId),
  )
  const described = await eachInChunks(client.world.clock, listed, ({ groupId }) =>
    describeConsumerGroups(client, [groupId]).catch((error: unknown) => {
      // The group was deleted after it had been listed.
      if (error instanceof BrokerError && error.code === ErrorCode.GROUP_ID_NOT_FOUND) return []
      throw error
    }),
  )
  return described.flat()
}

async function groupOf({ gateway, user, path: { group = '' } }: ClusterCall) {
  authorize(user, 'DESCRIBE', 'GROUP', group)
  const [found] = await describeConsumerGroups(gateway.client, [group])
  return found ?? notFound(`group ${group}`)
}

async function memberOf(call: ClusterCall): Promise<MemberDescription> {
  const { consumer } = call.path
  const { members } = await groupOf(call)
  return members.find(({ memberId }) => memberId === consumer) ?? notFound(`consumer ${consumer}`)
}

async function assignmentOf(call: ClusterCall): Promise<TopicPartition[]> {
  return visible(call, (await memberOf(call)).assignment)
}

/** Resolves to the group's partitions with a committed offset, with the largest lag first. */
async function lagsOf(call: ClusterCall): Promise<GroupPartition[]> {
  const [progress] = await groupProgress(call.gateway.client, [await groupOf(call)])
  return visible(call, progress?.partitions ?? [])
    .filter(({ lag }) => lag !== undefined)
    .sort((left, right) => (right.lag ?? 0) - (left.lag ?? 0))
}

function visible<Each extends TopicPartition>({ user }: ClusterCall, all: readonly Each[]): Each[] {
  return inOrder(all.filter(({ topic }) => may(user, 'DESCRIBE', 'TOPIC', topic)))
}

function inPath<Each extends TopicPartition>({ path }: ClusterCall, all: readonly Each[]): Each {
  const { topic, partition } = path
  const found = all.find((each) => each.topic === topic && each.partition === numberIn(partition))
  return found ?? notFound(`partition ${topic}-${partition} here`)
}

function pathOf({ path: { group = '' } }: ClusterCall): string[] {
  return ['consumer-groups', group]
}

function groupData(call: ClusterCall, group: GroupDescription) {
  const { groupId, state, assignor, epochs, coordinator } = group
  const path = ['consumer-groups', groupId]
  return resource(call, 'KafkaConsumerGroup', path, {
    consumer_group_id: groupId,
    is_simple: false,
    partition_assignor: assignor,
    state: state.replace(/(?<=[a-z])(?=[A-Z])/g, '_').toUpperCase(),
    type: epochs === undefined ? 'CLASSIC' : 'CONSUMER',
    coordinator: link(call, 'brokers', coordinator.id),
    consumers: link(call, ...path, 'consumers'),
    lag_summary: link(call, ...path, 'lag-summary'),
  })
}

/** Returns the fields that identify a member. They are empty for a partition that nobody reads. */
function namesOf({ path: { group } }: ClusterCall, member: MemberDescription | undefined) {
  return {
    consumer_group_id: group,
    consumer_id: member?.memberId ?? '',
    instance_id: member?.instanceId ?? null,
    client_id: member?.clientId ?? '',
  }
}

function consumerData(call: ClusterCall, member: MemberDescription) {
  const path = [...pathOf(call), 'consumers', member.memberId]
  const assignments = link(call, ...path, 'assignments')
  return resource(call, 'KafkaConsumer', path, { assignments, ...namesOf(call, member) })
}

function assignmentData(call: ClusterCall, { topic, partition }: TopicPartition) {
  const { group, consumer = '' } = call.path
  const place = [topic, 'partitions', partition]
  const path = [...pathOf(call), 'consumers', consumer, 'assignments', ...place]
  return resource(call, 'KafkaConsumerAssignment', path, {
    consumer_group_id: group,
    consumer_id: consumer,
    topic_name: topic,
    partition_id: partition,
    partition: link(call, 'topics', ...place),
    lag: link(call, ...pathOf(call), 'lags', ...place),
  })
}

function lagData(call: ClusterCall, progress: GroupPartition) {
  const { topic, partition, committed, endOffset, lag, members } = progress
  return resource(
    call,
    'KafkaConsumerLag',
    [...pathOf(call), 'lags', topic, 'partitions', partition],
    {
      topic_name: topic,
      partition_id: partition,
      current_offset: committed?.offset,
      log_end_offset: endOffset,
      lag,
      ...namesOf(call, members[0]),
    },
  )
}

async function lagSummary(call: ClusterCall) {
  const lags = await lagsOf(call)
  const { topic, partition, lag, members } =
    lags[0] ?? notFound(`committed offset of the group ${call.path['group']}`)
  const names = namesOf(call, members[0])
  return resource(call, 'KafkaConsumerGroupLagSummary', [...pathOf(call), 'lag-summary'], {
    consumer_group_id: names.consumer_group_id,
    max_lag_consumer_id: names.consumer_id,
    max_lag_instance_id: names.instance_id,
    max_lag_client_id: names.client_id,
    max_lag_topic_name: topic,
    max_lag_partition_id: partition,
    max_lag: lag,
    total_lag: lags.reduce((sum, each) => sum + (each.lag ?? 0), 0),
    max_lag_consumer: link(call, ...pathOf(call), 'consumers', names.consumer_id),
    max_lag_partition: link(call, 'topics', topic, 'partitions', partition),
  })
}
