import { describe, expect, it } from 'vitest'
import { ErrorCode } from '#protocol'
import {
  MAX_PENDING_MEMBERS,
  NEW_MEMBER_JOIN_TIMEOUT_MS,
} from '../../../../src/broker/group/limits.ts'
import { GROUP, groupWorld, protocols, REBALANCE_MS, SESSION_MS } from './group-world.ts'

describe('JoinGroup refuses', () => {
  it('a group id too long to be stored: INVALID_GROUP_ID', async () => {
    const world = await groupWorld()
    const outcome = world.join({ groupId: 'é'.repeat(20_000) })
    await world.clock.settle()
    expect(outcome.code).toBe(ErrorCode.INVALID_GROUP_ID)
  })

  it.each([5_999, 1_800_001, -1])(
    'a session timeout of %i ms: INVALID_SESSION_TIMEOUT',
    async (sessionTimeoutMs) => {
      const world = await groupWorld()
      const response = await world.respond(world.join({ sessionTimeoutMs, memberId: 'me' }))
      expect(response).toMatchObject({
        errorCode: ErrorCode.INVALID_SESSION_TIMEOUT,
        memberId: 'me',
        generation: -1,
      })
    },
  )

  it.each([6_000, 1_800_000])('but not a session timeout of %i ms', async (sessionTimeoutMs) => {
    const world = await groupWorld()
    const response = await world.respond(world.join({ sessionTimeoutMs }))
    expect(response.errorCode).toBe(ErrorCode.NONE)
  })

  it('a member id if the group does not exist: UNKNOWN_MEMBER_ID', async () => {
    const world = await groupWorld()
    const response = await world.respond(world.join({ memberId: 'me' }))
    expect(response).toMatchObject({ errorCode: ErrorCode.UNKNOWN_MEMBER_ID, memberId: 'me' })
    expect(await world.state()).toBe('Dead')
  })

  it('a member id that is unknown to the group: UNKNOWN_MEMBER_ID', async () => {
    const world = await groupWorld()
    await world.joined({})
    const response = await world.respond(world.join({ memberId: 'me' }))
    expect(response).toMatchObject({ errorCode: ErrorCode.UNKNOWN_MEMBER_ID, memberId: 'me' })
  })

  it('a request without protocol type or protocols: INCONSISTENT_GROUP_PROTOCOL, without creating a group', async () => {
    const world = await groupWorld()
    for (const request of [{ protocolType: '' }, { protocols: [] }]) {
      const response = await world.respond(world.join(request))
      expect(response.errorCode).toBe(ErrorCode.INCONSISTENT_GROUP_PROTOCOL)
    }
    expect(await world.state()).toBe('Dead')
  })

  it('another protocol type, or protocols that not all members support: INCONSISTENT_GROUP_PROTOCOL', async () => {
    const world = await groupWorld()
    await world.stable({ protocols: protocols('range', 'roundrobin') })
    for (const request of [{ protocolType: 'connect' }, { protocols: protocols('sticky') }]) {
      const response = await world.respond(world.join(request))
      expect(response.errorCode).toBe(ErrorCode.INCONSISTENT_GROUP_PROTOCOL)
    }
  })

  it('metadata too large to be stored, and more than 1,000 protocols: INVALID_REQUEST', async () => {
    const world = await groupWorld()
    const huge = [{ name: 'range', metadata: Buffer.alloc(2 * 1024 * 1024) }]
    const many = protocols(...Array.from({ length: 1_001 }, (_, index) => `p${index}`))
    for (const each of [huge, many]) {
      const response = await world.respond(world.join({ protocols: each }))
      expect(response.errorCode).toBe(ErrorCode.INVALID_REQUEST)
    }
  })

  it('members beyond group.max.size: GROUP_MAX_SIZE_REACHED with an empty member id', async () => {
    const world = await groupWorld({ 'group.max.size': '2' })
    await world.stable({}, {})
    const response = await world.respond(world.join())
    expect(response).toMatchObject({ errorCode: ErrorCode.GROUP_MAX_SIZE_REACHED, memberId: '' })
    expect(await world.state()).toBe('Stable')
  })

  it('an unused member id once the group is full, and then completes the rebalance without it', async () => {
    const world = await groupWorld({ 'group.max.size': '2' })
    const [a] = await world.stable({})
    const { memberId } = await world.respond(world.join({ requireKnownMemberId: true }))
    const newcomer = world.join()
    const aBack = world.join({ memberId: a.memberId })
    await world.clock.settle()
    expect([newcomer.settled, aBack.settled]).toEqual([false, false])
    const late = await world.respond(world.join({ requireKnownMemberId: true, memberId }))
    expect(late.errorCode).toBe(ErrorCode.GROUP_MAX_SIZE_REACHED)
    expect([newcomer, aBack].map(({ value }) => value?.generation)).toEqual([2, 2])
  })

  it('the last member to rejoin if group.max.size is exceeded', async () => {
    const world = await groupWorld({ 'group.max.size': '3' })
    const [a, b, c] = await world.stable({}, {}, {})
    expect(await world.leave(c.memberId)).toEqual([ErrorCode.NONE])
    const newcomers = [world.join(), world.join()]
    const back = world.join({ memberId: a.memberId })
    await world.clock.settle()
    const late = await world.respond(world.join({ memberId: b.memberId }))
    expect(late).toMatchObject({ errorCode: ErrorCode.GROUP_MAX_SIZE_REACHED, memberId: '' })
    expect([...newcomers, back].map(({ value }) => value?.errorCode)).toEqual([0, 0, 0])
  })
})

