import { describe, expect, it } from 'vitest'
import { ErrorCode } from '#protocol'
import type { Log } from '../../../../src/broker/log/log.ts'
import { makeContext } from '../../../../src/broker/log/log-context.ts'
import {
  decodeProducers,
  encodeProducers,
} from '../../../../src/broker/log/producers/producer-snapshot.ts'
import { ProducerState } from '../../../../src/broker/log/producers/producer-state.ts'
import { MemoryDisk } from '../../../../src/env/memory/memory-disk.ts'
import { buildBatch } from '../../../../src/records/build.ts'
import { SimulatedDisk } from '../../../sim/disk.ts'
import { batchOf, files, memoryLog, openLog, testEnv, until } from './harness.ts'

const LAST = 2147483647

function produce(
  log: Log,
  baseSequence: number,
  options: { epoch?: number; id?: number; count?: number; transactional?: boolean } = {},
) {
  const values = Array.from({ length: options.count ?? 1 }, (_, i) => `v${i}`)
  const batch = batchOf(values, {
    producerId: options.id ?? 1,
    producerEpoch: options.epoch ?? 0,
    baseSequence,
    transactional: options.transactional ?? false,
  })
  return log.append(batch, 'client', 0)
}

function marker(type: 'commit' | 'abort', producerEpoch: number, coordinatorEpoch = 0): Buffer {
  const key = Buffer.from([0, 0, 0, type === 'commit' ? 1 : 0])
  const value = Buffer.alloc(6)
  value.writeInt32BE(coordinatorEpoch, 2)
  return buildBatch({
    records: [{ key, value }],
    timestampMs: 1_700_000_000_000,
    control: true,
    transactional: true,
    producerId: 1,
    producerEpoch,
  })
}

