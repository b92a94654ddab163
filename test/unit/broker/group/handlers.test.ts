import { describe, expect, it } from 'vitest'
import { ErrorCode, KafkaError, type OffsetFetchResponse, ZERO_UUID } from '#protocol'
import { consumerGroupDescribe as handleConsumerGroupDescribe } from '../../../../src/broker/api/handlers/consumer-group-describe.ts'
import { deleteGroups as handleDeleteGroups } from '../../../../src/broker/api/handlers/delete-groups.ts'
import { describeGroups as handleDescribeGroups } from '../../../../src/broker/api/handlers/describe-groups.ts'
import { findCoordinator as handleFindCoordinator } from '../../../../src/broker/api/handlers/find-coordinator.ts'
import { heartbeat as handleHeartbeat } from '../../../../src/broker/api/handlers/heartbeat.ts'
import { joinGroup as handleJoinGroup } from '../../../../src/broker/api/handlers/join-group.ts'
import { leaveGroup as handleLeaveGroup } from '../../../../src/broker/api/handlers/leave-group.ts'
import { listGroups as handleListGroups } from '../../../../src/broker/api/handlers/list-groups.ts'
import { offsetCommit as handleOffsetCommit } from '../../../../src/broker/api/handlers/offset-commit.ts'
import { offsetDelete as handleOffsetDelete } from '../../../../src/broker/api/handlers/offset-delete.ts'
import { offsetFetch as handleOffsetFetch } from '../../../../src/broker/api/handlers/offset-fetch.ts'
import { syncGroup as handleSyncGroup } from '../../../../src/broker/api/handlers/sync-group.ts'
import { advertised, versions } from '../api/handler-client.ts'
import { client } from './api-client.ts'
import {
  BROKER_ID,
  GROUP,
  GroupWorld,
  groupWorld,
  protocols,
  subscription,
  topicIdOf,
} from './group-world.ts'

const consumerGroupDescribe = client('ConsumerGroupDescribe', handleConsumerGroupDescribe)
const findCoordinator = client('FindCoordinator', handleFindCoordinator)
const joinGroup = client('JoinGroup', handleJoinGroup)
const syncGroup = client('SyncGroup', handleSyncGroup)
const heartbeat = client('Heartbeat', handleHeartbeat)
const leaveGroup = client('LeaveGroup', handleLeaveGroup)
const offsetCommit = client('OffsetCommit', handleOffsetCommit)
const offsetFetch = client('OffsetFetch', handleOffsetFetch)
const offsetDelete = client('OffsetDelete', handleOffsetDelete)
const describeGroups = client('DescribeGroups', handleDescribeGroups)
const listGroups = client('ListGroups', handleListGroups)
const deleteGroups = client('DeleteGroups', handleDeleteGroups)

const joinRequest = {
  groupId: GROUP,
  sessionTimeoutMs: 10_000,
  memberId: '',
  protocolType: 'consumer',
  protocols: protocols('range'),
}

describe('a JoinGroup', () => {
  async function joinWhileLoading(request = joinRequest) {
    const world = await groupWorld()
    world.store.holdingLoads = true
    await world.failOver()
    const answer = world.watch(joinGroup(world, 5, request))
    await world.clock.settle()
    return { world, answer }
  }

  it('waits for a coordinator that is loading', async () => {
    const { world, answer } = await joinWhileLoading()
    world.store.releaseLoads()
    expect(await world.respond(answer)).toMatchObject({ errorCode: ErrorCode.MEMBER_ID_REQUIRED })
  })

  it('is told of a load that takes over 500 ms', async () => {
    const { world, answer } = await joinWhileLoading()
    await world.clock.advance(500)
    world.store.releaseLoads()
    const errorCode = ErrorCode.COORDINATOR_LOAD_IN_PROGRESS
    expect(await world.respond(answer)).toMatchObject({ errorCode })
  })

  it('of over 64 KiB is told of the load at once', async () => {
    const protocols = [{ name: 'range', metadata: Buffer.alloc(70_000) }]
    const { world, answer } = await joinWhileLoading({ ...joinRequest, protocols })
    world.store.releaseLoads()
    const errorCode = ErrorCode.COORDINATOR_LOAD_IN_PROGRESS
    expect(await world.respond(answer)).toMatchObject({ errorCode })
  })
})

