import { describe, expect, it } from 'vitest'
import { ErrorCode, KafkaError } from '#protocol'
import { OFFSETS_TOPIC } from '../../../../src/config/internal-topics.ts'
import { codeOf } from '../../code-of.ts'
import { BROKER_ID, GROUP, GroupWorld, groupWorld } from './group-world.ts'

describe('the coordinator of a group', () => {
  it('is the leader of its partition; the first request creates __consumer_offsets', async () => {
    const world = new GroupWorld({}, 3)
    expect(world.metadata.current.topicsByName.has(OFFSETS_TOPIC)).toBe(false)
    const leaders = await Promise.all(
      [1, 2, 3].map((each) => world.groups.coordinatorOf(`g${each}`)),
    )
    expect(leaders).toEqual([BROKER_ID, BROKER_ID, BROKER_ID])
    expect(world.ensureCalls).toBe(1)
    expect(world.metadata.current.topicsByName.get(OFFSETS_TOPIC)?.partitions).toHaveLength(3)
    await world.groups.coordinatorOf(GROUP)
    expect(world.ensureCalls).toBe(1)
  })

  it('is ready for requests as soon as FindCoordinator returns it', async () => {
    const world = new GroupWorld()
    await world.groups.coordinatorOf(GROUP)
    const response = await world.respond(world.join())
    expect(response.errorCode).toBe(ErrorCode.NONE)
  })

  it('is returned after half a second even if it is still loading', async () => {
    const world = new GroupWorld()
    world.store.holdingLoads = true
    const outcome = world.watch(world.groups.coordinatorOf(GROUP))
    await world.clock.advance(499)
    expect(outcome.settled).toBe(false)
    await world.clock.advance(1)
    expect(outcome.value).toBe(BROKER_ID)
    expect(world.clock.timerCount).toBe(0)
  })

  it('is returned without waiting if it is another broker, or none', async () => {
    const world = await groupWorld()
    await world.moveGroupsTo(2)
    expect(await world.groups.coordinatorOf(GROUP)).toBe(2)
    await world.moveGroupsTo(-1)
    expect(await world.groups.coordinatorOf(GROUP)).toBe(-1)
  })

  it('is not available while the topic cannot be created, which is retried with the next request', async () => {
    const world = new GroupWorld()
    world.ensureFailure = new KafkaError(ErrorCode.INVALID_REPLICATION_FACTOR, 'no broker is alive')
    await expect(world.groups.coordinatorOf(GROUP)).rejects.toMatchObject({
      code: ErrorCode.COORDINATOR_NOT_AVAILABLE,
      message: 'no broker is alive',
    })
    world.ensureFailure = undefined
    expect(await world.groups.coordinatorOf(GROUP)).toBe(BROKER_ID)
  })

  it('does not exist before the topic does: NOT_COORDINATOR', async () => {
    const world = new GroupWorld()
    expect(await codeOf(world.offsets())).toBe(ErrorCode.NOT_COORDINATOR)
    expect(await world.groups.list()).toEqual([])
  })

  it('starts without groups after the topic was deleted and created again', async () => {
    const world = await groupWorld()
    await world.stable({})
    world.deleteTopic(OFFSETS_TOPIC)
    expect(await codeOf(world.offsets())).toBe(ErrorCode.NOT_COORDINATOR)
    await world.groups.coordinatorOf(GROUP)
    expect(world.ensureCalls).toBe(2)
  })

  it('answers all parked requests with an error when it stops', async () => {
    const world = await groupWorld()
    const [a] = await world.stable({}, {})
    const parked = world.join({ memberId: a.memberId })
    await world.clock.settle()
    world.groups.stop()
    await world.clock.settle()
    expect(parked.code).toBe(ErrorCode.COORDINATOR_NOT_AVAILABLE)
    expect(world.clock.timerCount).toBe(0)
  })
})