describe('JoinGroup: member ids', () => {
  it('before v4, a new member joins at once, with an id of client id and UUID', async () => {
    const world = await groupWorld()
    const response = await world.respond(world.join({ clientId: 'app' }))
    expect(response.errorCode).toBe(ErrorCode.NONE)
    expect(response.memberId).toMatch(
      /^app-[0-9a-f]{8}-[0-9a-f]{4}-4[0-9a-f]{3}-[89ab][0-9a-f]{3}-[0-9a-f]{12}$/,
    )
  })

  it('from v4 on, a new member first receives its id: MEMBER_ID_REQUIRED (KIP-394)', async () => {
    const world = await groupWorld()
    const first = await world.respond(world.join({ requireKnownMemberId: true }))
    expect(first.errorCode).toBe(ErrorCode.MEMBER_ID_REQUIRED)
    expect(first.memberId).toMatch(/^client-/)
    expect(await world.state()).toBe('Empty')
    const second = await world.respond(
      world.join({ requireKnownMemberId: true, memberId: first.memberId }),
    )
    expect(second).toMatchObject({
      errorCode: ErrorCode.NONE,
      memberId: first.memberId,
      generation: 1,
    })
  })

  it('an unused member id expires after the session timeout, and an otherwise unused group with it', async () => {
    const world = await groupWorld()
    const { memberId } = await world.respond(world.join({ requireKnownMemberId: true }))
    await world.clock.advance(SESSION_MS - 1)
    expect(await world.state()).toBe('Empty')
    await world.clock.advance(1)
    expect(await world.state()).toBe('Dead')
    const response = await world.respond(world.join({ requireKnownMemberId: true, memberId }))
    expect(response.errorCode).toBe(ErrorCode.UNKNOWN_MEMBER_ID)
  })

  it('a group with offsets remains when an unused member id expires', async () => {
    const world = await groupWorld()
    await world.commit({ 't-0': 1 })
    await world.respond(world.join({ requireKnownMemberId: true }))
    await world.clock.advance(SESSION_MS)
    expect(await world.state()).toBe('Empty')
    expect(await world.offsets()).toEqual({ 't-0': 1 })
  })

  it('an unused member id can leave the group', async () => {
    const world = await groupWorld()
    const { memberId } = await world.respond(world.join({ requireKnownMemberId: true }))
    expect(await world.leave(memberId)).toEqual([ErrorCode.NONE])
    expect(await world.state()).toBe('Dead')
  })

  it('a rebalance waits for members that have received an id', async () => {
    const world = await groupWorld()
    const [leader] = await world.stable({})
    const pending = await world.respond(world.join({ requireKnownMemberId: true }))
    const leaderBack = world.join({ memberId: leader.memberId })
    await world.clock.settle()
    expect(leaderBack.settled).toBe(false)
    const newcomer = world.join({ requireKnownMemberId: true, memberId: pending.memberId })
    await world.clock.settle()
    expect(newcomer.value).toMatchObject({ generation: 2 })
    expect(leaderBack.value?.members).toHaveLength(2)
  })

  it('a rebalance stops waiting when an unused member id expires', async () => {
    const world = await groupWorld()
    const [leader] = await world.stable({ sessionTimeoutMs: 60_000 })
    await world.respond(world.join({ requireKnownMemberId: true }))
    const leaderBack = world.join({ memberId: leader.memberId })
    await world.clock.advance(SESSION_MS - 1)
    expect(leaderBack.settled).toBe(false)
    await world.clock.advance(1)
    expect(leaderBack.value).toMatchObject({ generation: 2 })
  })

  it('the number of unused member ids is limited: GROUP_MAX_SIZE_REACHED', async () => {
    const world = await groupWorld()
    for (let count = 0; count < MAX_PENDING_MEMBERS; count++) {
      world.join({ requireKnownMemberId: true })
    }
    const response = await world.respond(world.join({ requireKnownMemberId: true }))
    expect(response.errorCode).toBe(ErrorCode.GROUP_MAX_SIZE_REACHED)
  })

  it('member ids stay storable and readable with a client id of 32,767 bytes', async () => {
    const world = await groupWorld()
    const clientId = `${'x'.repeat(254)}😀${'y'.repeat(32_500)}`
    const response = await world.respond(world.join({ clientId }))
    expect(response.memberId).toMatch(/^x{254}-/)
    const sync = await world.respond(world.sync(response, { [response.memberId]: 'mine' }))
    expect(sync.assignment.toString()).toBe('mine')
    await world.restart()
    expect(await world.heartbeat(response)).toBe(ErrorCode.NONE)
  })
})