describe('sequences of idempotent producers', () => {
  it('must be consecutive', async () => {
    const log = await memoryLog()
    expect(produce(log, 0, { count: 3 })).toMatchObject({ baseOffset: 0 })
    expect(produce(log, 3)).toMatchObject({ baseOffset: 3 })
    const gap = produce(log, 5)
    expect(gap.errorCode).toBe(ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER)
    expect(produce(log, 4)).toMatchObject({ baseOffset: 4 })
  })

  it('identify a retry of any of the last five batches, which is answered with its offsets', async () => {
    const log = await memoryLog()
    for (let i = 0; i < 6; i++) produce(log, 2 * i, { count: 2 })
    for (let i = 1; i < 6; i++) {
      expect(produce(log, 2 * i, { count: 2 })).toMatchObject({
        errorCode: ErrorCode.NONE,
        duplicate: true,
        baseOffset: 2 * i,
        lastOffset: 2 * i + 1,
      })
    }
    expect(log.logEndOffset).toBe(12)
    // The sixth last batch is forgotten. The same base sequence with another length is not a retry.
    expect(produce(log, 0, { count: 2 }).errorCode).toBe(ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER)
    expect(produce(log, 10, { count: 1 }).errorCode).toBe(ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER)
  })

  it('can start anywhere for an unknown producer', async () => {
    const log = await memoryLog()
    expect(produce(log, 77).errorCode).toBe(ErrorCode.NONE)
    expect(produce(log, 78).errorCode).toBe(ErrorCode.NONE)
  })

  it('continue with 0 after the highest one, also inside a batch', async () => {
    const log = await memoryLog()
    expect(produce(log, LAST - 1, { count: 2 }).errorCode).toBe(ErrorCode.NONE)
    expect(produce(log, 0).errorCode).toBe(ErrorCode.NONE)
    expect(produce(log, LAST, { id: 2, count: 3 }).errorCode).toBe(ErrorCode.NONE)
    expect(produce(log, 2, { id: 2 }).errorCode).toBe(ErrorCode.NONE)
    expect(produce(log, LAST, { id: 2, count: 3 })).toMatchObject({ duplicate: true })
  })

  it('start at 0 with a higher epoch, and lower epochs are fenced', async () => {
    const log = await memoryLog()
    produce(log, 5, { epoch: 3 })
    expect(produce(log, 6, { epoch: 4 }).errorCode).toBe(ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER)
    expect(produce(log, 0, { epoch: 4 }).errorCode).toBe(ErrorCode.NONE)
    expect(produce(log, 6, { epoch: 3 }).errorCode).toBe(ErrorCode.INVALID_PRODUCER_EPOCH)
    // Batches of the old epoch do not count as duplicates.
    expect(produce(log, 5, { epoch: 3 }).errorCode).toBe(ErrorCode.INVALID_PRODUCER_EPOCH)
  })

  it('are independent for each producer', async () => {
    const log = await memoryLog()
    produce(log, 0, { id: 1 })
    produce(log, 9, { id: 2 })
    expect(produce(log, 1, { id: 1 }).errorCode).toBe(ErrorCode.NONE)
    expect(log.producers()).toMatchObject([
      { producerId: 1, producerEpoch: 0, lastSequence: 1, transactionStartOffset: -1 },
      { producerId: 2, producerEpoch: 0, lastSequence: 9, transactionStartOffset: -1 },
    ])
  })

  it('expire when the producer is inactive, but not during a transaction', async () => {
    const env = testEnv(new MemoryDisk())
    const log = await openLog(env)
    produce(log, 0, { id: 1 })
    produce(log, 0, { id: 2, transactional: true })
    env.clock.advance(1_000)
    produce(log, 0, { id: 3 })
    log.expireProducers(env.clock.now(), 1_000)
    expect(log.producers().map(({ producerId }) => producerId)).toEqual([2, 3])
    expect(produce(log, 50, { id: 1 }).errorCode).toBe(ErrorCode.NONE)
  })

  it('expire by the time of the last append, not by the timestamps of the client', async () => {
    const env = testEnv(new MemoryDisk())
    const log = await openLog(env)
    const old = { producerId: 1, producerEpoch: 0, baseSequence: 0, timestampMs: 1_000 }
    log.append(batchOf(['a'], old), 'client', 0)
    log.expireProducers(env.clock.now() + 900, 1_000)
    expect(log.producers()).toHaveLength(1)
  })

  it.each(['clean', 'killed'])('are kept after a restart (%s)', async (how) => {
    const env = testEnv(new MemoryDisk())
    const log = await openLog(env)
    const old = { producerId: 1, producerEpoch: 0, baseSequence: 0, timestampMs: 1_000 }
    log.append(batchOf(['a'], old), 'client', 0)
    await log.flush()
    if (how === 'clean') await log.close()
    const again = await openLog(env)
    again.expireProducers(env.clock.now(), 1_000)
    expect(again.append(batchOf(['a'], old), 'client', 0)).toMatchObject({ duplicate: true })
    again.expireProducers(env.clock.now() + 1_000, 1_000)
    expect(again.producers()).toEqual([])
  })

  it('are kept after two restarts, the first of them after a crash', async () => {
    const env = testEnv(new MemoryDisk())
    const old = { producerId: 1, producerEpoch: 0, baseSequence: 0, timestampMs: 1_000 }
    const killed = await openLog(env)
    killed.append(batchOf(['a'], old), 'client', 0)
    await killed.flush()
    const stopped = await openLog(env)
    produce(stopped, 0, { id: 2 })
    await stopped.close()
    const log = await openLog(env)
    log.expireProducers(env.clock.now(), 1_000)
    expect(log.append(batchOf(['a'], old), 'client', 0)).toMatchObject({ duplicate: true })
  })

  it('of the producers that were inactive longest are dropped if there are too many', async () => {
    const env = testEnv(new MemoryDisk())
    const log = await openLog(env, { context: makeContext(env, { maxProducerIdsPerLog: 32 }) })
    for (let id = 1; id <= 40; id++) {
      env.clock.advance(1)
      produce(log, 0, { id })
    }
    const known = log.producers().map(({ producerId }) => producerId)
    expect(known.length).toBeLessThanOrEqual(32)
    expect(known.at(-1)).toBe(40)
    expect(known).not.toContain(1)
  })

  it('are limited for all logs together, at the expense of those with the most', async () => {
    const env = testEnv(new MemoryDisk())
    const context = makeContext(env, { maxProducerIds: 1_000 })
    const open = (name: string) => openLog(env, { context, directory: `/data/${name}` })
    const small = await Promise.all(Array.from({ length: 50 }, (_, index) => open(`few-${index}`)))
    const large = await Promise.all(Array.from({ length: 10 }, (_, index) => open(`many-${index}`)))
    const count = (logs: readonly Log[]) =>
      logs.reduce((sum, log) => sum + log.producers().length, 0)
    for (const log of small) for (let id = 1; id <= 5; id++) produce(log, 0, { id })
    for (const log of large) {
      for (let id = 1; id <= 2_000; id++) produce(log, 0, { id })
      expect(count([...small, ...large])).toBeLessThanOrEqual(1_000)
    }
    expect(count(small)).toBe(250)
    expect(count(large)).toBeGreaterThan(300)
    for (const log of large) await log.close()
    for (let id = 1; id <= 750; id++) produce(small[0]!, 0, { id })
    expect(count(small)).toBe(995)
  })
})