describe('DescribeGroups', () => {
  it('returns metadata only for stable groups, and assignments also during a rebalance', async () => {
    const world = await groupWorld()
    const client = { clientId: 'app', clientHost: '/10.0.0.1', groupInstanceId: 'i' }
    const [a] = await world.joined(client)
    const member = { memberId: a.memberId, ...client }
    const nothing = { metadata: Buffer.alloc(0), assignment: Buffer.alloc(0) }
    const expected = { groupId: GROUP, type: 'classic', protocolType: 'consumer' }
    expect(await world.groups.describe(GROUP)).toEqual({
      ...expected,
      state: 'CompletingRebalance',
      protocolName: '',
      members: [{ ...member, ...nothing }],
    })
    await world.respond(world.sync(a, { [a.memberId]: 'mine' }, { groupInstanceId: 'i' }))
    expect(await world.groups.describe(GROUP)).toEqual({
      ...expected,
      state: 'Stable',
      protocolName: 'range',
      members: [
        { ...member, metadata: Buffer.from('metadata of range'), assignment: Buffer.from('mine') },
      ],
    })
    world.join({ ...client, memberId: a.memberId, groupInstanceId: 'i' })
    world.join()
    await world.clock.settle()
    const preparing = await world.groups.describe(GROUP)
    expect(preparing).toMatchObject({ state: 'PreparingRebalance', protocolName: '' })
    const assignment = Buffer.from('mine')
    expect(preparing?.members[0], 'as in Kafka').toEqual({ ...member, ...nothing, assignment })
  })

  it('returns the four states by name', async () => {
    const world = await groupWorld()
    const states = [await world.state()]
    const [a] = await world.joined({})
    states.push(await world.state())
    await world.respond(world.sync(a, {}))
    states.push(await world.state())
    world.join()
    await world.clock.settle()
    states.push(await world.state())
    await world.clock.advance(100_000)
    states.push(await world.state())
    expect(states).toEqual(['Dead', 'CompletingRebalance', 'Stable', 'PreparingRebalance', 'Empty'])
  })
})

describe('ListGroups', () => {
  it('lists the groups of all partitions of this broker', async () => {
    const world = await groupWorld({}, 5)
    const ids = Array.from({ length: 20 }, (_, index) => `group-${index}`)
    for (const groupId of ids) await world.commit({ 't-0': 1 }, { groupId })
    const listed = await world.groups.list()
    expect(listed.map(({ groupId }) => groupId).sort()).toEqual(ids.sort())
    expect(new Set(world.store.batches.map(({ partition }) => partition)).size).toBe(5)
  })

  it('omits groups whose partition has moved to another broker', async () => {
    const world = await groupWorld({}, 2)
    for (const groupId of ['a', 'b', 'c']) await world.commit({ 't-0': 1 }, { groupId })
    world.store.moveTo(0, 9)
    const listed = await world.groups.list()
    expect(listed.map(({ groupId }) => groupId)).toEqual(['a', 'c'])
  })
})

describe('DeleteGroups', () => {
  it('removes an empty group and its offsets permanently', async () => {
    const world = await groupWorld()
    const [a] = await world.stable({})
    await world.leave(a.memberId)
    await world.commit({ 't-0': 1, 't-1': 1 })
    expect(await world.groups.delete(GROUP)).toBe(ErrorCode.NONE)
    expect(await world.state()).toBe('Dead')
    expect(await world.offsets()).toEqual({})
    await world.restart()
    expect(await world.groups.list()).toEqual([])
    expect((await world.respond(world.join())).generation).toBe(1)
  })

  it('fails without enough replicas, and other groups go on', async () => {
    const world = await groupWorld()
    await world.commit({ 't-0': 1 }, { groupId: 'old' })
    const [, follower] = await world.joined({}, {})
    const waiting = world.sync(follower)
    world.store.lacksReplicas = true
    const refused = { code: ErrorCode.COORDINATOR_NOT_AVAILABLE }
    await expect(world.groups.delete('old')).rejects.toMatchObject(refused)
    const partition = { topic: 't', partition: 0 }
    await expect(world.groups.deleteOffsets('old', [partition])).rejects.toMatchObject(refused)
    expect(waiting.settled).toBe(false)
  })

  it('discards unused member ids', async () => {
    const world = await groupWorld()
    await world.commit({ 't-0': 1 })
    const { memberId } = await world.respond(world.join({ requireKnownMemberId: true }))
    expect(await world.groups.delete(GROUP)).toBe(ErrorCode.NONE)
    const response = await world.respond(world.join({ memberId }))
    expect(response.errorCode).toBe(ErrorCode.UNKNOWN_MEMBER_ID)
    await world.clock.advance(5_000)
    await world.respond(world.join({ requireKnownMemberId: true }))
    // No deadline of the deleted group may affect a new one with the same id.
    await world.clock.advance(6_000)
    expect(await world.state()).toBe('Empty')
    await world.clock.advance(4_000)
    expect(await world.state()).toBe('Dead')
  })

  it('removes a group with more offsets than fit into one batch', async () => {
    const world = await groupWorld()
    const topic = 'x'.repeat(249)
    const places = Object.fromEntries(
      Array.from({ length: 5_000 }, (_, index) => [`${topic}-${index}`, index]),
    )
    const committing = world.commit(places)
    await world.clock.settle()
    await committing
    expect(await world.groups.delete(GROUP)).toBe(ErrorCode.NONE)
    await world.restart()
    expect(await world.groups.list()).toEqual([])
  })
})
