import { expect, test, vi } from 'vitest'
import { ErrorCode, type FetchResponsePartitionData } from '#protocol'
import { Reading, UnreadTimes } from '../../../../src/broker/replica/backlog/unread-times.ts'
import { readWhole } from '../../../../src/broker/tiered/reading/whole-log.ts'
import { buildBatch } from '../../../../src/records/build.ts'
import type { Settings } from '../../../sim/broker.ts'
import { only, type Partition } from '../../../sim/client.ts'
import { EPOCH_MS, SimClock } from '../../../sim/clock.ts'
import { SimCluster } from '../../../sim/cluster.ts'
import { SimInternet } from '../../../sim/network.ts'
import { SimulatedBucket } from '../../../sim/object-store.ts'
import { DirectClient, TieredBroker } from '../../../sim/tiered-broker.ts'
import { TIERED_SETTINGS } from '../../../sim/tiering.ts'
import { readBatches } from '../../../sim/workload/read-batches.ts'
import { World } from '../../../sim/world.ts'

const OLD: Partition = { topic: 'old', index: 0 }
const MIB = 1024 * 1024
const SMALL_INTERNAL_TOPICS: Settings = {
  'offsets.topic.num.partitions': '1',
  'transaction.state.log.num.partitions': '1',
  'share.coordinator.state.topic.num.partitions': '1',
}

const ONE_RANGE: Settings = { 'ottla.remote.fetch.cache.bytes': '65536' }

/** Runs `script` against a broker in virtual time. */
function simulated(script: (machine: TieredBroker) => Promise<void>, settings: Settings = {}) {
  return () => {
    const world = new World(1)
    const machine = new TieredBroker(world, { ...SMALL_INTERNAL_TOPICS, ...settings })
    const run = () => machine.start().then(() => script(machine))
    return world.failingOnRejections(() => world.finish(run(), 3_600_000, 'the script'))
  }
}

const upTo = (count: number, from = 0) => Array.from({ length: count - from }, (_, at) => from + at)

function recordOf(offset: number, bytes = 500) {
  const value = Buffer.alloc(bytes, ' ')
  value.write(String(offset))
  return { key: null, value }
}

/** Appends batches of one record, which has its offset as its value. Three fill a segment. */
async function fill(machine: TieredBroker, partition: Partition, count: number, bytes = 500) {
  for (const offset of upTo(count)) {
    const records = [recordOf(offset, bytes)]
    await machine.append(partition, buildBatch({ records, timestampMs: EPOCH_MS + offset }))
  }
}

/** Offsets 0 to 11 are in the bucket, 12 and 13 on disk. */
async function withOldRecords(machine: TieredBroker): Promise<string> {
  const topicId = await machine.create(OLD.topic, 1)
  await fill(machine, OLD, 14)
  await machine.untilRemote(OLD, 12)
  return topicId
}

interface Ask extends Partition {
  readonly offset: number
}

async function fetchAll(
  client: DirectClient,
  asks: readonly Ask[],
  {
    maxWaitMs = 1_000,
    version = 12,
    partitionMaxBytes = MIB,
    isolationLevel = 0,
    minBytes = 1,
  } = {},
): Promise<FetchResponsePartitionData[]> {
  const topics = asks.map(({ topic, index: partition, offset: fetchOffset }) => ({
    topic,
    partitions: [{ partition, fetchOffset, partitionMaxBytes }],
  }))
  const request = { maxWaitMs, minBytes, maxBytes: 50 * MIB, isolationLevel, topics }
  const { responses } = await client.request('Fetch', version, request)
  return responses.flatMap(({ partitions }) => partitions)
}

async function fetchOld({ client }: TieredBroker, offset: number, options = {}) {
  return only(await fetchAll(client, [{ offset, ...OLD }], options))
}

function valuesIn({ records, abortedTransactions }: FetchResponsePartitionData, from = 0) {
  return readBatches(records, from, abortedTransactions).records.map(({ value }) => Number(value))
}

