// Steps of groups with one member, so that no answer waits for another member or for a timer.
import { ErrorCode } from '#protocol'
import { partitionOf, type Step, topicOf } from './record-steps.ts'
import type { Session } from './session.ts'

const groupOf = (session: Session) =>
  session.random.oneIn(15) ? session.random.pick(['', `${session.name}-missing`]) : session.name

function memberOf(session: Session) {
  const { memberId, generationId } = session.member
  const own = session.name.startsWith('static') ? 'instance' : null
  return {
    memberId: session.mostly(memberId, 'nobody', ''),
    generationId: session.mostly(generationId, generationId - 1, generationId + 1, -1),
    groupInstanceId: session.random.oneIn(20) ? 'other' : own,
  }
}

/** The subscription of a consumer to the session's topic, in version 0. */
function subscriptionOf({ name }: Session): Buffer {
  return Buffer.from([0, 0, 0, 0, 0, 1, 0, name.length, ...Buffer.from(name), 255, 255, 255, 255])
}

export const join: Step = async (session) => {
  const protocol = { name: session.mostly('range', 'other'), metadata: subscriptionOf(session) }
  const request = {
    groupId: session.random.oneIn(20) ? '' : session.name,
    sessionTimeoutMs: session.mostly(600_000, 100, 5_999, 2_000_000),
    rebalanceTimeoutMs: 600_000,
    memberId: session.random.oneIn(12) ? 'nobody' : session.member.memberId,
    protocolType: session.mostly('consumer', '', 'connect'),
    protocols: session.random.oneIn(15) ? [] : [protocol],
  }
  const version = session.version('JoinGroup')
  let joined = await session.tell('JoinGroup', request, { version })
  if (joined?.errorCode === ErrorCode.MEMBER_ID_REQUIRED) {
    session.member = { memberId: joined.memberId, generationId: -1 }
    joined = await session.tell('JoinGroup', { ...request, memberId: joined.memberId }, { version })
  }
  if (joined?.errorCode !== ErrorCode.NONE) return
  await session.joined(joined)
}

/** Joins as a static member, which replaces itself if it comes without a member id. */
export const joinAsInstance: Step = async (session) => {
  const request = {
    groupId: session.name,
    sessionTimeoutMs: 600_000,
    rebalanceTimeoutMs: 600_000,
    memberId: session.random.pick([session.member.memberId, '', session.mostly('', 'nobody')]),
    groupInstanceId: 'instance',
    protocolType: session.mostly('consumer', 'connect'),
    protocols: [{ name: session.mostly('range', 'other'), metadata: subscriptionOf(session) }],
  }
  const joined = await session.ask('JoinGroup', request, {
    version: session.version('JoinGroup', 5),
  })
  if (joined === undefined) return
  await session.joined(joined)
}

export const sync: Step = (session) =>
  session.ask('SyncGroup', {
    groupId: groupOf(session),
    ...memberOf(session),
    protocolType: session.mostly('consumer', 'connect', null),
    protocolName: session.mostly('range', 'other', null),
    assignments: [{ memberId: session.member.memberId, assignment: Buffer.alloc(10) }],
  })

export const heartbeat: Step = (session) =>
  session.ask('Heartbeat', { groupId: groupOf(session), ...memberOf(session) })

export const leave: Step = async (session) => {
  const [groupId, { memberId, groupInstanceId }] = [groupOf(session), memberOf(session)]
  const members = [{ memberId, groupInstanceId }]
  const left = await session.ask('LeaveGroup', { groupId, memberId, members })
  if (left !== undefined) session.member = { memberId: '', generationId: -1 }
}

export const consumerHeartbeat: Step = async (session) => {
  const { generationId: epoch } = session.member
  const memberEpoch =
    epoch < 0 ? session.mostly(0, 1, -1) : session.mostly(epoch, epoch + 5, -1, -2, -3)
  const joining = {
    rebalanceTimeoutMs: session.mostly(600_000, -1),
    // The topic does not exist, since Kafka computes assignments at times of its own.
    subscribedTopicNames: session.mostly<string[] | null>([`${session.name}-missing`], null, []),
    topicPartitions: session.mostly<[] | null>([], null),
    serverAssignor: session.mostly(null, 'range', 'nobody'),
    rackId: session.mostly(null, ''),
    instanceId: session.mostly(null, ''),
    subscribedTopicRegex: session.mostly(null, '('),
  }
  const memberId = memberEpoch === 0 ? 'member' : session.mostly('member', 'nobody', '')
  const response = await session.ask('ConsumerGroupHeartbeat', {
    groupId: session.random.oneIn(20) ? '' : session.name,
    memberId,
    memberEpoch,
    ...(memberEpoch === 0 ? joining : {}),
  })
  if (response === undefined) return
  const generationId = Math.max(-1, response.memberEpoch)
  session.member = { memberId: generationId < 0 ? '' : memberId, generationId }
}

export const commit: Step = (session) => {
  const { generationId, ...member } = memberOf(session)
  const partition = {
    partitionIndex: partitionOf(session),
    committedOffset: session.mostly(session.random.below(9), -1, -5, 1_000_000),
    committedLeaderEpoch: session.mostly(-1, 0, 9),
    committedMetadata: session.mostly<string | null>('', null, 'a', 'a'.repeat(4_097)),
  }
  const request = {
    groupId: groupOf(session),
    generationIdOrMemberEpoch: generationId,
    ...member,
    topics: [{ ...topicOf(session), partitions: [partition] }],
  }
  // Kafka 3 keeps the offsets of version 0 in ZooKeeper.
  return session.ask('OffsetCommit', request, { version: session.version('OffsetCommit', 1) })
}

export const fetchOffsets: Step = (session) => {
  const version = session.version('OffsetFetch', 1)
  const named = [{ ...topicOf(session), partitionIndexes: [partitionOf(session)] }]
  const topics = session.random.oneIn(3) && version >= 2 ? null : named
  const groupId = groupOf(session)
  const { memberId, generationId: memberEpoch } = memberOf(session)
  const groups = [{ groupId, topics, ...session.mostly({}, { memberId, memberEpoch }) }]
  const request = { groupId, topics, groups, requireStable: session.random.oneIn(2) }
  return session.ask('OffsetFetch', request, { version })
}

export const deleteOffsets: Step = (session) => {
  const partitions = [{ partitionIndex: partitionOf(session) }]
  const topics = [{ name: topicOf(session).name, partitions }]
  return session.ask('OffsetDelete', { groupId: groupOf(session), topics })
}

export const deleteGroup: Step = async (session) => {
  const deleted = await session.ask('DeleteGroups', { groupsNames: [groupOf(session)] })
  if (deleted !== undefined) session.member = { memberId: '', generationId: -1 }
}

export const describeGroup: Step = (session) =>
  session.random.oneIn(3)
    ? session.ask('ConsumerGroupDescribe', { groupIds: [groupOf(session)] })
    : session.ask('DescribeGroups', { groups: [groupOf(session)] })

export const findCoordinator: Step = (session) => {
  const key = groupOf(session)
  const keyType = session.mostly(session.random.below(2), 2, 9)
  const note = keyType > 1 ? `type ${keyType}` : ''
  return session.ask('FindCoordinator', { key, keyType, coordinatorKeys: [key] }, { note })
}
