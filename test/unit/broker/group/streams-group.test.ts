import { describe, expect, it } from 'vitest'
import { ErrorCode } from '#protocol'
import { NOTHING_ASSIGNED } from '../../../../src/broker/group/assignment.ts'
import { codeOf } from '../../code-of.ts'
import { GROUP, type GroupWorld, groupWorld } from './group-world.ts'
import { CHANGELOG, REPARTITION, StreamsClient, settle, wordCount } from './streams-client.ts'

const noDelay = { 'group.streams.initial.rebalance.delay.ms': '0' }

async function worldWith(partitionCount = 2, keys = {}): Promise<GroupWorld> {
  const world = await groupWorld({ ...noDelay, ...keys })
  world.createTopic('lines', partitionCount)
  return world
}

const codesIn = (response: { status: readonly { statusCode: number }[] }) =>
  response.status.map(({ statusCode }) => statusCode)

describe('a streams group', () => {
  it('creates its internal topics and assigns all tasks to the first member, in one heartbeat', async () => {
    const world = await worldWith(3)
    const a = new StreamsClient(world, 'a')
    expect(await a.beat()).toMatchObject({ memberEpoch: 2, heartbeatIntervalMs: 500, status: [] })
    expect(a.active).toEqual(['0/0', '0/1', '0/2', '1/0', '1/1', '1/2'])
    const { topicsByName } = world.metadata.current
    expect(topicsByName.get(REPARTITION)?.partitions.length).toBe(3)
    expect(topicsByName.get(CHANGELOG)?.partitions.length).toBe(3)
    expect(await a.beat()).toMatchObject({ memberEpoch: 2, tasks: undefined })
    expect(await world.groups.streams.describe(GROUP)).toMatchObject({ state: 'Stable', epoch: 2 })
  })

  it('never runs a task twice while tasks move to a second member', async () => {
    const world = await worldWith(2)
    const [a, b] = [new StreamsClient(world, 'a'), new StreamsClient(world, 'b')]
    await a.beat()
    await b.beat()
    expect(b.active).toEqual([])
    await a.beat()
    expect(a.active.length).toBe(2)
    await b.beat()
    expect(b.active, 'before the other one says that it has given them up').toEqual([])
    await settle(a, b)
    expect([...a.active, ...b.active].sort()).toEqual(['0/0', '0/1', '1/0', '1/1'])
    expect(b.active.length).toBe(2)
  })

  it('releases the tasks that a member no longer has when it rejoins', async () => {
    const world = await worldWith()
    const [a, b] = [new StreamsClient(world, 'a'), new StreamsClient(world, 'b')]
    await settle(a)
    await b.beat()
    await a.beat()
    a.epoch = 0
    a.tasks = NOTHING_ASSIGNED
    await a.beat()
    await b.beat()
    expect(b.active).not.toEqual([])
  })

  it('reassigns the tasks of a member that leaves or times out', async () => {
    const world = await worldWith(2)
    const [a, b] = [new StreamsClient(world, 'a'), new StreamsClient(world, 'b')]
    await settle(a, b)
    await b.beat({ memberEpoch: -1 })
    await settle(a)
    expect(a.active.length).toBe(4)
    const c = new StreamsClient(world, 'c')
    await settle(a, c)
    await world.clock.advance(30_000)
    await a.beat()
    await world.clock.advance(20_000)
    await settle(a)
    expect(a.active.length).toBe(4)
    expect(await codeOf(c.beat())).toBe(ErrorCode.UNKNOWN_MEMBER_ID)
  })

  it('gives a member its full rebalance timeout for each release of tasks', async () => {
    const world = await worldWith(6)
    const [a, b, c] = ['a', 'b', 'c'].map((id) => new StreamsClient(world, id))
    await settle(a!)
    const isSlow = async (others: readonly StreamsClient[]) => {
      const { tasks: owned, active } = a!
      await a!.beat()
      expect(a!.active.length).toBeLessThan(active.length)
      for (let passedMs = 0; passedMs < 40_000; passedMs += 20_000) {
        await world.clock.advance(20_000)
        const { epoch, tasks } = a!
        await a!.beat({ owned })
        Object.assign(a!, { epoch, tasks })
        for (const other of others) await other.beat()
      }
    }
    await b!.beat()
    await isSlow([b!])
    await c!.beat()
    await isSlow([b!, c!])
    await settle(a!, b!, c!)
    expect([a, b, c].map((client) => client!.active.length)).toEqual([4, 4, 4])
  })

  it('has one epoch for itself and its targets when it is empty, as in Kafka', async () => {
    const world = await worldWith(2)
    const a = new StreamsClient(world, 'a', 'p', 1)
    await settle(a)
    await a.beat({ memberEpoch: -1 })
    const empty = await world.groups.streams.describe(GROUP)
    expect(empty).toMatchObject({ state: 'Empty', assignmentEpoch: empty!.epoch })
  })

  it('is the same after a restart', async () => {
    const world = await worldWith(2, { 'group.streams.num.standby.replicas': '1' })
    const [a, b] = [new StreamsClient(world, 'a', 'p', 1), new StreamsClient(world, 'b', 'q', 2)]
    await settle(a, b)
    const before = await world.groups.streams.describe(GROUP)
    await world.restart()
    expect(await world.groups.streams.describe(GROUP)).toEqual(before)
    expect(await a.beat()).toMatchObject({ memberEpoch: a.epoch, tasks: undefined })
  })

  it('places standbys on other processes, in the configured number', async () => {
    const world = await worldWith(2, { 'group.streams.num.standby.replicas': '1' })
    const clients = ['a', 'b'].map((id) => new StreamsClient(world, id))
    await settle(...clients)
    const [a, b] = clients
    expect([...a!.standby, ...b!.standby].sort()).toEqual(['1/0', '1/1'])
    for (const { active, standby } of clients) {
      expect(standby.filter((task) => active.includes(task))).toEqual([])
    }
  })

  it('waits for more members before the first assignment, and asks them to return when it is due', async () => {
    const world = await worldWith(2, { 'group.streams.initial.rebalance.delay.ms': '3000' })
    const [a, b] = [new StreamsClient(world, 'a'), new StreamsClient(world, 'b')]
    const first = await a.beat()
    expect(first).toMatchObject({ memberEpoch: 1, heartbeatIntervalMs: 3_000 })
    expect(codesIn(first)).toEqual([5])
    await world.clock.advance(1_000)
    expect(await b.beat()).toMatchObject({ heartbeatIntervalMs: 2_000 })
    await world.clock.advance(2_000)
    await a.beat()
    await b.beat()
    expect([a.active.length, b.active.length]).toEqual([2, 2])
  })
})

