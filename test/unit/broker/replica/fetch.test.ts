import { expect, it, vi } from 'vitest'
import { ErrorCode, KafkaError } from '#protocol'
import { bigBuffers } from '../../../../src/base/big-buffers.ts'
import { Fetch } from '../../../../src/broker/replica/fetch/fetch.ts'
import { FetchMemory } from '../../../../src/broker/replica/fetch/fetch-memory.ts'
import { PartitionFetch } from '../../../../src/broker/replica/fetch/partition-fetch.ts'
import { ACKS_ALL, ACKS_NONE } from '../../../../src/broker/replica/partition.ts'
import { AppendRequest } from '../../../../src/broker/replica/produce/append-request.ts'
import { BrokerConfig } from '../../../../src/config/broker-config.ts'
import { SimulatedDisk } from '../../../sim/disk.ts'
import { ManualClock, turns } from '../../manual-clock.ts'
import { HeldDisk } from '../log/held-disk.ts'
import { batchOf, World } from './world.ts'

const FOLLOWER = { brokerId: 2, brokerEpoch: 1 }
const AT_ONCE = {
  maxWaitMs: 0,
  minBytes: 1,
  maxBytes: 10_000_000,
  readCommitted: false,
  rackId: '',
  onlyNews: false,
  sendsFiles: false,
}

function append(world: World, topic: string, value: string): void {
  new AppendRequest(ACKS_NONE, 0, world.clock).append(world.partition(topic), batchOf([value]))
}

function target(topic: string, partition = 0): PartitionFetch {
  return new PartitionFetch(topic, false, {
    partition,
    currentLeaderEpoch: -1,
    fetchOffset: 0,
    lastFetchedEpoch: -1,
    logStartOffset: 0,
    highWatermark: -1,
    partitionMaxBytes: 10_000_000,
  })
}

it('tells a follower the high watermark as of the check that this broker leads', async () => {
  const world = await World.with({})
  for (const topic of ['empty', 'large']) await world.createShorthanded(topic, {})
  for (let count = 0; count < 6; count++) append(world, 'large', 'x'.repeat(900_000))
  await turns()
  const fetch = new Fetch(world.replicas, world.clock, [target('empty'), target('large')], {
    ...AT_ONCE,
    follower: FOLLOWER,
  })
  // Reads the large partition in several turns of the event loop.
  const answering = fetch.run(world.caller())
  expect(answering).toBeInstanceOf(Promise)
  append(world, 'empty', 'x')
  const responses = await answering
  expect(world.partition('empty').highWatermark).toBe(1)
  expect(responses?.map(({ highWatermark }) => highWatermark)).toEqual([0, 6])
})

it('reads the records of hundreds of partitions in several turns of the event loop', {
  tags: 'system',
}, async () => {
  const world = await World.with({})
  await world.create('t', 600)
  const indexes = Array.from({ length: 600 }, (_, index) => index)
  for (const index of indexes) {
    new AppendRequest(ACKS_NONE, 0, world.clock).append(world.partition('t', index), batchOf(['x']))
  }
  await turns()
  const targets = indexes.map((index) => target('t', index))
  const answering = new Fetch(world.replicas, world.clock, targets, AT_ONCE).run(world.caller())
  expect(answering).toBeInstanceOf(Promise)
  const responses = await answering
  expect(responses?.map(({ partitionIndex }) => partitionIndex)).toEqual(indexes)
  expect(responses?.every(({ records }) => records.length === 1)).toBe(true)
})

