import { RE2JS } from 're2js'
import { describe, expect, it, vi } from 'vitest'
import { ErrorCode } from '#protocol'
import { countOf } from '../../../../src/broker/group/assignment.ts'
import type { BrokerKey } from '../../../../src/config/broker-config.ts'
import { codeOf } from '../../code-of.ts'
import { ManualClock } from '../../manual-clock.ts'
import { CONSUMER_REBALANCE_MS, ConsumerClient, settle } from './consumer-client.ts'
import { BROKER_ID, GROUP, type GroupWorld, groupWorld } from './group-world.ts'

const SESSION_MS = 45_000

async function worldWith(
  partitionCount = 4,
  keys: Partial<Record<BrokerKey, string>> = {},
): Promise<GroupWorld> {
  const world = await groupWorld(keys)
  world.createTopic('orders', partitionCount)
  return world
}

async function stateOf(world: GroupWorld): Promise<string | undefined> {
  return (await world.groups.describeConsumer(GROUP))?.state
}

describe('a consumer group', () => {
  it('assigns everything to the first member at once', async () => {
    const world = await worldWith()
    const a = new ConsumerClient(world, 'a', ['orders'])
    await a.heartbeat()
    expect(a.epoch, 'as in Kafka').toBe(2)
    expect(a.partitions).toBe('orders-0 orders-1 orders-2 orders-3')
    expect(await stateOf(world)).toBe('Stable')
  })

  it('uses the heartbeat interval of the group, within the limits of the broker', async () => {
    const world = await worldWith(4, {
      'group.consumer.min.heartbeat.interval.ms': '300',
      'group.consumer.heartbeat.interval.ms': '1000',
      'group.consumer.session.timeout.ms': '2000',
      'group.consumer.max.session.timeout.ms': '2000',
      'group.consumer.min.session.timeout.ms': '1000',
    })
    const resource = { type: 'ConfigRecord', resourceType: 32, resourceName: GROUP } as const
    world.commitMetadata([
      { ...resource, key: 'consumer.heartbeat.interval.ms', value: '300' },
      { ...resource, key: 'consumer.session.timeout.ms', value: '50000' },
    ])
    const a = new ConsumerClient(world, 'a', ['orders'])
    await a.heartbeat()
    expect(a.heartbeatIntervalMs).toBe(300)
    await world.clock.advance(2_001)
    expect(await stateOf(world)).toBe('Empty')
  })

  it('shortens the heartbeat interval while it changes', async () => {
    const world = await worldWith(2)
    const a = new ConsumerClient(world, 'a', ['orders'])
    const b = new ConsumerClient(world, 'b', ['orders'])
    await a.heartbeat()
    await b.heartbeat()
    expect([a.heartbeatIntervalMs, b.heartbeatIntervalMs]).toEqual([500, 500])
    await settle(a, b)
    expect([a.heartbeatIntervalMs, b.heartbeatIntervalMs]).toEqual([500, 500])
    await world.clock.advance(5_000)
    await settle(a, b)
    expect([a.heartbeatIntervalMs, b.heartbeatIntervalMs]).toEqual([5_000, 5_000])
  })

  it('moves only the necessary partitions when one of many members leaves', async () => {
    const world = await worldWith(200)
    const members = Array.from(
      { length: 200 },
      (_, index) => new ConsumerClient(world, `member-${index}`, ['orders']),
    )
    for (let round = 0; round < 3; round++) for (const member of members) await member.heartbeat()
    const before = members.map(({ partitions }) => partitions)
    expect(new Set(before).size).toBe(200)
    await members[0]!.leave()
    for (const member of members.slice(1)) await member.heartbeat()
    const changed = members.filter(({ partitions }, index) => partitions !== before[index])
    expect(changed).toHaveLength(2)
  })

  it('assigns a partition to its new owner only after the old one has revoked it', async () => {
    const world = await worldWith(2)
    const a = new ConsumerClient(world, 'a', ['orders'])
    const b = new ConsumerClient(world, 'b', ['orders'])
    await a.heartbeat()
    await b.heartbeat()
    expect(b.partitions).toBe('')
    expect(b.epoch).toBe(3)
    await b.heartbeat()
    expect(b.partitions).toBe('')
    const both = a.owned
    await a.heartbeat()
    expect(a.partitions).toBe('orders-0')
    expect(a.epoch).toBe(2)
    // The member was asked to revoke it, but still reports it as owned.
    await a.request({ owned: both })
    await b.heartbeat()
    expect(b.partitions).toBe('')
    await a.heartbeat()
    expect(a.epoch).toBe(3)
    await b.heartbeat()
    expect(b.partitions).toBe('orders-1')
    expect(await stateOf(world)).toBe('Stable')
  })

  it('omits the assignment from the response once the member has reported it', async () => {
    const world = await worldWith()
    const a = new ConsumerClient(world, 'a', ['orders'])
    await settle(a)
    const before = world.store.records(0).length
    const response = await a.request({
      rebalanceTimeoutMs: -1,
      subscribedTopicNames: null,
      owned: undefined,
    })
    expect(response.assignment).toBeUndefined()
    expect(world.store.records(0)).toHaveLength(before)
  })

  it('repeats a lost response, and fences all other epochs', async () => {
    const world = await worldWith(2)
    const a = new ConsumerClient(world, 'a', ['orders'])
    const b = new ConsumerClient(world, 'b', ['orders'])
    await settle(a)
    await settle(a, b)
    await b.leave()
    await a.request()
    expect(a.epoch).toBe(3)
    const repeated = await a.request()
    expect(repeated.memberEpoch).toBe(4)
    expect(await codeOf(a.request({ memberEpoch: 2 }))).toBe(ErrorCode.FENCED_MEMBER_EPOCH)
    expect(await codeOf(a.request({ memberEpoch: 5 }))).toBe(ErrorCode.FENCED_MEMBER_EPOCH)
    const tooMuch = new Map([['AAAAAAAAAAAAAAAAAAAAAQ', [7]]])
    expect(await codeOf(a.request({ memberEpoch: 3, owned: tooMuch }))).toBe(
      ErrorCode.FENCED_MEMBER_EPOCH,
    )
  })

  it('lets a member that has lost its state rejoin under its id', async () => {
    const world = await worldWith(2)
    const a = new ConsumerClient(world, 'a', ['orders'])
    await a.heartbeat()
    a.forget()
    expect(await a.heartbeat()).toBe(ErrorCode.NONE)
    expect(a.partitions).toBe('orders-0 orders-1')
  })

  it('lets a member that rejoins with another subscription get its partitions at once', async () => {
    const world = await worldWith(2)
    world.createTopic('payments', 1)
    const a = new ConsumerClient(world, 'a', ['orders'])
    await a.heartbeat()
    a.forget()
    a.topics = ['payments']
    await a.heartbeat()
    expect(a.partitions).toBe('payments-0')
  })

  it('returns UNKNOWN_MEMBER_ID for unknown members and groups', async () => {
    const world = await worldWith()
    const a = new ConsumerClient(world, 'a', ['orders'])
    expect(await codeOf(a.request({ memberEpoch: 3 }))).toBe(ErrorCode.UNKNOWN_MEMBER_ID)
    expect(await codeOf(a.request({ memberEpoch: -1 }))).toBe(ErrorCode.UNKNOWN_MEMBER_ID)
    await a.heartbeat()
    const b = new ConsumerClient(world, 'b', ['orders'])
    expect(await codeOf(b.request({ memberEpoch: 3 }))).toBe(ErrorCode.UNKNOWN_MEMBER_ID)
    expect(await codeOf(b.request({ memberEpoch: -1 }))).toBe(ErrorCode.UNKNOWN_MEMBER_ID)
  })

  it('releases the partitions of a member that leaves or times out', async () => {
    const world = await worldWith(2)
    const a = new ConsumerClient(world, 'a', ['orders'])
    const b = new ConsumerClient(world, 'b', ['orders'])
    await settle(a, b)
    await world.clock.advance(SESSION_MS - 1)
    await b.heartbeat()
    await world.clock.advance(1)
    expect(await a.heartbeat()).toBe(ErrorCode.UNKNOWN_MEMBER_ID)
    await settle(b)
    expect(b.partitions).toBe('orders-0 orders-1')
    await b.leave()
    expect(await stateOf(world)).toBe('Empty')
  })

  it('describes the assignments of members, including partitions to be revoked', async () => {
    const world = await worldWith(2)
    const a = new ConsumerClient(world, 'a', ['orders'])
    const b = new ConsumerClient(world, 'b', ['orders'])
    await a.heartbeat()
    const both = a.owned
    await b.heartbeat()
    await a.heartbeat()
    expect(a.partitions).toBe('orders-0')
    const described = await world.groups.describeConsumer(GROUP)
    expect(described?.members).toMatchObject([
      { memberId: 'a', assigned: both, target: a.owned, subscribedTopicRegex: '' },
      { memberId: 'b', assigned: new Map() },
    ])
  })

  it('removes a member that does not revoke its partitions within its rebalance timeout', async () => {
    const world = await worldWith(2)
    const a = new ConsumerClient(world, 'a', ['orders'])
    const b = new ConsumerClient(world, 'b', ['orders'])
    await a.heartbeat()
    const both = a.owned
    await b.heartbeat()
    await a.heartbeat()
    for (let passedMs = 0; passedMs < CONSUMER_REBALANCE_MS; passedMs += 20_000) {
      await a.request({ owned: both })
      await b.heartbeat()
      expect(b.partitions).toBe('')
      await world.clock.advance(20_000)
    }
    expect(await a.heartbeat()).toBe(ErrorCode.UNKNOWN_MEMBER_ID)
    await settle(b)
    expect(b.partitions).toBe('orders-0 orders-1')
  })

  it('gives a member its full rebalance timeout for each revocation', async () => {
    const world = await worldWith(6)
    const [a, b, c] = ['a', 'b', 'c'].map((id) => new ConsumerClient(world, id, ['orders']))
    await settle(a!)
    const isSlow = async (others: readonly ConsumerClient[]) => {
      const { owned } = a!
      await a!.heartbeat()
      expect(countOf(a!.owned)).toBeLessThan(countOf(owned))
      for (let passedMs = 0; passedMs < CONSUMER_REBALANCE_MS - 20_000; passedMs += 20_000) {
        await world.clock.advance(20_000)
        await a!.request({ owned })
        for (const other of others) await other.heartbeat()
      }
    }
    await b!.heartbeat()
    await isSlow([b!])
    await c!.heartbeat()
    await isSlow([b!, c!])
    expect(await a!.heartbeat()).toBe(ErrorCode.NONE)
    await settle(a!, b!, c!)
    expect([a, b, c].map((client) => countOf(client!.owned))).toEqual([2, 2, 2])
  })

  it('adapts when topics are created, extended or deleted', async () => {
    const world = await worldWith(1)
    const a = new ConsumerClient(world, 'a', ['orders', 'bills'])
    await settle(a)
    expect(a.partitions).toBe('orders-0')
    world.createTopic('bills', 2)
    await settle(a)
    expect(a.partitions).toBe('bills-0 bills-1 orders-0')
    world.deleteTopic('bills')
    await settle(a)
    expect(a.partitions).toBe('orders-0')
  })

  it('has a maximum number of members', async () => {
    const world = await groupWorld({ 'group.consumer.max.size': '1' })
    const a = new ConsumerClient(world, 'a', ['orders'])
    const b = new ConsumerClient(world, 'b', ['orders'])
    expect(await a.heartbeat()).toBe(ErrorCode.NONE)
    expect(await b.heartbeat()).toBe(ErrorCode.GROUP_MAX_SIZE_REACHED)
    expect(await a.heartbeat()).toBe(ErrorCode.NONE)
  })

  it('uses the assignor that most members prefer', async () => {
    const world = await worldWith(3)
    const a = new ConsumerClient(world, 'a', ['orders'])
    const b = new ConsumerClient(world, 'b', ['orders'])
    a.assignor = 'range'
    await settle(a, b)
    expect([a.partitions, b.partitions]).toEqual(['orders-0 orders-1', 'orders-2'])
    expect(await world.groups.describeConsumer(GROUP)).toMatchObject({ assignorName: 'range' })
    b.assignor = 'sticky'
    expect(await b.heartbeat()).toBe(ErrorCode.UNSUPPORTED_ASSIGNOR)
  })

  it('is refused if the configuration does not enable the protocol', async () => {
    const world = await groupWorld({ 'group.coordinator.rebalance.protocols': 'classic' })
    const a = new ConsumerClient(world, 'a', ['orders'])
    expect(await a.heartbeat()).toBe(ErrorCode.UNSUPPORTED_VERSION)
  })

  it.each([
    { groupId: '' },
    { memberId: '' },
    { instanceId: '' },
    { rackId: '' },
    { memberEpoch: -3 },
    { memberEpoch: -2 },
    { rebalanceTimeoutMs: -1 },
    { rebalanceTimeoutMs: -7 },
    { owned: undefined },
    { owned: new Map([['AAAAAAAAAAAAAAAAAAAAAQ', [0]]]) },
    { subscribedTopicNames: null },
  ])('refuses %o', async (parts) => {
    const world = await worldWith()
    const a = new ConsumerClient(world, 'a', ['orders'])
    expect(await codeOf(a.request(parts))).toBe(ErrorCode.INVALID_REQUEST)
  })

  it('refuses a subscription too large to be stored', async () => {
    const world = await worldWith()
    const names = Array.from({ length: 10_000 }, (_, index) => `${'x'.repeat(200)}${index}`)
    const a = new ConsumerClient(world, 'a', names)
    expect(await a.heartbeat()).toBe(ErrorCode.INVALID_REQUEST)
    expect(await world.groups.list()).toEqual([])
  })
})