/** Reads until `endOffset`, or until an error. */
async function consume(client: DirectClient, ask: Ask, endOffset: number, options = {}) {
  const values: number[] = []
  for (let { offset } = ask; offset < endOffset;) {
    const fetched = only(await fetchAll(client, [{ ...ask, offset }], options))
    if (fetched.errorCode !== ErrorCode.NONE) return { values, errorCode: fetched.errorCode }
    values.push(...valuesIn(fetched, offset))
    offset = readBatches(fetched.records, offset).nextPosition
  }
  return { values }
}

async function listOffset({ client }: TieredBroker, timestamp: number, timeoutMs = 0) {
  const topics = [{ name: OLD.topic, partitions: [{ partitionIndex: 0, timestamp }] }]
  const response = await client.request('ListOffsets', 11, { replicaId: -1, timeoutMs, topics })
  return only(only(response.topics).partitions)
}

function segmentKeys({ bucket }: TieredBroker, suffix = '.log'): string[] {
  return bucket.keys().filter((key) => key.endsWith(suffix))
}

/** Leaves out the check before a local copy is deleted, which is the first read of a segment. */
function rangesRead({ bucket }: TieredBroker): number {
  const reads = bucket.calls.filter(({ operation }) => operation === 'readRange')
  const keys = reads.map(({ key }) => key).filter((key) => key.endsWith('.log'))
  return keys.length - new Set(keys).size
}

function errorsLogged({ broker }: TieredBroker): string[] {
  return broker.logger.lines.filter((line) => /^\S+ error /.test(line))
}

test(
  'a consumer reads from any offset across both tiers, and each segment is downloaded once',
  simulated(async (machine) => {
    await withOldRecords(machine)
    for (const offset of upTo(14)) {
      const read = await consume(machine.client, { offset, ...OLD }, 14)
      expect(read).toEqual({ values: upTo(14, offset) })
    }
    expect(rangesRead(machine)).toBe(4)
    const small = await fetchOld(machine, 4, { partitionMaxBytes: 1 })
    expect(valuesIn(small)).toEqual([4])
  }),
)

test(
  'a fetch that allows no wait still waits for the bucket, up to remote.fetch.max.wait.ms',
  simulated(async (machine) => {
    const { world, bucket } = machine
    await withOldRecords(machine)
    bucket.outage = 'hang'
    const startMs = world.nowMs
    expect(await fetchOld(machine, 0, { maxWaitMs: 0 })).toMatchObject({ errorCode: 0 })
    expect(world.nowMs - startMs).toBeGreaterThanOrEqual(500)
    expect(world.nowMs - startMs).toBeLessThan(600)
    bucket.release()
    expect(valuesIn(await fetchOld(machine, 9, { maxWaitMs: 0 }))).toEqual([9, 10, 11])
  }),
)

test.each(['fail', 'hang', 'refuse'] as const)(
  'during the outage "%s" old records get an error to retry, and local ones come at once',
  (outage) =>
    simulated(async (machine) => {
      const { world, bucket, client } = machine
      await withOldRecords(machine)
      await machine.create('new', 1)
      await fill(machine, { topic: 'new', index: 0 }, 1)
      bucket.outage = outage
      const failed = await consume(client, { offset: 0, ...OLD }, 14)
      expect(failed).toEqual({ values: [], errorCode: ErrorCode.KAFKA_STORAGE_ERROR })
      const { failedCount } = machine.broker.replicaOf(OLD)!.remoteLog!.reader
      expect(failedCount > 0).toBe(outage !== 'hang')
      const old = await fetchOld(machine, 0, { version: 3 })
      expect(old.errorCode).toBe(ErrorCode.NOT_LEADER_OR_FOLLOWER)

      const startMs = world.nowMs
      const asks = [OLD, { topic: 'new', index: 0 }].map((each) => ({ offset: 0, ...each }))
      const both = await fetchAll(client, asks)
      expect(both.map((each) => [each.errorCode, valuesIn(each)])).toEqual([
        [0, []],
        [0, [0]],
      ])
      expect(world.nowMs - startMs).toBeLessThan(50)

      const waiting = fetchOld(machine, 0, { maxWaitMs: 30_000 })
      await world.sleep(2_000)
      bucket.release()
      expect(valuesIn(await waiting)).toContain(0)
      expect(world.nowMs - startMs).toBeLessThan(3_000)
    })(),
)