describe('transactions in the producer state', () => {
  it('are open from their first batch to their marker', async () => {
    const log = await memoryLog()
    produce(log, 0, { id: 2 })
    expect(log.lastStableOffset(log.logEndOffset)).toBe(1)
    produce(log, 0, { transactional: true })
    produce(log, 0, { id: 3, transactional: true })
    produce(log, 1, { transactional: true })
    expect(log.lastStableOffset(log.logEndOffset)).toBe(1)
    expect(produce(log, 2).errorCode).toBe(ErrorCode.INVALID_TXN_STATE)
    expect(log.append(marker('commit', 0), 'coordinator', 0).errorCode).toBe(ErrorCode.NONE)
    expect(log.lastStableOffset(log.logEndOffset)).toBe(2)
    expect(produce(log, 2).errorCode).toBe(ErrorCode.NONE)
  })

  it('end with a marker of a higher epoch, after which sequences start at 0', async () => {
    const log = await memoryLog()
    produce(log, 0, { transactional: true })
    expect(log.append(marker('abort', 1), 'coordinator', 0).errorCode).toBe(ErrorCode.NONE)
    expect(produce(log, 1, { epoch: 0 }).errorCode).toBe(ErrorCode.INVALID_PRODUCER_EPOCH)
    expect(produce(log, 1, { epoch: 1 }).errorCode).toBe(ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER)
    expect(produce(log, 0, { epoch: 1 }).errorCode).toBe(ErrorCode.NONE)
  })

  it('accept no markers with an old producer epoch or coordinator epoch', async () => {
    const log = await memoryLog()
    produce(log, 0, { epoch: 2, transactional: true })
    const refused = log.append(marker('commit', 1), 'coordinator', 0)
    expect(refused.errorCode).toBe(ErrorCode.INVALID_PRODUCER_EPOCH)
    log.append(marker('commit', 2, 7), 'coordinator', 0)
    const fenced = log.append(marker('commit', 2, 6), 'coordinator', 0)
    expect(fenced.errorCode).toBe(ErrorCode.TRANSACTION_COORDINATOR_FENCED)
  })
})

