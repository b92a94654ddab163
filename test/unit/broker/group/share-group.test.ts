import * as fc from 'fast-check'
import { describe, expect, it, vi } from 'vitest'
import { ErrorCode, KafkaError } from '#protocol'
import type { Assignment } from '../../../../src/broker/group/assignment.ts'
import { assignShares } from '../../../../src/broker/group/share/share-assignor.ts'
import type { ShareHeartbeatRequest } from '../../../../src/broker/group/share/share-requests.ts'
import { codeOf } from '../../code-of.ts'
import { GROUP, type GroupWorld, groupWorld } from './group-world.ts'

const SESSION_MS = 45_000

async function worldWith(partitionCount = 4): Promise<GroupWorld> {
  const world = await groupWorld()
  world.createTopic('orders', partitionCount)
  return world
}

function beat(
  world: GroupWorld,
  memberId: string,
  memberEpoch: number,
  more: Partial<ShareHeartbeatRequest> = {},
) {
  return world.groups.shares.heartbeat({
    groupId: GROUP,
    memberId,
    memberEpoch,
    rackId: null,
    clientId: 'client',
    clientHost: '/127.0.0.1',
    subscribedTopicNames: memberEpoch === 0 ? ['orders'] : null,
    ...more,
  })
}

/** Ends turns of the event loop until the work is done. */
async function withTurns<T>(world: GroupWorld, work: Promise<T>): Promise<T> {
  let isDone = false
  const done = () => {
    isDone = true
  }
  work.then(done, done)
  while (!isDone) {
    await world.clock.settle()
    await new Promise((resolve) => setImmediate(resolve))
  }
  return work
}

/** Adds a partition to the topic `orders`. */
function addPartition(world: GroupWorld, partitionIndex: number): { topicId: string } {
  const { topicId } = world.metadata.current.topicsByName.get('orders')!
  const alone = { replicas: [1], inSyncReplicas: [1], leaderId: 1, leaderEpoch: 0 }
  const type = 'PartitionRecord'
  world.commitMetadata([{ type, topicId, partitionIndex, partitionEpoch: 0, ...alone }])
  return { topicId }
}

const HOST = '/127.0.0.1'

/** Start offset of each partition that the group reads; -1 for the one from its configuration. */
const startsIn = (world: GroupWorld) =>
  [...world.shareCoordinator.states.values()].map(({ startOffset }) => startOffset)

const partitionsIn = (assignment: Assignment | undefined) =>
  [...(assignment?.values() ?? [])].flat()

