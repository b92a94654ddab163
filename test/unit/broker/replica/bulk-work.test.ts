import { expect, it, vi } from 'vitest'
import { produce } from '../../../../src/broker/api/handlers/produce.ts'
import { Fetch } from '../../../../src/broker/replica/fetch/fetch.ts'
import { PartitionFetch } from '../../../../src/broker/replica/fetch/partition-fetch.ts'
import { countInTurns } from '../../count-in-turns.ts'
import { client } from '../api/handler-client.ts'
import { ReplicaCluster } from './replica-cluster.ts'
import { batchOf, World } from './world.ts'

const MIB = 1024 * 1024
const VALUE = 'x'.repeat(1_000_000)
const PARTITIONS = [0, 1, 2, 3, 4, 5]

function fetchFrom(world: World, topic: string, partitions: number[]) {
  const position = {
    currentLeaderEpoch: -1,
    fetchOffset: 0,
    lastFetchedEpoch: -1,
    partitionMaxBytes: MIB,
  }
  const targets = partitions.map(
    (partition) => new PartitionFetch(topic, false, { partition, ...position }),
  )
  const options = { maxWaitMs: 0, minBytes: 1, maxBytes: 50 * MIB, rackId: '' }
  return new Fetch(world.replicas, world.clock, targets, options).run(world.caller())
}

async function withHistory(hasLive: boolean) {
  const world = await World.with({ bulk: PARTITIONS.length, live: 1 })
  for (const index of PARTITIONS) await world.append('bulk', index, batchOf([VALUE]))
  await world.clock.advance(2_000)
  if (hasLive) await world.append('live', 0, batchOf(['now']))
  return { world, logs: PARTITIONS.map((index) => world.partition('bulk', index).log) }
}

it.each([
  [1, true],
  [4, false],
])('ten replays together read %i MiB in a turn (live traffic: %s)', async (most, hasLive) => {
  const { world, logs } = await withHistory(hasLive)
  const reads = logs.map((log) => vi.spyOn(log, 'read').mock)
  const replays = Promise.all(
    Array.from({ length: 10 }, () => fetchFrom(world, 'bulk', PARTITIONS)),
  )
  const turns = await countInTurns(replays, () => reads.flatMap(({ calls }) => calls).length)
  expect(turns).toEqual(Array(60 / most).fill(most))
  expect((await replays).flat().map((each) => each?.records.length)).toEqual(Array(60).fill(1))
})

it.each([0, 5_000])(
  'a consumer that lags by one record of %i ms passes the replays',
  async (ageMs) => {
    const { world } = await withHistory(true)
    await world.clock.advance(ageMs)
    const replay = fetchFrom(world, 'bulk', PARTITIONS)
    expect(replay).toBeInstanceOf(Promise)
    expect(fetchFrom(world, 'live', [0])).toMatchObject([{ records: [expect.any(Buffer)] }])
    await replay
  },
)

it('large writes are appended one in a turn and in order, and a small one passes them', async () => {
  const { world, logs } = await withHistory(true)
  const send = (caller, name: string, value: string, indexes: number[]) => {
    const partitionData = indexes.map((index) => ({ index, records: batchOf([value]) }))
    const request = {
      transactionalId: null,
      acks: -1,
      timeoutMs: 30_000,
      topicData: [{ name, partitionData }],
    }
    return client('Produce', produce)(world.call(9, 'app', caller), request)
  }
  const loader = world.caller()
  const load = send(loader, 'bulk', VALUE, PARTITIONS)
  const behind = send(loader, 'live', 'behind the load', [0])
  const live = send(world.caller(), 'live', 'of another client', [0])
  const appended = () => logs.filter(({ logEndOffset }) => logEndOffset === 2).length
  expect(await countInTurns(load, appended)).toEqual([1, 1, 1, 1, 1, 1])
  const responses = await Promise.all([live, behind])
  expect(responses.map((each) => each.responses[0].partitionResponses[0].baseOffset)).toEqual([
    1, 2,
  ])
})

it.each([
  [2, true],
  [6, false],
])(
  'a follower catches up with %i MB in a response (live traffic: %s)',
  { tags: 'system' },
  async (most, hasLive) => {
    const cluster = await ReplicaCluster.start(1, 2)
    const leader = cluster.node(1)
    cluster.controller.create('live', [[1, 2]], {})
    cluster.controller.create(
      'bulk',
      PARTITIONS.map(() => [1]),
      {},
    )
    const isInSync = () =>
      cluster.isInSync('live') && PARTITIONS.every((at) => cluster.isInSync('bulk', at))
    await cluster.until(isInSync, 'the topics are there')
    for (let round = 0; round < 5; round++) {
      await cluster.finish(
        Promise.all(PARTITIONS.map((at) => leader.produce('bulk', [VALUE], at))),
        'appends',
      )
    }
    await cluster.pass(2_000)
    if (hasLive) await cluster.finish(leader.produce('live', ['now']), 'append')
    // All partitions are being fetched before the first has caught up.
    cluster.latencyMs = 30
    const turn = vi.spyOn(cluster.node(2).clock.scheduler, 'turn')
    for (const at of PARTITIONS) cluster.controller.change('bulk', at, { replicas: [1, 2] })
    await cluster.until(isInSync, 'the follower has caught up')
    expect(Math.max(...leader.largeResponses.map(({ length }) => Math.round(length / 1e6)))).toBe(
      most,
    )
    expect(turn).toHaveBeenCalledTimes(30)
  },
)
