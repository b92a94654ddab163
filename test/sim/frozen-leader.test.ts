import { expect, it } from 'vitest'
import { ErrorCode } from '#protocol'
import { Client, type Partition } from './client.ts'
import { batchOf, type Machines, OFFSETS, ORDERS, threeNodes } from './machines.ts'

const CONTROLLER_PORT = 9192
const REFUSED = { errorCode: ErrorCode.NOT_COORDINATOR, offset: -1 }
const OTHER = { name: 'other', numPartitions: -1, replicationFactor: -1, configs: [] }

const leaderOf = (run: Machines, { topic }: Partition) =>
  run.node(0).image?.topicsByName.get(topic)?.partitions[0]?.leaderId

/** Node 1 leads, node 2 follows, and node 0 is the controller. */
async function cluster(seed: number) {
  const run = await threeNodes({
    seed,
    voters: 1,
    replicas: [1, 2],
    minInSync: 1,
    settings: { 'offsets.topic.num.partitions': '1' },
  })
  const options = { ...run.clientOptions('stale'), timeoutMs: 20_000 }
  const client = new Client({ ...options, addressOf: () => run.node(1).address })
  await run.finish(client.produce(ORDERS, -1, batchOf('first')))
  return { run, client }
}

/** Node 1 also coordinates the group, which has committed offset 1. */
async function coordinated(seed: number) {
  const { run, client } = await cluster(seed)
  const committer = { group: 'billing', generation: -1, memberId: '' }
  const successor = new Client({
    ...run.clientOptions('new'),
    addressOf: () => run.node(2).address,
  })
  const commit = async (by: Client, offset: number) => {
    while ((await run.finish(by.commit(committer, ORDERS, offset))) !== ErrorCode.NONE)
      await run.pass(50)
  }
  await run.finish(run.client.send('FindCoordinator', 3, { key: 'billing', keyType: 0 }))
  for (const replicas of [[1], [1, 2]]) {
    await run.finish(run.client.reassign(OFFSETS, replicas))
    await run.pass(3_000)
  }
  await commit(client, 1)
  expect(await run.finish(client.committed('billing', ORDERS))).toMatchObject({ offset: 1 })
  return { run, client, successor, commit }
}

/** Leaves node 1 suspended, with two fetches of its follower in its sockets. */
async function freezeUntilReplaced(run: Machines, partition: Partition) {
  const { name } = run.node(1)
  await run.pass(2_000)
  // The leader answers the fetch that waits, and the next one stays in its socket.
  run.internet.freeze(name)
  await run.pass(550)
  run.world.suspend(name)
  // A partition that is added makes the follower give up that fetch, and send another one.
  void run.clientOf({ topic: 'none', index: 0 }).send('CreateTopics', 5, {
    topics: [{ ...OTHER, assignments: [{ partitionIndex: 0, brokerIds: [1, 2] }] }],
    timeoutMs: 4_000,
  })
  await run.until(() => leaderOf(run, partition) === 2)
}

async function wake(run: Machines) {
  const { name } = run.node(1)
  await run.pass(3_000)
  run.world.continue(name)
  run.internet.blockPort(name, CONTROLLER_PORT)
  run.internet.unblock()
  // It reads the requests of clients before it hears from the controller.
  run.internet.blockPort(name, CONTROLLER_PORT)
}

it.each([1, 2, 3, 4])(
  'a leader that wakes with two fetches of a follower in its sockets serves nobody, seed %i',
  async (seed) => {
    const { run, client } = await cluster(seed)
    await freezeUntilReplaced(run, ORDERS)
    await run.write('second')
    const end = client.send('ListOffsets', 5, {
      replicaId: -1,
      topics: [{ name: ORDERS.topic, partitions: [{ partitionIndex: 0, timestamp: -1 }] }],
    })
    await wake(run)
    const { errorCode } = (await run.finish(end)).topics[0].partitions[0]
    expect(errorCode).toBe(ErrorCode.NOT_LEADER_OR_FOLLOWER)
  },
)

it.each([1, 2, 3, 4])('a coordinator that wakes so tells no old offset, seed %i', async (seed) => {
  const { run, client, successor, commit } = await coordinated(seed)
  await freezeUntilReplaced(run, OFFSETS)
  await commit(successor, 2)
  const committed = client.committed('billing', ORDERS)
  await wake(run)
  await run.pass(1_000)
  run.internet.unblock()
  expect(await run.finish(committed)).toEqual(REFUSED)
})

it.each([1, 2, 3])(
  'a coordinator that is fenced unawares tells no old offset, seed %i',
  async (seed) => {
    const { run, client, successor, commit } = await coordinated(seed)
    run.internet.blockPort(run.node(1).name, CONTROLLER_PORT)
    await run.until(() => run.node(2).replicaOf(OFFSETS)?.isLeader === true)
    await commit(successor, 2)
    const committed = client.committed('billing', ORDERS)
    await run.pass(1_000)
    run.internet.unblock()
    expect(await run.finish(committed)).toEqual(REFUSED)
  },
)

it.each([1, 2, 3])(
  'a leader that is fenced unawares acknowledges only what its successor has, seed %i',
  async (seed) => {
    const { run, client } = await cluster(seed)
    const acknowledged: string[] = []
    const produce = async () => {
      for (let count = 0; ; count++) {
        const { errorCode } = await client.produce(ORDERS, 1, batchOf(`v${count}x`))
        if (errorCode !== ErrorCode.NONE) return
        acknowledged.push(`v${count}x`)
        await run.world.sleep(10)
      }
    }
    run.internet.block(run.node(1).name, run.node(0).name)
    run.internet.block(run.node(0).name, run.node(1).name)
    await run.finish(produce())
    await run.until(() => run.node(2).replicaOf(ORDERS)?.isLeader === true)
    const values = await run.read()
    expect(acknowledged.length).toBeGreaterThan(50)
    expect(acknowledged.filter((value) => !values.includes(value))).toEqual([])
  },
)
