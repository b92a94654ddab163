import { expect, it } from 'vitest'
import { ErrorCode } from '#protocol'
import { Client } from './client.ts'
import { batchOf, controllerOf, Machines, ORDERS, threeNodes } from './machines.ts'

const leaderOf = (run: Machines) =>
  run.node(0).image?.topicsByName.get(ORDERS.topic)?.partitions[0]?.leaderId

async function electPreferred(run: Machines): Promise<void> {
  await run.finish(run.client.reassign(ORDERS, [2, 1]))
  const request = { electionType: 0, topicPartitions: null, timeoutMs: 10_000 }
  await run.finish(run.client.send('ElectLeaders', 2, request))
}

/** Node 1 leads, and node 2 follows. */
const CHANGES: Record<string, (run: Machines) => Promise<void>> = {
  'a clean stop': (run) => run.stop(1),
  'a preferred election': electPreferred,
  'the balancing of leaders': (run) => run.finish(run.client.reassign(ORDERS, [2, 1])),
  'a reassignment that only removes': (run) => run.finish(run.client.reassign(ORDERS, [2])),
  'a reassignment that adds': (run) => run.finish(run.client.reassign(ORDERS, [2, 0])),
}

/** The records take a while to reach node 2, so that it always lacks some. */
async function busyCluster(change: string, seed = 1, delayMs = 100, acks: 1 | -1 = 1) {
  const seconds = change.includes('balancing') ? '1' : '300'
  const settings = { 'leader.imbalance.check.interval.seconds': seconds }
  const run = await threeNodes({ seed, voters: 1, replicas: [1, 2], minInSync: 1, settings })
  const acknowledged: string[] = []
  const refused = new Map<string, number>()
  const waitsMs: number[] = []
  const client = run.clientOf(ORDERS)
  let isOver = false
  const produce = async () => {
    for (let count = 0; !isOver; count++) {
      const value = `v${count}x`
      const [startMs, isAtOld] = [run.world.nowMs, run.node(1).replicaOf(ORDERS)?.isLeader]
      const response = await client.produce(ORDERS, acks, batchOf(value)).catch(() => undefined)
      if (isAtOld) waitsMs.push(run.world.nowMs - startMs)
      if (response?.errorCode === ErrorCode.NONE) acknowledged.push(value)
      else if (response !== undefined) refused.set(value, response.errorCode)
      await run.world.sleep(1)
    }
  }
  const delay = async () => {
    while (!isOver) {
      run.internet.block(run.node(1).name, run.node(2).name)
      await run.world.sleep(delayMs)
      run.internet.unblock()
    }
  }
  const producing = Promise.all([produce(), delay()])
  await run.pass(200)
  const lost = async () => {
    await run.until(() => leaderOf(run) !== 1)
    await run.pass(500)
    isOver = true
    await run.finish(producing)
    const values = await run.read()
    return acknowledged.filter((value) => !values.includes(value))
  }
  return { run, refused, lost, waitsMs }
}

it.each(Object.entries(CHANGES))('%s loses no record with acks=1', async (name, change) => {
  for (const seed of [1, 2, 3]) {
    const { run, refused, lost } = await busyCluster(name, seed)
    await change(run)
    expect(await lost()).toEqual([])
    expect(run.setAside(1)).toEqual([])
    const errors = [...refused.values()]
    expect(errors.filter((code) => code !== ErrorCode.NOT_LEADER_OR_FOLLOWER)).toEqual([])
  }
})

it.each(Object.entries(CHANGES))(
  '%s refuses no batch that the successor keeps',
  async (name, change) => {
    for (const seed of [1, 2, 3, 4, 5, 6]) {
      const { run, refused, lost } = await busyCluster(name, seed, 1, seed % 2 === 0 ? 1 : -1)
      await change(run)
      await lost()
      const values = await run.read()
      expect([...refused.keys()].filter((value) => values.includes(value))).toEqual([])
    }
  },
)

it.each(['a clean stop', 'a preferred election', 'a reassignment that only removes'])(
  '%s waits only briefly for a successor that gets nothing, and sets the rest aside',
  async (name) => {
    const { run, lost } = await busyCluster(name, 1, 5_000)
    const startMs = run.world.nowMs
    await CHANGES[name]!(run)
    expect(run.world.nowMs - startMs).toBeLessThan(4_000)
    const values = await lost()
    await run.pass(2_000)
    const kept = run
      .setAside(1)
      .map((copy) => copy.values)
      .join('')
    expect(values.length).toBeGreaterThan(0)
    expect(values.filter((value) => !kept.includes(value))).toEqual([])
  },
)