test(
  'all partitions of a fetch are asked of the bucket at once',
  simulated(async (machine) => {
    await machine.create(OLD.topic, 5)
    const partitions = upTo(5).map((index) => ({ topic: OLD.topic, index, offset: 0 }))
    for (const partition of partitions) await fill(machine, partition, 4)
    for (const partition of partitions) await machine.untilRemote(partition, 3)
    machine.bucket.outage = 'hang'
    await fetchAll(machine.client, partitions)
    expect(rangesRead(machine)).toBe(5)
  }),
)

test.each([
  ['.log', 'damage'],
  ['.index', 'damage'],
  ['.log', 'remove'],
  ['.index', 'remove'],
] as const)('a consumer stops before a segment whose %s has suffered: %s', (suffix, harm) =>
  simulated(async (machine) => {
    const { bucket, client, world } = machine
    await withOldRecords(machine)
    const key = segmentKeys(machine, suffix)[1]!
    const { body } = bucket.get(key)!
    // In a segment this is the base offset of a batch, which its own checksum leaves out.
    if (harm === 'damage') bucket.damage(key, suffix === '.log' ? 7 : 40)
    else bucket.remove(key)
    for (let times = 0; times < 3; times++) {
      const read = await consume(client, { offset: 0, ...OLD }, 14)
      expect(read).toEqual({ values: [0, 1, 2], errorCode: ErrorCode.CORRUPT_MESSAGE })
      await world.sleep(6_000)
    }
    const ofReaders = errorsLogged(machine).filter((line) => line.includes('consumers stop'))
    expect(ofReaders).toEqual([expect.stringContaining(key)])
    expect(await consume(client, { offset: 6, ...OLD }, 14)).toEqual({ values: upTo(14, 6) })
    bucket.set(key, body)
    await world.sleep(10_000)
    expect(await consume(client, { offset: 0, ...OLD }, 14)).toEqual({ values: upTo(14) })
  })(),
)

test(
  'records that are deleted during a read are out of range, and no error in the log',
  simulated(async (machine) => {
    const { bucket, client } = machine
    await withOldRecords(machine)
    const [first] = segmentKeys(machine)
    bucket.faultOf = ({ operation }) => (operation === 'readRange' ? 'hang' : undefined)
    const reading = consume(machine.connect(), { offset: 0, ...OLD }, 14, { maxWaitMs: 100_000 })
    await machine.until('it reads', () => bucket.hangingCalls > 0)
    await client.deleteRecords(OLD, 7)
    bucket.remove(first!)
    bucket.faultOf = () => undefined
    bucket.release()
    expect(await reading).toEqual({ values: [], errorCode: ErrorCode.OFFSET_OUT_OF_RANGE })
    expect(await consume(client, { offset: 7, ...OLD }, 14)).toEqual({ values: upTo(14, 7) })
    expect(errorsLogged(machine)).toEqual([])
  }),
)

test(
  'old clients get converted messages from the bucket',
  simulated(async (machine) => {
    await withOldRecords(machine)
    const { records } = await fetchOld(machine, 4, { version: 2 })
    const bytes = Buffer.concat(records ?? [])
    // The offset and the magic of the first message.
    expect([Number(bytes.readBigInt64BE(0)), bytes[16]]).toEqual([4, 1])
  }),
)