describe('static members', () => {
  it('keep their partitions while they are away temporarily', async () => {
    const world = await worldWith(2)
    const a = new ConsumerClient(world, 'a', ['orders'], { instanceId: 'one' })
    const b = new ConsumerClient(world, 'b', ['orders'], { instanceId: 'two' })
    await settle(a, b)
    const had = a.partitions
    const epoch = b.epoch
    await a.leave(-2)
    await settle(b)
    expect(b.epoch).toBe(epoch)
    const again = new ConsumerClient(world, 'c', ['orders'], { instanceId: 'one' })
    await again.heartbeat()
    expect(again.partitions).toBe(had)
    await settle(b)
    expect(b.epoch).toBe(epoch)
    expect(await codeOf(a.request({ memberEpoch: epoch }))).toBe(ErrorCode.FENCED_INSTANCE_ID)
    expect(await stateOf(world)).toBe('Stable')
  })

  it('return under their old id, and share partitions that were reassigned meanwhile', async () => {
    const world = await worldWith(2)
    const a = new ConsumerClient(world, 'a', ['orders'], { instanceId: 'one' })
    const b = new ConsumerClient(world, 'b', ['orders'])
    await settle(a)
    await a.leave(-2)
    await b.heartbeat()
    await a.heartbeat()
    expect(a.epoch).toBe(b.epoch)
    await settle(a, b)
    expect([countOf(a.owned), countOf(b.owned)]).toEqual([1, 1])
  })

  it('lose their partitions when their session expires', async () => {
    const world = await worldWith(2)
    const a = new ConsumerClient(world, 'a', ['orders'], { instanceId: 'one' })
    const b = new ConsumerClient(world, 'b', ['orders'], { instanceId: 'two' })
    await settle(a, b)
    await a.leave(-2)
    await world.clock.advance(SESSION_MS - 1)
    await b.heartbeat()
    await world.clock.advance(1)
    await settle(b)
    expect(b.partitions).toBe('orders-0 orders-1')
  })

  it('cannot share an instance id', async () => {
    const world = await worldWith(2)
    const a = new ConsumerClient(world, 'a', ['orders'], { instanceId: 'one' })
    const b = new ConsumerClient(world, 'b', ['orders'], { instanceId: 'one' })
    await settle(a)
    expect(await b.heartbeat()).toBe(ErrorCode.UNRELEASED_INSTANCE_ID)
    // A lost response: the same member repeats its request.
    a.epoch = 0
    expect(await a.heartbeat()).toBe(ErrorCode.NONE)
    const c = new ConsumerClient(world, 'c', ['orders'], { instanceId: 'none' })
    expect(await codeOf(c.request({ memberEpoch: 1 }))).toBe(ErrorCode.UNKNOWN_MEMBER_ID)
  })
})

