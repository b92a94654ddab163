import { describe, expect, it } from 'vitest'
import { ErrorCode } from '#protocol'
import type { Settings } from './broker.ts'
import { batchOf, controllerOf, Machines, ORDERS, threeNodes } from './machines.ts'

const REPLICAS = [1, 2, 3]
/** Longer than all waits for replicas, and than the pause before a log is opened again. */
const PATIENCE_MS = 25_000

/** Node 0 is the only voter. The others have two disks, and the partition on the second. */
async function cluster(settings: Settings, cordoned = '/data'): Promise<Machines> {
  const run = new Machines()
  const shared = { 'controller.quorum.voters': `0@${controllerOf(0)}`, ...settings }
  run.add({ ...shared, 'process.roles': 'broker,controller' })
  const own = { ...shared, 'process.roles': 'broker', 'cordoned.log.dirs': cordoned }
  for (const _ of REPLICAS) run.add(own, undefined, ['/data', '/more'])
  await run.start(0, ...REPLICAS)
  await run.createTopic(ORDERS.topic)
  await run.place(REPLICAS)
  await run.write('a', 'b')
  return run
}

const stateOf = (run: Machines, id = 0) =>
  run.node(id).image?.topicsByName.get(ORDERS.topic)?.partitions[0]
const leaderOf = (run: Machines) => stateOf(run)?.leaderId

const LOST_MOUNTS = { whole: [], lost: ['more'], empty: ['data', 'more'] }
const STATES = Object.keys(LOST_MOUNTS) as (keyof typeof LOST_MOUNTS)[]
const COMBINATIONS = STATES.flatMap((a) => STATES.flatMap((b) => STATES.map((c) => [a, b, c])))

describe.each(['1', '2', '3'])('with min.insync.replicas=%s', (minInSync) => {
  it.each([
    ['sync', 'crash'],
    ['os', 'crash'],
    ['sync', 'stop'],
    ['os', 'stop'],
  ])(
    'and flush policy %s, a whole copy leads after a %s, and no empty one',
    async (policy, end) => {
      const served: Record<string, string | undefined> = {}
      const expected: typeof served = {}
      for (const [at, states] of COMBINATIONS.entries()) {
        const run = await cluster({
          'min.insync.replicas': minInSync,
          'ottla.flush.policy': policy,
        })
        if (end === 'stop') for (const id of [3, 2, 1, 0]) await run.stop(id)
        else for (const node of run.nodes) node.crash('process')
        for (const [index, state] of states.entries())
          for (const mount of LOST_MOUNTS[state]) run.node(index + 1).disk.loseMount(mount)
        await run.start(0, ...(at % 2 === 0 ? REPLICAS : REPLICAS.toReversed()))
        const untilMs = run.world.nowMs + PATIENCE_MS
        await run.until(() => run.isServed || run.world.nowMs > untilMs)
        served[String(states)] = run.isServed ? await run.read() : undefined
        expected[String(states)] = states.includes('whole') ? 'ab' : undefined
      }
      expect(served).toEqual(expected)
    },
  )
})

describe.each([0, 1, 2])('of three voters with one disk each, node %i', (id) => {
  const written = async (policy = 'sync') => {
    const settings = { 'ottla.flush.policy': policy }
    const run = await threeNodes({ voters: 3, replicas: [0, 1, 2], minInSync: 1, settings })
    await run.write('a', 'b')
    return run
  }

  it('stays down after a crash of all, and the others serve', async () => {
    const run = await written()
    run.cutPower(0, 1, 2)
    await run.start(...[0, 1, 2].filter((other) => other !== id))
    expect(await run.read()).toBe('ab')
  })

  it.each(['sync', 'os'])('is empty after a crash of all, with policy %s', async (policy) => {
    const run = await written(policy)
    for (const node of run.nodes) node.crash('process')
    run.node(id).disk.loseMount('data')
    await run.start(0, 1, 2)
    expect(await run.read()).toBe('ab')
  })

  it('is empty after all were stopped at once', async () => {
    const run = await written()
    await run.finish(Promise.all(run.nodes.map((node) => node.stop())))
    run.node(id).disk.loseMount('data')
    await run.start(0, 1, 2)
    expect(await run.read()).toBe('ab')
  })
})

