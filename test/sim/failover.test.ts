import { describe, expect, it } from 'vitest'
import { ErrorCode } from '#protocol'
import { TRANSACTIONS_TOPIC } from '../../src/config/internal-topics.ts'
import type { Settings } from './broker.ts'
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

describe.each(['broker', 'controller'] as const)('a %s that leads and coordinates', (role) => {
  for (const seed of SEEDS) {
    it.each(['suspended', 'cut off', 'deaf', 'mute', 'without power'] as const)(
      `is replaced within 3 s when it is %s, SEED=${seed}`,
      async (blow) => {
        const run = await new Run(seed).start()
        const { cluster, [role]: victim } = run
        // In some runs, only one of the voters gets the last record.
        void run.configure(run.controller).catch(() => {})
        await run.pass(run.world.random.below(seed % 2 === 0 ? 500 : 12))
        if (blow === 'suspended') void cluster.suspend([victim], 4_000, seed % 2 === 0)
        else void cluster.separate([victim], blow === 'without power' ? 'cut off' : blow, 4_000)
        if (blow === 'without power') void cluster.crash([victim], 'power', 4_000)
        expect(await run.work()).toBeLessThan(LIMIT_MS)
        await run.whole()
        expect([...run.fenced]).toEqual([run.nodes.indexOf(victim)])
      },
    )
  }

  it.each([
    ['syncs', 'sync', { syncExtraMs: 25_000 }],
    ['syncs', 'os', { syncExtraMs: 25_000 }],
    ['all calls', 'sync', { extraMs: 25_000 }],
    ['all calls', 'os', { extraMs: 25_000 }],
  ])('hands over when %s of its disk hang, with flush policy %s', async (_, policy, delay) => {
    const run = await new Run(1, () => ({ 'ottla.flush.policy': policy })).start()
    const victim = run[role]
    const isHung = () => victim.context!.replicas.directories()[0]!.isHung
    victim.pace = { ...NORMAL_PACE, ...delay }
    expect(await run.work()).toBeLessThan(9_000)
    expect([isHung(), victim.isController, run.ledBy(victim)]).toEqual([true, false, undefined])
    expect(await run.finish(run.configure(run.controller))).toBe(ErrorCode.NONE)
    // Clients that know only this node must find the others.
    const { topics } = await run.finish(run.clientOf(victim).metadata([TOPIC]))
    expect(topics[0]?.partitions.map(({ leaderId }) => run.nodes[leaderId]?.name)).toEqual(
      PARTITIONS.map((partition) => run.cluster.leaderOf(partition)?.name),
    )
    victim.pace = NORMAL_PACE
    await run.pass(25_000)
    await run.whole()
    expect(isHung()).toBe(false)
  })

  it('is the only node to report that it was blocked, once it runs again', async () => {
    const run = await new Run(1).start()
    const victim = run[role]
    await run.finish(run.cluster.suspend([victim], 6_000, true))
    await run.whole()
    expect(run.nodes.map((node) => node.blockedCount)).toEqual(
      run.nodes.map((node) => (node === victim ? 1 : 0)),
    )
  })

  it('keeps its partitions while each of its syncs takes 3 s', async () => {
    const run = await new Run(1).start()
    const victim = run[role]
    const partition = run.ledBy(victim)
    // The first frame of the write-ahead log takes two syncs.
    await run.work()
    victim.pace = { ...NORMAL_PACE, syncExtraMs: 3_000 }
    for (let count = 0; count < 5; count++) {
      const answer = await run.finish(run.clientOf(victim).produce(partition, -1, batch(partition)))
      expect(answer.errorCode).toBe(ErrorCode.NONE)
    }
  })

  it.each(['ran', 'stood still'])('serves nothing on waking, if its clock %s', async (clock) => {
    const run = await new Run(1).start()
    const victim = run[role]
    const partition = run.ledBy(victim)
    const group = GROUPS[run.ledBy(victim, OF_COORDINATORS).index]!
    const client = () => run.clientOf(victim)
    const { log } = victim.replicaOf(partition)!
    const { logEndOffset } = log
    const accepted = client().produce(partition, 1, batch(partition))
    await run.world.runUntil(() => log.logEndOffset > logEndOffset, 1_000, 'the append')
    run.world.suspend(victim.name)
    run.asleep = victim
    const startClock = clock === 'ran' ? undefined : victim.stopClock()
    void run.cluster.separate([victim], 'cut off', 20_000)
    await run.work()
    startClock?.()
    run.asleep = undefined
    run.world.continue(victim.name)
    const responses = [
      accepted,
      client().produce(partition, 1, batch(partition)),
      client().fetch({ ...partition, offset: 0 }, 0),
      client().listOffset(partition, -1),
      client().readKey(partition, keyIn(partition)),
    ]
    for (const { errorCode } of await run.finish(Promise.all(responses))) {
      expect(errorCode).toBe(ErrorCode.NOT_LEADER_OR_FOLLOWER)
    }
    const committed = await run.finish(client().committed(group, PARTITIONS[0]!))
    expect(committed.errorCode).toBe(ErrorCode.NOT_COORDINATOR)
    const { topics } = await run.finish(client().metadata([TOPIC]))
    const leaderIds = topics[0]?.partitions.map(({ leaderId }) => leaderId)
    expect(leaderIds).not.toContain(run.nodes.indexOf(victim))
  })

  it.each<Settings>([
    { 'broker.session.timeout.ms': '9000' },
    { 'broker.heartbeat.interval.ms': '2000' },
    { 'controller.quorum.fetch.timeout.ms': '2000' },
  ])('keeps a session of 9 s with %o', async (settings) => {
    const run = await new Run(1, () => settings).start()
    void run.cluster.separate([run[role]], 'cut off', 20_000)
    const tookMs = await run.work()
    expect(tookMs).toBeGreaterThan(7_000)
    expect(tookMs).toBeLessThan(11_000)
    expect(run.fenced.size).toBe(1)
  })

  it('stops serving in time although fetches may wait for long', async () => {
    const run = await new Run(1, () => ({ 'replica.fetch.wait.max.ms': '5000' })).start()
    void run.cluster.separate([run[role]], 'cut off', 20_000)
    expect(await run.work()).toBeLessThan(LIMIT_MS)
  })
})