describe('subscription by pattern', () => {
  function byPattern(world: GroupWorld, memberId: string, regex: string): ConsumerClient {
    const client = new ConsumerClient(world, memberId, null)
    client.regex = regex
    return client
  }

  it('matches whole topic names, including topics created later', async () => {
    const world = await worldWith(1)
    world.createTopic('orders-eu', 1)
    const a = byPattern(world, 'a', 'orders.*')
    await settle(a)
    expect(a.partitions).toBe('orders-0 orders-eu-0')
    world.createTopic('orders-us', 1)
    world.createTopic('my-orders', 1)
    await world.clock.advance(1_000)
    await settle(a)
    expect(a.partitions).toBe('orders-0 orders-eu-0 orders-us-0')
    world.deleteTopic('orders')
    await world.clock.advance(1_000)
    await settle(a)
    expect(a.partitions).toBe('orders-eu-0 orders-us-0')
  })

  it('gets a topic that was created while the member waited for its match', async () => {
    const world = await worldWith(1)
    const a = byPattern(world, 'a', 'orders.*')
    await settle(new ConsumerClient(world, 'b', []))
    const matches = vi.spyOn(RE2JS.prototype, 'matches').mockImplementationOnce((name) => {
      world.createTopic('orders-eu', 1)
      // The refresh after that change runs at once, and finds no pattern yet.
      ManualClock.prototype.advance.call(world.clock, 1_000)
      return name === 'orders'
    })
    await a.heartbeat()
    matches.mockRestore()
    a.regex = null
    await world.clock.advance(1_000)
    await settle(a)
    expect(a.partitions).toBe('orders-0 orders-eu-0')
  })

  it('matches internal topics, too, as in Kafka', async () => {
    const a = byPattern(await worldWith(1), 'a', '__consumer_.*')
    await settle(a)
    expect(a.partitions).toContain('__consumer_offsets-0')
  })

  it('is updated by the next coordinator', async () => {
    const world = await worldWith(1)
    const a = byPattern(world, 'a', 'orders.*')
    await settle(a)
    await world.moveGroupsTo(2)
    world.createTopic('orders-eu', 1)
    await world.moveGroupsTo(BROKER_ID)
    await world.clock.advance(1_000)
    await settle(a)
    expect(a.partitions).toBe('orders-0 orders-eu-0')
  })

  it('matches only topics that the member may describe, when it joins and later', async () => {
    const world = await worldWith(1)
    world.createTopic('orders-eu', 1)
    const a = byPattern(world, 'a', 'orders.*')
    for (const name of ['orders-eu', 'orders-us']) a.hidden.add(name)
    await settle(a)
    expect(a.partitions).toBe('orders-0')
    world.createTopic('orders-us', 1)
    world.createTopic('orders-za', 1)
    await world.clock.advance(1_000)
    await settle(a)
    expect(a.partitions).toBe('orders-0 orders-za-0')
  })

  it('keeps the newer result when an older, slower lookup finishes late', async () => {
    const world = await worldWith(1)
    const [a, b, c] = ['a', 'b', 'c'].map((id) => byPattern(world, id, 'orders.*')) as [
      ConsumerClient,
      ConsumerClient,
      ConsumerClient,
    ]
    await settle(a)
    const { clock } = world
    const nowMs = clock.monotonicMs()
    let calls = 0
    // Each topic takes longer than one slice.
    const slow = vi.spyOn(clock, 'monotonicMs').mockImplementation(() => nowMs + 10 * calls++)
    const joining = b.heartbeat()
    await clock.settle()
    slow.mockRestore()
    world.createTopic('orders-eu', 1)
    await c.heartbeat()
    await clock.advance(1)
    await joining
    // Clients send the pattern when it changes, which triggers a lookup.
    for (const client of [a, b, c]) client.regex = null
    await settle(a, b, c)
    const all = [a, b, c].map(({ partitions }) => partitions).sort()
    expect(all).toEqual(['', 'orders-0', 'orders-eu-0'])
  })

  it('supports RE2 syntax and refuses everything else', async () => {
    const world = await worldWith(1)
    expect(await byPattern(world, 'a', 'a(?=b)').heartbeat()).toBe(
      ErrorCode.INVALID_REGULAR_EXPRESSION,
    )
    expect(await byPattern(world, 'a', '(').heartbeat()).toBe(ErrorCode.INVALID_REGULAR_EXPRESSION)
    expect(await byPattern(world, 'a', 'x'.repeat(5_000)).heartbeat()).toBe(
      ErrorCode.INVALID_REGULAR_EXPRESSION,
    )
    // Takes exponential time in backtracking engines.
    world.createTopic('a'.repeat(200), 1)
    const a = byPattern(world, 'a', '(a*)*b')
    await settle(a)
    expect(a.partitions).toBe('')
  })

  it('is deleted with its last member', async () => {
    const world = await worldWith(1)
    const a = byPattern(world, 'a', 'orders.*')
    await settle(a)
    const before = world.store.records(0).length
    a.topics = ['orders']
    a.regex = ''
    await a.heartbeat()
    const added = world.store.records(0).slice(before)
    expect(
      added.filter(({ key, value }) => key.readInt16BE(0) === 16 && value === null),
    ).toHaveLength(1)
  })
})