describe('a static member of a streams group', () => {
  async function worldOfTwo() {
    const world = await worldWith(2)
    const [a, b] = [new StreamsClient(world, 'a'), new StreamsClient(world, 'b')]
    b.instanceId = 'one'
    await settle(a, b)
    return { world, a, b }
  }

  function successor(world: GroupWorld, memberId: string, processId = 'b'): StreamsClient {
    const client = new StreamsClient(world, memberId, processId)
    client.instanceId = 'one'
    return client
  }

  it('resumes its tasks when it returns with a new member id, without affecting others', async () => {
    const { world, a, b } = await worldOfTwo()
    const before = b.active
    expect(before.length).toBe(2)
    expect(await b.beat({ memberEpoch: -2 })).toMatchObject({ memberEpoch: -2 })
    await world.restart()
    expect(await a.beat()).toMatchObject({ memberEpoch: a.epoch, tasks: undefined })
    const c = successor(world, 'c')
    await c.beat()
    expect(c.active).toEqual(before)
    expect(await a.beat()).toMatchObject({ memberEpoch: c.epoch, tasks: undefined })
    const description = await world.groups.streams.describe(GROUP)
    expect(description?.members.map((member) => [member.memberId, member.instanceId])).toEqual([
      ['a', null],
      ['c', 'one'],
    ])
    expect(description?.state).toBe('Stable')
  })

  it('can return with the same member id', async () => {
    const { a, b } = await worldOfTwo()
    const before = b.active
    await b.beat({ memberEpoch: -2 })
    b.epoch = 0
    b.tasks = new Map()
    await b.beat()
    expect(b.active).toEqual(before)
    expect(await a.beat()).toMatchObject({ memberEpoch: b.epoch, tasks: undefined })
  })

  it('loses its tasks if it is away for longer than its session timeout', async () => {
    const { world, a, b } = await worldOfTwo()
    await b.beat({ memberEpoch: -2 })
    await world.clock.advance(30_000)
    await a.beat()
    await world.clock.advance(20_000)
    await settle(a)
    expect(a.active.length).toBe(4)
  })

  it('keeps its instance id while it is active, and is fenced after another member has taken over', async () => {
    const { world, b } = await worldOfTwo()
    const c = successor(world, 'c')
    expect(await codeOf(c.beat())).toBe(ErrorCode.UNRELEASED_INSTANCE_ID)
    await b.beat({ memberEpoch: -2 })
    await c.beat()
    expect(await codeOf(b.beat({ memberEpoch: 3 }))).toBe(ErrorCode.FENCED_INSTANCE_ID)
    expect(await codeOf(b.beat({ memberEpoch: -1 }))).toBe(ErrorCode.FENCED_INSTANCE_ID)
    const nobody = new StreamsClient(world, 'd')
    nobody.instanceId = 'another'
    expect(await codeOf(nobody.beat({ memberEpoch: 3, topology: null }))).toBe(
      ErrorCode.UNKNOWN_MEMBER_ID,
    )
  })

  it('may bring another topology when all members of the group are away', async () => {
    const { world, a, b } = await worldOfTwo()
    const c = successor(world, 'c')
    c.topology = wordCount({ subtopologies: wordCount().subtopologies.slice(0, 1) })
    await b.beat({ memberEpoch: -2 })
    expect(await codeOf(c.beat())).toBe(ErrorCode.INVALID_REQUEST)
    await a.beat({ memberEpoch: -1 })
    await settle(c)
    expect(c.active).toEqual(['0/0', '0/1'])
  })

  it('gets a new assignment if it returns on another machine', async () => {
    const { world, a, b } = await worldOfTwo()
    await b.beat({ memberEpoch: -2 })
    const c = successor(world, 'c', 'another process')
    await settle(a, c)
    expect([...a.active, ...c.active].sort()).toEqual(['0/0', '0/1', '1/0', '1/1'])
  })
})

