import { describe, expect, it } from 'vitest'
import { ErrorCode } from '#protocol'
import { codeOf } from '../../code-of.ts'
import { GROUP, groupWorld, protocols, REBALANCE_MS, SESSION_MS } from './group-world.ts'

const A = { groupInstanceId: 'instance-a' }
const B = { groupInstanceId: 'instance-b' }

describe('static members (KIP-345)', () => {
  it('cannot use a member id that was issued to a dynamic member', async () => {
    const world = await groupWorld()
    const { memberId } = await world.respond(world.join({ requireKnownMemberId: true }))
    const response = await world.respond(world.join({ ...A, memberId }))
    expect(response.errorCode).toBe(ErrorCode.UNKNOWN_MEMBER_ID)
  })

  it('take part in a rebalance if their new metadata is too large to be stored', async () => {
    const world = await groupWorld()
    await world.stable(A, B)
    const large = [{ name: 'range', metadata: Buffer.alloc(600_000) }]
    const first = await world.respond(world.join({ ...A, protocols: large }))
    expect(first.errorCode).toBe(ErrorCode.NONE)
    const second = world.join({ ...B, protocols: large })
    await world.clock.settle()
    expect(second.settled).toBe(false)
    expect(await world.state()).toBe('PreparingRebalance')
  })

  it('join without a second request for their member id, which starts with the instance id', async () => {
    const world = await groupWorld()
    const response = await world.respond(world.join({ ...A, requireKnownMemberId: true }))
    expect(response.errorCode).toBe(ErrorCode.NONE)
    expect(response.memberId).toMatch(/^instance-a-[0-9a-f-]{36}$/)
    expect(response.members[0]!.groupInstanceId).toBe('instance-a')
  })

  it('return to a stable group with a new member id, without a rebalance', async () => {
    const world = await groupWorld()
    const [a, b] = await world.stable(A, B)
    const back = await world.respond(world.join(B))
    expect(back).toMatchObject({ generation: a.generation, leaderId: a.memberId, members: [] })
    expect(back.memberId).not.toBe(b.memberId)
    expect(await world.state()).toBe('Stable')
    const sync = await world.respond(world.sync(back, {}, B))
    expect(sync.assignment.toString()).toBe('assignment 1')
    expect(await world.heartbeat(back, 'instance-b')).toBe(ErrorCode.NONE)
  })

  it('return to a group that is full', async () => {
    const world = await groupWorld({ 'group.max.size': '2' })
    await world.stable(A, B)
    expect((await world.respond(world.join(B))).errorCode).toBe(ErrorCode.NONE)
    const other = await world.respond(world.join({ groupInstanceId: 'instance-c' }))
    expect(other.errorCode).toBe(ErrorCode.GROUP_MAX_SIZE_REACHED)
  })

  it('from v9 on, a returning leader receives all members, and skips the assignment', async () => {
    const world = await groupWorld()
    const [a] = await world.stable(A, B)
    const back = await world.respond(world.join({ ...A, canSkipAssignment: true }))
    expect(back).toMatchObject({ skipAssignment: true, leaderId: back.memberId })
    expect(back.memberId).not.toBe(a.memberId)
    expect(back.members.map(({ groupInstanceId }) => groupInstanceId).sort()).toEqual([
      'instance-a',
      'instance-b',
    ])
    expect(await world.state()).toBe('Stable')
  })

  it('from v9 on, a returning follower is not told to skip the assignment', async () => {
    const world = await groupWorld()
    const [a] = await world.stable(A, B)
    const back = await world.respond(world.join({ ...B, canSkipAssignment: true }))
    expect(back).toMatchObject({ skipAssignment: false, leaderId: a.memberId, members: [] })
  })

  it('before v9, a returning leader receives the previous leader id and no members', async () => {
    const world = await groupWorld()
    const [a] = await world.stable(A, B)
    const back = await world.respond(world.join(A))
    expect(back).toMatchObject({ skipAssignment: false, leaderId: a.memberId, members: [] })
    expect(back.memberId).not.toBe(a.memberId)
    const sync = await world.respond(world.sync(back, {}, A))
    expect(sync.assignment.toString()).toBe('assignment 0')
  })

  it('start a rebalance if their return changes the selected protocol', async () => {
    const world = await groupWorld()
    await world.stable(
      { ...A, protocols: protocols('range', 'sticky') },
      { ...B, protocols: protocols('range', 'sticky') },
    )
    const back = world.join({ ...B, protocols: protocols('sticky') })
    await world.clock.settle()
    expect(back.settled).toBe(false)
    expect(await world.state()).toBe('PreparingRebalance')
  })

  it('take part in a rebalance that is in progress when they return', async () => {
    const world = await groupWorld()
    const [a] = await world.stable(A, B)
    const aBack = world.join({ ...A, memberId: a.memberId })
    await world.clock.settle()
    expect(aBack.settled).toBe(false)
    const bBack = world.join(B)
    await world.clock.settle()
    expect([aBack, bBack].map(({ value }) => value?.generation)).toEqual([3, 3])
  })

  it('wait longer than their session if they return before their first JoinGroup is answered', async () => {
    const world = await groupWorld()
    const [a] = await world.stable({ sessionTimeoutMs: REBALANCE_MS })
    world.join(B)
    const back = world.join(B)
    await world.clock.advance(SESSION_MS + 1)
    await world.respond(world.join({ memberId: a.memberId }))
    expect(back.value).toMatchObject({ errorCode: ErrorCode.NONE, generation: 2 })
  })

  it('start a new rebalance if they return before the assignment is stored', async () => {
    const world = await groupWorld()
    const [a] = await world.joined(A, B)
    const bBack = world.join(B)
    await world.clock.settle()
    expect(bBack.settled).toBe(false)
    const aBack = await world.respond(world.join({ ...A, memberId: a.memberId }))
    expect(aBack.generation).toBe(3)
    expect(aBack.members).toHaveLength(2)
  })

  it('fence all requests with the old member id: FENCED_INSTANCE_ID', async () => {
    const world = await groupWorld()
    const [, b] = await world.stable(A, B)
    await world.respond(world.join(B))
    const fenced = ErrorCode.FENCED_INSTANCE_ID
    expect(await world.heartbeat(b, 'instance-b')).toBe(fenced)
    expect((await world.respond(world.sync(b, {}, B))).errorCode).toBe(fenced)
    expect((await world.respond(world.join({ ...B, memberId: b.memberId }))).errorCode).toBe(fenced)
    const leaving = { memberId: b.memberId, ...B }
    expect(await world.groups.leave(GROUP, [leaving])).toEqual([fenced])
    const commit = { ...B, memberId: b.memberId, generation: b.generation }
    expect(await codeOf(world.commit({ 't-0': 1 }, commit))).toBe(fenced)
  })

  it('fence the parked JoinGroup and SyncGroup of the member that they replace', async () => {
    const world = await groupWorld()
    const [a, b] = await world.joined(A, B)
    const sync = world.sync(b, {}, B)
    await world.clock.settle()
    world.join(B)
    await world.clock.settle()
    expect(sync.value?.errorCode).toBe(ErrorCode.FENCED_INSTANCE_ID)
    const parked = world.join({ ...A, memberId: a.memberId, protocols: protocols('range', 'x') })
    await world.clock.settle()
    expect(parked.value?.generation).toBe(3)
    const waiting = world.join(B)
    await world.clock.settle()
    const again = world.join(B)
    await world.clock.settle()
    expect(waiting.value?.errorCode).toBe(ErrorCode.FENCED_INSTANCE_ID)
    expect(again.settled).toBe(false)
  })

  it('are refused with a member id if their instance id is unknown: UNKNOWN_MEMBER_ID', async () => {
    const world = await groupWorld()
    const [a] = await world.stable(A)
    const response = await world.respond(
      world.join({ groupInstanceId: 'instance-x', memberId: a.memberId }),
    )
    expect(response.errorCode).toBe(ErrorCode.UNKNOWN_MEMBER_ID)
    expect(await world.heartbeat(a, 'instance-x')).toBe(ErrorCode.UNKNOWN_MEMBER_ID)
  })

  it('are refused if their instance id is longer than clients allow: INVALID_REQUEST', async () => {
    const world = await groupWorld()
    const longest = await world.respond(world.join({ groupInstanceId: 'i'.repeat(249) }))
    expect(longest.errorCode).toBe(ErrorCode.NONE)
    const longer = await world.respond(world.join({ groupInstanceId: 'i'.repeat(250) }))
    expect(longer.errorCode).toBe(ErrorCode.INVALID_REQUEST)
  })

  it('can time out after they have returned', async () => {
    const world = await groupWorld()
    const [a] = await world.stable(A, B)
    await world.respond(world.join(B))
    await world.passWithHeartbeats(SESSION_MS, a)
    expect(await world.state()).toBe('PreparingRebalance')
  })

  it('have to send a pending SyncGroup even after they have returned', async () => {
    const world = await groupWorld()
    const [a] = await world.joined(A, B)
    await world.respond(world.sync(a, {}, A))
    const back = await world.respond(world.join(B))
    expect(await world.state()).toBe('Stable')
    await world.passWithHeartbeats(REBALANCE_MS, a, back)
    expect(await world.heartbeat(back)).toBe(ErrorCode.UNKNOWN_MEMBER_ID)
  })

  it('are removed when their session expires', async () => {
    const world = await groupWorld()
    const [a] = await world.stable(A, B)
    await world.passWithHeartbeats(SESSION_MS, a)
    expect(await world.heartbeat(a)).toBe(ErrorCode.REBALANCE_IN_PROGRESS)
    const aBack = await world.respond(world.join({ ...A, memberId: a.memberId }))
    expect(aBack.members).toHaveLength(1)
  })

  it('are kept when they do not rejoin in time, unlike dynamic members', async () => {
    const world = await groupWorld()
    const long = { sessionTimeoutMs: 1_000_000 }
    const [a] = await world.stable({ ...A, ...long }, { ...B, ...long }, long)
    const aBack = world.join({ ...A, ...long, memberId: a!.memberId })
    await world.clock.advance(REBALANCE_MS)
    expect(aBack.value?.members.map(({ groupInstanceId }) => groupInstanceId)).toEqual([
      'instance-a',
      'instance-b',
    ])
  })

  it('are waited for again if none of them has rejoined', async () => {
    const world = await groupWorld()
    const long = { sessionTimeoutMs: 1_000_000 }
    const [, , dynamic] = await world.stable({ ...A, ...long }, { ...B, ...long }, long)
    await world.leave(dynamic!.memberId)
    await world.clock.advance(REBALANCE_MS)
    expect(await world.state()).toBe('PreparingRebalance')
    const back = world.join({ ...A, ...long })
    await world.clock.advance(REBALANCE_MS)
    expect(back.value).toMatchObject({ generation: 3, leaderId: back.value!.memberId })
  })

  it('can be removed by an administrator by instance id only', async () => {
    const world = await groupWorld()
    const [a] = await world.stable(A, B)
    const codes = await world.groups.leave(GROUP, [
      { memberId: '', ...B },
      { memberId: '', groupInstanceId: 'instance-x' },
    ])
    expect(codes).toEqual([ErrorCode.NONE, ErrorCode.UNKNOWN_MEMBER_ID])
    const aBack = await world.respond(world.join({ ...A, memberId: a.memberId }))
    expect(aBack.members.map(({ groupInstanceId }) => groupInstanceId)).toEqual(['instance-a'])
  })

  it('keep their new member id after a restart', async () => {
    const world = await groupWorld()
    await world.stable(A, B)
    const back = await world.respond(world.join(B))
    await world.restart()
    expect(await world.heartbeat(back, 'instance-b')).toBe(ErrorCode.NONE)
    const sync = await world.respond(world.sync(back, {}, B))
    expect(sync.assignment.toString()).toBe('assignment 1')
  })

  it('are answered when their return is stored; if that fails, nothing has changed', async () => {
    const world = await groupWorld()
    const [, b] = await world.stable(A, B)
    world.store.holding = true
    const back = world.join(B)
    await world.clock.settle()
    expect(back.settled).toBe(false)
    world.store.commit()
    await world.clock.settle()
    expect(back.value?.errorCode).toBe(ErrorCode.NONE)
    world.store.holding = false
    world.store.failures.push(ErrorCode.KAFKA_STORAGE_ERROR)
    const failed = world.join(B)
    await world.clock.settle()
    expect(failed.code).toBe(ErrorCode.NOT_COORDINATOR)
    expect(await world.heartbeat(back.value!, 'instance-b')).toBe(ErrorCode.NONE)
    expect(await world.heartbeat(b, 'instance-b')).toBe(ErrorCode.FENCED_INSTANCE_ID)
  })
})