describe('FindCoordinator', () => {
  const here = { nodeId: BROKER_ID, ...advertised, errorCode: ErrorCode.NONE }
  const nowhere = { nodeId: -1, host: '', port: -1 }

  it.each(versions(0, 3))(
    'v%i returns this broker with its advertised address',
    async (version) => {
      const world = new GroupWorld()
      expect(await findCoordinator(world, version, { key: GROUP })).toMatchObject(here)
    },
  )

  it.each(versions(4, 6))('v%i returns one result per key', async (version) => {
    const world = new GroupWorld()
    const response = await findCoordinator(world, version, { coordinatorKeys: ['a', '', 'b'] })
    expect(response.coordinators).toMatchObject(['a', '', 'b'].map((key) => ({ key, ...here })))
  })

  it.each(versions(0, 6))(
    'v%i returns COORDINATOR_NOT_AVAILABLE if there is no leader',
    async (version) => {
      const world = await groupWorld()
      await world.moveGroupsTo(-1)
      const request = version < 4 ? { key: GROUP } : { coordinatorKeys: [GROUP] }
      const response = await findCoordinator(world, version, request)
      const refused = { ...nowhere, errorCode: ErrorCode.COORDINATOR_NOT_AVAILABLE }
      expect(version < 4 ? response : response.coordinators[0]).toMatchObject(refused)
    },
  )

  it('returns INVALID_REQUEST for keys that do not name a partition of a share group', async () => {
    const coordinatorKeys = ['', GROUP, `${GROUP}:t:0`, `:${topicIdOf(1)}:0`]
    const response = await findCoordinator(new GroupWorld(), 6, { keyType: 2, coordinatorKeys })
    const refused = { ...nowhere, errorCode: ErrorCode.INVALID_REQUEST }
    expect(response.coordinators).toMatchObject(coordinatorKeys.map((key) => ({ key, ...refused })))
  })

  it('explains why the topic could not be created', async () => {
    const world = new GroupWorld()
    world.ensureFailure = new KafkaError(ErrorCode.INVALID_REPLICATION_FACTOR, 'too few brokers')
    expect(await findCoordinator(world, 3, { key: GROUP })).toMatchObject({
      ...nowhere,
      errorCode: ErrorCode.COORDINATOR_NOT_AVAILABLE,
      errorMessage: 'too few brokers',
    })
  })

  it.each([3, -1])('refuses key type %i with INVALID_REQUEST', async (keyType) => {
    const world = new GroupWorld()
    const response = await findCoordinator(world, 6, { coordinatorKeys: ['x'], keyType })
    expect(response.coordinators[0]).toMatchObject({
      ...nowhere,
      errorCode: ErrorCode.INVALID_REQUEST,
    })
  })

  it('waits half a second for all loading partitions together, not for each key', async () => {
    const world = new GroupWorld({}, 3)
    world.store.holdingLoads = true
    const coordinatorKeys = Array.from({ length: 100 }, (_, index) => `g${index}`)
    const outcome = world.watch(findCoordinator(world, 4, { coordinatorKeys }))
    await world.clock.advance(500)
    expect(outcome.value?.coordinators).toHaveLength(100)
  })

  it('refuses each of more than 10,000 keys with INVALID_REQUEST', async () => {
    const world = new GroupWorld()
    const coordinatorKeys = Array.from({ length: 10_001 }, (_, index) => `g${index}`)
    const { coordinators } = await findCoordinator(world, 4, { coordinatorKeys })
    expect(new Set(coordinators.map(({ errorCode }) => errorCode))).toEqual(
      new Set([ErrorCode.INVALID_REQUEST]),
    )
  })
})

