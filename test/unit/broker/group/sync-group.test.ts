import { describe, expect, it } from 'vitest'
import { ErrorCode } from '#protocol'
import { codeOf } from '../../code-of.ts'
import { GROUP, groupWorld, protocols, REBALANCE_MS, SESSION_MS } from './group-world.ts'

describe('SyncGroup', () => {
  it('returns UNKNOWN_MEMBER_ID for an unknown group or member', async () => {
    const world = await groupWorld()
    const stranger = { memberId: 'me', generation: 1 }
    const [a] = await world.joined({})
    const responses = await Promise.all([
      world.respond(world.sync({ ...a, ...stranger })),
      world.respond(world.sync(a, {}, { groupId: 'another' })),
    ])
    for (const { errorCode } of responses) expect(errorCode).toBe(ErrorCode.UNKNOWN_MEMBER_ID)
  })

  it('returns ILLEGAL_GENERATION for another generation', async () => {
    const world = await groupWorld()
    const [a] = await world.joined({})
    for (const generation of [0, 2, -1]) {
      const response = await world.respond(world.sync({ ...a, generation }))
      expect(response.errorCode).toBe(ErrorCode.ILLEGAL_GENERATION)
    }
  })

  it('returns INCONSISTENT_GROUP_PROTOCOL for another protocol type or name (v5)', async () => {
    const world = await groupWorld()
    const [a] = await world.joined({})
    for (const wrong of [{ protocolType: 'connect' }, { protocolName: 'sticky' }]) {
      const response = await world.respond(world.sync(a, {}, wrong))
      expect(response.errorCode).toBe(ErrorCode.INCONSISTENT_GROUP_PROTOCOL)
    }
    const right = { protocolType: 'consumer', protocolName: 'range' }
    const response = await world.respond(world.sync(a, {}, right))
    expect(response).toMatchObject({ errorCode: ErrorCode.NONE, ...right })
  })

  it('returns REBALANCE_IN_PROGRESS during PreparingRebalance', async () => {
    const world = await groupWorld()
    const [a] = await world.joined({}, {})
    world.join()
    await world.clock.settle()
    const response = await world.respond(world.sync(a))
    expect(response.errorCode).toBe(ErrorCode.REBALANCE_IN_PROGRESS)
  })

  it("waits for the leader's assignment, and then returns each member its part", async () => {
    const world = await groupWorld()
    const [a, b, c] = await world.joined({}, {}, {})
    const followers = [world.sync(b), world.sync(c)]
    await world.clock.settle()
    expect(followers.map(({ settled }) => settled)).toEqual([false, false])
    const leader = world.sync(a, { [a.memberId]: 'for a', [b.memberId]: 'for b' })
    await world.clock.settle()
    expect([leader, ...followers].map(({ value }) => value?.assignment.toString())).toEqual([
      'for a',
      'for b',
      '',
    ])
    expect(await world.state()).toBe('Stable')
  })

  it('ignores assignments for unknown members, and assignments sent by followers', async () => {
    const world = await groupWorld()
    const [a, b] = await world.joined({}, {})
    const follower = world.sync(b, { [b.memberId]: 'from the follower' })
    await world.clock.settle()
    expect(follower.settled).toBe(false)
    await world.respond(world.sync(a, { ghost: 'boo', [b.memberId]: 'from the leader' }))
    expect(follower.value?.assignment.toString()).toBe('from the leader')
  })

  it('returns the stored assignment of a stable group', async () => {
    const world = await groupWorld()
    const [a, b] = await world.stable({}, {})
    const responses = await Promise.all([a, b].map((member) => world.respond(world.sync(member))))
    expect(responses.map(({ assignment }) => assignment.toString())).toEqual([
      'assignment 0',
      'assignment 1',
    ])
  })

  it('returns REBALANCE_IN_PROGRESS if a new rebalance starts while it waits', async () => {
    const world = await groupWorld()
    const [, b] = await world.joined({}, {})
    const waiting = world.sync(b)
    world.join()
    await world.clock.settle()
    expect(waiting.value?.errorCode).toBe(ErrorCode.REBALANCE_IN_PROGRESS)
  })

  it('answers the earlier request when a member repeats it', async () => {
    const world = await groupWorld()
    const [a, b] = await world.joined({}, {})
    const first = world.sync(b)
    const second = world.sync(b)
    await world.respond(world.sync(a, { [b.memberId]: 'for b' }))
    expect(first.value?.errorCode).toBe(ErrorCode.REBALANCE_IN_PROGRESS)
    expect(second.value?.assignment.toString()).toBe('for b')
  })

  it('is not answered before the assignment is stored', async () => {
    const world = await groupWorld()
    const [a, b] = await world.joined({}, {})
    world.store.holding = true
    const syncs = [world.sync(b), world.sync(a, { [b.memberId]: 'for b' })]
    await world.clock.advance(1_000)
    expect(syncs.map(({ settled }) => settled)).toEqual([false, false])
    world.store.commit()
    await world.clock.settle()
    expect(syncs.map(({ value }) => value?.errorCode)).toEqual([0, 0])
  })

  it('fails without changing the group if the assignment cannot be stored, and the members rejoin', async () => {
    const world = await groupWorld()
    const [a, b] = await world.joined({}, {})
    world.store.failures.push(ErrorCode.NOT_ENOUGH_REPLICAS)
    const syncs = [world.sync(b), world.sync(a, {})]
    await world.clock.settle()
    expect(syncs.map(({ code }) => code)).toEqual([
      ErrorCode.COORDINATOR_NOT_AVAILABLE,
      ErrorCode.COORDINATOR_NOT_AVAILABLE,
    ])
    expect(await world.heartbeat(a)).toBe(ErrorCode.UNKNOWN_MEMBER_ID)
    const again = await world.respond(world.join())
    expect(again.errorCode).toBe(ErrorCode.NONE)
  })

  it('fails only the current generation if the assignment is too large to be stored', async () => {
    const world = await groupWorld()
    const [a, b] = await world.joined({}, {})
    const other = await world.respond(world.join({ groupId: 'another' }))
    const follower = world.sync(b)
    const leader = world.sync(a, { [a.memberId]: 'x'.repeat(2_000_000) })
    await world.clock.settle()
    for (const { value } of [leader, follower]) {
      expect(value?.errorCode).toBe(ErrorCode.UNKNOWN_SERVER_ERROR)
    }
    expect(await world.state()).toBe('PreparingRebalance')
    const { memberId, generation } = other
    expect(await world.groups.heartbeat('another', memberId, null, generation)).toBe(ErrorCode.NONE)
  })

  it('returns REBALANCE_IN_PROGRESS while the coordinator is loading, since that generation is lost', async () => {
    const world = await groupWorld()
    const [a] = await world.joined({})
    world.store.holdingLoads = true
    await world.failOver()
    const response = await world.respond(world.sync(a))
    expect(response.errorCode).toBe(ErrorCode.REBALANCE_IN_PROGRESS)
  })
})