describe('the status of a streams group reports', () => {
  it('missing source topics, until they exist and tasks are assigned', async () => {
    const world = await groupWorld(noDelay)
    const a = new StreamsClient(world, 'a')
    const response = await a.beat()
    expect(response.status).toEqual([
      { statusCode: 1, statusDetail: 'Source topics lines are missing.' },
    ])
    expect((await world.groups.streams.describe(GROUP))?.state).toBe('NotReady')
    world.createTopic('lines', 1)
    expect(codesIn(await a.beat())).toEqual([])
    expect(a.active).toEqual(['0/0', '1/0'])
  })

  it('the reason why internal topics could not be created', async () => {
    const world = await worldWith()
    const a = new StreamsClient(world, 'a')
    a.create = async () => new Map([[CHANGELOG, 'no room']])
    const { status } = await a.beat()
    expect(status[0]).toMatchObject({ statusCode: 3 })
    expect(status[0]?.statusDetail).toContain('Creation failed: counts-changelog (no room).')
  })

  it('that internal topics are missing, if their creation takes more than two seconds', async () => {
    const world = await worldWith()
    const a = new StreamsClient(world, 'a')
    a.create = () => new Promise(() => undefined)
    const response = world.watch(a.beat())
    await world.clock.advance(2_000)
    expect(response.value?.status).toMatchObject([{ statusCode: 3 }])
    for (const name of [REPARTITION, CHANGELOG]) world.createTopic(name, 2)
    await a.beat()
    expect(a.active).toHaveLength(4)
  })

  it('a shutdown requested by one member, until all have left', async () => {
    const world = await worldWith()
    const [a, b] = [new StreamsClient(world, 'a'), new StreamsClient(world, 'b')]
    await settle(a, b)
    await b.beat({ memberEpoch: -1, shutdownApplication: true })
    expect(codesIn(await a.beat())).toEqual([4])
    await a.beat({ memberEpoch: -1 })
    const c = new StreamsClient(world, 'c')
    expect(codesIn(await c.beat())).toEqual([])
  })

  it('an outdated topology of a member', async () => {
    const world = await worldWith()
    const [a, b] = [new StreamsClient(world, 'a'), new StreamsClient(world, 'b')]
    a.topology = wordCount({ epoch: 1 })
    await a.beat()
    expect(codesIn(await b.beat())).toEqual([0])
  })

  it('the partitions of each endpoint, once per process', async () => {
    const world = await worldWith(2)
    const threads = ['a1', 'a2'].map((id) => new StreamsClient(world, id, 'a', 8080))
    const other = new StreamsClient(world, 'b', 'b', 8081)
    await settle(...threads, other)
    const { endpoints } = await other.beat({ endpointEpoch: -1 })
    expect(endpoints?.map(({ endpoint }) => endpoint.port).sort()).toEqual([8080, 8081])
    const lines = endpoints?.flatMap(({ active }) =>
      active.filter(({ topic }) => topic === 'lines').flatMap(({ partitions }) => partitions),
    )
    expect(lines?.sort()).toEqual([0, 1])
    expect((await other.beat()).endpoints).toBeUndefined()
  })
})

