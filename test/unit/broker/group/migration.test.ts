import { describe, expect, it } from 'vitest'
import { ErrorCode } from '#protocol'
import { countOf, intersection } from '../../../../src/broker/group/assignment.ts'
import { codeOf } from '../../code-of.ts'
import { ClassicClient } from './classic-client.ts'
import { ConsumerClient, named } from './consumer-client.ts'
import {
  GROUP,
  type GroupWorld,
  groupWorld,
  REBALANCE_MS,
  SESSION_MS,
  subscription,
} from './group-world.ts'

const PARTITIONS = 6
type Client = ClassicClient | ConsumerClient

async function worldWith(policy = 'bidirectional'): Promise<GroupWorld> {
  const world = await groupWorld({ 'group.consumer.migration.policy': policy })
  world.createTopic('orders', PARTITIONS)
  return world
}

/** Sends one request per client, and checks that no partition has two owners at any time. */
async function round(clients: readonly Client[]): Promise<void> {
  for (const client of clients) {
    if (client instanceof ClassicClient) await client.step()
    else await client.heartbeat()
    for (const [index, one] of clients.entries()) {
      for (const other of clients.slice(index + 1)) {
        expect(intersection(one.owned, other.owned).size).toBe(0)
      }
    }
  }
}

function ownedBy(clients: readonly Client[]): number {
  return clients.reduce((sum, { owned }) => sum + countOf(owned), 0)
}

/** Continues until all partitions are read, evenly distributed, and nothing changes any more. */
async function settle(...clients: readonly Client[]): Promise<void> {
  for (let rounds = 0, calm = 0; rounds < 60; rounds++) {
    await round(clients)
    const counts = clients.map(({ owned }) => countOf(owned))
    const isEven = Math.max(...counts) - Math.min(...counts) <= 1
    calm = ownedBy(clients) === PARTITIONS && isEven ? calm + 1 : 0
    if (calm === 3) return
  }
  throw new Error('the group does not come to rest')
}

async function typeOf(world: GroupWorld): Promise<string | undefined> {
  return (await world.groups.list())[0]?.type
}