test(
  'read_committed leaves out a transaction in the bucket whose marker is on disk',
  simulated(async (machine) => {
    const { client } = machine
    await machine.create(OLD.topic, 1)
    await client.findTransactionCoordinator('t')
    let producer = await client.takeOver('t', 60_000, undefined)
    while (producer.errorCode !== 0) producer = await client.takeOver('t', 60_000, undefined)
    let { producerId, producerEpoch } = producer
    const transact = async (offsets: readonly number[], committed: boolean) => {
      for (const [baseSequence, offset] of offsets.entries()) {
        const batch = buildBatch({
          ...{ records: [recordOf(offset)], timestampMs: EPOCH_MS, transactional: true },
          ...{ producerId, producerEpoch, baseSequence },
        })
        await machine.until('it is accepted', async () => {
          return (await client.produceInTransaction('t', 2, OLD, batch)).errorCode === 0
        })
      }
      ;({ producerId, producerEpoch } = await client.end(
        't',
        2,
        { producerId, producerEpoch },
        committed,
      ))
    }
    await transact([0, 1, 2, 3], false)
    await transact([5, 6], true)
    await transact(upTo(16, 8), false)
    await machine.untilRemote(OLD, 12)
    expect(machine.logOf(OLD).localLogStartOffset).toBeLessThan(16)
    for (const partitionMaxBytes of [1, MIB]) {
      for (const offset of [0, 2, 5, 9]) {
        const options = { isolationLevel: 1, partitionMaxBytes }
        const { values } = await consume(client, { offset, ...OLD }, 17, options)
        expect(values).toEqual([5, 6].filter((value) => value >= offset))
      }
    }
  }),
)

test(
  'look-ups by time search both tiers, from the log start on',
  simulated(async (machine) => {
    await machine.create(OLD.topic, 1)
    const times = [10, 20, 15, 30, 99, 40, 50, 98, 60, 70, 65, 80, 85, 90]
    for (let offset = 0; offset < times.length; offset += 2) {
      const records = [offset, offset + 1].map((at) => ({
        timestampMs: EPOCH_MS + times[at]!,
        ...recordOf(at, 400),
      }))
      await machine.append(OLD, buildBatch({ records, timestampMs: EPOCH_MS }))
    }
    await machine.untilRemote(OLD, 12)
    for (const start of [0, 5, 9]) {
      await machine.client.deleteRecords(OLD, start)
      for (const time of [0, 16, 31, 66, 81, 91, 99, 100]) {
        const expected = times.findIndex((each, offset) => offset >= start && each >= time)
        expect((await listOffset(machine, EPOCH_MS + time)).offset).toBe(expected)
      }
      const largest = times.indexOf(Math.max(...times.slice(start)))
      expect((await listOffset(machine, -3)).offset).toBe(largest)
      const bounds = [-2, -4, -5, -6].map(async (each) => (await listOffset(machine, each)).offset)
      expect(await Promise.all(bounds)).toEqual([start, 12, 11, 12])
    }
  }),
)

test(
  'a look-up by time ends with its timeout, and needs no bucket for recent times',
  simulated(async (machine) => {
    await withOldRecords(machine)
    machine.bucket.outage = 'hang'
    const startMs = machine.world.nowMs
    expect((await listOffset(machine, 0, 700)).errorCode).toBe(ErrorCode.REQUEST_TIMED_OUT)
    expect(machine.world.nowMs - startMs).toBeLessThan(800)
    expect(await listOffset(machine, EPOCH_MS + 13)).toMatchObject({ errorCode: 0, offset: 13 })
    expect(await listOffset(machine, -3)).toMatchObject({ errorCode: 0, offset: 13 })
    machine.bucket.outage = 'fail'
    expect((await listOffset(machine, 0)).errorCode).toBe(ErrorCode.KAFKA_STORAGE_ERROR)
  }),
)

test(
  'a share group gets old records, and an error to retry while the bucket is away',
  simulated(async (machine) => {
    const { client, bucket } = machine
    const topicId = await withOldRecords(machine)
    await client.configure('group', 'g', { 'share.auto.offset.reset': 'earliest' })
    await machine.until('it has joined', async () => {
      await client.findCoordinator('g')
      const member = { groupId: 'g', memberId: 'm', memberEpoch: 0, subscribedTopicNames: ['old'] }
      return (await client.request('ShareGroupHeartbeat', 1, member)).errorCode === 0
    })
    let shareSessionEpoch = 0
    const take = async () => {
      const { responses } = await client.request('ShareFetch', 2, {
        ...{ groupId: 'g', memberId: 'm', shareSessionEpoch: shareSessionEpoch++ },
        ...{ maxWaitMs: 1_000, minBytes: 1, maxBytes: MIB, maxRecords: 100, batchSize: 100 },
        topics: [{ topicId, partitions: [{ partitionIndex: 0, acknowledgementBatches: [] }] }],
        forgottenTopicsData: [],
      })
      return responses[0]?.partitions[0]
    }
    bucket.outage = 'fail'
    await machine.until('it gets the error', async () => {
      return (await take())?.errorCode === ErrorCode.KAFKA_STORAGE_ERROR
    })
    bucket.release()
    const offsets: number[] = []
    await machine.until('it has all', async () => {
      for (const { firstOffset, lastOffset } of (await take())?.acquiredRecords ?? []) {
        offsets.push(...upTo(lastOffset + 1, firstOffset))
      }
      return offsets.length >= 14
    })
    expect(offsets).toEqual(upTo(14))
  }),
)

