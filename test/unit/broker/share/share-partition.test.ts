import { afterEach, expect, it, vi } from 'vitest'
import { ErrorCode, KafkaError } from '#protocol'
import { MetadataStore } from '../../../../src/broker/metadata/metadata-store.ts'
import { DeadLetters } from '../../../../src/broker/share/dead-letters.ts'
import { Acknowledge, Delivery } from '../../../../src/broker/share/delivery.ts'
import { ShareFetch } from '../../../../src/broker/share/share-fetch.ts'
import { SharePartition } from '../../../../src/broker/share/share-partition.ts'
import { BrokerConfig } from '../../../../src/config/broker-config.ts'
import { quietLogger } from '../../../../src/env/quiet-logger.ts'
import { lastOffsetOf } from '../../../../src/records/batch.ts'
import { buildBatch } from '../../../../src/records/build.ts'
import { codeOf } from '../../code-of.ts'
import { SettlingClock } from '../../manual-clock.ts'

afterEach(() => {
  vi.restoreAllMocks()
})

const released = { deliveryState: Delivery.available, deliveryCount: 1 }

/** Options of a fetch that takes what there is. */
const FETCH = {
  memory: { isFull: false, take: () => undefined, release: () => undefined },
  memberId: 'a',
  lockedUntilMs: () => 30_000,
  maxWaitMs: 0,
  maxBytes: 1_000,
  maxRecords: 10,
  isStrict: false,
}

/** Creates a partition with records 5 to 9, which were released before the leader changed. */
function partitionWith(parts: {
  highWatermark: () => number
  write?: () => Promise<void>
  /** Called before each read of the state. */
  beforeRead?: () => Promise<void>
  batch?: Buffer
}) {
  const clock = new SettlingClock()
  const logger = quietLogger
  const topicId = Buffer.alloc(16, 7).toString('base64url')
  const source = {
    topic: 'orders',
    topicId,
    index: 0,
    leaderEpoch: 2,
    config: new BrokerConfig().topicConfig(undefined),
    log: {
      logStartOffset: 0,
      read: async (offset: number) => {
        const { batch } = parts
        if (batch === undefined) throw new Error('there is nothing to read')
        const nextOffset = lastOffsetOf(batch, 0) + 1
        if (offset >= nextOffset) throw new KafkaError(ErrorCode.CORRUPT_MESSAGE)
        return { chunks: [batch], sizeBytes: batch.length, nextOffset }
      },
      abortedTransactions: () => [],
      lookups: { offsetForTimestamp: () => Promise.resolve(undefined) },
    },
    watchers: new Set<() => void>(),
    consumedBytes: 0,
    refusal: (): ErrorCode => ErrorCode.NONE,
    readableUpTo: parts.highWatermark,
  }
  const state = {
    stateEpoch: 1,
    leaderEpoch: 2,
    snapshotEpoch: 1,
    startOffset: 5,
    completeCount: 0,
    batches: [{ firstOffset: 5, lastOffset: 9, ...released }],
  }
  const partition = new SharePartition({
    key: { groupId: 'group', topicId, partition: 0 },
    source,
    states: {
      read: async () => {
        await parts.beforeRead?.()
        return state
      },
      write: parts.write ?? (() => Promise.resolve()),
    },
    deadLetters: new DeadLetters({
      clock,
      config: new BrokerConfig(),
      topics: { createOwnTopics: () => Promise.resolve(new Map()) },
      logger,
      metadata: new MetadataStore('cluster'),
      sink: { append: () => Promise.resolve() },
    }),
    config: () => new BrokerConfig().groupConfig(undefined),
    waitingRecords: { count: 0 },
    clock,
    connectionClock: clock,
    logger,
  })
  const take = (memberId = 'a', maxRecords = 10, lockedUntilMs = 30_000) => {
    const limits = { lockedUntilMs, maxRecords, isStrict: true }
    const acquisition = { memberId, ...limits, count: 0, isOver: false }
    return partition.take(acquisition, 1_000, () => true)
  }
  return { partition, clock, source, take }
}

it('does not wake requests for records above the high watermark of a new leader', async () => {
  /** A new leader learns the high watermark from its followers. */
  let highWatermark = 3
  const { partition, clock, source, take } = partitionWith({ highWatermark: () => highWatermark })
  expect((await take()).acquired).toEqual([])
  let woken = 0
  partition.whenMore(() => woken++)
  await clock.settle()
  expect(woken).toBe(0)
  highWatermark = 10
  for (const moved of source.watchers) moved()
  expect(woken).toBe(1)
})

function batchFrom5(count: number): Buffer {
  const records = Array.from({ length: count }, () => ({ key: null, value: null }))
  return buildBatch({ records, baseOffset: 5, timestampMs: 0 })
}

/** Records 5 to 9. */
const batch = batchFrom5(5)

it('counts the bytes that members get, for the metrics', async () => {
  const { source, take } = partitionWith({ highWatermark: () => 10, batch })
  expect((await take()).acquired).toHaveLength(1)
  expect(source.consumedBytes).toBe(batch.length)
})

it('delivers the records before a damaged batch, and reports the damage after that', async () => {
  const { take } = partitionWith({ highWatermark: () => 15, batch })
  const { acquired, records } = await take()
  expect(acquired).toEqual([{ firstOffset: 5, lastOffset: 9, deliveryCount: 2 }])
  expect(records).toEqual([batch])
  expect(await codeOf(take())).toBe(ErrorCode.CORRUPT_MESSAGE)
})

