import { afterEach, describe, expect, it, vi } from 'vitest'
import { SerialQueue } from '../../../../src/base/serial-queue.ts'
import { keyedRecords } from '../../../../src/broker/backup/batches.ts'
import { LogPart } from '../../../../src/broker/backup/log-part.ts'
import { internalTopicConfigs } from '../../../../src/broker/controller/internal-topic-settings.ts'
import { batchesOf } from '../../../../src/broker/log/wal/format.ts'
import { InternalTopicStore } from '../../../../src/broker/replica/internal-topic-store.ts'
import {
  isInternalTopic,
  OFFSETS_TOPIC,
  SHARE_STATE_TOPIC,
  TRANSACTIONS_TOPIC,
} from '../../../../src/config/internal-topics.ts'
import { KIB, MIB } from '../../../../src/config/keys/row.ts'
import { OWN_TOPICS, QUERY_STATE_PREFIX, stateConfigs } from '../../../../src/config/own-topics.ts'
import { TimeBudget } from '../../../../src/env/time-budget.ts'
import { isControl, recordCountOf } from '../../../../src/records/batch.ts'
import { World } from '../replica/world.ts'

const VALUE_BYTES = 32 * KIB
const config = { 'log.cleaner.enable': 'false' }
const STATE_TOPICS = [
  ...Object.values(OWN_TOPICS).map(({ name }) => name),
  `${QUERY_STATE_PREFIX}q`,
].filter((name) => stateConfigs(name).get('cleanup.policy') === 'compact')

afterEach(() => void vi.restoreAllMocks())

/** A partition with the topic's usual configs. The cleaner runs only when the test says so. */
async function created(topic: string, configs: Record<string, string> = {}) {
  const world = await World.with({}, { config })
  const usual = isInternalTopic(topic)
    ? internalTopicConfigs(topic, world.config)
    : stateConfigs(topic)
  await world.create(topic, 1, { ...Object.fromEntries(usual), ...configs })
  const store = new InternalTopicStore(topic, world.replicas, world.clock)
  const { log } = world.partition(topic)
  const written = new Map<string, number>()
  const write = async (count: number, keyOf = (index: number) => `key ${index % 2}`) => {
    for (let index = 0; index < count; index++) {
      const value = Buffer.alloc(VALUE_BYTES)
      value.writeInt32BE(log.logEndOffset)
      written.set(keyOf(index), log.logEndOffset)
      await store.append(0, 0, [{ key: Buffer.from(keyOf(index)), value }])
    }
  }
  const clean = async (afterMs = 0) => {
    await world.clock.advance(afterMs)
    while (await world.logs.cleanOne());
  }
  /** Loads the partition, checks its state, and returns the bytes that were read. */
  const loadedBytes = async () => {
    const reads = vi.spyOn(log, 'read').mockClear()
    const state = new Map<string, number>()
    await store.load(0, 0, ({ key, value }) => state.set(`${key}`, value!.readInt32BE()))
    expect(state).toEqual(written)
    const slices = await Promise.all(reads.mock.results.map(({ value }) => value))
    return slices.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0)
  }
  return { world, store, log, write, clean, loadedBytes }
}

describe('a load', () => {
  it.each([OFFSETS_TOPIC, TRANSACTIONS_TOPIC, SHARE_STATE_TOPIC, ...STATE_TOPICS])(
    'of %s reads as much after ten times the history',
    async (topic) => {
      const { write, clean, loadedBytes } = await created(topic)
      const bytesAfter = async (records: number) => {
        await write(records)
        await clean(15_000)
        await clean(60_000)
        return loadedBytes()
      }
      const first = await bytesAfter(10)
      expect(first).toBeLessThan(3 * VALUE_BYTES)
      expect(await bytesAfter(90)).toBe(first)
    },
  )
})