test(
  'with more consumers than room all advance, within the limit and without downloading twice',
  simulated(
    async (machine) => {
      await machine.create(OLD.topic, 12)
      const asks = upTo(12).map((index) => ({ topic: OLD.topic, index, offset: 0 }))
      for (const ask of asks) await fill(machine, ask, 7)
      for (const ask of asks) await machine.untilRemote(ask, 6)
      const { cache } = machine.broker.replicaOf(OLD)!.remoteLog!.bucket.reads
      let mostBytes = 0
      machine.bucket.faultOf = () => {
        mostBytes = Math.max(mostBytes, cache.usedBytes)
        return undefined
      }
      const options = { partitionMaxBytes: 1 }
      const read = asks.map((ask) => consume(machine.connect(), ask, 7, options))
      expect(await Promise.all(read)).toEqual(asks.map(() => ({ values: upTo(7) })))
      expect(mostBytes).toBe(3 * 65_536)
      expect(rangesRead(machine)).toBe(24)
      await machine.world.sleep(121_000)
      expect(cache.usedBytes).toBe(0)
    },
    { 'ottla.remote.fetch.cache.bytes': '200000' },
  ),
)

test(
  'a batch larger than the cache is read, and damage costs only its block',
  simulated(
    async (machine) => {
      await machine.create(OLD.topic, 1, { 'segment.bytes': '1000000' })
      await fill(machine, OLD, 4, 300_000)
      await machine.untilRemote(OLD, 3)
      machine.bucket.damage(only(segmentKeys(machine)), 400_000)
      const read = (offset: number) => consume(machine.client, { offset, ...OLD }, 4)
      expect(await read(0)).toEqual({ values: [0], errorCode: ErrorCode.CORRUPT_MESSAGE })
      expect(await read(2)).toEqual({ values: [2, 3] })
    },
    { 'ottla.remote.fetch.cache.bytes': '65536' },
  ),
)

test(
  'consumers that compete for the cache get their own records from reused memory',
  simulated(
    async (machine) => {
      await machine.create(OLD.topic, 1, { 'segment.bytes': '100000' })
      await fill(machine, OLD, 25, 30_000)
      await machine.untilRemote(OLD, 24)
      const starts = [0, 4, 9, 13, 20]
      const read = starts.map((offset) => consume(machine.connect(), { offset, ...OLD }, 25))
      expect(await Promise.all(read)).toEqual(starts.map((start) => ({ values: upTo(25, start) })))
    },
    { 'ottla.remote.fetch.cache.bytes': '300000' },
  ),
)

test(
  'a cache of one range serves a consumer of many partitions, and many consumers, without a pause',
  simulated(async (machine) => {
    await machine.create(OLD.topic, 6)
    const asks = upTo(6).map((index) => ({ topic: OLD.topic, index, offset: 0 }))
    for (const ask of asks) await fill(machine, ask, 7)
    for (const ask of asks) await machine.untilRemote(ask, 6)
    const startMs = machine.world.nowMs
    const values = asks.map((): number[] => [])
    await machine.until('one has all', async () => {
      const next = asks.map((ask) => ({ ...ask, offset: values[ask.index]!.length }))
      for (const each of await fetchAll(machine.client, next, { partitionMaxBytes: 1 })) {
        const own = values[each.partitionIndex]!
        own.push(...valuesIn(each, own.length))
      }
      return values.flat().length >= 42
    })
    expect(values).toEqual(asks.map(() => upTo(7)))
    const read = asks.map((ask) => consume(machine.connect(), ask, 7, { partitionMaxBytes: 1 }))
    expect(await Promise.all(read)).toEqual(asks.map(() => ({ values: upTo(7) })))
    expect(machine.world.nowMs - startMs).toBeLessThan(4_000)
  }, ONE_RANGE),
)