describe('a streams group refuses', () => {
  it('a different topology while it has members, but accepts it when they have left', async () => {
    const world = await worldWith()
    const [a, b] = [new StreamsClient(world, 'a'), new StreamsClient(world, 'b')]
    await a.beat()
    b.topology = wordCount({ subtopologies: wordCount().subtopologies.slice(0, 1) })
    // Its repartition topic is no longer used.
    expect(await codeOf(b.beat())).toBe(ErrorCode.INVALID_REQUEST)
    await a.beat({ memberEpoch: -1 })
    await b.beat()
    expect(b.active).toEqual(['0/0', '0/1'])
  })

  it('requests of members that do not belong to it', async () => {
    const world = await worldWith(2, { 'group.streams.max.size': '1' })
    const [a, b] = [new StreamsClient(world, 'a'), new StreamsClient(world, 'b')]
    expect(await codeOf(a.beat({ memberEpoch: 3, topology: null }))).toBe(
      ErrorCode.UNKNOWN_MEMBER_ID,
    )
    expect(await codeOf(a.beat({ topology: null }))).toBe(ErrorCode.INVALID_REQUEST)
    expect(await codeOf(a.beat({ owned: undefined }))).toBe(ErrorCode.INVALID_REQUEST)
    await a.beat()
    expect(await codeOf(b.beat())).toBe(ErrorCode.GROUP_MAX_SIZE_REACHED)
    expect(await codeOf(a.beat({ memberEpoch: 7 }))).toBe(ErrorCode.FENCED_MEMBER_EPOCH)
    const { errorCode } = await world.respond(world.join())
    expect(errorCode).toBe(ErrorCode.INCONSISTENT_GROUP_PROTOCOL)
  })

  it('commits for tasks that have moved, but not for tasks that have stayed', async () => {
    const world = await worldWith(2)
    const [a, b] = [new StreamsClient(world, 'a'), new StreamsClient(world, 'b')]
    await a.beat()
    const { epoch } = a
    await settle(a, b)
    const kept = a.active.find((task) => task.startsWith('0/'))!.replace('0/', 'lines-')
    const moved = b.active.find((task) => task.startsWith('0/'))!.replace('0/', 'lines-')
    const commit = (place: string, generation: number) =>
      codeOf(world.commit({ [place]: 5 }, { memberId: 'a', generation }))
    expect(a.epoch).toBeGreaterThan(epoch)
    expect(await commit(kept, a.epoch)).toBe(ErrorCode.NONE)
    expect(await commit(kept, epoch)).toBe(ErrorCode.NONE)
    expect(await commit(moved, epoch)).toBe(ErrorCode.STALE_MEMBER_EPOCH)
    expect(await commit(kept, a.epoch + 1)).toBe(ErrorCode.STALE_MEMBER_EPOCH)
  })

  it('its deletion while it has members; afterwards it is deleted completely', async () => {
    const world = await worldWith()
    const a = new StreamsClient(world, 'a')
    await a.beat()
    await world.commit({ 'lines-0': 5 }, { memberId: 'a', generation: a.epoch })
    expect(await world.groups.list()).toMatchObject([{ type: 'streams', protocolType: 'streams' }])
    expect(await world.groups.delete(GROUP)).toBe(ErrorCode.NON_EMPTY_GROUP)
    await a.beat({ memberEpoch: -1 })
    expect(await world.groups.delete(GROUP)).toBe(ErrorCode.NONE)
    await world.restart()
    expect(await world.groups.list()).toEqual([])
    expect(await world.offsets()).toEqual({})
  })
})