describe('a group that changes its protocol while it has members', () => {
  it.each([{ isEager: true }, { isEager: false }])(
    'is upgraded and downgraded member by member: %o',
    async (kind) => {
      const world = await worldWith()
      const old = [1, 2, 3].map(() => new ClassicClient(world, ['orders'], kind))
      await settle(...old)
      expect(await typeOf(world)).toBe('classic')
      await world.commit({ 'orders-0': 7 }, old[0]!)
      const clients: Client[] = [...old]
      for (const [index, client] of old.entries()) {
        await client.leave()
        clients[index] = new ConsumerClient(world, `new-${index}`, ['orders'])
        await settle(...clients)
        expect(await typeOf(world)).toBe('consumer')
      }
      expect(await world.offsets()).toEqual({ 'orders-0': 7 })
      for (let index = 0; index < old.length; index++) {
        const client = clients[index]!
        await client.leave()
        clients[index] = new ClassicClient(world, ['orders'], kind)
        await settle(...clients)
      }
      expect(await typeOf(world)).toBe('classic')
      expect(await world.offsets()).toEqual({ 'orders-0': 7 })
      await world.failOver()
      await settle(...clients)
    },
  )

  it('shows the protocol of each member, even after a change of coordinator', async () => {
    const world = await worldWith()
    const old = new ClassicClient(world, ['orders'])
    await settle(old)
    const young = new ConsumerClient(world, 'young', ['orders'])
    await settle(old, young)
    const before = await world.groups.describeConsumer(GROUP)
    expect(before).toMatchObject({ state: 'Stable' })
    expect(before?.members.map(({ memberId, isClassic }) => [memberId, isClassic])).toEqual([
      [old.memberId, true],
      ['young', false],
    ])
    await world.failOver()
    expect(await world.groups.describeConsumer(GROUP)).toEqual(before)
    await settle(old, young)
    expect(old.code).toBe(ErrorCode.NONE)
  })

  it('returns a member id to a classic member before it parses the subscription', async () => {
    const world = await worldWith()
    await settle(new ConsumerClient(world, 'young', ['orders']))
    const unreadable = [{ name: 'range', metadata: Buffer.alloc(0) }]
    const join = (memberId: string) =>
      world.respond(world.join({ memberId, protocols: unreadable, requireKnownMemberId: true }))
    const { errorCode, memberId } = await join('')
    expect(errorCode).toBe(ErrorCode.MEMBER_ID_REQUIRED)
    expect((await join(memberId)).errorCode).toBe(ErrorCode.INCONSISTENT_GROUP_PROTOCOL)
  })

  it('moves only the necessary partitions when a new consumer joins a cooperative classic one', async () => {
    const world = await worldWith()
    const old = new ClassicClient(world, ['orders'])
    await settle(old)
    const young = new ConsumerClient(world, 'young', ['orders'])
    await young.heartbeat()
    expect(young.partitions).toBe('')
    await old.step()
    expect(old.code).toBe(ErrorCode.REBALANCE_IN_PROGRESS)
    const had = old.owned
    await old.step()
    expect(countOf(intersection(had, old.owned))).toBe(PARTITIONS / 2)
    await young.heartbeat()
    // The partitions are revoked, but this is not confirmed yet.
    expect(young.partitions).toBe('')
    await old.step()
    await young.heartbeat()
    expect(countOf(young.owned)).toBe(PARTITIONS / 2)
  })

  it('leaves a cooperative consumer its partitions while other members join and leave quickly', async () => {
    const world = await worldWith()
    const old = new ClassicClient(world, ['orders'])
    await settle(old)
    const [young, next] = ['young', 'next'].map((id) => new ConsumerClient(world, id, ['orders']))
    await young!.heartbeat()
    await young!.leave()
    expect(await typeOf(world)).toBe('classic')
    await next!.heartbeat()
    expect(next!.partitions).toBe('')
    await settle(old, next!)
  })

  it('leaves a cooperative consumer the partitions that it is revoking during the upgrade', async () => {
    const world = await worldWith()
    const old = new ClassicClient(world, ['orders'])
    await settle(old)
    const late = new ClassicClient(world, ['orders'])
    for (const client of [late, late, old, old]) await client.step()
    // The leader has taken half of its own partitions away, and has not confirmed that they are
    // revoked.
    expect(ownedBy([old, late])).toBe(PARTITIONS / 2)
    const young = new ConsumerClient(world, 'young', ['orders'])
    await young.heartbeat()
    await world.failOver()
    await young.heartbeat()
    expect(young.partitions).toBe('')
    await settle(old, late, young)
  })

  it('tells members that wait for a rebalance to rejoin', async () => {
    const world = await worldWith()
    const old = new ClassicClient(world, ['orders'])
    await settle(old)
    const late = new ClassicClient(world, ['orders'])
    // Receives its member id, then joins with it.
    await late.step()
    await late.step()
    expect(late.joins).toBe(0)
    const young = new ConsumerClient(world, 'young', ['orders'])
    await young.heartbeat()
    await world.clock.settle()
    expect(late.code).toBe(ErrorCode.REBALANCE_IN_PROGRESS)
    await settle(old, late, young)
  })

  it('removes a classic member that does not rejoin in time', async () => {
    const world = await worldWith()
    const old = new ClassicClient(world, ['orders'])
    await settle(old)
    const young = new ConsumerClient(world, 'young', ['orders'])
    await young.heartbeat()
    for (let passedMs = 0; passedMs < REBALANCE_MS; passedMs += 5_000) {
      expect(await world.heartbeat(old)).toBe(ErrorCode.REBALANCE_IN_PROGRESS)
      await young.heartbeat()
      await world.clock.advance(5_000)
    }
    expect(await world.heartbeat(old)).toBe(ErrorCode.UNKNOWN_MEMBER_ID)
    await settle(young)
  })

  it('applies the session timeouts of classic members', async () => {
    const world = await worldWith()
    const old = new ClassicClient(world, ['orders'])
    await settle(old)
    const young = new ConsumerClient(world, 'young', ['orders'])
    await settle(old, young)
    await world.clock.advance(10_000)
    await settle(young)
    expect(await world.heartbeat(old)).toBe(ErrorCode.UNKNOWN_MEMBER_ID)
  })

  it('accepts commits of classic members in all versions, but only with the current generation', async () => {
    const world = await worldWith()
    const old = new ClassicClient(world, ['orders'])
    await settle(old)
    await settle(old, new ConsumerClient(world, 'young', ['orders']))
    const { memberId, generation } = old
    const request = { memberId, generation, knowsGroupIdNotFound: false }
    expect(await world.commit({ 'orders-0': 5 }, request)).toEqual([ErrorCode.NONE])
    const stale = { ...request, generation: generation - 1 }
    expect(await codeOf(world.commit({ 'orders-0': 6 }, stale))).toBe(ErrorCode.ILLEGAL_GENERATION)
    expect(await codeOf(world.groups.requireReadAllowed(GROUP, memberId, generation - 1))).toBe(
      ErrorCode.ILLEGAL_GENERATION,
    )
  })

  it('makes all members rejoin if the coordinator changes right after the downgrade', async () => {
    const world = await worldWith()
    const old = [1, 2].map(() => new ClassicClient(world, ['orders']))
    await settle(...old)
    const young = new ConsumerClient(world, 'young', ['orders'])
    await settle(...old, young)
    await young.leave()
    await world.failOver()
    expect(await world.state()).toBe('PreparingRebalance')
    await settle(...old)
    expect(await typeOf(world)).toBe('classic')
  })
})