test(
  'a fetch that waits for more bytes keeps its records, although others want the memory',
  simulated(async (machine) => {
    await machine.create(OLD.topic, 2)
    const asks = upTo(2).map((index) => ({ topic: OLD.topic, index, offset: 0 }))
    for (const ask of asks) await fill(machine, ask, 7)
    for (const ask of asks) await machine.untilRemote(ask, 6)
    const fetched = await fetchAll(machine.client, asks, { minBytes: 10 * MIB })
    expect(fetched.flatMap((each) => valuesIn(each))).toContain(0)
    expect(rangesRead(machine)).toBeLessThanOrEqual(4)
  }, ONE_RANGE),
)

test.each([
  ['the usual cache', {}],
  ['a cache of one range', ONE_RANGE],
])('consumers pass the gaps of a topic that was once compacted, with %s', (_, settings) =>
  simulated(
    async (machine) => {
      const { client } = machine
      await machine.create(OLD.topic, 1, {
        ...{ 'remote.storage.enable': 'false', 'local.retention.bytes': '-2' },
        ...{ 'cleanup.policy': 'compact', 'min.cleanable.dirty.ratio': '0' },
      })
      const kept = [1, 9, 10, 16, 17, 18]
      for (const offset of upTo(19)) {
        const key = Buffer.from(kept.includes(offset) && offset !== 17 ? `${offset}` : 'replaced')
        const records = [{ ...recordOf(offset), key }]
        await machine.append(OLD, buildBatch({ records, timestampMs: EPOCH_MS + offset }))
      }
      const read = (offset: number, options = {}) =>
        consume(client, { offset, ...OLD }, 19, options)
      await machine.until('it is compacted', async () => (await read(0)).values.length === 6)
      await client.configure('topic', OLD.topic, { 'cleanup.policy': 'delete' })
      const tiered = { 'remote.storage.enable': 'true', 'local.retention.bytes': '1' }
      await client.configure('topic', OLD.topic, tiered)
      await machine.untilRemote(OLD, 18)
      // What one fetch leaves unread is kept for a while.
      const maxWaitMs = 10_000
      for (const offset of upTo(19)) {
        const values = kept.filter((each) => each >= offset)
        expect(await read(offset, { partitionMaxBytes: 1 })).toEqual({ values })
        const old = Buffer.concat(
          (await fetchOld(machine, offset, { version: 2, maxWaitMs })).records ?? [],
        )
        expect(Number(old.readBigInt64BE(0))).toBe(values[0])
        expect((await listOffset(machine, EPOCH_MS + offset)).offset).toBe(values[0])
        // kafkajs takes a response with only empty batches for the end of the log.
        const first = await fetchOld(machine, offset, { partitionMaxBytes: 1, maxWaitMs })
        expect(valuesIn(first, offset)).toEqual(values.slice(0, 1))
        const wanted = { offset, maxBytes: 1, upperOffset: 19 }
        const slice = await readWhole(machine.broker.replicaOf(OLD)!, wanted, true)
        expect(slice.sizeBytes).toBeGreaterThan(0)
      }
    },
    { 'log.cleaner.backoff.ms': '100', ...settings },
  )(),
)