describe('producers across restarts', () => {
  it.each(['clean', 'killed'])('are restored with all their batches (%s)', async (how) => {
    const env = testEnv(new MemoryDisk())
    const log = await openLog(env, { overrides: { 'segment.bytes': '300' } })
    for (let i = 0; i < 9; i++) produce(log, i)
    produce(log, 0, { id: 2, transactional: true })
    await log.flush()
    if (how === 'clean') await log.close()
    const again = await openLog(env)
    expect(again.producers()).toEqual(log.producers())
    expect(again.lastStableOffset(again.logEndOffset)).toBe(9)
    for (let i = 4; i < 9; i++) {
      expect(produce(again, i)).toMatchObject({ duplicate: true, baseOffset: i })
    }
    expect(produce(again, 9).errorCode).toBe(ErrorCode.NONE)
  })

  it.each([
    [
      'damaged',
      (disk: MemoryDisk, path: string) => disk.open(path, 'create').writeSync(Buffer.of(9), 12),
    ],
    ['lost', (disk: MemoryDisk, path: string) => disk.remove(path)],
  ])('are rebuilt from the batches if all snapshots are %s', async (_, harm) => {
    const env = testEnv(new MemoryDisk())
    const log = await openLog(env, { overrides: { 'segment.bytes': '300' } })
    for (let i = 0; i < 9; i++) produce(log, i)
    await log.close()
    const snapshots = env.disk.list('/data/t-0').filter(({ name }) => name.endsWith('.snapshot'))
    expect(snapshots.length).toBeGreaterThan(2)
    for (const { name } of snapshots) await harm(env.disk, `/data/t-0/${name}`)
    const again = await openLog(env)
    expect(again.producers()).toEqual(log.producers())
    expect(produce(again, 6)).toMatchObject({ duplicate: true, baseOffset: 6 })
  })

  it('survive the deletion of the segments with their batches', async () => {
    const env = testEnv(new MemoryDisk())
    const log = await openLog(env, { overrides: { 'segment.bytes': '300' } })
    produce(log, 0)
    for (let i = 0; i < 9; i++) produce(log, i, { id: 2 })
    await log.flush()
    await log.advanceLogStart(8)
    await log.close()
    const again = await openLog(env)
    expect(again.logStartOffset).toBe(8)
    expect(produce(again, 0)).toMatchObject({ duplicate: true, baseOffset: 0 })
  })
})

describe('producers after a power failure', () => {
  // Found by the crash test with seed 11111: snapshots were not synced.
  it.each([1, 2, 3, 4, 5, 6, 7, 8])('outlive their segments (seed %i)', async (seed) => {
    const env = testEnv(new SimulatedDisk({ seed }))
    env.disk.makeDirectory('/data')
    await env.disk.syncDirectory('/')
    const log = await openLog(env, { overrides: { 'segment.bytes': '300' } })
    produce(log, 0)
    for (let i = 0; i < 9; i++) produce(log, i, { id: 2 })
    await log.flush()
    await log.advanceLogStart(10)
    env.disk.cutPower()
    env.clock.kill()
    const again = await openLog(env)
    expect(again.logStartOffset).toBe(10)
    expect(produce(again, 0)).toMatchObject({ duplicate: true, baseOffset: 0 })
    expect(produce(again, 8, { id: 2 })).toMatchObject({ duplicate: true, baseOffset: 9 })
  })
})

describe('producers on a disk that was full when the process was killed', () => {
  it('survive the deletion of their segments after the next start', async () => {
    const env = testEnv(new SimulatedDisk({}))
    const overrides = { 'segment.bytes': '300', 'file.delete.delay.ms': '0' }
    const full = env.disk.inject({ operation: 'create', path: /snapshot/, code: 'ENOSPC' })
    const log = await openLog(env, { overrides, flushPolicy: () => 'os' })
    produce(log, 0)
    for (let i = 0; i < 9; i++) produce(log, i, { id: 2 })
    await until(() => log.writtenOffset === 10 && files(env.disk, '.index').length === 2)
    expect(files(env.disk, '.snapshot')).toEqual([])
    env.disk.killProcess()
    env.clock.kill()
    full()
    const again = await openLog(env, { overrides })
    await again.advanceLogStart(8)
    env.clock.advance(1)
    await until(() => !env.disk.list('/data/t-0').some(({ name }) => name.endsWith('.deleted')))
    env.disk.killProcess()
    env.clock.kill()
    const last = await openLog(env, { overrides })
    expect(last.logStartOffset).toBe(8)
    expect(produce(last, 0)).toMatchObject({ duplicate: true, baseOffset: 0 })
  })

  it('survive the deletion of their segments, which are kept until there is a snapshot', async () => {
    const env = testEnv(new SimulatedDisk({}))
    const overrides = { 'segment.bytes': '300' }
    const log = await openLog(env, { overrides })
    produce(log, 0)
    for (let i = 0; i < 9; i++) produce(log, i, { id: 2 })
    await log.flush()
    const { disk } = env
    const kill = () => {
      disk.killProcess()
      env.clock.kill()
    }
    kill()
    const snapshots = disk.list('/data/t-0').filter(({ name }) => name.endsWith('.snapshot'))
    for (const { name } of snapshots) await disk.remove(`/data/t-0/${name}`)
    const hints = { recoveryPoint: 0, logStartOffset: 8, clean: false }
    const full = disk.inject({ operation: 'write', code: 'ENOSPC' })
    for (let start = 0; start < 2; start++) {
      const again = await openLog(env, { hints, overrides })
      expect(again.logStartOffset).toBe(8)
      expect(produce(again, 0)).toMatchObject({ duplicate: true, baseOffset: 0 })
      if (start === 1) {
        const segmentCount = again.segmentCount
        full()
        await again.applyRetention(env.clock.now())
        expect(again.segmentCount).toBeLessThan(segmentCount)
      }
      kill()
    }
    const last = await openLog(env, { hints, overrides })
    expect(produce(last, 0)).toMatchObject({ duplicate: true, baseOffset: 0 })
    expect(produce(last, 8, { id: 2 })).toMatchObject({ duplicate: true, baseOffset: 9 })
  })
})