describe('offsets of a consumer group', () => {
  it('are committed and read by members that send their epoch', async () => {
    const world = await worldWith(1)
    const a = new ConsumerClient(world, 'a', ['orders'])
    await settle(a)
    const member = { memberId: 'a', generation: a.epoch }
    expect(await world.commit({ 'orders-0': 7 }, member)).toEqual([ErrorCode.NONE])
    const stale = { memberId: 'a', generation: a.epoch - 1 }
    expect(await codeOf(world.commit({ 'orders-0': 8 }, stale))).toBe(ErrorCode.STALE_MEMBER_EPOCH)
    const producer = { producerId: 1, producerEpoch: 0 }
    expect(await codeOf(world.commit({ 'orders-0': 8 }, stale, producer))).toBe(
      ErrorCode.STALE_MEMBER_EPOCH,
    )
    const old = { ...stale, knowsGroupIdNotFound: false }
    expect(await codeOf(world.commit({ 'orders-0': 8 }, old, producer))).toBe(
      ErrorCode.ILLEGAL_GENERATION,
    )
    expect(await codeOf(world.commit({ 'orders-0': 8 }))).toBe(ErrorCode.UNKNOWN_MEMBER_ID)
    const current = { ...member, knowsGroupIdNotFound: false }
    expect(await codeOf(world.commit({ 'orders-0': 8 }, current))).toBe(
      ErrorCode.UNSUPPORTED_VERSION,
    )
    expect(await world.offsets()).toEqual({ 'orders-0': 7 })
    const read = (id: string | null, epoch: number) =>
      codeOf(world.groups.requireReadAllowed(GROUP, id, epoch))
    expect(await read('a', a.epoch)).toBe(ErrorCode.NONE)
    expect(await read(null, -1)).toBe(ErrorCode.NONE)
    expect(await read('a', a.epoch + 1)).toBe(ErrorCode.STALE_MEMBER_EPOCH)
    expect(await read('b', 1)).toBe(ErrorCode.UNKNOWN_MEMBER_ID)
  })

  it('are accepted for partitions that a member keeps, even before it knows its new epoch', async () => {
    const world = await worldWith(2)
    const [a, b] = [
      new ConsumerClient(world, 'a', ['orders']),
      new ConsumerClient(world, 'b', ['orders']),
    ]
    await settle(a)
    const commit = (place: string, generation: number) =>
      codeOf(world.commit({ [place]: 7 }, { memberId: 'a', generation }))
    const before = a.epoch
    await b.heartbeat()
    await a.heartbeat()
    const [kept, moved] =
      a.partitions === 'orders-0' ? ['orders-0', 'orders-1'] : ['orders-1', 'orders-0']
    expect(await commit(moved, before)).toBe(ErrorCode.NONE)
    // The client confirms the revocation, and receives the new epoch.
    await a.request()
    expect(await commit(kept, before)).toBe(ErrorCode.NONE)
    expect(await commit(moved, before)).toBe(ErrorCode.STALE_MEMBER_EPOCH)
    await settle(a, b)
    await b.leave()
    await settle(a)
    expect(a.partitions).toBe('orders-0 orders-1')
    expect(await commit(kept, a.epoch - 1)).toBe(ErrorCode.NONE)
    expect(await commit(moved, a.epoch - 1)).toBe(ErrorCode.STALE_MEMBER_EPOCH)
    expect(await commit(kept, before)).toBe(ErrorCode.STALE_MEMBER_EPOCH)
    expect(await commit(kept, a.epoch + 1)).toBe(ErrorCode.STALE_MEMBER_EPOCH)
  })

  it('can be set and deleted by administrators while the group is empty', async () => {
    const world = await worldWith(1)
    const a = new ConsumerClient(world, 'a', ['orders'])
    await settle(a)
    await world.commit({ 'orders-0': 7 }, { memberId: 'a', generation: a.epoch })
    const place = [{ topic: 'orders', partition: 0 }]
    expect(await world.groups.deleteOffsets(GROUP, place)).toEqual([
      ErrorCode.GROUP_SUBSCRIBED_TO_TOPIC,
    ])
    expect(await world.groups.delete(GROUP)).toBe(ErrorCode.NON_EMPTY_GROUP)
    await a.leave()
    expect(await world.commit({ 'orders-0': 3 })).toEqual([ErrorCode.NONE])
    expect(await world.groups.delete(GROUP)).toBe(ErrorCode.NONE)
    expect(await world.groups.list()).toEqual([])
    await world.failOver()
    expect(await world.groups.list()).toEqual([])
  })

  /**
   * A group that committed an offset, was in use for longer than offsets are retained, and has just
   * become empty.
   */
  async function justEmptied(settings: Parameters<typeof groupWorld>[0] = {}) {
    const world = await groupWorld({
      'offsets.retention.minutes': '10',
      'offsets.retention.check.interval.ms': '60000',
      ...settings,
    })
    world.createTopic('orders')
    const a = new ConsumerClient(world, 'a', ['orders'])
    await settle(a)
    await world.commit({ 'orders-0': 7 }, { memberId: 'a', generation: a.epoch })
    for (let minutes = 0; minutes < 15; minutes += 0.5) {
      await world.clock.advance(30_000)
      await a.heartbeat()
    }
    await a.leave()
    return world
  }

  it('are kept for the full retention time after the group becomes empty, however old they are', async () => {
    const world = await justEmptied()
    await world.clock.advance(5 * 60_000)
    await world.restart()
    await world.clock.advance(4 * 60_000)
    expect(await world.offsets()).toEqual({ 'orders-0': 7 })
    await world.clock.advance(2 * 60_000)
    expect(await world.groups.list()).toEqual([])
  })

  it.each([
    ['asks for a member id and disappears', { requireKnownMemberId: true }],
    ['joins and disappears with the coordinator', {}],
    ['is refused', { protocols: [] }],
  ])('are kept for the full retention time, even if a classic consumer %s', async (_, request) => {
    const world = await justEmptied({ 'group.initial.rebalance.delay.ms': '3000' })
    world.join(request)
    await world.clock.settle()
    await world.restart()
    await world.clock.advance(9 * 60_000)
    expect(await world.offsets()).toEqual({ 'orders-0': 7 })
    await world.clock.advance(2 * 60_000)
    expect(await world.groups.list()).toEqual([])
  })

  it('expire with the group', async () => {
    const world = await worldWith(1)
    const a = new ConsumerClient(world, 'a', ['orders'])
    await settle(a)
    await world.commit({ 'orders-0': 7 }, { memberId: 'a', generation: a.epoch })
    await a.leave()
    await world.clock.advance(8 * 24 * 3_600_000)
    expect(await world.groups.list()).toEqual([])
    await world.failOver()
    expect(await world.groups.list()).toEqual([])
  })
})