describe('JoinGroup: the first rebalance', () => {
  it('waits group.initial.rebalance.delay.ms for more members', async () => {
    const world = await groupWorld({ 'group.initial.rebalance.delay.ms': '3000' })
    const outcome = world.join()
    await world.clock.advance(2_999)
    expect(outcome.settled).toBe(false)
    await world.clock.advance(1)
    expect(outcome.value).toMatchObject({ generation: 1 })
  })

  it('continues to wait while members keep joining, up to the rebalance timeout', async () => {
    const world = await groupWorld({ 'group.initial.rebalance.delay.ms': '3000' })
    const outcomes = [world.join({ rebalanceTimeoutMs: 10_000 })]
    for (let count = 0; count < 3; count++) {
      await world.clock.advance(2_900)
      outcomes.push(world.join({ rebalanceTimeoutMs: 10_000 }))
    }
    // 3 + 3 + 3 + 1 seconds: the last step is the remainder of the rebalance timeout.
    await world.clock.advance(10_000 - 3 * 2_900 - 1)
    expect(outcomes.map(({ settled }) => settled)).toEqual([false, false, false, false])
    await world.clock.advance(1)
    expect(outcomes.map(({ value }) => value?.generation)).toEqual([1, 1, 1, 1])
  })

  it('ends when no member has joined during the last step', async () => {
    const world = await groupWorld({ 'group.initial.rebalance.delay.ms': '3000' })
    const first = world.join()
    await world.clock.advance(1_000)
    const second = world.join()
    await world.clock.advance(2_000)
    expect(first.settled).toBe(false)
    await world.clock.advance(3_000)
    expect([first, second].map(({ value }) => value?.generation)).toEqual([1, 1])
  })

  it('starts at once with a delay of 0', async () => {
    const world = await groupWorld()
    const outcome = world.join()
    await world.clock.settle()
    expect(outcome.value).toMatchObject({ generation: 1 })
  })

  it('applies the delay only to the first generation', async () => {
    const world = await groupWorld({ 'group.initial.rebalance.delay.ms': '3000' })
    const first = world.join()
    await world.clock.advance(3_000)
    const second = world.join()
    const firstBack = world.join({
      memberId: first.value!.memberId,
      protocols: protocols('range', 'x'),
    })
    await world.clock.settle()
    expect([second, firstBack].map(({ value }) => value?.generation)).toEqual([2, 2])
  })

  it('ends early when the last member leaves, with an empty group of generation 1', async () => {
    const world = await groupWorld({ 'group.initial.rebalance.delay.ms': '3000' })
    const pending = await world.respond(world.join({ requireKnownMemberId: true }))
    const outcome = world.join({ requireKnownMemberId: true, memberId: pending.memberId })
    await world.clock.settle()
    expect(await world.leave(pending.memberId)).toEqual([ErrorCode.NONE])
    await world.clock.settle()
    expect(outcome.value).toMatchObject({ errorCode: ErrorCode.UNKNOWN_MEMBER_ID, memberId: '' })
    expect(await world.state()).toBe('Empty')
  })
})