it('the cluster works again after all its disks have hung', async () => {
  const run = await new Run(1).start()
  for (const node of run.nodes) node.pace = { ...NORMAL_PACE, extraMs: 10_000 }
  run.world.schedule(8_000, 'the disks recover', () => {
    for (const node of run.nodes) node.pace = NORMAL_PACE
  })
  expect(await run.work()).toBeLessThan(25_000)
  await run.pass(10_000)
  await run.whole()
})

/** Only the first controller has sessions of 9 s, as in a rolling upgrade. */
async function withPatientController(): Promise<Run> {
  const trial = await new Run(1).start()
  const slowId = trial.nodes.indexOf(trial.controller)
  const slow = { 'broker.session.timeout.ms': '9000' }
  const run = await new Run(1, (id) => (id === slowId ? slow : {})).start()
  expect(run.controller).toBe(run.nodes[slowId])
  return run
}

it('a disk gets as much time as the controller gives to its node', async () => {
  const run = await withPatientController()
  run.broker.pace = { ...NORMAL_PACE, syncExtraMs: 25_000 }
  const tookMs = await run.work()
  expect(tookMs).toBeGreaterThan(9_000)
  expect(tookMs).toBeLessThan(14_000)
})

it('a new controller honours the longer sessions of the last one', async () => {
  const run = await withPatientController()
  void run.cluster.separate([run.controller], 'cut off', 12_000)
  expect(await run.work()).toBeGreaterThan(7_000)
  await run.whole()
  run.fenced.clear()
  await run.pass(10_000)
  expect([...run.fenced]).toEqual([])
})

it('a controller that loses one voter after the other stops serving in time', async () => {
  for (const seed of SEEDS) {
    const run = await new Run(seed).start()
    const { controller, broker } = run
    run.internet.block(controller.name, broker.name)
    await run.pass(700)
    void run.cluster.separate([controller], 'cut off', 20_000)
    expect(await run.work()).toBeLessThan(LIMIT_MS)
  }
})

it('acks=1 is refused if the leader stops serving during the sync', async () => {
  const run = await new Run(1).start()
  const { broker } = run
  const [client, partition] = [run.clientOf(broker), run.ledBy(broker)]
  const replica = broker.replicaOf(partition)!
  broker.pace = { ...NORMAL_PACE, syncExtraMs: 70 }
  void run.cluster.separate([broker], 'cut off', 20_000)
  let errorCode: number = ErrorCode.NONE
  while (replica.refusal(-1) === ErrorCode.NONE) {
    errorCode = (await run.finish(client.produce(partition, 1, batch(partition)))).errorCode
  }
  expect(errorCode).toBe(ErrorCode.NOT_LEADER_OR_FOLLOWER)
})

it('a request that was forwarded to a hung controller goes to the next one', async () => {
  const run = await new Run(1).start()
  const startMs = run.world.nowMs
  void run.cluster.suspend([run.controller], 20_000, true)
  expect(await run.finish(run.configure(run.broker))).toBe(ErrorCode.NONE)
  expect(run.world.nowMs - startMs).toBeLessThan(LIMIT_MS)
})