it('shows one epoch for an empty group and its targets, as Kafka does', async () => {
  const world = await worldWith(1)
  const [a, b] = [
    new ConsumerClient(world, 'a', ['orders']),
    new ConsumerClient(world, 'b', ['orders']),
  ]
  await settle(a, b)
  await a.leave()
  const half = await world.groups.describeConsumer(GROUP)
  expect(half!.assignmentEpoch).toBe(half!.epoch - 1)
  await b.leave()
  const empty = await world.groups.describeConsumer(GROUP)
  expect(empty).toMatchObject({ state: 'Empty', assignmentEpoch: empty!.epoch })
})

describe('classic and consumer groups', () => {
  it('can replace each other under one id once the group is empty', async () => {
    const world = await worldWith(1)
    const [classic] = await world.stable({})
    await world.commit(
      { 'orders-0': 5 },
      { memberId: classic.memberId, generation: classic.generation },
    )
    const a = new ConsumerClient(world, 'a', ['orders'])
    expect(await a.heartbeat()).toBe(ErrorCode.GROUP_ID_NOT_FOUND)
    await world.leave(classic.memberId)
    await settle(a)
    expect(await world.offsets()).toEqual({ 'orders-0': 5 })
    expect(await world.groups.describe(GROUP)).toBeUndefined()
    expect(await world.groups.list()).toEqual([
      { groupId: GROUP, type: 'consumer', state: 'Stable', protocolType: 'consumer' },
    ])
    expect((await world.respond(world.join())).errorCode).toBe(
      ErrorCode.INCONSISTENT_GROUP_PROTOCOL,
    )
    expect(await world.heartbeat({ memberId: 'a', generation: 1 })).toBe(
      ErrorCode.UNKNOWN_MEMBER_ID,
    )
    await world.failOver()
    expect(await stateOf(world)).toBe('Stable')
    await a.leave()
    await world.stable({})
    await world.failOver()
    expect(await world.groups.describe(GROUP)).toMatchObject({ state: 'Stable' })
    expect(await world.offsets()).toEqual({ 'orders-0': 5 })
  })

  it('lose members that an administrator removes', async () => {
    const world = await worldWith(1)
    const a = new ConsumerClient(world, 'a', ['orders'], { instanceId: 'one' })
    await settle(a)
    const former = [{ memberId: 'x', groupInstanceId: 'one' }]
    expect(await world.groups.leave(GROUP, former)).toEqual([ErrorCode.FENCED_INSTANCE_ID])
    expect(
      await world.groups.leave(GROUP, [
        { memberId: '', groupInstanceId: 'one' },
        { memberId: 'x', groupInstanceId: null },
      ]),
    ).toEqual([ErrorCode.NONE, ErrorCode.UNKNOWN_MEMBER_ID])
    expect(await stateOf(world)).toBe('Empty')
  })
})

describe('a new coordinator', () => {
  it('restores everything that the previous one knew', async () => {
    const world = await worldWith(3)
    const a = new ConsumerClient(world, 'a', ['orders'])
    const b = new ConsumerClient(world, 'b', ['orders'], { instanceId: 'two' })
    await a.heartbeat()
    await b.heartbeat()
    await a.heartbeat()
    const before = await world.groups.describeConsumer(GROUP)
    expect(before?.state).toBe('Reconciling')
    await world.failOver()
    expect(await world.groups.describeConsumer(GROUP)).toEqual(before)
    await settle(a, b)
    expect(a.ownsWith(b)).toBe(false)
    await world.clock.advance(SESSION_MS)
    expect(await stateOf(world)).toBe('Empty')
  })
})