describe('producers in a log whose records all expire', () => {
  it.each(['killProcess', 'cutPower'] as const)('survive %s at any step', async (end) => {
    const old = { producerId: 1, producerEpoch: 0, baseSequence: 0, timestampMs: 1_000 }
    let isDone = false
    for (let step = 1; !isDone; step++) {
      const env = testEnv(new SimulatedDisk({ seed: step }))
      env.disk.makeDirectory('/data')
      await env.disk.syncDirectory('/')
      const log = await openLog(env)
      log.append(batchOf(['a'], old), 'client', 0)
      await log.flush()
      env.disk.haltAfter(step)
      const retention = log.applyRetention(env.clock.now()).then(() => {
        isDone = true
      })
      await Promise.race([retention, env.disk.halted])
      env.disk[end]()
      env.clock.kill()
      const again = await openLog(env)
      const retried = again.append(batchOf(['a'], old), 'client', 0)
      expect(retried, `step ${step}`).toMatchObject({ duplicate: true, baseOffset: 0 })
    }
  })
})

describe('producer snapshots', () => {
  /** Written by ProducerStateManager of kafka-storage 4.1.0. */
  const BY_KAFKA =
    '0001abf435f1000000020000000000000fa000030000000d0000000000000067000000000000018bcfe56805ffffffffffffffffffffffff' +
    '0000000000000fa1000000000004000000000000006c000000040000018bcfe56809ffffffff0000000000000068'

  it('are read and written in the format of Kafka', () => {
    const state = decodeProducers(Buffer.from(BY_KAFKA, 'hex'))
    expect(state?.snapshots()).toEqual([
      {
        producerId: 4000,
        producerEpoch: 3,
        lastSequence: 13,
        lastTimestampMs: 1_700_000_000_005,
        coordinatorEpoch: -1,
        transactionStartOffset: -1,
      },
      {
        producerId: 4001,
        producerEpoch: 0,
        lastSequence: 4,
        lastTimestampMs: 1_700_000_000_009,
        coordinatorEpoch: -1,
        transactionStartOffset: 104,
      },
    ])
    expect(state?.firstOpenTransactionOffset).toBe(104)
    expect(encodeProducers(state ?? new ProducerState()).toString('hex')).toBe(BY_KAFKA)
  })

  it('are rejected if any byte is wrong', () => {
    const state = new ProducerState()
    state.load(5, 2).remember(9, 3, 120, 1_000)
    const bytes = encodeProducers(state)
    for (let at = 0; at < bytes.length; at++) {
      const broken = Buffer.from(bytes)
      broken[at] = broken[at]! ^ 0x10
      expect(decodeProducers(broken)).toBeUndefined()
    }
    expect(decodeProducers(bytes.subarray(0, 30))).toBeUndefined()
    expect(decodeProducers(Buffer.alloc(0))).toBeUndefined()
  })
})