describe('JoinGroup: later rebalances', () => {
  it('increment the generation, starting from 1', async () => {
    const world = await groupWorld()
    const [leader] = await world.stable({})
    expect(leader.generation).toBe(1)
    const again = await world.respond(world.join({ memberId: leader.memberId }))
    expect(again.generation).toBe(2)
  })

  it('wait for all existing members', async () => {
    const world = await groupWorld()
    const [a, b] = await world.stable({}, {})
    const newcomer = world.join()
    const aBack = world.join({ memberId: a.memberId })
    await world.clock.settle()
    expect([newcomer.settled, aBack.settled]).toEqual([false, false])
    const bBack = world.join({ memberId: b.memberId })
    await world.clock.settle()
    expect([newcomer, aBack, bBack].map(({ value }) => value?.generation)).toEqual([3, 3, 3])
  })

  it('wait for at most the longest rebalance timeout, and then remove dynamic members that have not rejoined', async () => {
    const world = await groupWorld()
    const [a, b] = await world.stable(
      { rebalanceTimeoutMs: 5_000, sessionTimeoutMs: 1_000_000 },
      { rebalanceTimeoutMs: 40_000, sessionTimeoutMs: 1_000_000 },
    )
    const aBack = world.join({
      memberId: a.memberId,
      sessionTimeoutMs: 1_000_000,
      rebalanceTimeoutMs: 5_000,
    })
    await world.clock.advance(39_999)
    expect(aBack.settled).toBe(false)
    await world.clock.advance(1)
    expect(aBack.value).toMatchObject({ generation: 3, leaderId: a.memberId })
    expect(aBack.value?.members.map(({ memberId }) => memberId)).toEqual([a.memberId])
    expect(await world.heartbeat(b)).toBe(ErrorCode.UNKNOWN_MEMBER_ID)
  })

  it('remove new members that have waited in the join phase for five minutes', async () => {
    const world = await groupWorld()
    const slow = { rebalanceTimeoutMs: 3_600_000, sessionTimeoutMs: 1_800_000 }
    await world.stable(slow)
    const newcomer = world.join()
    await world.clock.advance(NEW_MEMBER_JOIN_TIMEOUT_MS - 1)
    expect(newcomer.settled).toBe(false)
    await world.clock.advance(1)
    expect(newcomer.value).toMatchObject({ errorCode: ErrorCode.UNKNOWN_MEMBER_ID, memberId: '' })
  })

  it('keep existing members that wait in the join phase without heartbeats', async () => {
    const world = await groupWorld()
    const [a] = await world.stable(
      { rebalanceTimeoutMs: 600_000 },
      { sessionTimeoutMs: 1_800_000, rebalanceTimeoutMs: 600_000 },
    )
    const aBack = world.join({ memberId: a.memberId, rebalanceTimeoutMs: 600_000 })
    await world.clock.advance(500_000)
    expect(aBack.settled).toBe(false)
    await world.clock.advance(100_000)
    expect(aBack.value).toMatchObject({ errorCode: ErrorCode.NONE, generation: 3 })
  })

  it('give members a full session timeout when the join phase ends', async () => {
    const world = await groupWorld()
    const [a] = await world.stable({}, { sessionTimeoutMs: 1_800_000 })
    const aBack = world.join({ memberId: a.memberId })
    await world.clock.advance(REBALANCE_MS)
    expect(aBack.value?.generation).toBe(3)
    await world.clock.advance(SESSION_MS - 1)
    expect(await world.heartbeat(aBack.value!)).toBe(ErrorCode.NONE)
  })

  it('answer the first JoinGroup of a member when it sends a second one', async () => {
    const world = await groupWorld()
    const [a, b] = await world.stable({}, {})
    const first = world.join({ memberId: a.memberId })
    const second = world.join({ memberId: a.memberId })
    await world.clock.settle()
    expect(first.value).toMatchObject({ errorCode: ErrorCode.REBALANCE_IN_PROGRESS })
    expect(second.settled).toBe(false)
    world.join({ memberId: b.memberId })
    await world.clock.settle()
    expect(second.value).toMatchObject({ generation: 3 })
  })
})