describe('members that do not send SyncGroup', () => {
  it('are removed after the rebalance timeout, which starts a new rebalance', async () => {
    const world = await groupWorld()
    const [a, b] = await world.joined({}, {})
    const waiting = world.sync(b)
    await world.passWithHeartbeats(REBALANCE_MS - 1, a)
    expect(waiting.settled).toBe(false)
    await world.clock.advance(1)
    // The leader was alive, but has not sent an assignment.
    expect(waiting.value?.errorCode).toBe(ErrorCode.REBALANCE_IN_PROGRESS)
    expect(await world.heartbeat(a)).toBe(ErrorCode.UNKNOWN_MEMBER_ID)
    const bBack = await world.respond(world.join({ memberId: b.memberId }))
    expect(bBack).toMatchObject({ generation: 3, leaderId: b.memberId })
  })

  it('are also removed from a stable group', async () => {
    const world = await groupWorld()
    const [a, b] = await world.joined({}, {})
    await world.respond(world.sync(a, {}))
    expect(await world.state()).toBe('Stable')
    await world.passWithHeartbeats(REBALANCE_MS, a, b)
    expect(await world.state()).toBe('PreparingRebalance')
    expect(await world.heartbeat(b)).toBe(ErrorCode.UNKNOWN_MEMBER_ID)
    expect(await world.heartbeat(a)).toBe(ErrorCode.REBALANCE_IN_PROGRESS)
  })

  it('are not removed by the deadline of an earlier generation', async () => {
    const world = await groupWorld()
    const [a, b] = await world.joined({}, {})
    await world.passWithHeartbeats(REBALANCE_MS - 5_000, a, b)
    world.join()
    await world.passWithHeartbeats(10_000, a, b)
    expect(await world.heartbeat(b)).toBe(ErrorCode.REBALANCE_IN_PROGRESS)
  })

  it('do not include members that have sent it', async () => {
    const world = await groupWorld()
    const [a, b] = await world.stable({}, {})
    await world.passWithHeartbeats(2 * REBALANCE_MS, a, b)
    expect(await world.state()).toBe('Stable')
  })
})