it.each(REPLICAS)('brokers that crash beside their controller serve if %i is empty', async (id) => {
  for (const isSilent of [false, true]) {
    const run = await cluster({ 'min.insync.replicas': '1' })
    if (isSilent) for (const each of REPLICAS) run.isolate(each)
    else for (const each of REPLICAS) run.node(each).crash('process')
    await run.pass(5_000)
    if (isSilent) run.cutPower(...REPLICAS)
    run.internet.dropBlocked()
    for (const mount of LOST_MOUNTS.empty) run.node(id).disk.loseMount(mount)
    await run.start(...REPLICAS)
    expect(await run.read()).toBe('ab')
  }
})

it('the last broker of a cluster reports its commits to a controller that still runs', async () => {
  const run = await cluster({ 'min.insync.replicas': '1' })
  const { metadata } = run.node(0).context!
  for (const id of [...REPLICAS, 0]) await run.stop(id)
  expect(metadata.current.brokers.get(0)).toMatchObject({ hasReportedCommits: true })
})

it('the last of three voters stops without waiting to report its commits', async () => {
  const run = await threeNodes({ voters: 3, replicas: [2, 1, 0], minInSync: 1 })
  await run.write('a')
  for (const id of [0, 1]) await run.stop(id)
  await run.write('b')
  const startMs = run.world.nowMs
  await run.stop(2)
  expect(run.world.nowMs - startMs).toBeLessThan(500)
})

it.each([-1, 1])('a leader that has reported its commits refuses acks=%i', async (acks) => {
  const run = await cluster({ 'min.insync.replicas': '1' })
  for (const id of [3, 2]) await run.stop(id)
  run.internet.block(run.node(1).name, run.node(0).name)
  const stopped = run.node(1).stop()
  await run.pass(50)
  const response = run.client.produce(ORDERS, acks, batchOf('c'))
  await run.pass(500)
  run.internet.unblock()
  expect((await run.finish(response)).errorCode).toBe(ErrorCode.NOT_LEADER_OR_FOLLOWER)
  await run.finish(stopped)
})

it('a leader that has reported its commits refuses to delete records', async () => {
  const run = await cluster({ 'min.insync.replicas': '1' })
  for (const id of [3, 2]) await run.stop(id)
  run.internet.block(run.node(1).name, run.node(0).name)
  const stopped = run.node(1).stop()
  await run.pass(50)
  const { log } = run.node(1).replicaOf(ORDERS)!
  const { errorCode } = await run.finish(run.client.deleteRecords(ORDERS, 1))
  expect([errorCode, log.logStartOffset]).toEqual([ErrorCode.NOT_LEADER_OR_FOLLOWER, 0])
  run.internet.unblock()
  await run.finish(stopped)
})

describe('the last leader was stopped cleanly, and stays down', () => {
  it.each(['1', '2', '3'])('a whole copy leads, with min.insync.replicas=%s', async (minInSync) => {
    const run = await cluster({ 'min.insync.replicas': minInSync })
    for (const id of [3, 2, 1]) await run.stop(id)
    for (const mount of LOST_MOUNTS.empty) run.node(2).disk.loseMount(mount)
    await run.start(2, 3)
    expect(await run.read()).toBe('ab')
  })

  it.each([
    { minInSync: '1', acks: -1 },
    { minInSync: '1', acks: 1 },
    { minInSync: '2', acks: 1 },
  ])('a copy that lacks its last record waits for it: %j', async ({ minInSync, acks }) => {
    const run = await cluster({ 'min.insync.replicas': minInSync })
    for (const id of [3, 2]) await run.stop(id)
    await run.finish(run.client.produce(ORDERS, acks, batchOf('c')))
    await run.stop(1)
    await run.start(3)
    await run.pass(PATIENCE_MS)
    expect(leaderOf(run)).toBe(-1)
    await run.start(1)
    await run.start(2)
    await run.whole()
    expect(await run.read()).toBe('abc')
  })

  it('a copy waits for a record that it took while it reported another partition', async () => {
    const run = await cluster({ 'min.insync.replicas': '2' })
    const other = await run.createTopicOn('other', REPLICAS)
    for (const id of [3, 2]) await run.stop(id)
    await run.finish(run.clientOf(other).produce(other, 1, batchOf('x')))
    run.internet.block(run.node(1).name, run.node(0).name)
    const stopped = run.node(1).stop()
    await run.pass(50)
    await run.writeToLeaderOnly('c')
    run.internet.unblock()
    await run.finish(stopped)
    await run.start(3)
    await run.pass(PATIENCE_MS)
    expect(leaderOf(run)).toBe(-1)
  })

  it('a record that it alone has holds up no other partition', async () => {
    const run = await cluster({ 'min.insync.replicas': '2' })
    await run.createTopicOn('other', REPLICAS)
    for (const id of [3, 2]) await run.stop(id)
    await run.writeToLeaderOnly('c')
    await run.stop(1)
    await run.start(3)
    await run.pass(PATIENCE_MS)
    const { leaderId } = run.node(0).image!.topicsByName.get('other')!.partitions[0]!
    expect([leaderOf(run), leaderId]).toEqual([-1, 3])
  })

  it('a copy does not bring back what it has trimmed', async () => {
    const run = await cluster({ 'min.insync.replicas': '1' })
    for (const id of [3, 2]) await run.stop(id)
    await run.finish(run.client.deleteRecords(ORDERS, 1))
    await run.stop(1)
    await run.start(2, 3)
    await run.pass(PATIENCE_MS)
    await run.start(1)
    expect(await run.read()).toBe('b')
  })
})