describe('JoinGroup: rejoining', () => {
  it('with unchanged protocols during CompletingRebalance repeats the response', async () => {
    const world = await groupWorld()
    const [a, b] = await world.joined({}, {})
    const leader = await world.respond(world.join({ memberId: a.memberId }))
    expect(leader).toEqual(a)
    expect(leader.members).toHaveLength(2)
    expect(await world.respond(world.join({ memberId: b.memberId }))).toEqual(b)
    expect(await world.state()).toBe('CompletingRebalance')
  })

  it('with changed protocols during CompletingRebalance starts a new rebalance', async () => {
    const world = await groupWorld()
    const [a, b] = await world.joined({}, {})
    const changed = [{ name: 'range', metadata: Buffer.from('changed') }]
    const bBack = world.join({ memberId: b.memberId, protocols: changed })
    await world.clock.settle()
    expect(bBack.settled).toBe(false)
    const aBack = await world.respond(world.join({ memberId: a.memberId }))
    expect(aBack.generation).toBe(3)
    expect(aBack.members.map(({ metadata }) => metadata.toString())).toContain('changed')
  })

  it('by the leader of a stable group starts a new rebalance', async () => {
    const world = await groupWorld()
    const [a] = await world.stable({}, {})
    const aBack = world.join({ memberId: a.memberId })
    await world.clock.settle()
    expect(aBack.settled).toBe(false)
    expect(await world.state()).toBe('PreparingRebalance')
  })

  it('by an unchanged follower of a stable group returns the current generation at once', async () => {
    const world = await groupWorld()
    const [a, b] = await world.stable({}, {})
    const response = await world.respond(world.join({ memberId: b.memberId }))
    expect(response).toMatchObject({ generation: 2, leaderId: a.memberId, members: [] })
    expect(await world.state()).toBe('Stable')
  })

  it('by a changed follower of a stable group starts a new rebalance', async () => {
    const world = await groupWorld()
    const [, b] = await world.stable({}, {})
    world.join({
      memberId: b.memberId,
      protocols: [{ name: 'range', metadata: Buffer.from('changed') }],
    })
    await world.clock.settle()
    expect(await world.state()).toBe('PreparingRebalance')
  })
})

