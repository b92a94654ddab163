import { describe, expect, it } from 'vitest'
import { type Settings, startSimBroker } from './broker.ts'
import { controllerOf, Machines, ORDERS } from './machines.ts'

const SECOND_HISTORY = /has another history, in which it is alone/

/** Grows one node to three. The first knows the others only from its metadata log. */
async function grown(ofFirst: Settings, roles = 'broker,controller') {
  const run = new Machines()
  run.add(ofFirst)
  await run.start(0)
  await run.createTopic(ORDERS.topic)
  const restoreLoneDisk = run.copyDisk(0)
  for (const id of [1, 2]) {
    run.add({
      'process.roles': roles,
      'ottla.cluster.id': run.node(0).image!.clusterId,
      'controller.quorum.bootstrap.servers': controllerOf(0),
      'controller.quorum.auto.join.enable': 'true',
    })
    await run.start(id)
  }
  if (roles !== 'broker') await allVote(run)
  await run.place([0, 1, 2])
  await run.write('a')
  return { run, restoreLoneDisk }
}

function allVote(run: Machines): Promise<void> {
  return run.until(() =>
    run.nodes.every(({ context }) =>
      /^(leader|follower)$/.test(context?.quorum.progress.state ?? ''),
    ),
  )
}

async function loseFirstDisk(run: Machines): Promise<void> {
  run.cutPower(0)
  run.node(0).disk.loseMount('data')
  await run.pass(3_000)
}

/** Lets the first node try to start for a while, and returns how often it has served. */
async function startsOfFirst(run: Machines): Promise<number> {
  let count = 0
  run.node(0).onUp = () => count++
  await run.pass(8_000)
  return count
}

describe.each([
  ['names itself as the voter', { 'controller.quorum.voters': `0@${controllerOf(0)}` }],
  ['has a random cluster id', {}],
])('the first node of a grown cluster, which %s,', (_, settings) => {
  it('rejoins with an empty disk, and gets its records and its vote back', async () => {
    const { run } = await grown(settings)
    await loseFirstDisk(run)
    await run.start(0)
    await allVote(run)
    await run.stop(0)
    await run.start(0)
    await run.whole()
    run.cutPower(1)
    await run.write('b')
    expect(await run.read()).toBe('ab')
    expect(run.node(0).replicaOf(ORDERS)?.log.logEndOffset).toBe(2)
    expect(run.errors).toEqual([])
  })

  it('serves nobody, and says why, if it was the only voter', async () => {
    const { run } = await grown(settings, 'broker')
    await loseFirstDisk(run)
    run.node(0).start()
    expect(await startsOfFirst(run)).toBe(0)
    expect(run.errors.join()).toContain('other nodes know it as a controller of their cluster')
  })

  it('stops for good if it has begun anew while the others were down, and they say so', async () => {
    const { run } = await grown(settings)
    run.cutPower(1, 2)
    await loseFirstDisk(run)
    await run.start(0)
    await run.start(1, 2)
    await run.until(() => run.node(1).image?.brokers.get(0)?.fenced === true)
    expect(run.node(0).exits).toBeGreaterThan(0)
    await run.until(() => !run.node(0).isUp)
    expect(await startsOfFirst(run)).toBe(0)
    expect(run.errors.join()).toMatch(SECOND_HISTORY)
    expect(run.errors.join()).toMatch(
      /a node with another history answers|has begun a new metadata log/,
    )
  })

  it('does not start on a copy of its disk from before the others came', async () => {
    const { run, restoreLoneDisk } = await grown(settings)
    await loseFirstDisk(run)
    restoreLoneDisk()
    run.node(0).start()
    expect(await startsOfFirst(run)).toBe(0)
    expect(run.errors.join()).toMatch(SECOND_HISTORY)
  })

  it('does not lead the others back to such a copy after a power cut of all', async () => {
    const { run, restoreLoneDisk } = await grown(settings)
    run.cutPower(0, 1, 2)
    restoreLoneDisk()
    await run.start(0)
    await run.start(1, 2)
    expect(run.errors.join()).toMatch(SECOND_HISTORY)
    run.cutPower(0)
    expect(run.node(1).replicaOf(ORDERS)?.log.logEndOffset).toBe(1)
  })

  it('replaces a damaged metadata log with that of the others', async () => {
    const { run } = await grown(settings)
    await run.stop(0)
    run.node(0).disk.flipBit(`/data/__cluster_metadata-0/${'0'.repeat(20)}.log`, 70, 0)
    await run.start(0)
    await allVote(run)
    expect(run.node(0).exits).toBe(0)
  })
})

it('a first node that starts with an empty disk and no options is stopped by the others', async () => {
  const { run } = await grown({})
  await loseFirstDisk(run)
  const { world, internet } = run
  const plain = await startSimBroker(world, internet, 'node 0', { 'node.id': '0' })
  const startMs = world.nowMs
  await run.until(() => !plain.isUp)
  expect(world.nowMs - startMs).toBeLessThan(300)
  expect(plain.logger.lines.join()).toMatch(SECOND_HISTORY)
})

it('another cluster at the address of a missing voter is reported, and goes on', async () => {
  const { run } = await grown({})
  await loseFirstDisk(run)
  const other = await startSimBroker(run.world, run.internet, 'node 0', { 'node.id': '7' })
  await run.pass(2_000)
  expect(run.errors).toEqual([expect.stringContaining('a node with another history answers')])
  expect(other.exits).toBe(0)
})

it('a node without a controller listener waits for no call', async () => {
  const run = new Machines()
  run.add({ listeners: 'PLAINTEXT://127.0.0.1:9092' })
  await run.start(0)
  expect(run.world.nowMs).toBeLessThan(200)
})