it('the marker of a transaction that was sent to a hung leader goes to the next one', async () => {
  const run = await new Run(1, () => ({ 'transaction.state.log.num.partitions': '1' })).start()
  await run.finish(run.clientOf(run.controller).findTransactionCoordinator('t'))
  await run.pass(1_000)
  const coordinator = run.cluster.leaderOf({ topic: TRANSACTIONS_TOPIC, index: 0 })!
  const victim = run.nodes.find((node) => node !== coordinator)!
  const [client, partition] = [run.clientOf(coordinator), run.ledBy(victim)]
  const producer = await run.finish(client.takeOver('t', 60_000, undefined))
  await run.finish(client.addPartition('t', producer, partition))
  const committed = () => run.cluster.leaderOf(partition)?.replicaOf(partition)?.highWatermark ?? 0
  const state = coordinator.replicaOf({ topic: TRANSACTIONS_TOPIC, index: 0 })!
  const [before, stateBefore] = [committed(), state.highWatermark]
  void client.end('t', 1, producer, true)
  await run.world.runUntil(() => state.highWatermark > stateBefore, 1_000, 'the decision')
  const startMs = run.world.nowMs
  void run.cluster.suspend([victim], 60_000, true)
  await run.world.runUntil(() => committed() > before, 60_000, 'the marker')
  expect(run.world.nowMs - startMs).toBeLessThan(LIMIT_MS)
})

describe('when each sync takes 1 s', () => {
  async function slowRun(seed: number): Promise<Run> {
    const run = await new Run(seed).start()
    for (const node of run.nodes) node.pace = { ...NORMAL_PACE, syncExtraMs: 1_000 }
    return run
  }

  it('there is no election', async () => {
    const run = await slowRun(1)
    const { epoch } = run
    for (let change = 0; change < 10; change++) {
      expect(await run.finish(run.configure(run.broker, change))).toBe(ErrorCode.NONE)
    }
    expect([run.epoch, ...run.fenced]).toEqual([epoch])
  })

  it('an election comes to an end', async () => {
    for (const seed of SEEDS) {
      const run = await slowRun(seed)
      const victimId = run.nodes.indexOf(run.controller)
      void run.cluster.separate([run.controller], 'cut off', 100_000)
      await run.world.runUntil(() => run.fenced.has(victimId), 60_000, 'the fencing')
      const { epoch } = run
      await run.pass(10_000)
      expect([run.epoch, ...run.fenced]).toEqual([epoch, victimId])
    }
  })
})

describe('no healthy broker is fenced', () => {
  it.each([900, 1_400, 30_000])('when all nodes pause for %i ms', async (pauseMs) => {
    for (const seed of SEEDS) {
      const run = await new Run(seed).start()
      const { controller } = run
      await run.finish(run.cluster.suspend(run.nodes, pauseMs, seed % 2 === 1))
      expect(await run.work()).toBeLessThan(1_000)
      await run.pass(LIMIT_MS)
      expect([...run.fenced]).toEqual([])
      if (pauseMs < 1_000) expect(run.controller.name).toBe(controller.name)
    }
  })

  it('when the machine of all nodes sleeps', async () => {
    const run = await new Run(1).start()
    const { epoch } = run
    const startClocks = run.nodes.map((node) => node.stopClock())
    await run.finish(run.cluster.suspend(run.nodes, 30_000, false))
    for (const startClock of startClocks) startClock()
    expect(await run.work()).toBeLessThan(1_000)
    await run.pass(LIMIT_MS)
    expect([run.epoch, ...run.fenced]).toEqual([epoch])
  })

  it('while the controller is slow to commit', async () => {
    const run = await new Run(1).start()
    const close = await run.controller.context!.controller.openBatch()
    const created = run.configure(run.controller)
    await run.pass(8_000)
    close()
    await run.finish(created)
    await run.pass(LIMIT_MS)
    expect([...run.fenced]).toEqual([])
  })

  it('when it has no vote, and the controller hangs', async () => {
    for (const seed of SEEDS) {
      const run = await new Run(seed).start()
      const observers = [3, 4, 5].map((id) => run.cluster.brokerWithoutVote(id))
      for (const observer of observers) observer.start()
      await run.pass(2_000)
      expect(run.controller.image?.brokers.size).toBe(6)
      run.fenced.clear()
      const { controller } = run
      await run.finish(run.cluster.suspend([controller], 6_000, true))
      expect([...run.fenced]).toEqual([run.nodes.indexOf(controller)])
    }
  })
})