describe('JoinGroup: the response', () => {
  it('contains all members with their metadata for the selected protocol, but only for the leader', async () => {
    const world = await groupWorld()
    const [a, b] = await world.joined({ clientId: 'a' }, { clientId: 'b' })
    expect(a.leaderId).toBe(a.memberId)
    expect(a.members).toEqual([
      { memberId: a.memberId, groupInstanceId: null, metadata: Buffer.from('metadata of range') },
      { memberId: b.memberId, groupInstanceId: null, metadata: Buffer.from('metadata of range') },
    ])
    expect(b).toMatchObject({ leaderId: a.memberId, members: [], protocolType: 'consumer' })
  })

  it('names the same leader as long as it is a member', async () => {
    const world = await groupWorld()
    const [a, b] = await world.stable({}, {})
    const bBack = world.join({ memberId: b.memberId, protocols: protocols('range', 'other') })
    const aBack = world.join({ memberId: a.memberId })
    await world.clock.settle()
    expect([aBack, bBack].map(({ value }) => value?.leaderId)).toEqual([a.memberId, a.memberId])
  })

  it('names another leader when the previous one has left', async () => {
    const world = await groupWorld()
    const [a, b] = await world.stable({}, {})
    await world.leave(a.memberId)
    const bBack = await world.respond(world.join({ memberId: b.memberId }))
    expect(bBack.leaderId).toBe(b.memberId)
    expect(bBack.members).toHaveLength(1)
  })

  it('names another leader when the previous one does not rejoin', async () => {
    const world = await groupWorld()
    const long = { sessionTimeoutMs: 1_000_000 }
    const [, b] = await world.stable(long, long)
    const bBack = world.join({ ...long, memberId: b.memberId, protocols: protocols('range', 'x') })
    await world.clock.advance(REBALANCE_MS)
    expect(bBack.value).toMatchObject({ leaderId: b.memberId, generation: 3 })
  })

  it('names the protocol that most members prefer, among those that all support', async () => {
    const world = await groupWorld()
    const [leader] = await world.joined(
      { protocols: protocols('range', 'sticky', 'roundrobin') },
      { protocols: protocols('only-mine', 'roundrobin', 'sticky') },
      { protocols: protocols('roundrobin', 'sticky', 'range') },
    )
    expect(leader.protocolName).toBe('roundrobin')
    expect(leader.members[0]!.metadata.toString()).toBe('metadata of roundrobin')
  })

  it('names the choice of the oldest member in a tie', async () => {
    const world = await groupWorld()
    const [leader] = await world.joined(
      { protocols: protocols('range', 'roundrobin') },
      { protocols: protocols('roundrobin', 'range') },
    )
    expect(leader.protocolName).toBe('range')
  })

  it('counts a protocol that a member repeats only once', async () => {
    const world = await groupWorld()
    await world.joined({ protocols: protocols('range', 'range') })
    const response = await world.respond(world.join({ protocols: protocols('sticky') }))
    expect(response.errorCode).toBe(ErrorCode.INCONSISTENT_GROUP_PROTOCOL)
  })

  it('contains a copy of the metadata, independent of the request buffer', async () => {
    const world = await groupWorld()
    const metadata = Buffer.from('as sent')
    const [first] = await world.joined({ protocols: [{ name: 'range', metadata }] })
    metadata.fill(0)
    const again = await world.respond(
      world.join({ memberId: first.memberId, protocols: protocols('range') }),
    )
    expect(first.members[0]!.metadata.toString()).toBe('as sent')
    expect(again.generation).toBe(2)
  })
})

describe('JoinGroup: other groups', () => {
  it('are not affected', async () => {
    const world = await groupWorld({}, 4)
    await world.stable({})
    const other = await world.respond(world.join({ groupId: `${GROUP}-other` }))
    expect(other.generation).toBe(1)
    expect(await world.state()).toBe('Stable')
  })
})