describe('static members that return with the other protocol', () => {
  it('get partitions that a leaving member has released during the rebalance', async () => {
    const world = await worldWith()
    const one = new ClassicClient(world, ['orders'], { instanceId: 'one' })
    const two = new ClassicClient(world, ['orders'])
    await settle(one, two)
    await two.leave()
    await settle(new ConsumerClient(world, 'young', ['orders'], { instanceId: 'one' }))
  })

  it('keep their partitions, without a rebalance if the group is stable', async () => {
    const world = await worldWith()
    const one = new ClassicClient(world, ['orders'], { instanceId: 'one' })
    const two = new ClassicClient(world, ['orders'], { instanceId: 'two' })
    await settle(one, two)
    const young = new ConsumerClient(world, 'young', ['orders'], { instanceId: 'one' })
    await settle(young, two)
    const had = young.partitions
    const { joins } = two
    expect(await codeOf(world.groups.leave(GROUP, []))).toBe(ErrorCode.NONE)
    await young.leave(-2)
    const back = new ClassicClient(world, ['orders'], { instanceId: 'one' })
    await settle(back, two)
    expect(named(world, back.owned)).toBe(had)
    expect(two.joins).toBe(joins)
    expect(await typeOf(world)).toBe('classic')
    await world.failOver()
    await settle(back, two)
  })

  it('take the group back to the classic protocol, even if it has no other members', async () => {
    const world = await worldWith()
    const young = new ConsumerClient(world, 'young', ['orders'], { instanceId: 'one' })
    await settle(young)
    await young.leave(-2)
    const back = new ClassicClient(world, ['orders'], { instanceId: 'one' })
    await settle(back)
    expect(await typeOf(world)).toBe('classic')
    await settle(back, new ClassicClient(world, ['orders']))
  })
})

describe('group.consumer.migration.policy', () => {
  it.each([
    { policy: 'disabled', upgrades: false, downgrades: false },
    { policy: 'upgrade', upgrades: true, downgrades: false },
    { policy: 'downgrade', upgrades: false, downgrades: true },
    { policy: 'bidirectional', upgrades: true, downgrades: true },
  ])('%o', async ({ policy, upgrades, downgrades }) => {
    const world = await worldWith(policy)
    const old = new ClassicClient(world, ['orders'])
    await settle(old)
    const young = new ConsumerClient(world, 'young', ['orders'])
    expect(await young.heartbeat()).toBe(upgrades ? ErrorCode.NONE : ErrorCode.GROUP_ID_NOT_FOUND)
    await old.leave()
    await settle(young)
    await old.step()
    if (policy === 'disabled') {
      expect(old.code).toBe(ErrorCode.INCONSISTENT_GROUP_PROTOCOL)
      return
    }
    await settle(old, young)
    await young.leave()
    await settle(old)
    expect(await typeOf(world)).toBe(downgrades ? 'classic' : 'consumer')
  })

  it('does not apply to groups that only have unused member ids', async () => {
    const world = await worldWith('disabled')
    await world.respond(world.join({ requireKnownMemberId: true }))
    const young = new ConsumerClient(world, 'young', ['orders'])
    expect(await young.heartbeat()).toBe(ErrorCode.NONE)
    await world.clock.advance(SESSION_MS)
    expect(await typeOf(world)).toBe('consumer')
  })

  it('does not allow an upgrade if the broker cannot assign partitions', async () => {
    const world = await worldWith()
    const young = new ConsumerClient(world, 'young', ['orders'])
    const [connector] = await world.stable({ protocolType: 'connect' })
    expect(await young.heartbeat()).toBe(ErrorCode.GROUP_ID_NOT_FOUND)
    await world.leave(connector.memberId)
    const [member] = await world.joined({ protocols: subscription('orders') })
    const custom = Buffer.from([0, 1, 0, 0, 0, 0, 0, 0, 0, 1, 42]).toString('latin1')
    await world.respond(world.sync(member, { [member.memberId]: custom }))
    expect(await young.heartbeat()).toBe(ErrorCode.GROUP_ID_NOT_FOUND)
    expect(await world.state()).toBe('Stable')
  })
})