describe('the markers of committed offsets', () => {
  async function withTransactions() {
    const partition = await created(OFFSETS_TOPIC)
    const { store, world } = partition
    vi.spyOn(world.partition(OFFSETS_TOPIC), 'needsVerification').mockReturnValue(false)
    const transact = async (count: number, producerId = 1, committed = true) => {
      for (let index = 0; index < count; index++) {
        const producer = { producerId, producerEpoch: 0 }
        const record = { key: Buffer.from(`key ${producerId}`), value: Buffer.alloc(VALUE_BYTES) }
        await store.appendTransactional(0, 0, producer, [record])
        const marker = { ...producer, committed, coordinatorEpoch: 0, transactionVersion: 1 }
        await store.appendMarker(0, 0, marker)
      }
    }
    /** Returns what a load finds: r for a record, C and A for markers, each with its producer. */
    const loaded = async () => {
      const seen: string[] = []
      await store.load(
        0,
        0,
        (_record, _timeMs, producer) => seen.push(`r${producer!.producerId}`),
        ({ committed, producerId }) => seen.push(`${committed ? 'C' : 'A'}${producerId}`),
      )
      return seen.join(' ')
    }
    return { ...partition, transact, loaded }
  }

  it('go with their records, while those of aborts stay', async () => {
    const { log, transact, clean, loaded } = await withTransactions()
    await transact(1, 2)
    await transact(1, 1, false)
    await transact(10)
    await clean()
    expect(await loaded()).toBe('r2 C2 A1 r1 C1')
    const { sizeBytes } = log
    await transact(90)
    await clean(15_000)
    expect([await loaded(), log.sizeBytes]).toEqual(['r2 C2 A1 r1 C1', sizeBytes])
  })

  it('keep their record for delete.retention.ms if they are the last of their producer', async () => {
    const { log, transact, clean, world, store } = await withTransactions()
    const recordCounts = async () => {
      const { chunks } = await log.read(0, 100 * MIB, log.logEndOffset, true)
      const markers = [...batchesOf(Buffer.concat(chunks))].filter((batch) => isControl(batch, 0))
      return markers.map((batch) => recordCountOf(batch, 0))
    }
    world.setConfig(OFFSETS_TOPIC, 'min.cleanable.dirty.ratio', '0')
    world.setConfig(OFFSETS_TOPIC, 'delete.retention.ms', '60000')
    // The last batch of a producer that has only markers keeps its header.
    const marker = { producerId: 2, producerEpoch: 1, coordinatorEpoch: 0, transactionVersion: 1 }
    await store.appendMarker(0, 0, { ...marker, committed: true })
    const round = async (afterMs: number) => {
      await transact(1)
      await log.compaction.seal()
      await clean(afterMs)
    }
    for (let count = 0; count < 4; count++) await round(1_000)
    expect(await recordCounts()).toEqual([1, 1])
    await round(log.config['delete.retention.ms'])
    expect((await recordCounts())[0]).toBe(0)
  })

  it('stay until every replica has compacted as far', async () => {
    const { log, transact, clean, loaded } = await withTransactions()
    const cleanedByAll = vi.spyOn(log.owner, 'cleanedByAll').mockReturnValue(0)
    await transact(10)
    await clean()
    cleanedByAll.mockReturnValue(19)
    await transact(10)
    await clean(15_000)
    expect(await loaded()).toBe(`${'C1 '.repeat(19)}r1 C1`)
    cleanedByAll.mockReturnValue(40)
    await clean()
    expect(await loaded()).toBe('r1 C1')
  })

  it('stay for a load that has read their records', async () => {
    const { log, transact, clean, loaded } = await withTransactions()
    await transact(10)
    vi.spyOn(log, 'read').mockImplementationOnce(async (offset, _bytes, ...rest) => {
      const slice = await log.read(offset, 1, ...rest)
      await clean()
      return slice
    })
    expect(await loaded()).toBe(`r1 ${'C1 '.repeat(9)}r1 C1`)
    await clean()
    expect(await loaded()).toBe('r1 C1')
  })
})

it('a full segment of a service is compacted only after a minute', async () => {
  const { log, write, clean } = await created(OWN_TOPICS.queries.name)
  await write(130)
  await clean(59_000)
  expect([log.segmentCount, log.compaction.cleanerCheckpoint]).toEqual([2, -1])
  await clean(1_000)
  expect(log.compaction.cleanerCheckpoint).toBe(127)
})

describe('an early roll', () => {
  it.each([
    ['orders', 100 * MIB],
    ['_schemas', 100 * MIB],
    [OFFSETS_TOPIC, 50 * MIB],
    [OWN_TOPICS.pubsub.name, 50 * MIB],
  ])('spares %s with segments of %i bytes', async (topic, bytes) => {
    const { log, write, clean } = await created(topic, { 'segment.bytes': `${bytes}` })
    await write(10)
    await clean()
    expect(log.segmentCount).toBe(1)
  })

  it('waits until as much was written as is alive', async () => {
    const { log, write, clean } = await created(OFFSETS_TOPIC)
    await write(7, String)
    await clean()
    expect(log.segmentCount).toBe(1)
    await write(30, String)
    await clean()
    await write(29, String)
    await clean(15_000)
    expect(log.compaction.cleanerCheckpoint).toBe(37)
    await write(2, String)
    await clean()
    expect(log.compaction.cleanerCheckpoint).toBe(68)
  })

  it('happens once in a backoff of the cleaner', async () => {
    const { log, write, clean } = await created(OFFSETS_TOPIC)
    await write(10)
    await clean()
    await write(10)
    await clean(14_000)
    expect(log.compaction.cleanerCheckpoint).toBe(10)
    await clean(1_000)
    expect(log.compaction.cleanerCheckpoint).toBe(20)
  })

  it('leaves the records of a service for a minute', async () => {
    const { write, clean, loadedBytes } = await created(OWN_TOPICS.pubsub.name)
    await write(10)
    await clean()
    await write(20)
    await clean(59_000)
    expect(await loadedBytes()).toBeGreaterThan(30 * VALUE_BYTES)
    await clean(1_000)
    expect(await loadedBytes()).toBeLessThan(23 * VALUE_BYTES)
  })

  it('makes few segments in a log that cannot be compacted', async () => {
    const { log, write, clean } = await created(OFFSETS_TOPIC, {
      'min.compaction.lag.ms': '3600000',
    })
    for (let round = 0; round < 12; round++) {
      await write(10)
      await clean(15_000)
    }
    expect(log.segmentCount).toBe(4)
  })

  it('takes no key from a backup that is reading the log', async () => {
    const { world, log, write, clean } = await created(OFFSETS_TOPIC)
    await write(10)
    await write(1, () => 'replaced')
    const { metadata, clock } = world
    const options = { metadata, clock, turns: new SerialQueue(), isStopping: () => false }
    const part = new LogPart('offsets', world.partition(OFFSETS_TOPIC), 0, options)
    vi.spyOn(log, 'read').mockImplementationOnce(async (...request) => {
      const slice = await log.read(...request)
      await write(1, () => 'replaced')
      await clean()
      return slice
    })
    const { batches, offset } = await part.content(new TimeBudget(clock))
    const keys = batches.flatMap((batch) => [...keyedRecords(batch, 0)].map(({ key }) => `${key}`))
    expect(keys).toEqual(['key 0', 'key 1', 'replaced'])
    expect(offset).toBe(12)
  })
})