describe('a group from JoinGroup to LeaveGroup', () => {
  it.each(versions(0, 9))('JoinGroup v%i', async (version) => {
    const world = await groupWorld()
    let response = await joinGroup(world, version, joinRequest)
    if (version >= 4) {
      expect(response).toMatchObject({ errorCode: ErrorCode.MEMBER_ID_REQUIRED, generationId: -1 })
      response = await joinGroup(world, version, { ...joinRequest, memberId: response.memberId })
    }
    expect(response).toMatchObject({
      errorCode: ErrorCode.NONE,
      generationId: 1,
      protocolName: 'range',
      protocolType: version >= 7 ? 'consumer' : null,
      leader: response.memberId,
      skipAssignment: false,
      members: [{ memberId: response.memberId, metadata: Buffer.from('metadata of range') }],
    })
    expect((await world.groups.describe(GROUP))?.members[0]).toMatchObject({
      clientId: 'app',
      clientHost: '/127.0.0.1',
    })
  })

  it.each(versions(0, 9))(
    'JoinGroup v%i without a protocol returns the name "" before v7, and null from v7 on',
    async (version) => {
      const world = await groupWorld()
      const stranger = { ...joinRequest, memberId: 'me' }
      const responses = [
        await joinGroup(world, version, stranger),
        await joinGroup(world, version, { ...stranger, groupId: '' }),
      ]
      expect(responses).toMatchObject([
        { errorCode: ErrorCode.UNKNOWN_MEMBER_ID, memberId: 'me' },
        { errorCode: ErrorCode.INVALID_GROUP_ID, memberId: 'me' },
      ])
      for (const { protocolName } of responses) expect(protocolName).toBe(version < 7 ? '' : null)
    },
  )

  it('JoinGroup v0 uses the session timeout as rebalance timeout', async () => {
    const world = await groupWorld()
    const first = await joinGroup(world, 0, { ...joinRequest, sessionTimeoutMs: 30_000 })
    const second = world.watch(joinGroup(world, 0, { ...joinRequest, sessionTimeoutMs: 6_000 }))
    await world.clock.advance(29_999)
    expect(second.settled).toBe(false)
    await world.clock.advance(1)
    expect(second.value?.generationId).toBe(2)
    expect(await world.heartbeat({ memberId: first.memberId, generation: 1 })).toBe(
      ErrorCode.UNKNOWN_MEMBER_ID,
    )
  })

  it('JoinGroup with a rebalance timeout of 0 uses the session timeout instead', async () => {
    const world = await groupWorld()
    const request = { ...joinRequest, rebalanceTimeoutMs: 0 }
    const { memberId, generationId } = await joinGroup(world, 3, request)
    await world.clock.advance(joinRequest.sessionTimeoutMs - 1)
    const assignments = [{ memberId, assignment: Buffer.from('mine') }]
    expect(
      await syncGroup(world, 0, { groupId: GROUP, generationId, memberId, assignments }),
    ).toMatchObject({ errorCode: ErrorCode.NONE })
  })

  it('JoinGroup v9 lets a returning static leader skip the assignment', async () => {
    const world = await groupWorld()
    await world.stable({ groupInstanceId: 'i' })
    const request = { ...joinRequest, groupInstanceId: 'i' }
    expect(await joinGroup(world, 8, request)).toMatchObject({ skipAssignment: false, members: [] })
    const response = await joinGroup(world, 9, request)
    expect(response).toMatchObject({ skipAssignment: true, leader: response.memberId })
    expect(response.members).toHaveLength(1)
  })

  it.each(versions(0, 5))('SyncGroup v%i', async (version) => {
    const world = await groupWorld()
    const [{ memberId, generation: generationId }] = await world.joined({})
    const assignments = [{ memberId, assignment: Buffer.from('mine') }]
    const protocol = version < 5 ? {} : { protocolType: 'consumer', protocolName: 'range' }
    const request = { groupId: GROUP, generationId, memberId, assignments, ...protocol }
    expect(await syncGroup(world, version, request)).toMatchObject({
      errorCode: ErrorCode.NONE,
      assignment: Buffer.from('mine'),
      protocolType: version < 5 ? null : 'consumer',
      protocolName: version < 5 ? null : 'range',
    })
    const stranger = { ...request, memberId: 'me' }
    expect(await syncGroup(world, version, stranger)).toMatchObject({
      errorCode: ErrorCode.UNKNOWN_MEMBER_ID,
      assignment: Buffer.alloc(0),
    })
    expect(await syncGroup(world, version, { ...request, groupId: '' })).toMatchObject({
      errorCode: ErrorCode.INVALID_GROUP_ID,
    })
  })

  it('SyncGroup v5 without protocol type or name returns INCONSISTENT_GROUP_PROTOCOL', async () => {
    const world = await groupWorld()
    const [{ memberId, generation: generationId }] = await world.joined({})
    const request = { groupId: GROUP, generationId, memberId, assignments: [] }
    for (const missing of [{ protocolType: 'consumer' }, { protocolName: 'range' }]) {
      const response = await syncGroup(world, 5, { ...request, ...missing })
      expect(response.errorCode).toBe(ErrorCode.INCONSISTENT_GROUP_PROTOCOL)
    }
  })

  it.each(versions(0, 4))('Heartbeat v%i', async (version) => {
    const world = await groupWorld()
    const [{ memberId, generation: generationId }] = await world.stable({})
    const request = { groupId: GROUP, generationId, memberId }
    const codes = []
    for (const each of [request, { ...request, memberId: 'me' }, { ...request, groupId: '' }]) {
      codes.push((await heartbeat(world, version, each)).errorCode)
    }
    expect(codes).toEqual([ErrorCode.NONE, ErrorCode.UNKNOWN_MEMBER_ID, ErrorCode.INVALID_GROUP_ID])
  })

  it('Heartbeat waits for a pending write, and reports its failure', async () => {
    const world = await groupWorld()
    const [a] = await world.stable({})
    const { memberId, generation: generationId } = a
    world.store.holding = true
    const commit = world.watch(world.commit({ 't-0': 1 }, { memberId, generation: generationId }))
    const request = { groupId: GROUP, generationId, memberId }
    const beats = [world.watch(heartbeat(world, 4, request))]
    await world.clock.settle()
    expect(beats[0]!.settled).toBe(false)
    world.store.commit()
    await world.clock.settle()
    expect(beats[0]!.value?.errorCode).toBe(ErrorCode.NONE)
    expect(commit.value).toEqual([ErrorCode.NONE])
    world.watch(world.commit({ 't-0': 1 }, { memberId, generation: generationId }))
    beats.push(world.watch(heartbeat(world, 4, request)))
    await world.clock.settle()
    world.store.fail(ErrorCode.KAFKA_STORAGE_ERROR)
    await world.clock.settle()
    expect(beats[1]!.value?.errorCode).toBe(ErrorCode.NOT_COORDINATOR)
  })

  it.each(versions(0, 2))(
    'LeaveGroup v%i returns one error code for the request',
    async (version) => {
      const world = await groupWorld()
      const [a] = await world.stable({})
      const leave = (memberId: string, groupId = GROUP) =>
        leaveGroup(world, version, { groupId, memberId })
      expect((await leave('me')).errorCode).toBe(ErrorCode.UNKNOWN_MEMBER_ID)
      expect((await leave('me', 'another')).errorCode).toBe(ErrorCode.UNKNOWN_MEMBER_ID)
      expect((await leave('me', '')).errorCode).toBe(ErrorCode.INVALID_GROUP_ID)
      expect((await leave(a.memberId)).errorCode).toBe(ErrorCode.NONE)
      expect(await world.state()).toBe('Empty')
    },
  )

  it.each(versions(3, 5))(
    'LeaveGroup v%i returns an error code for each member',
    async (version) => {
      const world = await groupWorld()
      const [a] = await world.stable({}, { groupInstanceId: 'i' })
      const members = [
        { memberId: a.memberId },
        { memberId: 'me' },
        { memberId: '', groupInstanceId: 'i' },
      ]
      const unknown = await leaveGroup(world, version, { groupId: 'another', members })
      expect(unknown.errorCode).toBe(ErrorCode.NONE)
      expect(unknown.members.map(({ errorCode }) => errorCode)).toEqual([25, 25, 25])
      expect(await leaveGroup(world, version, { groupId: GROUP, members })).toMatchObject({
        errorCode: ErrorCode.NONE,
        members: [
          { memberId: a.memberId, groupInstanceId: null, errorCode: ErrorCode.NONE },
          { memberId: 'me', groupInstanceId: null, errorCode: ErrorCode.UNKNOWN_MEMBER_ID },
          { memberId: '', groupInstanceId: 'i', errorCode: ErrorCode.NONE },
        ],
      })
      const moved = await groupWorld()
      await moved.moveGroupsTo(2)
      expect(await leaveGroup(moved, version, { groupId: GROUP, members })).toMatchObject({
        errorCode: ErrorCode.NOT_COORDINATOR,
        members: [],
      })
    },
  )
})