it.each(['stopped', 'cut off'])(
  'an eligible replica that was %s repeats a deletion when the leader of that time returns',
  async (how) => {
    const run = await cluster({ 'min.insync.replicas': '2' })
    await run.stop(3)
    await run.write('c')
    if (how === 'stopped') await run.stop(2)
    else run.isolate(2)
    await run.until(() => stateOf(run, 1)?.inSyncReplicas.length === 1)
    await run.finish(run.client.deleteRecords(ORDERS, 1))
    await run.stop(1)
    run.internet.unblock()
    await run.start(...(how === 'stopped' ? [2, 3] : [3]))
    await run.write('d')
    await run.start(1)
    await run.whole()
    await run.pass(1_000)
    const starts = REPLICAS.map((id) => run.node(id).replicaOf(ORDERS)?.log.logStartOffset)
    expect(starts).toEqual([1, 1, 1])
    await run.pass(5_000)
    const lines = [2, 3].flatMap((id) => run.node(id).logger.lines)
    expect(lines.join('\n')).toMatch(/warn.*records that a returning replica has deleted/)
  },
)

it('a leader that was doubted commits alone only once it is heard, and refuses nothing', async () => {
  const settings = { 'broker.session.timeout.ms': '6000', 'broker.heartbeat.interval.ms': '250' }
  const run = await threeNodes({ voters: 1, replicas: [1, 2], minInSync: 1, settings })
  await run.write('a')
  run.isolate(2)
  await run.pass(2_600)
  // Node 1 still gets the metadata, but its heartbeats are delayed.
  const { brokers } = run.node(0).context!.controller
  const heartbeat = brokers.heartbeat.bind(brokers)
  let isHeard = false
  brokers.heartbeat = async (request) => {
    while (request.brokerId === 1 && !isHeard) await run.world.sleep(10)
    return heartbeat(request)
  }
  await run.until(() => stateOf(run, 1)?.inSyncReplicas.length === 1)
  expect(stateOf(run, 1)).toMatchObject({ leaderId: 1, elr: [2] })
  const response = run.client.produce(ORDERS, -1, batchOf('b'))
  await run.pass(100)
  expect(run.node(1).replicaOf(ORDERS)).toMatchObject({ highWatermark: 1 })
  isHeard = true
  expect((await run.finish(response)).errorCode).toBe(ErrorCode.NONE)
})

it('a leader that is slow to enter service still gives the others their time', async () => {
  const run = await cluster({ 'min.insync.replicas': '1' })
  for (const id of [3, 2, 1, 0]) await run.stop(id)
  await run.start(0)
  const { brokers } = run.node(0).context!.controller
  const heartbeat = brokers.heartbeat.bind(brokers)
  const startMs = run.world.nowMs
  brokers.heartbeat = (request) => {
    const isEarly = run.world.nowMs < startMs + 1_500 + 200 * request.brokerId
    return heartbeat({
      ...request,
      wantFence: request.wantFence || (isEarly && request.brokerId > 0),
    })
  }
  await run.start(...REPLICAS)
  expect(await run.read()).toBe('ab')
  await run.pass(2_000)
  expect(run.node(1).logger.lines.join()).not.toContain('without having compared')
})