describe('the state that members report', () => {
  const stateOf = (offset: number, ...partitions: number[]) =>
    partitions.map((partition) => ({ subtopologyId: '1', partition, offset }))
  const withState = ({ active }: StreamsClient) => active.filter((name) => name.startsWith('1/'))

  it('brings each task back to the process with most of it, when all start again', async () => {
    const world = await worldWith(4, { 'group.streams.initial.rebalance.delay.ms': '3000' })
    const [a, b] = [new StreamsClient(world, 'a'), new StreamsClient(world, 'b')]
    await a.beat({ taskOffsets: [...stateOf(900, 1, 2), ...stateOf(5, 0, 3)] })
    await b.beat({ taskOffsets: [...stateOf(900, 0, 3), ...stateOf(5, 1, 2)] })
    await world.clock.advance(3_000)
    await settle(a, b)
    expect(withState(a)).toEqual(['1/1', '1/2'])
    expect(withState(b)).toEqual(['1/0', '1/3'])
  })

  it('decides which tasks a process gets that joins later', async () => {
    const world = await worldWith(4)
    const [a, b] = [new StreamsClient(world, 'a'), new StreamsClient(world, 'b')]
    await settle(a)
    await b.beat({ taskOffsets: stateOf(900, 0, 1) })
    await settle(a, b)
    expect(b.active).toHaveLength(4)
    expect(b.active).toEqual(expect.arrayContaining(['1/0', '1/1']))
  })

  it('is described until it changes, and takes memory only while the member stays', async () => {
    const world = await worldWith()
    const a = new StreamsClient(world, 'a')
    await settle(a)
    const usedBytes = () =>
      world.groups.limits().find(({ key }) => key.includes('group.memory'))?.used
    const before = usedBytes()
    const unknown = { subtopologyId: 'x', partition: 0, offset: 1 }
    await a.beat({ taskOffsets: [...stateOf(7, 0), unknown], taskEndOffsets: stateOf(9, 0) })
    await a.beat({ taskOffsets: null, taskEndOffsets: stateOf(11, 0) })
    expect((await world.groups.streams.describe(GROUP))?.members).toMatchObject([
      { taskOffsets: stateOf(7, 0), taskEndOffsets: stateOf(11, 0) },
    ])
    expect(usedBytes()).toBeGreaterThan(before!)
    await a.beat({ memberEpoch: -1 })
    await settle(new StreamsClient(world, 'a'))
    expect(usedBytes()).toBe(before)
  })

  it('is dropped if it exceeds the memory for groups, and the member stays', async () => {
    const world = await worldWith(2, { 'ottla.group.memory.max.bytes': '1048576' })
    const a = new StreamsClient(world, 'a')
    await a.beat({ taskOffsets: stateOf(1, ...Array(10_000).keys()) })
    expect((await world.groups.streams.describe(GROUP))?.members).toMatchObject([
      { taskOffsets: [] },
    ])
  })
})