describe('OffsetCommit', () => {
  const at = (partitionIndex: number, committedOffset: number) => ({
    partitionIndex,
    committedOffset,
    committedMetadata: null,
  })

  it.each(versions(0, 9))(
    'v%i stores offsets of known partitions, and returns UNKNOWN_TOPIC_OR_PARTITION for others',
    async (version) => {
      const world = await groupWorld()
      world.createTopic('t', 2)
      const response = await offsetCommit(world, version, {
        groupId: GROUP,
        memberId: '',
        topics: [
          { name: 't', partitions: [at(0, 5), at(2, 6), at(-1, 6), at(1, 7)] },
          { name: 'none', partitions: [at(0, 8)] },
        ],
      })
      expect(response.topics.map(({ name, partitions }) => [name, partitions])).toEqual([
        [
          't',
          [
            { partitionIndex: 0, errorCode: ErrorCode.NONE },
            { partitionIndex: 2, errorCode: ErrorCode.UNKNOWN_TOPIC_OR_PARTITION },
            { partitionIndex: -1, errorCode: ErrorCode.UNKNOWN_TOPIC_OR_PARTITION },
            { partitionIndex: 1, errorCode: ErrorCode.NONE },
          ],
        ],
        ['none', [{ partitionIndex: 0, errorCode: ErrorCode.UNKNOWN_TOPIC_OR_PARTITION }]],
      ])
      expect(await world.offsets()).toEqual({ 't-0': 5, 't-1': 7 })
    },
  )

  it('v10 finds topics by id, and returns UNKNOWN_TOPIC_ID for unknown ones', async () => {
    const world = await groupWorld()
    const topicId = world.createTopic('t')
    const response = await offsetCommit(world, 10, {
      groupId: GROUP,
      memberId: '',
      topics: [
        { topicId, partitions: [at(0, 5), at(1, 6)] },
        { topicId: topicIdOf(0x99), partitions: [at(0, 5)] },
      ],
    })
    expect(
      response.topics.map(({ partitions }) => partitions.map((each) => each.errorCode)),
    ).toEqual([
      [ErrorCode.NONE, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION],
      [ErrorCode.UNKNOWN_TOPIC_ID],
    ])
    expect(response.topics[0]!.topicId).toBe(topicId)
    expect(await world.offsets()).toEqual({ 't-0': 5 })
  })

  it('uses the retention time of the client, in the versions that have one', async () => {
    const world = await groupWorld()
    world.createTopic('t')
    const request = {
      groupId: GROUP,
      memberId: '',
      topics: [{ name: 't', partitions: [at(0, 5)] }],
    }
    const place = { topic: 't', partition: 0, topicId: ZERO_UUID }
    await offsetCommit(world, 4, { ...request, retentionTimeMs: 1_000 })
    const [own] = await world.groups.committedOffsets(GROUP, [place])
    expect(own?.expireTimestampMs).toBe(world.clock.now() + 1_000)
    await offsetCommit(world, 5, request)
    const [brokers] = await world.groups.committedOffsets(GROUP, [place])
    expect(brokers?.expireTimestampMs).toBe(-1)
  })

  it.each(versions(1, 9))(
    'v%i returns errors that concern the group for each existing partition',
    async (version) => {
      const world = await groupWorld()
      world.createTopic('t')
      const response = await offsetCommit(world, version, {
        groupId: GROUP,
        memberId: 'me',
        generationIdOrMemberEpoch: 3,
        topics: [{ name: 't', partitions: [at(0, 5), at(1, 5)] }],
      })
      expect(response.topics[0]!.partitions.map(({ errorCode }) => errorCode)).toEqual([
        version < 9 ? ErrorCode.ILLEGAL_GENERATION : ErrorCode.UNKNOWN_MEMBER_ID,
        ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
      ])
    },
  )
})