test.each([12, 2])('a fetch of version %i whose segment leaves the disk skips nothing', (version) =>
  simulated(async (machine) => {
    await machine.create(OLD.topic, 1, { 'local.retention.bytes': '-2' })
    await fill(machine, OLD, 7)
    const log = machine.logOf(OLD)
    const read = log.read.bind(log)
    vi.spyOn(log, 'locate').mockReturnValue(undefined)
    await machine.until('the bucket has it', () => segmentKeys(machine, '.index').length === 2)
    vi.spyOn(log, 'read').mockImplementationOnce(async (...request) => {
      await machine.connect().configure('topic', OLD.topic, { 'local.retention.bytes': '1' })
      await machine.untilRemote(OLD, 6)
      return read(...request)
    })
    const bytes = Buffer.concat((await fetchOld(machine, 1, { version })).records ?? [])
    expect([log.localLogStartOffset, Number(bytes.readBigInt64BE(0))]).toEqual([6, 1])
  })(),
)

test(
  'the quota limits what is read from the bucket',
  simulated(
    async (machine) => {
      await withOldRecords(machine)
      const startMs = machine.world.nowMs
      const read = await consume(machine.client, { offset: 0, ...OLD }, 14)
      expect(read).toEqual({ values: upTo(14) })
      // The last of four segments of 1,710 bytes waits for the others, less a second's burst.
      expect(machine.world.nowMs - startMs).toBeGreaterThan(9_000)
      expect(machine.world.nowMs - startMs).toBeLessThan(11_000)
    },
    { 'remote.log.manager.fetch.max.bytes.per.second': '500' },
  ),
)

test(
  'the time of an unread record comes from the bucket, and its hang spares local ones',
  simulated(async (machine) => {
    await withOldRecords(machine)
    const clock = new SimClock(machine.world, 'scrape')
    const times = new UnreadTimes(clock)
    const at = (offsets: number[]) =>
      times.at(machine.broker.replicaOf(OLD)!, offsets, new Reading(clock, 2_000))
    expect(await at([4, 12])).toEqual([EPOCH_MS + 4, EPOCH_MS + 12])
    machine.bucket.outage = 'hang'
    await at([7])
    expect(await at([8, 13])).toEqual([Number.NaN, EPOCH_MS + 13])
  }),
)

test('a follower serves old records from the bucket to a consumer that names its rack', async () => {
  const world = new World(1)
  const internet = new SimInternet(world)
  const bucket = new SimulatedBucket(new SimClock(world, 'bucket'), world.random.fork())
  const cluster = new SimCluster(world, internet, TIERED_SETTINGS, (clock) => bucket.connect(clock))
  const follower = () => cluster.brokers.find((each) => each.replicaOf(OLD)?.isFollower)!
  const client = new DirectClient({
    ...{ network: internet.networkOf('client'), clock: new SimClock(world, 'client') },
    ...{ name: 'client', timeoutMs: 10_000, generation: 'new' },
    ...{ isStale: false, seesUncommitted: false },
    addressOf: (wanted) => (wanted ? cluster.leaderOf(OLD)! : (follower() ?? first)).address,
  })
  const first = cluster.brokers[0]!
  for (const broker of cluster.brokers) broker.start()
  await world.runUntil(() => cluster.isWhole, 60_000, 'the start')
  const configs = [
    { name: 'remote.storage.enable', value: 'true' },
    { name: 'local.retention.ms', value: '1' },
  ]
  await world.finish(client.createTopic(OLD.topic, 1, configs), 60_000, 'the topic')
  await world.runUntil(() => cluster.brokers.every((each) => each.replicaOf(OLD)), 60_000, 'logs')
  const batch = buildBatch({ records: [recordOf(0)], timestampMs: EPOCH_MS })
  await world.finish(client.produce(OLD, -1, batch), 60_000, 'the record')
  const hasDeleted = () => follower().replicaOf(OLD)?.log.localLogStartOffset === 1
  await world.runUntil(hasDeleted, 60_000, 'the deletion')
  const partitions = [{ partition: 0, fetchOffset: 0, partitionMaxBytes: MIB }]
  const topics = [{ topic: OLD.topic, partitions }]
  const request = { rackId: 'near', maxWaitMs: 1_000, minBytes: 1, maxBytes: MIB, topics }
  const { responses } = await world.finish(
    client.request('Fetch', 12, request),
    60_000,
    'the fetch',
  )
  expect(valuesIn(only(only(responses).partitions))).toEqual([0])
})