it.each(Object.entries(CHANGES).slice(1))(
  '%s lets no producer with acks=1 wait at the old leader',
  async (name, change) => {
    const { run, lost, waitsMs } = await busyCluster(name)
    await change(run)
    await lost()
    expect(Math.max(...waitsMs)).toBeLessThan(20)
  },
)

const clientAt = (run: Machines, id: number) =>
  new Client({ ...run.clientOptions('direct'), addressOf: () => run.node(id).address })

/** Node 1 leads, and has a record that the nodes of `cutOff` cannot fetch. Node 2 is preferred. */
async function aheadOf(cutOff: number[], replicas = [1, 2, 3]) {
  const run = new Machines()
  for (const id of [0, 1, 2, 3]) {
    const roles = id === 0 ? 'broker,controller' : 'broker'
    run.add({ 'process.roles': roles, 'controller.quorum.voters': `0@${controllerOf(0)}` })
  }
  await run.start(0, 1, 2, 3)
  await run.createTopic(ORDERS.topic)
  await run.place(replicas)
  await run.write('a')
  await run.finish(run.client.reassign(ORDERS, [2, 1, ...replicas.slice(2)]))
  for (const id of cutOff) run.internet.block(run.node(1).name, run.node(id).name)
  await run.writeToLeaderOnly('b')
  const request = { electionType: 0, topicPartitions: null, timeoutMs: 10_000 }
  const elect = () => run.finish(run.client.send('ElectLeaders', 2, request))
  return { run, elect }
}

const leads = (run: Machines, id: number) => run.node(id).replicaOf(ORDERS)?.isLeader === true

it('a successor holds the clients of a partition while it fetches, and no others', async () => {
  const { run, elect } = await aheadOf([2])
  const other = await run.createTopicOn('other', [2])
  await elect()
  await run.pass(50)
  const held = [
    clientAt(run, 2).produce(ORDERS, 1, batchOf('c')),
    clientAt(run, 2).listOffset(ORDERS, -2),
    clientAt(run, 2).fetch({ ...ORDERS, offset: 0 }, 0),
  ]
  const free = clientAt(run, 2).produce(other, 1, batchOf('d'))
  expect((await run.finish(free)).errorCode).toBe(ErrorCode.NONE)
  expect((await run.finish(clientAt(run, 2).listOffset(other, -1))).offset).toBe(1)
  await run.pass(200)
  expect(leads(run, 2)).toBe(false)
  run.internet.unblock()
  const answers = await run.finish(Promise.all(held))
  expect(answers.map(({ errorCode }) => errorCode)).toEqual([0, 0, 0])
  expect(await run.read()).toBe('abc')
})

it('the other followers fetch from the old leader too, in case the successor goes at once', async () => {
  const { run, elect } = await aheadOf([3])
  await elect()
  await run.pass(100)
  run.internet.block(run.node(2).name, run.node(3).name)
  await run.until(() => run.node(2).replicaOf(ORDERS)?.log.logEndOffset === 2)
  expect(leads(run, 2)).toBe(false)
  run.internet.unblock()
  await run.until(() => leads(run, 2))
  expect(run.node(3).replicaOf(ORDERS)?.log.logEndOffset).toBe(2)
})

it('another follower that hangs delays the successor only briefly', async () => {
  const { run, elect } = await aheadOf([3])
  const startMs = run.world.nowMs
  await elect()
  expect(await run.until(() => leads(run, 2)).then(() => run.read())).toBe('ab')
  expect(run.world.nowMs - startMs).toBeLessThan(400)
})

it('a successor that stops first fetches what it owes', async () => {
  const { run, elect } = await aheadOf([2], [1, 2])
  await elect()
  await run.until(() => run.node(2).context?.replicas.handovers.hasTakeovers === true)
  const stopped = run.node(2).stop()
  await run.pass(500)
  run.internet.unblock()
  await run.finish(stopped)
  await run.until(() => leaderOf(run) === 1 && leads(run, 1))
  expect([await run.read(), run.setAside(1)]).toEqual(['ab', []])
})

it('a failover waits for no handover', async () => {
  const { run } = await aheadOf([2, 3])
  run.isolate(1)
  await run.until(() => leaderOf(run) !== 1)
  await run.pass(50)
  expect(leads(run, 2)).toBe(true)
  run.internet.unblock()
  await run.until(
    () => run.node(1).image?.topicsByName.get(ORDERS.topic)?.partitions[0]?.leaderId === 2,
  )
  expect(leads(run, 1)).toBe(false)
})