describe('OffsetFetch', () => {
  const nothing = { committedOffset: -1, committedLeaderEpoch: -1, metadata: '', errorCode: 0 }

  async function committed() {
    const world = await groupWorld()
    const topicId = world.createTopic('t', 2)
    const offset = { topic: 't', topicId: ZERO_UUID, offset: 5, leaderEpoch: 3, metadata: 'note' }
    await world.commit({}, { offsets: [{ ...offset, partition: 1 }] })
    return { world, topicId }
  }

  it.each(versions(1, 7))('v%i returns the requested partitions', async (version) => {
    const { world } = await committed()
    const response = await offsetFetch(world, version, {
      groupId: GROUP,
      topics: [
        { name: 't', partitionIndexes: [0, 1] },
        { name: 'none', partitionIndexes: [0] },
      ],
    })
    const stored = {
      partitionIndex: 1,
      committedOffset: 5,
      committedLeaderEpoch: version < 5 ? -1 : 3,
      metadata: 'note',
      errorCode: 0,
    }
    expect(response.errorCode).toBe(ErrorCode.NONE)
    expect(response.topics).toEqual([
      { name: 't', partitions: [{ partitionIndex: 0, ...nothing }, stored] },
      { name: 'none', partitions: [{ partitionIndex: 0, ...nothing }] },
    ])
  })

  it('v0 returns UNKNOWN_TOPIC_OR_PARTITION for partitions without an offset', async () => {
    const { world } = await committed()
    const topics = [{ name: 't', partitionIndexes: [0, 1] }]
    const response = await offsetFetch(world, 0, { groupId: GROUP, topics })
    expect(response.topics[0]!.partitions).toMatchObject([
      { committedOffset: -1, errorCode: ErrorCode.UNKNOWN_TOPIC_OR_PARTITION },
      { committedOffset: 5, metadata: 'note', errorCode: ErrorCode.NONE },
    ])
  })

  it.each(versions(2, 7))('v%i returns all committed offsets', async (version) => {
    const { world } = await committed()
    const response = await offsetFetch(world, version, { groupId: GROUP, topics: null })
    expect(response.topics).toMatchObject([{ name: 't', partitions: [{ committedOffset: 5 }] }])
    const unknown = await offsetFetch(world, version, { groupId: 'nobody', topics: null })
    expect(unknown).toMatchObject({ topics: [], errorCode: ErrorCode.NONE })
  })

  it.each(versions(8, 9))('v%i returns the offsets of several groups', async (version) => {
    const { world } = await committed()
    const response = await offsetFetch(world, version, {
      groups: [
        { groupId: GROUP, topics: null },
        { groupId: 'nobody', topics: [{ name: 't', partitionIndexes: [1] }] },
        { groupId: 'x'.repeat(40_000), topics: null },
      ],
    })
    expect(response.groups).toMatchObject([
      {
        groupId: GROUP,
        errorCode: 0,
        topics: [{ name: 't', partitions: [{ committedOffset: 5 }] }],
      },
      {
        groupId: 'nobody',
        errorCode: 0,
        topics: [{ partitions: [{ partitionIndex: 1, ...nothing }] }],
      },
      { errorCode: ErrorCode.INVALID_GROUP_ID, topics: [] },
    ])
  })

  it('returns all offsets of a group once, however often they are requested', async () => {
    const { world } = await committed()
    const all = { groupId: GROUP, topics: null }
    const one = { groupId: GROUP, topics: [{ name: 't', partitionIndexes: [1] }] }
    const { groups } = await offsetFetch(world, 8, { groups: [all, one, all, one] })
    expect(groups).toHaveLength(3)
  })

  it('v10 finds topics by id, including offsets committed by topic name', async () => {
    const { world, topicId } = await committed()
    const named = await offsetFetch(world, 10, {
      groups: [
        {
          groupId: GROUP,
          topics: [
            { topicId: topicIdOf(0x99), partitionIndexes: [1, 2] },
            { topicId, partitionIndexes: [1] },
          ],
        },
      ],
    })
    const [unknown, known] = named.groups[0]!.topics
    expect(unknown).toMatchObject({
      topicId: topicIdOf(0x99),
      partitions: [1, 2].map((partitionIndex) => ({
        ...nothing,
        partitionIndex,
        errorCode: ErrorCode.UNKNOWN_TOPIC_ID,
      })),
    })
    expect(known).toMatchObject({ topicId, partitions: [{ committedOffset: 5 }] })
    await world.commit({ 'gone-0': 9 })
    const all = await offsetFetch(world, 10, { groups: [{ groupId: GROUP, topics: null }] })
    expect(all.groups[0]!.topics.map((topic) => topic.topicId)).toEqual([topicId])
  })

  it('v10 returns no offsets of a deleted topic with the same name', async () => {
    const world = await groupWorld()
    const oldId = world.createTopic('t')
    const request = (topicId: string) => ({
      groupId: GROUP,
      memberId: '',
      topics: [
        {
          topicId,
          partitions: [{ partitionIndex: 0, committedOffset: 5, committedMetadata: null }],
        },
      ],
    })
    await offsetCommit(world, 10, request(oldId))
    world.store.failures.push(ErrorCode.NOT_ENOUGH_REPLICAS)
    world.deleteTopic('t')
    await world.clock.settle()
    const newId = world.createTopic('t')
    const response = await offsetFetch(world, 10, {
      groups: [{ groupId: GROUP, topics: [{ topicId: newId, partitionIndexes: [0] }] }],
    })
    expect(response.groups[0]!.topics[0]!.partitions).toMatchObject([nothing])
    const all = await offsetFetch(world, 10, { groups: [{ groupId: GROUP, topics: null }] })
    expect(all.groups[0]!.topics).toEqual([])
  })

  it.each(versions(1, 9))(
    'v%i reports loading per partition before v2, then once per response, then per group',
    async (version) => {
      const { world } = await committed()
      world.store.holdingLoads = true
      await world.failOver()
      const topics = [{ name: 't', partitionIndexes: [0, 1] }]
      const loading = ErrorCode.COORDINATOR_LOAD_IN_PROGRESS
      const response: OffsetFetchResponse =
        version < 8
          ? await offsetFetch(world, version, { groupId: GROUP, topics })
          : await offsetFetch(world, version, { groups: [{ groupId: GROUP, topics }] })
      if (version === 1) {
        expect(response.topics[0]!.partitions.map((each) => each.errorCode)).toEqual([
          loading,
          loading,
        ])
      } else if (version < 8) expect(response).toMatchObject({ errorCode: loading, topics: [] })
      else expect(response.groups).toMatchObject([{ errorCode: loading, topics: [] }])
    },
  )
})

