import { expect, it } from 'vitest'
import { WholeStop } from './whole-stop.ts'

const SEEDS = Array.from({ length: 40 }, (_, at) => at + 1)
const NOT_UPLOADED = 'stopping with records that were not uploaded'

it('after all nodes have stopped, the bucket has all that was acknowledged, or a node says so', {
  tags: 'system',
  timeout: 300_000,
}, async () => {
  let incompleteRuns = 0
  for (const seed of SEEDS) {
    const run = await new WholeStop(seed).start()
    await run.stop()
    const said = run.linesWith(NOT_UPLOADED).join()
    expect
      .soft(
        run.incomplete.filter((name) => !said.includes(name)),
        `SEED=${seed}`,
      )
      .toEqual([])
    if ((await run.backedUp()) < run.committed) {
      expect.soft(run.linesWith('stopping without a last backup'), `SEED=${seed}`).not.toEqual([])
    }
    if (run.incomplete.length > 0) incompleteRuns++
    await run.startAgain()
    expect(
      run.bucket.keys().filter((key) => key.includes('stray')),
      `SEED=${seed}`,
    ).toEqual([])
  }
  // A warning must be the exception.
  expect(incompleteRuns).toBeLessThan(SEEDS.length / 10)
})

// With these seeds, a successor that knows a lower high watermark uploads before the former leader.
it.each([120, 155, 179, 180, 185])(
  'the backup has the last commit of a leader whose successor stops too, with seed %i',
  { tags: 'system' },
  async (seed) => {
    const run = await new WholeStop(seed).start()
    await run.stop()
    expect(await run.backedUp()).toBeGreaterThanOrEqual(run.committed)
  },
)

it.each([0, 1, 2])(
  'node %i alone stops without waiting for records to be uploaded',
  { tags: 'system' },
  async (id) => {
    const run = await new WholeStop(1).start()
    run.bucket.outage = 'hang'
    await run.world.finish(run.cluster.brokers[id]!.stop(), 8_000, 'the stop')
    expect(run.linesWith(NOT_UPLOADED)).toEqual([])
  },
)

it.each([
  ['no node warns of records that it has not acknowledged', -1, false],
  ['a node warns of records that it has acknowledged with acks=1', 1, true],
])('if its followers are gone, %s', { tags: 'system' }, async (_, acks, isLacking) => {
  const run = await new WholeStop(1, acks).start()
  const { cluster, world } = run
  const partition = { topic: 'orders', index: 0 }
  const leader = cluster.leaderOf(partition)!
  const { log } = leader.replicaOf(partition)!
  for (const node of cluster.brokers) if (node !== leader) node.crash('process')
  const stored = log.logEndOffset
  await world.finish(world.sleep(100), 1_000, 'more records')
  expect(log.logEndOffset).toBeGreaterThan(log.highWatermark)
  expect(run.acknowledged[0]! > stored).toBe(isLacking)
  await world.finish(leader.stop(), 60_000, 'the stop')
  expect(run.incomplete.includes('orders-0')).toBe(isLacking)
  expect(run.linesWith(NOT_UPLOADED).join().includes('orders-0')).toBe(isLacking)
})

it('a new leader warns of records that the last one may have acknowledged', {
  tags: 'system',
}, async () => {
  const run = await new WholeStop(1).start()
  const { cluster, world } = run
  const partition = { topic: 'orders', index: 0 }
  const first = cluster.leaderOf(partition)!
  const others = cluster.brokers.filter((node) => node !== first)
  const isUnknown = () =>
    others.every((node) => node.replicaOf(partition)!.highWatermark < run.acknowledged[0]!)
  await world.runUntil(isUnknown, 10_000, 'a commit that only the leader knows of')
  first.crash('process')
  const next = () => others.find((node) => node.replicaOf(partition)!.isLeader)
  await world.runUntil(() => next() !== undefined, 60_000, 'the election')
  const leader = next()!
  for (const node of others) if (node !== leader) node.crash('process')
  await world.finish(leader.stop(), 60_000, 'the stop')
  expect(run.incomplete).toContain('orders-0')
  expect(run.linesWith(NOT_UPLOADED).join()).toContain('orders-0')
})

it('healthy nodes that stop together under load give no warning', { tags: 'system' }, async () => {
  for (const seed of SEEDS.slice(0, 15)) {
    const run = await new WholeStop(seed).start()
    const { cluster, world, internet } = run
    internet.traits = { maxDelayMs: 5, resetOneIn: 0 }
    await world.finish(world.sleep(200), 1_000, 'more records')
    await world.finish(Promise.all(cluster.brokers.map((node) => node.stop())), 60_000, 'the stop')
    expect.soft([...run.incomplete, ...run.linesWith(NOT_UPLOADED)], `SEED=${seed}`).toEqual([])
  }
})