it('a node that lacks one disk stays eligible for the logs of the other', async () => {
  const run = await cluster({ 'min.insync.replicas': '2' })
  for (const id of [3, 2, 1]) await run.stop(id)
  run.node(1).disk.loseMount('data')
  await run.start(1, 3)
  expect(await run.read()).toBe('ab')
})

describe('a leader that has committed records alone, and then lacks its disk', () => {
  it.each([
    { mounts: ['more'], hasController: true },
    { mounts: ['more'], hasController: false },
    { mounts: ['data', 'more'], hasController: true },
    { mounts: ['data', 'more'], hasController: false },
  ])('leaves the choice to the operator: %j', async ({ mounts, hasController }) => {
    const run = await cluster({ 'min.insync.replicas': '1' })
    for (const id of hasController ? [3, 2] : [3, 2, 0]) await run.stop(id)
    await run.write('c')
    await run.stop(1)
    const remount = run.copyDisk(1)
    for (const mount of mounts) run.node(1).disk.loseMount(mount)
    await run.start(...(hasController ? [] : [0]), ...REPLICAS)
    await run.pass(PATIENCE_MS)
    expect([run.isServed, leaderOf(run)]).toEqual([false, -1])
    if (mounts.length === 1) {
      await run.stop(1)
      remount()
      await run.start(1)
      expect(await run.read()).toBe('abc')
      return
    }
    await run.finish(run.client.electUncleanly())
    expect(await run.read()).toBe('ab')
  })

  it('is passed over by an unclean election', async () => {
    const run = await cluster({ 'min.insync.replicas': '1' })
    for (const id of [3, 2]) await run.stop(id)
    await run.write('c')
    await run.stop(1)
    run.node(1).disk.loseMount('more')
    await run.start(...REPLICAS)
    await run.until(() => run.errors.join().includes('so nobody leads'))
    await run.finish(run.client.electUncleanly())
    expect(await run.read()).toBe('ab')
  })
})

it.each([[['more']], [['data', 'more']]])(
  'a replica that missed the commits of two others does not lead when both lack %j',
  async (mounts) => {
    const run = await cluster({ 'min.insync.replicas': '2' })
    for (const id of [3, 0]) await run.stop(id)
    await run.write('c')
    for (const id of [1, 2]) run.node(id).crash('process')
    for (const id of [1, 2]) for (const mount of mounts) run.node(id).disk.loseMount(mount)
    await run.start(0, ...REPLICAS)
    await run.pass(PATIENCE_MS)
    expect(run.isServed).toBe(false)
  },
)

it('a leader notices that its first disk is not mounted', async () => {
  const run = await cluster({ 'min.insync.replicas': '1' }, '/more')
  for (const id of [3, 2, 0]) await run.stop(id)
  await run.write('c')
  await run.stop(1)
  const remount = run.copyDisk(1)
  run.node(1).disk.loseMount('data')
  await run.start(0, ...REPLICAS)
  await run.pass(PATIENCE_MS)
  expect(run.isServed).toBe(false)
  await run.stop(1)
  remount()
  await run.start(1)
  expect(await run.read()).toBe('abc')
})

it('a leader whose disk fails hands over to a replica that returns with all records', async () => {
  const run = await cluster({ 'min.insync.replicas': '1' })
  for (const id of [3, 2]) await run.stop(id)
  run.node(1).disk.inject({ operation: 'write', path: /^\/more/, code: 'EIO' })
  void run.write('c').catch(() => undefined)
  await run.until(() => !run.isServed)
  await run.start(2)
  await run.until(() => leaderOf(run) === 2)
  expect(await run.read()).toMatch(/^ab/)
})

it('a node reports a loss only until it is in sync again', async () => {
  const run = await cluster({ 'min.insync.replicas': '2' })
  const { disk } = run.node(1)
  run.cutPower(1)
  disk.open('/more/.ottla-lost', 'create').close()
  await run.start(1)
  expect(disk.files()).toContain('/more/.ottla-lost')
  await run.whole()
  await run.pass(1_000)
  expect(disk.files()).not.toContain('/more/.ottla-lost')
})