describe('OffsetDelete', () => {
  it('v0 returns error codes per partition, or one for the group', async () => {
    const world = await groupWorld()
    world.createTopic('t', 2)
    world.createTopic('read')
    await world.commit({ 't-0': 1, 't-1': 2, 'read-0': 3 })
    await world.stable({ protocols: subscription('read') })
    const topics = [
      { name: 't', partitions: [{ partitionIndex: 0 }, { partitionIndex: 7 }] },
      { name: 'read', partitions: [{ partitionIndex: 0 }] },
    ]
    const response = await offsetDelete(world, 0, { groupId: GROUP, topics })
    expect(response.errorCode).toBe(ErrorCode.NONE)
    expect(
      response.topics.map(({ partitions }) => partitions.map((each) => each.errorCode)),
    ).toEqual([
      [ErrorCode.NONE, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION],
      [ErrorCode.GROUP_SUBSCRIBED_TO_TOPIC],
    ])
    expect(await world.offsets()).toEqual({ 't-1': 2, 'read-0': 3 })
    expect(await offsetDelete(world, 0, { groupId: 'nobody', topics })).toMatchObject({
      errorCode: ErrorCode.GROUP_ID_NOT_FOUND,
      topics: [],
    })
  })
})

describe('DescribeGroups', () => {
  it.each(versions(0, 6))('v%i', async (version) => {
    const world = await groupWorld()
    const [a] = await world.stable({ clientId: 'me', groupInstanceId: 'i' })
    const include = version < 3 ? {} : { includeAuthorizedOperations: true }
    const { groups } = await describeGroups(world, version, {
      groups: [GROUP, 'nobody'],
      ...include,
    })
    expect(groups[0]).toMatchObject({
      errorCode: ErrorCode.NONE,
      groupState: 'Stable',
      protocolType: 'consumer',
      protocolData: 'range',
      // READ, DELETE, DESCRIBE, DESCRIBE_CONFIGS and ALTER_CONFIGS, as returned by Kafka 4.1.0.
      authorizedOperations: version < 3 ? -2147483648 : 3400,
      members: [
        {
          memberId: a.memberId,
          groupInstanceId: version < 4 ? null : 'i',
          clientId: 'me',
          clientHost: '/127.0.0.1',
          memberMetadata: Buffer.from('metadata of range'),
          memberAssignment: Buffer.from('assignment 0'),
        },
      ],
    })
    expect(groups[1]).toMatchObject({
      errorCode: version < 6 ? ErrorCode.NONE : ErrorCode.GROUP_ID_NOT_FOUND,
      errorMessage: version < 6 ? null : 'Group nobody not found.',
      groupState: 'Dead',
      members: [],
    })
  })

  it.each(versions(0, 6))('v%i returns NOT_COORDINATOR on another broker', async (version) => {
    const world = await groupWorld()
    await world.moveGroupsTo(2)
    const { groups } = await describeGroups(world, version, { groups: [GROUP] })
    expect(groups).toMatchObject([{ errorCode: ErrorCode.NOT_COORDINATOR, groupState: '' }])
  })

  it('waits once for offsets that are being committed, not for each group', async () => {
    const world = await groupWorld()
    world.store.holding = true
    world.watch(world.commit({ 't-0': 1 }))
    const outcome = world.watch(describeGroups(world, 5, { groups: ['a', 'b', GROUP] }))
    await world.clock.settle()
    world.watch(world.commit({ 't-0': 2 }))
    world.store.commit(1)
    await world.clock.settle()
    expect(outcome.value?.groups).toHaveLength(3)
  })

  it('distinguishes unknown groups from groups of another type', async () => {
    const world = await groupWorld()
    await world.groups.shares.heartbeat({
      ...{ groupId: 'queue', memberId: 'worker', memberEpoch: 0, rackId: null },
      ...{ clientId: 'client', clientHost: '/127.0.0.1', subscribedTopicNames: ['t'] },
    })
    const { groups } = await describeGroups(world, 6, { groups: ['queue'] })
    const errorMessage = 'Group queue is not a classic group.'
    expect(groups).toMatchObject([{ errorCode: ErrorCode.GROUP_ID_NOT_FOUND, errorMessage }])
  })

  it('describes a group once, however often it is named', async () => {
    const world = await groupWorld()
    await world.stable({})
    const { groups } = await describeGroups(world, 5, { groups: [GROUP, 'nobody', GROUP] })
    expect(groups.map(({ groupId }) => groupId)).toEqual([GROUP, 'nobody'])
  })

  it('returns authorized operations only on request', async () => {
    const world = await groupWorld()
    const { groups } = await describeGroups(world, 5, { groups: [GROUP] })
    expect(groups[0]!.authorizedOperations).toBe(-2147483648)
  })
})