it('an idle partition changes its leader at once', async () => {
  const { run, elect } = await aheadOf([])
  await run.pass(5_000)
  await elect()
  await run.pass(50)
  expect(leads(run, 2)).toBe(true)
})

it('a leader whose successor has long been silent refuses the batches that wait', async () => {
  const { run } = await aheadOf([2], [1, 2])
  await run.pass(2_000)
  const { log } = run.node(1).replicaOf(ORDERS)!
  const stopped = run.node(1).stop()
  const response = await run.finish(run.client.produce(ORDERS, 1, batchOf('c')))
  expect([response.errorCode, log.logEndOffset]).toEqual([ErrorCode.NOT_LEADER_OR_FOLLOWER, 3])
  await run.finish(stopped)
})

it('a stop without a controller loses no record with acks=1', async () => {
  const { run, lost } = await busyCluster('a clean stop')
  run.cutPower(0)
  await run.stop(1)
  await run.start(0)
  await run.until(() => leaderOf(run) === 2)
  expect(await lost()).toEqual([])
})

it('a stop without a controller waits for a follower that is behind', async () => {
  const { run } = await aheadOf([2], [1, 2])
  await run.writeToLeaderOnly('c')
  run.cutPower(0)
  const stopped = run.node(1).stop()
  await run.pass(500)
  run.internet.unblock()
  await run.finish(stopped)
  await run.start(0)
  expect(await run.read()).toBe('abc')
})

it('a slow successor fetches acks=all too, so that the old leader truncates nothing', async () => {
  const { run, elect } = await aheadOf([], [1, 2])
  await run.pass(100)
  run.internet.block(run.node(1).name, run.node(2).name)
  const responses = []
  for (const value of 'cd') {
    responses.push(clientAt(run, 1).produce(ORDERS, -1, batchOf(value)))
    await run.pass(20)
  }
  await elect()
  await run.pass(1_000)
  run.internet.unblock()
  const codes = (await run.finish(Promise.all(responses))).map(({ errorCode }) => errorCode)
  expect([codes, await run.read()]).toEqual([[0, 0], 'abcd'])
})

it('acks=all that waits for a removed follower is still answered', async () => {
  const { run } = await aheadOf([3])
  const response = clientAt(run, 1).produce(ORDERS, -1, batchOf('c'))
  await run.pass(20)
  await run.finish(run.client.reassign(ORDERS, [2]))
  await run.pass(100)
  run.internet.unblock()
  expect([(await run.finish(response)).errorCode, await run.read()]).toEqual([0, 'abc'])
})

it('a leader that its followers cannot reach waits for no handover', async () => {
  const { run } = await aheadOf([2, 3])
  await run.until(() => leaderOf(run) !== 1)
  await run.pass(50)
  expect(leads(run, 1)).toBe(false)
})

it.each([1, 2, 3, 4, 5, 6])('all nodes stop at once, and lose no record: seed %i', async (seed) => {
  const run = await threeNodes({ seed, voters: 3, replicas: [1, 2, 0], minInSync: 1 })
  const acknowledged: string[] = []
  let isOver = false
  const producing = [0, 1, 2].map(async (id) => {
    const client = clientAt(run, id)
    for (let count = 0; !isOver; count++, await run.world.sleep(1)) {
      const value = `v${id}n${count}x`
      const response = await client.produce(ORDERS, 1, batchOf(value)).catch(() => undefined)
      if (response?.errorCode === ErrorCode.NONE) acknowledged.push(value)
    }
  })
  await run.pass(100)
  await run.finish(Promise.all(run.nodes.map((node) => node.stop())))
  isOver = true
  await run.finish(Promise.all(producing))
  await run.start(0, 1, 2)
  await run.whole()
  const values = await run.read()
  expect(acknowledged.filter((value) => !values.includes(value))).toEqual([])
})

it.each([
  { minInSync: 1, acks: -1 },
  { minInSync: 2, acks: -1 },
  { minInSync: 1, acks: 1 },
  { minInSync: 2, acks: 1 },
] as const)('the last node stops at once under load: %j', async ({ minInSync, acks }) => {
  const run = await threeNodes({ voters: 3, replicas: [2, 1, 0], minInSync })
  let isOver = false
  const producing = [1, 2, 3].map(async () => {
    const client = clientAt(run, 2)
    for (; !isOver; await run.world.sleep(1))
      await client.produce(ORDERS, acks, batchOf('a')).catch(() => undefined)
  })
  for (const id of [0, 1]) await run.stop(id)
  const startMs = run.world.nowMs
  await run.stop(2)
  expect(run.world.nowMs - startMs).toBeLessThan(500)
  isOver = true
  await run.finish(Promise.all(producing))
})