/** Fetches twice on one connection, with reads that are slow. Returns how long the second waits. */
async function waitOfSecondFetch(partitions: number, options = {}): Promise<number> {
  const world = await World.with({})
  await world.create('t', 300)
  for (const value of ['a', 'b']) append(world, 't', value.repeat(1_000))
  await turns()
  const find = world.replicas.find.bind(world.replicas)
  const slow = vi.spyOn(world.replicas, 'find').mockImplementation((topic, byId, index) => {
    if (index === 0) world.clock.pause(1)
    return find(topic, byId, index)
  })
  const caller = world.caller()
  const fetch = () => {
    const targets = Array.from({ length: partitions }, (_, index) => target('t', index % 300))
    const all = { ...AT_ONCE, maxWaitMs: 500, ...options }
    return new Fetch(world.replicas, world.clock, targets, all).run(caller)
  }
  await fetch()
  slow.mockRestore()
  let isAnswered = false
  void Promise.resolve(fetch()).then(() => {
    isAnswered = true
  })
  for (let waitedMs = 0; ; waitedMs++) {
    await turns()
    if (isAnswered) return waitedMs
    world.clock.pause(1)
  }
}

it.each([
  ['leaves room for others between two fetches of many partitions', 300, {}, 5],
  ['does so for no longer than the client wants to wait', 300, { maxWaitMs: 3 }, 2],
  ['does so for at most 50 ms', 6_000, {}, 30],
  ['does not slow down a consumer of few partitions', 12, {}, 0],
  ['does not slow down a consumer that is behind', 300, { maxBytes: 1_500 }, 0],
])('%s', async (_, partitions, options, waitMs) => {
  expect(await waitOfSecondFetch(partitions, options)).toBe(waitMs)
})

it('lets the response to a producer leave before waiting fetches read its records', async () => {
  const world = await World.with({}, { config: { 'ottla.flush.policy': 'sync' } })
  await world.create('t', 1)
  const order: string[] = []
  const options = { ...AT_ONCE, maxWaitMs: 500 }
  const fetching = new Fetch(world.replicas, world.clock, [target('t')], options).run(
    world.caller(),
  )
  const request = new AppendRequest(ACKS_ALL, 1_000, world.clock)
  request.append(world.partition('t'), batchOf(['a']))
  // A server sends the responses of a turn at its end.
  void request.whenSettled()!.then(() => world.clock.endOfTick(() => order.push('acknowledged')))
  await fetching
  order.push('fetched')
  expect(order).toEqual(['acknowledged', 'fetched'])
})

it('counts the memory of reads that wait for a slow disk', { tags: 'system' }, async () => {
  const disk = Object.assign(new HeldDisk(), { isSlow: () => true })
  const world = await World.with({ t: 1 }, { disk })
  for (let count = 0; count < 40; count++) append(world, 't', 'x'.repeat(20_000))
  // Only the last 64 MiB of a segment are taken to be in the page cache.
  for (let count = 0; count < 68; count++) append(world, 't', 'x'.repeat(1_000_000))
  await turns()
  const letGo = disk.hold('read')
  const fetches = Array.from({ length: 500 }, () =>
    new Fetch(world.replicas, world.clock, [target('t')], AT_ONCE).run(world.caller()),
  )
  expect(world.replicas.fetchMemory.isFull).toBe(true)
  // Each read may find a batch of 1 MiB, so the others wait until there is room for that.
  expect(disk.waiting).toBeGreaterThan(256)
  expect(world.replicas.fetchMemory.isAwaited).toBe(true)
  expect(world.replicas.fetchMemory.usedBytes).toBeLessThan(330 * 1024 * 1024)
  letGo()
  await Promise.all(fetches)
  expect(world.replicas.fetchMemory.usedBytes).toBe(0)
})

it('a new reader of a backlog does not wait for all the fetches before it', async () => {
  const world = await World.with({ t: 1 })
  append(world, 't', 'x'.repeat(900_000))
  await turns()
  const { fetchMemory } = world.replicas
  fetchMemory.unsentBytes = 2 ** 30
  const answered: number[] = []
  const fetches = Array.from({ length: 20 }, async (_, index) => {
    await new Fetch(world.replicas, world.clock, [target('t')], AT_ONCE).run(world.caller())
    answered.push(index)
  })
  await expect.poll(() => fetchMemory.isAwaited).toBe(true)
  // This leaves room for two fetches at a time.
  fetchMemory.unsentBytes = (5 / 8) * world.config.memory.maxUnreadBytes - 1.5 * 1024 * 1024
  await Promise.all(fetches)
  expect(answered.slice(0, 2)).toEqual([0, 19])
})