describe('ConsumerGroupDescribe', () => {
  it('distinguishes unknown groups from groups of another type', async () => {
    const world = await groupWorld()
    await world.stable({})
    const request = { groupIds: [GROUP, 'nobody', ''], includeAuthorizedOperations: false }
    const { groups } = await consumerGroupDescribe(world, 1, request)
    const errorCode = ErrorCode.GROUP_ID_NOT_FOUND
    expect(groups).toMatchObject([
      { errorCode, errorMessage: `Group ${GROUP} is not a consumer group.` },
      { errorCode, errorMessage: 'Group nobody not found.' },
      { errorCode: ErrorCode.INVALID_GROUP_ID },
    ])
  })
})

describe('ListGroups', () => {
  async function twoGroups() {
    const world = await groupWorld()
    await world.stable({})
    await world.commit({ 't-0': 1 }, { groupId: 'simple' })
    return world
  }
  const ids = (response: { groups: { groupId: string }[] }) =>
    response.groups.map(({ groupId }) => groupId).sort()

  it.each(versions(0, 5))('v%i', async (version) => {
    const world = await twoGroups()
    const response = await listGroups(world, version, {})
    expect(response.errorCode).toBe(ErrorCode.NONE)
    expect(response.groups).toContainEqual({
      groupId: GROUP,
      protocolType: 'consumer',
      groupState: version < 4 ? '' : 'Stable',
      groupType: version < 5 ? '' : 'classic',
    })
    expect(response.groups).toContainEqual({
      groupId: 'simple',
      protocolType: '',
      groupState: version < 4 ? '' : 'Empty',
      groupType: version < 5 ? '' : 'classic',
    })
  })

  it('filters by state and type, ignoring case', async () => {
    const world = await twoGroups()
    expect(ids(await listGroups(world, 4, { statesFilter: ['stABle'] }))).toEqual([GROUP])
    expect(ids(await listGroups(world, 4, { statesFilter: ['Empty', 'STABLE'] }))).toHaveLength(2)
    expect(ids(await listGroups(world, 4, { statesFilter: ['bogus'] }))).toEqual([])
    expect(ids(await listGroups(world, 5, { typesFilter: ['Classic'] }))).toHaveLength(2)
    expect(ids(await listGroups(world, 5, { typesFilter: ['consumer'] }))).toEqual([])
  })

  it('returns an error while a partition is loading, not an incomplete list', async () => {
    const world = await twoGroups()
    world.store.holdingLoads = true
    await world.failOver()
    expect(await listGroups(world, 5, {})).toMatchObject({
      errorCode: ErrorCode.COORDINATOR_LOAD_IN_PROGRESS,
      groups: [],
    })
  })
})