describe('a share group', () => {
  it('assigns partitions to its members at once, and only those with state', async () => {
    const world = await worldWith(4)
    const a = await beat(world, 'a', 0)
    expect(a).toMatchObject({ memberEpoch: 2, heartbeatIntervalMs: 5_000 })
    expect(partitionsIn(a.assignment)).toEqual([0, 1, 2, 3])
    expect(world.shareCoordinator.states.size).toBe(4)
    const b = await beat(world, 'b', 0)
    const changed = await beat(world, 'a', 2)
    const all = [...partitionsIn(b.assignment), ...partitionsIn(changed.assignment)]
    expect(all.sort()).toEqual([0, 1, 2, 3])
    expect(await beat(world, 'a', 3)).toMatchObject({ memberEpoch: 3, assignment: undefined })
  })

  it('repeats the assignment to a member that has missed its first response, or several epochs', async () => {
    const world = await worldWith(6)
    await beat(world, 'a', 0)
    const { memberEpoch, assignment } = await beat(world, 'a', 0)
    expect(partitionsIn(assignment)).toHaveLength(6)
    for (const other of ['b', 'c']) {
      await beat(world, other, 0)
      await beat(world, 'a', memberEpoch)
    }
    expect(partitionsIn((await beat(world, 'a', memberEpoch)).assignment)).toHaveLength(2)
  })

  it('creates the state of thousands of partitions in pieces', async () => {
    const world = await worldWith(1_000)
    let writing = 0
    let most = 0
    const { shareCoordinator } = world
    const initialize = shareCoordinator.initialize.bind(shareCoordinator)
    vi.spyOn(shareCoordinator, 'initialize').mockImplementation(async (...state) => {
      most = Math.max(most, ++writing)
      await initialize(...state)
      writing--
    })
    const { assignment } = await withTurns(world, beat(world, 'a', 0))
    expect(partitionsIn(assignment)).toHaveLength(1_000)
    expect(most).toBe(250)
  })

  it('serves others while the offsets of thousands of partitions are read', async () => {
    const world = await worldWith(1_000)
    await withTurns(world, beat(world, 'a', 0))
    const { shareCoordinator } = world
    const read = shareCoordinator.read.bind(shareCoordinator)
    let others = 0
    let othersBefore = 0
    vi.spyOn(shareCoordinator, 'read').mockImplementation((key) => {
      if (key.partition === 999) othersBefore = others
      return read(key)
    })
    world.clock.endOfTick(() => others++)
    const [topic] = await withTurns(world, world.groups.shares.progress(GROUP, undefined))
    expect(topic?.partitions).toHaveLength(1_000)
    expect(othersBefore).toBe(1)
  })

  it.each(['a group that never was', GROUP])(
    'leaves no state behind when a new member is refused: %s',
    async (groupId) => {
      const world = await worldWith()
      world.createTopic('payments')
      await beat(world, 'a', 0)
      const late = beat(world, 'b', 3, { groupId, subscribedTopicNames: ['payments'] })
      expect(await codeOf(late)).toBe(ErrorCode.UNKNOWN_MEMBER_ID)
      expect(world.shareCoordinator.states.size).toBe(4)
    },
  )

  it.each(['a group that never was', GROUP])(
    'leaves no state behind when a subscription is too large: %s',
    async (groupId) => {
      const world = await worldWith()
      world.createTopic('payments')
      await beat(world, 'a', 0)
      const names = Array.from({ length: 40 }, (_, index) => `${index}-`.padEnd(30_000, 'x'))
      const late = beat(world, 'b', 0, { groupId, subscribedTopicNames: ['payments', ...names] })
      expect(await codeOf(late)).toBe(ErrorCode.INVALID_REQUEST)
      expect(world.shareCoordinator.states.size).toBe(4)
    },
  )

  it('refuses a subscription far beyond a record before it looks at the names', async () => {
    const subscribedTopicNames = Array(20_000).fill('t'.repeat(249))
    const joining = beat(await worldWith(), 'a', 0, { subscribedTopicNames })
    await expect(joining).rejects.toThrow('SubscribedTopicNames is too long')
  })

  it('has state for all partitions when a member joins during its deletion', async () => {
    const world = await worldWith()
    await beat(world, 'a', 0)
    await beat(world, 'a', -1)
    const deleting = world.groups.delete(GROUP)
    const joining = beat(world, 'b', 0)
    expect(await codeOf(deleting)).toBe(ErrorCode.NON_EMPTY_GROUP)
    expect(partitionsIn((await joining).assignment)).toEqual([0, 1, 2, 3])
    expect(world.shareCoordinator.states.size).toBe(4)
  })

  it('has state for all partitions when a member joins after an interrupted deletion', async () => {
    const world = await worldWith()
    await beat(world, 'a', 0)
    await beat(world, 'a', -1)
    world.shareCoordinator.states.clear()
    expect(partitionsIn((await beat(world, 'b', 0)).assignment)).toEqual([0, 1, 2, 3])
    expect(world.shareCoordinator.states.size).toBe(4)
  })

  it('reads all subscriptions only after changes, not with each heartbeat', async () => {
    const world = await worldWith()
    let memberEpoch = 0
    for (let member = 0; member < 10; member++) {
      const subscribedTopicNames = ['orders', `payments-${member}`]
      const joined = await beat(world, `m${member}`, 0, { subscribedTopicNames })
      memberEpoch = joined.memberEpoch
    }
    await beat(world, 'm9', memberEpoch)
    const lookup = vi.spyOn(world.metadata.current.topicsByName, 'get')
    await beat(world, 'm9', memberEpoch)
    const names = lookup.mock.calls.map(([name]) => name)
    expect(names).toContain('payments-9')
    expect(names).not.toContain('payments-0')
  })

  it('lets several members read the same partition', async () => {
    const world = await worldWith(1)
    for (const memberId of ['a', 'b', 'c']) {
      expect(partitionsIn((await beat(world, memberId, 0)).assignment)).toEqual([0])
    }
  })

  it('is the same after a restart, and continues with new partitions', async () => {
    const world = await worldWith(2)
    await beat(world, 'a', 0)
    const before = await world.groups.shares.describe(GROUP)
    await world.restart()
    expect(await world.groups.shares.describe(GROUP)).toEqual(before)
    addPartition(world, 2)
    const grown = await beat(world, 'a', 2)
    expect(grown.memberEpoch).toBe(3)
    expect(partitionsIn(grown.assignment)).toEqual([0, 1, 2])
    expect(startsIn(world)).toEqual([-1, -1, 0])
  })

  it('keeps its members while the states of new partitions cannot be created', async () => {
    const world = await worldWith(2)
    for (const memberId of ['a', 'b']) await beat(world, memberId, 0)
    const { memberEpoch } = await beat(world, 'a', 2)
    addPartition(world, 2)
    let fail = (_error: KafkaError) => {}
    const outage = new Promise<void>((_, reject) => {
      fail = reject
    })
    const initialize = vi.spyOn(world.shareCoordinator, 'initialize').mockReturnValue(outage)
    const preparing = beat(world, 'a', memberEpoch)
    await world.clock.settle()
    const waiting = world.watch(beat(world, 'b', memberEpoch))
    await world.clock.settle()
    expect(waiting.settled, 'the other member is served meanwhile').toBe(true)
    fail(new KafkaError(ErrorCode.COORDINATOR_NOT_AVAILABLE))
    const { memberEpoch: epochAfter } = await preparing
    initialize.mockRestore()
    const [a, b] = [await beat(world, 'a', epochAfter), await beat(world, 'b', memberEpoch)]
    const all = [...partitionsIn(a.assignment), ...partitionsIn(b.assignment)]
    expect(new Set(all)).toContain(2)
  })

  it('reads partitions from their first record if they were added while its offsets were reset', async () => {
    const world = await worldWith(2)
    await beat(world, 'a', 0)
    await beat(world, 'a', -1)
    const { topicId } = addPartition(world, 2)
    await world.groups.shares.move(
      GROUP,
      [{ topicId, topicName: 'orders', partition: 1, startOffset: 7 }],
      HOST,
    )
    expect(startsIn(world)).toEqual([-1, 7])
    expect(partitionsIn((await beat(world, 'b', 0)).assignment)).toEqual([0, 1, 2])
    expect(startsIn(world)).toEqual([-1, 7, 0])
  })

  it('is created when its offsets are set before the first member joins', async () => {
    const world = await worldWith(2)
    const { topicId } = world.metadata.current.topicsByName.get('orders')!
    const start = { topicId, topicName: 'orders', partition: 1, startOffset: 7 }
    expect(await world.groups.shares.move(GROUP, [start], HOST)).toEqual([undefined])
    await world.failOver()
    const empty = await world.groups.shares.describe(GROUP)
    expect(empty).toMatchObject({ state: 'Empty', assignmentEpoch: empty!.epoch })
    const read = await world.groups.shares.progress(GROUP, undefined)
    expect(
      read.map(({ partitions }) => partitions),
      'only what was set',
    ).toMatchObject([[{ partition: 1, progress: { startOffset: 7 } }]])
    expect(partitionsIn((await beat(world, 'a', 0)).assignment)).toEqual([0, 1])
    expect(startsIn(world).sort(), 'the other partition is read completely').toEqual([0, 7])
  })

  it('reads the other partitions completely when offsets are set again after a failure', async () => {
    const world = await worldWith(2)
    const { topicId } = world.metadata.current.topicsByName.get('orders')!
    const start = { topicId, topicName: 'orders', partition: 1, startOffset: 7 }
    const outage = new KafkaError(ErrorCode.COORDINATOR_NOT_AVAILABLE)
    vi.spyOn(world.shareCoordinator, 'initialize').mockRejectedValueOnce(outage)
    const { shares } = world.groups
    expect(await shares.move(GROUP, [start], HOST)).toEqual([outage])
    expect(await shares.move(GROUP, [start], HOST)).toEqual([undefined])
    await beat(world, 'a', 0)
    expect(startsIn(world).sort()).toEqual([0, 7])
  })

  it('reads the other partitions completely when a member joins while offsets are set', async () => {
    const world = await worldWith(2)
    const { topicId } = world.metadata.current.topicsByName.get('orders')!
    const start = { topicId, topicName: 'orders', partition: 1, startOffset: 7 }
    const moving = world.groups.shares.move(GROUP, [start], HOST)
    const joining = beat(world, 'a', 0)
    expect(await moving).toEqual([undefined])
    await joining
    expect(startsIn(world).sort()).toEqual([0, 7])
  })

  it('assigns no partition without state after the offset of another one was set', async () => {
    const world = await worldWith(1)
    const topicId = world.createTopic('payments', 3)
    const start = { topicId, topicName: 'payments', partition: 1, startOffset: 7 }
    await world.groups.shares.move(GROUP, [start], HOST)
    const { memberEpoch } = await beat(world, 'a', 0)
    const outage = new KafkaError(ErrorCode.COORDINATOR_NOT_AVAILABLE)
    const initialize = vi.spyOn(world.shareCoordinator, 'initialize').mockRejectedValue(outage)
    const subscribedTopicNames = ['orders', 'payments']
    const before = await beat(world, 'a', memberEpoch, { subscribedTopicNames })
    expect(before.assignment?.has(topicId)).toBe(false)
    initialize.mockRestore()
    const after = await beat(world, 'a', before.memberEpoch, { subscribedTopicNames })
    expect(after.assignment?.get(topicId)).toEqual([0, 1, 2])
  })

  it('removes members that leave or time out, and then exists without members', async () => {
    const world = await worldWith()
    await beat(world, 'a', 0)
    await beat(world, 'b', 0)
    await beat(world, 'a', -1)
    await world.clock.advance(SESSION_MS + 1)
    expect(await world.groups.shares.describe(GROUP)).toMatchObject({ state: 'Empty', members: [] })
    expect(await codeOf(beat(world, 'b', 2))).toBe(ErrorCode.UNKNOWN_MEMBER_ID)
    expect(await world.groups.list()).toMatchObject([{ type: 'share', protocolType: 'share' }])
  })

  it('can reset offsets, remove topics and be deleted only while it is empty', async () => {
    const world = await worldWith(2)
    await beat(world, 'a', 0)
    const { topicId } = world.metadata.current.topicsByName.get('orders')!
    const start = { topicId, topicName: 'orders', partition: 1, startOffset: 7 }
    const { shares } = world.groups
    expect(await codeOf(shares.move(GROUP, [start], HOST))).toBe(ErrorCode.NON_EMPTY_GROUP)
    expect(await codeOf(shares.forget(GROUP, new Set([topicId])))).toBe(ErrorCode.NON_EMPTY_GROUP)
    await beat(world, 'a', -1)
    expect(await shares.move(GROUP, [start], HOST)).toEqual([undefined])
    const [topic] = await shares.progress(GROUP, undefined)
    expect(topic?.partitions.map(({ progress }) => progress)).toMatchObject([
      { startOffset: -1 },
      { startOffset: 7 },
    ])
    expect(await world.groups.delete(GROUP)).toBe(ErrorCode.NONE)
    expect([...world.shareCoordinator.states]).toEqual([])
    expect(await world.groups.list()).toEqual([])
    expect(await codeOf(beat(world, 'a', 1))).toBe(ErrorCode.UNKNOWN_MEMBER_ID)
    await world.restart()
    expect(await world.groups.list()).toEqual([])
  })

  it('can be deleted again after a failed deletion, and leaves no state behind', async () => {
    const world = await worldWith(2)
    await beat(world, 'a', 0)
    await beat(world, 'a', -1)
    world.shareCoordinator.failure = new KafkaError(ErrorCode.COORDINATOR_NOT_AVAILABLE)
    expect(await codeOf(world.groups.delete(GROUP))).toBe(ErrorCode.COORDINATOR_NOT_AVAILABLE)
    world.shareCoordinator.failure = undefined
    expect(await world.groups.delete(GROUP)).toBe(ErrorCode.NONE)
    expect([...world.shareCoordinator.states]).toEqual([])
  })

  it('keeps the rest of its state when another broker becomes the coordinator during a deletion', async () => {
    const world = await worldWith(600)
    await withTurns(world, beat(world, 'a', 0))
    await beat(world, 'a', -1)
    vi.spyOn(world.shareCoordinator, 'delete').mockImplementationOnce(() => world.moveGroupsTo(2))
    const deleted = withTurns(world, codeOf(world.groups.delete(GROUP)))
    expect(await deleted).toBe(ErrorCode.NOT_COORDINATOR)
    expect(world.shareCoordinator.states.size, 'members may join there').toBeGreaterThan(300)
  })

  it('refuses committed offsets', async () => {
    const world = await worldWith()
    await beat(world, 'a', 0)
    expect(await codeOf(world.commit({ 'orders-0': 1 }))).toBe(ErrorCode.GROUP_ID_NOT_FOUND)
  })
})

describe('the assignor of share groups', () => {
  it('gives every partition a member and every member a partition, evenly distributed', async () => {
    await fc.assert(
      fc.property(fc.integer({ min: 1, max: 12 }), fc.array(fc.nat(30)), (partitions, sizes) => {
        const topicIds = new Set(['t'])
        let targets = new Map<string, Assignment>()
        for (const size of [1, ...sizes]) {
          const members = Array.from({ length: size }, (_, index) => {
            const memberId = String(index)
            const assigned = targets.get(memberId) ?? new Map()
            return { memberId, instanceId: null, topicIds, assigned }
          })
          targets = assignShares(members, new Map([['t', partitions]]))
          const readers = new Array<number>(partitions).fill(0)
          for (const target of targets.values()) {
            expect(target.size).toBe(1)
            for (const partition of target.get('t')!) readers[partition]!++
          }
          if (size === 0) continue
          const most = Math.max(...readers)
          expect([Math.min(...readers) >= 1, most - Math.min(...readers) <= 1]).toEqual([
            true,
            true,
          ])
        }
      }),
      { numRuns: 50 },
    )
  })
})