it('a fetch that has waited for a second gets no memory, since its client may have stalled', async () => {
  const clock = new ManualClock()
  const fetchMemory = new FetchMemory(BrokerConfig.of({}), clock)
  fetchMemory.unsentBytes = 2 ** 30
  const wait = (mayBeEmpty: boolean) =>
    fetchMemory.reserveFor({ heldBytes: 0 }, 'of a known reader', mayBeEmpty)
  const early = [wait(true), wait(false)]
  clock.advance(1_000)
  const late = wait(true)
  fetchMemory.unsentBytes = 0
  await turns()
  expect(await Promise.all([...early, late])).toEqual([false, true, true])
  expect(fetchMemory.usedBytes).toBe(2 * 1024 * 1024)
})

it('releases the memory of an abandoned response once, even if the list of aborted transactions fails', async () => {
  const world = await World.with({})
  await world.createShorthanded('t', {})
  append(world, 't', 'x'.repeat(100_000))
  await turns()
  let fail: (error: KafkaError) => void = () => undefined
  const listing = new Promise<never>((_, reject) => {
    fail = reject
  })
  vi.spyOn(world.partition('t').log, 'abortedTransactions').mockReturnValue(listing)
  const caller = world.caller()
  const answering = new Fetch(world.replicas, world.clock, [target('t')], {
    ...AT_ONCE,
    readCommitted: true,
  }).run(caller)
  caller.close()
  expect(await answering).toBeUndefined()
  const inUse = bigBuffers.take(100_000)
  fail(new KafkaError(ErrorCode.KAFKA_STORAGE_ERROR))
  await turns()
  expect(bigBuffers.take(100_000).buffer === inUse.buffer).toBe(false)
})

it.each([
  ['an answer has', 0, 1_200_000],
  ['unread answers have', 64 * 1024 * 1024, 0],
])(
  'leaves small parts in their files once %s much in memory',
  async (_, unsentBytes, mostBytes) => {
    const world = await World.with({}, { disk: new SimulatedDisk({ seed: 1 }) })
    const topics = Array.from({ length: 40 }, (_, index) => `t${index}`)
    for (const topic of topics) {
      await world.createShorthanded(topic, {})
      append(world, topic, 'x'.repeat(60_000))
    }
    await turns()
    world.replicas.fetchMemory.unsentBytes = unsentBytes
    const responses = await new Fetch(
      world.replicas,
      world.clock,
      topics.map((topic) => target(topic)),
      { ...AT_ONCE, follower: FOLLOWER, sendsFiles: true },
    ).run(world.caller())
    const chunks = (responses ?? []).flatMap(({ records }) => records)
    const sizeOf = (some: typeof chunks) => some.reduce((sum, { length }) => sum + length, 0)
    expect(sizeOf(chunks)).toBeGreaterThan(40 * 60_000)
    const inMemory = chunks.filter((chunk) => chunk instanceof Uint8Array)
    expect(sizeOf(inMemory)).toBeLessThanOrEqual(mostBytes)
  },
)

it('verifies records that were written just now, if a follower asks for them again', async () => {
  const disk = new SimulatedDisk({ seed: 1 })
  const world = await World.with({}, { disk })
  await world.createShorthanded('t', {})
  append(world, 't', 'x'.repeat(200_000))
  const { log } = world.partition('t')
  await log.written()
  disk.flipBit(`${log.directory}/${'0'.repeat(20)}.log`, 1_000, 1)
  const options = { ...AT_ONCE, follower: FOLLOWER, sendsFiles: true }
  const fetch = () =>
    new Fetch(world.replicas, world.clock, [target('t')], options).run(world.caller())
  expect(await fetch()).toMatchObject([{ errorCode: ErrorCode.NONE }])
  expect(await fetch()).toMatchObject([{ errorCode: ErrorCode.CORRUPT_MESSAGE }])
  expect(log.firstDamagedOffset).toBe(0)
})