describe('DeleteGroups', () => {
  it.each(versions(0, 3))('v%i', async (version) => {
    const world = await groupWorld()
    await world.stable({})
    await world.commit({ 't-0': 1 }, { groupId: 'simple' })
    const groupsNames = [GROUP, 'simple', 'nobody', 'simple', '']
    const { results } = await deleteGroups(world, version, { groupsNames })
    expect(results).toMatchObject([
      { groupId: GROUP, errorCode: ErrorCode.NON_EMPTY_GROUP },
      { groupId: 'simple', errorCode: ErrorCode.NONE },
      { groupId: 'nobody', errorCode: ErrorCode.GROUP_ID_NOT_FOUND },
      { groupId: '', errorCode: ErrorCode.GROUP_ID_NOT_FOUND },
    ])
    await world.moveGroupsTo(2)
    const elsewhere = await deleteGroups(world, version, { groupsNames: [GROUP] })
    expect(elsewhere.results).toMatchObject([{ errorCode: ErrorCode.NOT_COORDINATOR }])
  })

  it('deletes many groups without waiting for the disk after each', async () => {
    const world = await groupWorld()
    const groupsNames = ['a', 'b', 'c']
    for (const groupId of groupsNames) await world.commit({ 't-0': 1 }, { groupId })
    world.store.holding = true
    const outcome = world.watch(deleteGroups(world, 2, { groupsNames }))
    await world.clock.settle()
    world.store.commit()
    await world.clock.settle()
    expect(outcome.value?.results.map(({ errorCode }) => errorCode)).toEqual([0, 0, 0])
  })
})
