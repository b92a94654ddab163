import { describe, expect, it } from 'vitest'
import { ErrorCode } from '#protocol'
import { GROUP, GroupWorld, groupWorld, protocols, SESSION_MS } from './group-world.ts'

describe('after a restart or failover', () => {
  it.each(['restart', 'failOver'] as const)(
    '%s: a stable group continues with its generation',
    async (how) => {
      const world = await groupWorld()
      world.createTopic('t')
      const [a, b] = await world.stable({ clientId: 'a' }, { clientId: 'b' })
      const { memberId, generation } = a
      await world.commit({ 't-0': 5 }, { memberId, generation })
      const before = await world.groups.describe(GROUP)
      await world[how]()
      expect(await world.groups.describe(GROUP)).toEqual(before)
      expect(await world.offsets()).toEqual({ 't-0': 5 })
      expect(await world.heartbeat(a)).toBe(ErrorCode.NONE)
      const sync = await world.respond(world.sync(b))
      expect(sync.assignment.toString()).toBe('assignment 1')
      expect(await world.commit({ 't-0': 6 }, { memberId, generation })).toEqual([ErrorCode.NONE])
      const aBack = world.join({ memberId: a.memberId })
      const bBack = world.join({ memberId: b.memberId })
      await world.clock.settle()
      expect([aBack, bBack].map(({ value }) => value?.generation)).toEqual([3, 3])
    },
  )

  it('an incomplete generation is lost, and the last stored one is restored', async () => {
    const world = await groupWorld()
    const [a] = await world.stable({})
    const again = await world.respond(world.join({ memberId: a.memberId }))
    expect(again.generation).toBe(2)
    await world.restart()
    expect(await world.heartbeat(again)).toBe(ErrorCode.ILLEGAL_GENERATION)
    expect(await world.heartbeat(a)).toBe(ErrorCode.NONE)
    const response = await world.respond(world.sync(again, {}))
    expect(response.errorCode).toBe(ErrorCode.ILLEGAL_GENERATION)
  })

  it('a group that was never stable does not exist', async () => {
    const world = await groupWorld()
    const [a] = await world.joined({})
    await world.restart()
    expect(await world.heartbeat(a)).toBe(ErrorCode.UNKNOWN_MEMBER_ID)
    expect(await world.state()).toBe('Dead')
  })

  it('the leader of the group is the same', async () => {
    const world = await groupWorld()
    const long = { sessionTimeoutMs: 1_000_000 }
    const instance = { groupInstanceId: 'away' }
    const [, b] = await world.stable({ ...instance, ...long }, long)
    const back = world.join({ ...long, memberId: b!.memberId, protocols: protocols('range', 'x') })
    await world.clock.advance(60_000)
    const leader = back.value!
    expect(leader.leaderId).toBe(b!.memberId)
    await world.respond(world.sync(leader, {}))
    await world.restart()
    const returned = await world.respond(world.join({ ...instance, ...long }))
    expect(returned.leaderId).toBe(b!.memberId)
  })

  it('members that do not return time out', async () => {
    const world = await groupWorld()
    await world.stable({}, {})
    await world.restart()
    await world.clock.advance(SESSION_MS - 1)
    expect(await world.state()).toBe('Stable')
    await world.clock.advance(1)
    await world.clock.advance(SESSION_MS + 60_000)
    expect(await world.state()).toBe('Empty')
  })

  it('parked requests are answered with NOT_COORDINATOR', async () => {
    const world = await groupWorld()
    const [, b] = await world.joined({}, {})
    const sync = world.sync(b)
    const pending = await world.respond(
      world.join({ requireKnownMemberId: true, groupId: 'other' }),
    )
    await world.failOver()
    expect(sync.code).toBe(ErrorCode.NOT_COORDINATOR)
    const lost = await world.respond(world.join({ groupId: 'other', memberId: pending.memberId }))
    expect(lost.errorCode).toBe(ErrorCode.UNKNOWN_MEMBER_ID)
  })

  it('a compacted log contains the same groups', async () => {
    const world = await groupWorld()
    const [{ memberId, generation }] = await world.stable({}, {})
    for (let offset = 0; offset < 10; offset++) {
      await world.commit({ 't-0': offset, 't-1': offset }, { memberId, generation })
    }
    const before = await world.groups.describe(GROUP)
    world.store.compact(0)
    expect(world.store.records(0)).toHaveLength(3)
    await world.restart()
    expect(await world.offsets()).toEqual({ 't-0': 9, 't-1': 9 })
    expect(await world.groups.describe(GROUP)).toEqual(before)
  })

  it('the latest record of a group determines its members', async () => {
    const world = await groupWorld()
    const [a] = await world.stable({ sessionTimeoutMs: 20_000 })
    const changed = [{ name: 'range', metadata: Buffer.from('new metadata') }]
    const again = world.join({ memberId: a.memberId, sessionTimeoutMs: 30_000, protocols: changed })
    const response = await world.respond(again)
    await world.respond(world.sync(response, { [response.memberId]: 'new assignment' }))
    await world.restart()
    const described = await world.groups.describe(GROUP)
    expect(described?.members[0]).toMatchObject({
      metadata: Buffer.from('new metadata'),
      assignment: Buffer.from('new assignment'),
    })
    await world.clock.advance(29_999)
    expect(await world.heartbeat(response)).toBe(ErrorCode.NONE)
  })

  it('twenty thousand groups are loaded, with one timer for all their sessions', async () => {
    const world = new GroupWorld()
    await world.groups.coordinatorOf(GROUP)
    for (let index = 0; index < 20_000; index++) {
      world.commit({ 't-0': index }, { groupId: `group-${index}` })
      if (index % 5_000 === 0) await world.clock.settle()
    }
    await world.clock.settle()
    await world.restart()
    expect(await world.groups.list()).toHaveLength(20_000)
    expect(await world.offsets('group-19999')).toEqual({ 't-0': 19_999 })
    expect(world.clock.timerCount).toBe(1)
  })
})
