import { describe, expect, it } from 'vitest'
import { ErrorCode } from '#protocol'
import type { SimBroker } from './broker.ts'
import { OUTSIDE } from './client.ts'
import {
  batch,
  GROUPS,
  keyIn,
  LIMIT_MS,
  OF_COORDINATORS,
  PARTITIONS,
  Run,
  SEEDS,
  TOPIC,
} from './failover-run.ts'
import { NORMAL_PACE } from './paced-disk.ts'

const linesOf = (nodes: readonly SimBroker[], text: string) =>
  nodes.flatMap(({ logger }) => logger.lines.filter((line) => line.includes(text)))

/** Sends one request of each kind for what the node leads. Resolves to the errors. */
async function errorsOf(run: Run, node: SimBroker): Promise<number[]> {
  const partition = run.ledBy(node)
  const group = GROUPS[run.ledBy(node, OF_COORDINATORS).index]!
  const client = () => run.clientOf(node)
  const responses = await Promise.all([
    client().produce(partition, 1, batch(partition)),
    client().produce(partition, -1, batch(partition)),
    client().fetch({ ...partition, offset: 0 }, 0),
    client().listOffset(partition, -1),
    client().readKey(partition, keyIn(partition)),
    client().committed(group, partition),
    client()
      .commit({ group, ...OUTSIDE }, partition, 1)
      .then((errorCode) => ({ errorCode })),
  ])
  return responses.map(({ errorCode }) => errorCode).filter((code) => code !== ErrorCode.NONE)
}

async function viewOf(run: Run, node: SimBroker) {
  const { brokers, topics } = await run.clientOf(node).metadata([TOPIC])
  const leaderIds = topics[0]?.partitions.map(({ leaderId }) => leaderId)
  return { brokerIds: brokers.map(({ nodeId }) => nodeId).sort(), leaderIds }
}

describe('when all nodes pause', () => {
  it.each([1_700, 5_000, 40_000])('for %i ms, clients see no error and no change', async (ms) => {
    for (const seed of SEEDS) {
      const run = await new Run(seed).start()
      const { epoch, nodes } = run
      const before = await run.finish(viewOf(run, run.broker))
      const pause = run.cluster.suspend(nodes, ms, seed % 2 === 1)
      await run.pass(ms - 100)
      const errors = Promise.all(nodes.map((node) => errorsOf(run, node)))
      const views = Promise.all(nodes.map((node) => viewOf(run, node)))
      expect((await run.finish(errors)).flat()).toEqual([])
      expect(await run.finish(views)).toEqual([before, before, before])
      await pause
      await run.pass(LIMIT_MS)
      expect([run.epoch, ...run.fenced]).toEqual([epoch])
      expect(linesOf(nodes, 'cut off')).toEqual([])
    }
  })

  it.each([1, -1])('a write with acks=%i that was under way is acknowledged', async (acks) => {
    const run = await new Run(1, () => ({ 'replica.lag.time.max.ms': '10000' })).start()
    const { broker } = run
    const partition = run.ledBy(broker)
    const { log } = broker.replicaOf(partition)!
    const { logEndOffset } = log
    for (const node of run.nodes) node.pace = { ...NORMAL_PACE, syncExtraMs: 5 }
    const response = run.clientOf(broker).produce(partition, acks, batch(partition))
    await run.world.runUntil(() => log.logEndOffset > logEndOffset, 1_000, 'the append')
    void run.cluster.suspend(run.nodes, 20_000, true)
    expect((await run.finish(response)).errorCode).toBe(ErrorCode.NONE)
    await run.pass(LIMIT_MS)
    expect(linesOf(run.nodes, 'fallen behind')).toEqual([])
  })
})