describe('Heartbeat', () => {
  it('returns UNKNOWN_MEMBER_ID for an unknown group or member, and INVALID_GROUP_ID for an empty group id', async () => {
    const world = await groupWorld()
    await world.stable({})
    expect(await world.heartbeat({ memberId: 'me', generation: 1 })).toBe(
      ErrorCode.UNKNOWN_MEMBER_ID,
    )
    expect(world.groups.heartbeat('another', 'me', null, 1)).toBe(ErrorCode.UNKNOWN_MEMBER_ID)
    expect(() => world.groups.heartbeat('', 'me', null, 1)).toThrowError(
      expect.objectContaining({ code: ErrorCode.INVALID_GROUP_ID }),
    )
  })

  it('returns ILLEGAL_GENERATION for another generation', async () => {
    const world = await groupWorld()
    const [a] = await world.stable({})
    for (const generation of [-1, a.generation - 1, a.generation + 1]) {
      expect(await world.heartbeat({ ...a, generation })).toBe(ErrorCode.ILLEGAL_GENERATION)
    }
  })

  it('returns NONE synchronously during CompletingRebalance and in a stable group', async () => {
    const world = await groupWorld()
    const [a] = await world.joined({})
    const beat = () => world.groups.heartbeat(GROUP, a.memberId, null, a.generation)
    expect(beat()).toBe(ErrorCode.NONE)
    await world.respond(world.sync(a, {}))
    expect(beat()).toBe(ErrorCode.NONE)
  })

  it('returns REBALANCE_IN_PROGRESS during PreparingRebalance, and restarts the session', async () => {
    const world = await groupWorld()
    const [a, b] = await world.stable({}, {})
    const aBack = world.join({ memberId: a.memberId })
    for (let count = 0; count < 3; count++) {
      await world.clock.advance(SESSION_MS - 1)
      expect(await world.heartbeat(b)).toBe(ErrorCode.REBALANCE_IN_PROGRESS)
    }
    expect(aBack.settled).toBe(false)
  })

  it('returns NONE while the coordinator is loading', async () => {
    const world = await groupWorld()
    const [a] = await world.stable({})
    world.store.holdingLoads = true
    await world.failOver()
    expect(await world.heartbeat(a)).toBe(ErrorCode.NONE)
  })

  it('returns NOT_COORDINATOR on another broker', async () => {
    const world = await groupWorld()
    const [a] = await world.stable({})
    await world.moveGroupsTo(2)
    expect(await codeOf(world.heartbeat(a))).toBe(ErrorCode.NOT_COORDINATOR)
  })
})