it('writes the dead letters of many separate records a hundred at a time', async () => {
  const { partition, clock, take } = partitionWith({
    highWatermark: () => 305,
    batch: batchFrom5(300),
  })
  vi.spyOn(DeadLetters.prototype, 'isWanted').mockReturnValue(true)
  let underWay = 0
  let most = 0
  const write = vi.spyOn(DeadLetters.prototype, 'write').mockImplementation(async () => {
    most = Math.max(most, ++underWay)
    await clock.settle()
    underWay--
  })
  await take('a', 300)
  const acknowledgeTypes = Array.from({ length: 300 }, (_, index) =>
    index % 2 === 0 ? Acknowledge.reject : Acknowledge.accept,
  )
  await partition.acknowledge('a', [{ firstOffset: 5, lastOffset: 304, acknowledgeTypes }])
  await partition.whenIdle()
  expect(write).toHaveBeenCalledTimes(2)
  expect(most).toBe(1)
  await expect(take('b')).resolves.toMatchObject({ acquired: [] })
})

it('writes nothing when a member without records leaves', async () => {
  let writes = 0
  const write = async () => void writes++
  const { partition, clock, take } = partitionWith({ highWatermark: () => 10, write, batch })
  await take('a')
  partition.release('b')
  await clock.settle()
  expect(writes).toBe(0)
  partition.release('a')
  await clock.settle()
  expect(writes).toBe(1)
})

it('releases records in time after the lock duration was lowered', async () => {
  const { clock, take } = partitionWith({ highWatermark: () => 10, batch })
  await take('a', 2)
  await take('b', 3, 1_000)
  await clock.advance(1_000)
  expect((await take('c')).acquired).toMatchObject([{ firstOffset: 7, lastOffset: 9 }])
})

it('is replaced if a lock has ended while its broker was not sure to lead', async () => {
  const { partition, clock, source, take } = partitionWith({ highWatermark: () => 10, batch })
  await take()
  let woken = 0
  partition.whenMore(() => woken++)
  source.refusal = () => ErrorCode.NOT_LEADER_OR_FOLLOWER
  await clock.advance(30_000)
  source.refusal = () => ErrorCode.NONE
  expect({ isClosed: partition.isClosed, woken }).toEqual({ isClosed: true, woken: 1 })
})

it('writes nothing more once another object has replaced it', async () => {
  const writes: (() => void)[] = []
  const write = () => new Promise<void>((resolve) => writes.push(resolve))
  const { partition, clock, take } = partitionWith({ highWatermark: () => 10, write, batch })
  for (const member of ['a', 'b']) expect((await take(member, 2)).acquired).toHaveLength(1)
  partition.release('a')
  await clock.settle()
  partition.release('b')
  partition.close(new KafkaError(ErrorCode.NOT_LEADER_OR_FOLLOWER))
  for (const resolve of writes) resolve()
  await clock.settle()
  expect(writes).toHaveLength(1)
})

it('is read in pieces with thousands of others, and other requests are served in between', {
  tags: 'system',
}, async () => {
  const { partition, clock } = partitionWith({ highWatermark: () => 3 })
  let others = 0
  let othersBefore = 0
  let opened = 0
  const open = () => {
    if (++opened === 1_000) othersBefore = others
    return partition
  }
  const fetch = new ShareFetch(clock, open, FETCH)
  clock.endOfTick(() => others++)
  const keys = new Array(1_000).fill(partition.key)
  let taken: unknown
  void fetch.run(keys, { closed: false, onClose: () => () => undefined }).then((result) => {
    taken = result
  })
  while (taken === undefined) {
    await clock.settle()
    await new Promise((resolve) => setImmediate(resolve))
  }
  expect(taken).toEqual([])
  expect(othersBefore).toBe(1)
})

it('checks its state after a pause at the same time as others do', async () => {
  let reads = 0
  let respond = () => {}
  let beforeRead = () => Promise.resolve()
  const worlds = Array.from({ length: 3 }, () =>
    partitionWith({ highWatermark: () => 3, beforeRead: () => beforeRead() }),
  )
  for (const { take } of worlds) await take()
  const [{ clock }] = worlds as [(typeof worlds)[number]]
  for (const world of worlds) await world.clock.advance(2_000)
  const answered = new Promise<void>((resolve) => {
    respond = resolve
  })
  beforeRead = () => {
    reads++
    return answered
  }
  const keys = worlds.map(({ partition }, index) => ({ ...partition.key, partition: index }))
  const fetch = new ShareFetch(clock, ({ partition }) => worlds[partition]!.partition, FETCH)
  const taken = fetch.run(keys, { closed: false, onClose: () => () => undefined })
  await clock.settle()
  expect(reads).toBe(3)
  respond()
  expect(await taken).toEqual([])
  expect(reads, 'each state is read once').toBe(3)
})

it('leases the next record of a key only when the end of the last one is stored', async () => {
  const records = [0, 1].map(() => ({ key: Buffer.from('ann'), value: null }))
  const writes: (() => void)[] = []
  const { partition, clock, take } = partitionWith({
    highWatermark: () => 7,
    batch: buildBatch({ records, baseOffset: 5, timestampMs: 0 }),
    write: () => new Promise((resolve) => writes.push(resolve)),
  })
  partition.lease({ startAt: undefined, isOrderedByKey: true })
  expect((await take(1, 1)).acquired).toMatchObject([{ firstOffset: 5, lastOffset: 5 }])
  void partition.settleLeases([{ offset: 5, deliveryCount: 2, leaseEpoch: 1, type: 'accept' }])
  await clock.settle()
  const acquired: unknown[] = []
  void take(2, 1).then((taken) => acquired.push(...taken.acquired))
  await clock.settle()
  expect(acquired).toEqual([])
  writes.shift()()
  await clock.settle()
  expect(acquired).toMatchObject([{ firstOffset: 6, lastOffset: 6 }])
  expect(writes).toEqual([])
})