describe.each(['broker', 'controller'] as const)('a %s', (role) => {
  it('that is cut off lists itself, and says so in its log', async () => {
    const run = await new Run(1).start()
    const victim = run[role]
    const cut = run.cluster.separate([victim], 'cut off', 12_000)
    await run.pass(2_500)
    const { brokerIds, leaderIds } = await run.finish(viewOf(run, victim))
    expect(brokerIds).toEqual([0, 1, 2])
    expect(leaderIds).not.toContain(run.nodes.indexOf(victim))
    await run.finish(cut)
    await run.pass(LIMIT_MS)
    await run.whole()
    expect(linesOf(run.nodes, 'takes itself for cut off')).toHaveLength(1)
    expect(linesOf([victim], 'reaches the controller again')).toHaveLength(1)
  })

  it('that was taken for dead gets more time, until the cluster is calm', async () => {
    const run = await new Run(1).start()
    const victim = run[role]
    await run.finish(run.cluster.suspend([victim], 3_000, true))
    await run.pass(1_000)
    await run.whole()
    expect([...run.fenced]).toEqual([run.nodes.indexOf(victim)])
    expect(linesOf([run.controller], 'the timeouts grow')).not.toEqual([])
    run.fenced.clear()
    for (const node of [...run.nodes, ...run.nodes]) {
      await run.finish(run.cluster.suspend([node], 5_000, true))
      await run.work()
    }
    const { epoch } = run
    await run.finish(run.cluster.suspend([run.controller], 1_500, true))
    await run.pass(LIMIT_MS)
    expect([run.epoch, ...run.fenced]).toEqual([epoch])
    for (let minute = 0; minute < 3; minute++) await run.pass(45_000)
    expect(linesOf([run.controller], 'again: the timeouts shrink').at(-1)).toContain(
      '"sessionMs":2000,"fetchTimeoutMs":1000',
    )
    const hung = run.cluster.leaderOf(PARTITIONS[0]!)!
    void run.cluster.suspend([hung], 20_000, true)
    expect(await run.work()).toBeLessThan(LIMIT_MS)
  })

  it('that hangs is replaced after 9 s at most, however slow the nodes were', async () => {
    const run = await new Run(1).start()
    for (let count = 0; count < 3; count++) {
      await run.finish(run.cluster.suspend(run.nodes, 8_000, true))
      await run.work()
    }
    void run.cluster.separate([run[role]], 'cut off', 20_000)
    const tookMs = await run.work()
    expect(tookMs).toBeGreaterThan(8_000)
    expect(tookMs).toBeLessThan(11_000)
  })

  it('gets no more time than the session that the user has set', async () => {
    const run = await new Run(1, () => ({ 'broker.session.timeout.ms': '2000' })).start()
    await run.finish(run.cluster.suspend(run.nodes, 3_000, true))
    await run.work()
    void run.cluster.separate([run[role]], 'cut off', 20_000)
    expect(await run.work()).toBeLessThan(LIMIT_MS)
    expect(linesOf(run.nodes, 'timeouts')).toEqual([])
  })

  it('hands over if its followers cannot reach it', async () => {
    const run = await new Run(1).start()
    const victim = run[role]
    const kept = PARTITIONS.filter((partition) => run.cluster.leaderOf(partition) !== victim)
    const leaders = () => kept.map((partition) => run.cluster.leaderOf(partition)?.name)
    const before = leaders()
    for (const { name } of run.nodes) run.internet.blockPort(name, victim.address.port)
    expect(await run.work()).toBeLessThan(10_000)
    await run.pass(20_000)
    expect([run.ledBy(victim), ...leaders(), ...run.fenced]).toEqual([undefined, ...before])
    expect(linesOf([victim], 'followers cannot reach this leader')).not.toEqual([])
    run.internet.unblock()
    await run.whole()
  })

  it('keeps its partitions if one of two followers can reach it', async () => {
    const run = await new Run(1).start()
    const victim = run[role]
    const partition = run.ledBy(victim)
    run.internet.blockPort(run.nodes.find((node) => node !== victim)!.name, victim.address.port)
    await run.work()
    expect(run.cluster.leaderOf(partition)?.name).toBe(victim.name)
  })
})

it('committed offsets are served after a cut of 12 s between all nodes', async () => {
  const run = await new Run(1).start()
  const { broker } = run
  const group = GROUPS[run.ledBy(broker, OF_COORDINATORS).index]!
  void run.cluster.separate(run.nodes, 'cut off', 12_000)
  await run.pass(2_500)
  const committed = await run.finish(run.clientOf(broker).committed(group, PARTITIONS[0]!))
  expect(committed.errorCode).toBe(ErrorCode.NONE)
})

it('a leader keeps a partition whose followers do not try to fetch', async () => {
  const run = await new Run(1).start()
  const { broker } = run
  const partition = run.ledBy(broker)
  for (const node of run.nodes.filter((node) => node !== broker)) {
    for (const replica of node.context!.replicas.partitions()) {
      if (replica.leaderId === run.nodes.indexOf(broker)) replica.resign(replica.leaderEpoch)
    }
  }
  await run.pass(20_000)
  expect(run.cluster.leaderOf(partition)?.name).toBe(broker.name)
})

it('leases stay safe if only some nodes let their timeouts grow', async () => {
  for (const seed of SEEDS) {
    const own = { 'broker.session.timeout.ms': '2000' }
    const run = await new Run(seed, (id) => (id === seed % 3 ? own : {})).start()
    for (let round = 0; round < 8; round++) {
      const { random } = run.world
      const victim = random.oneIn(2) ? run.controller : run.broker
      const ms = 500 + random.below(7_000)
      const fault = random.oneIn(2)
        ? run.cluster.suspend([victim], ms, random.oneIn(2))
        : run.cluster.separate([victim], 'cut off', ms)
      await run.work()
      await run.finish(fault)
      await run.pass(LIMIT_MS)
      await run.whole()
    }
  }
})

it('nodes that run for moments between pauses keep their controller', async () => {
  const run = await new Run(1).start()
  const { epoch, world } = run
  for (const node of run.nodes) {
    const starve = () => {
      world.suspend(node.name)
      world.schedule(world.random.below(1_300), 'its turn', () => {
        world.continue(node.name)
        world.schedule(20 + world.random.below(60), 'the end of its turn', starve)
      })
    }
    starve()
  }
  for (const untilMs = world.nowMs + 300_000; world.nowMs < untilMs;) {
    await run.pass(5_000)
  }
  expect(run.epoch - epoch).toBeLessThanOrEqual(2)
  expect([...run.fenced]).toEqual([])
})