describe('the session timeout', () => {
  it('removes a silent member and starts a rebalance', async () => {
    const world = await groupWorld()
    const [a, b] = await world.stable({}, {})
    await world.passWithHeartbeats(SESSION_MS - 1, a)
    expect(await world.state()).toBe('Stable')
    await world.clock.advance(1)
    expect(await world.heartbeat(b)).toBe(ErrorCode.UNKNOWN_MEMBER_ID)
    expect(await world.heartbeat(a)).toBe(ErrorCode.REBALANCE_IN_PROGRESS)
  })

  it('can differ between members', async () => {
    const world = await groupWorld()
    const [a] = await world.stable({ sessionTimeoutMs: 30_000 }, { sessionTimeoutMs: 6_000 })
    await world.clock.advance(6_000)
    expect(await world.heartbeat(a)).toBe(ErrorCode.REBALANCE_IN_PROGRESS)
  })

  it('restarts with each Heartbeat, SyncGroup and OffsetCommit', async () => {
    const world = await groupWorld()
    world.createTopic('t')
    const [a] = await world.stable({})
    await world.clock.advance(SESSION_MS - 1)
    expect(await world.heartbeat(a)).toBe(ErrorCode.NONE)
    await world.clock.advance(SESSION_MS - 1)
    await world.respond(world.sync(a))
    await world.clock.advance(SESSION_MS - 1)
    const { memberId, generation } = a
    expect(await world.commit({ 't-0': 5 }, { memberId, generation })).toEqual([ErrorCode.NONE])
    await world.clock.advance(SESSION_MS - 1)
    expect(await world.state()).toBe('Stable')
    await world.clock.advance(1)
    expect(await world.state()).toBe('Empty')
  })

  it('is suspended while a SyncGroup is parked, and restarts with its response', async () => {
    const world = await groupWorld()
    const [a, b] = await world.joined({}, {})
    const waiting = world.sync(b)
    await world.passWithHeartbeats(SESSION_MS + 5_000, a)
    expect(waiting.settled).toBe(false)
    await world.respond(world.sync(a, {}))
    await world.passWithHeartbeats(SESSION_MS - 1, a)
    expect(await world.state()).toBe('Stable')
    await world.clock.advance(1)
    expect(await world.heartbeat(b)).toBe(ErrorCode.UNKNOWN_MEMBER_ID)
  })

  it('restarts when a parked SyncGroup is cancelled', async () => {
    const world = await groupWorld()
    const [a, b] = await world.joined({}, {})
    world.sync(b)
    await world.passWithHeartbeats(SESSION_MS + 1_000, a)
    const newcomer = world.join()
    const aBack = world.join({ memberId: a.memberId })
    await world.clock.advance(SESSION_MS - 1)
    expect([newcomer.settled, aBack.settled]).toEqual([false, false])
    await world.clock.advance(1)
    expect([newcomer, aBack].map(({ value }) => value?.generation)).toEqual([3, 3])
  })

  it('of the leader restarts with its assignment', async () => {
    const world = await groupWorld()
    const [a] = await world.joined({})
    await world.clock.advance(SESSION_MS - 1)
    await world.respond(world.sync(a, {}))
    await world.clock.advance(SESSION_MS - 1)
    expect(await world.state()).toBe('Stable')
  })

  it('of the last member leaves an empty group with the next generation', async () => {
    const world = await groupWorld()
    await world.stable({})
    await world.clock.advance(SESSION_MS)
    expect(await world.state()).toBe('Empty')
    const next = await world.respond(world.join())
    expect(next.generation).toBe(3)
  })

  it('restarts for all members after a load', async () => {
    const world = await groupWorld()
    const [a] = await world.stable({})
    await world.clock.advance(SESSION_MS - 1)
    await world.failOver()
    await world.clock.advance(SESSION_MS - 1)
    expect(await world.heartbeat(a)).toBe(ErrorCode.NONE)
    await world.clock.advance(SESSION_MS)
    expect(await world.state()).toBe('Empty')
  })
})

describe('LeaveGroup', () => {
  it('triggers a rebalance, and returns UNKNOWN_MEMBER_ID for each unknown member', async () => {
    const world = await groupWorld()
    const [a, b] = await world.stable({}, {})
    expect(await world.leave('me', b.memberId, '')).toEqual([
      ErrorCode.UNKNOWN_MEMBER_ID,
      ErrorCode.NONE,
      ErrorCode.UNKNOWN_MEMBER_ID,
    ])
    expect(await world.heartbeat(a)).toBe(ErrorCode.REBALANCE_IN_PROGRESS)
  })

  it('changes nothing if all members are unknown', async () => {
    const world = await groupWorld()
    await world.stable({})
    await world.leave('me')
    expect(await world.state()).toBe('Stable')
  })

  it('of the last member leaves an empty group', async () => {
    const world = await groupWorld()
    const [a] = await world.stable({})
    await world.leave(a.memberId)
    expect(await world.groups.describe(GROUP)).toMatchObject({
      state: 'Empty',
      protocolType: 'consumer',
      members: [],
    })
  })

  it('completes a rebalance that was waiting for the member', async () => {
    const world = await groupWorld()
    const [a, b] = await world.stable({}, {})
    const aBack = world.join({ memberId: a.memberId })
    await world.clock.settle()
    await world.leave(b.memberId)
    expect(aBack.value).toMatchObject({ generation: 3 })
  })

  it('answers parked requests of the member', async () => {
    const world = await groupWorld()
    const [, b] = await world.joined({}, {})
    const sync = world.sync(b)
    await world.clock.settle()
    await world.leave(b.memberId)
    await world.clock.settle()
    expect(sync.value?.errorCode).toBe(ErrorCode.UNKNOWN_MEMBER_ID)
  })

  it('allows another protocol type once the group is empty', async () => {
    const world = await groupWorld()
    const [a] = await world.stable({})
    await world.leave(a.memberId)
    const other = { protocolType: 'connect', protocols: protocols('compatible') }
    const response = await world.respond(world.join(other))
    expect(response).toMatchObject({ errorCode: ErrorCode.NONE, protocolType: 'connect' })
  })

  it('returns COORDINATOR_LOAD_IN_PROGRESS while the coordinator is loading', async () => {
    const world = await groupWorld()
    const [a] = await world.stable({})
    world.store.holdingLoads = true
    await world.failOver()
    expect(await codeOf(world.leave(a.memberId))).toBe(ErrorCode.COORDINATOR_LOAD_IN_PROGRESS)
  })
})
