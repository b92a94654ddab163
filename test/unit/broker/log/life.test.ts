import { describe, expect, it } from 'vitest'
import { ErrorCode } from '#protocol'
import { MemoryDisk } from '../../../../src/env/memory/memory-disk.ts'
import { SimulatedDisk } from '../../../sim/disk.ts'
import { NOW_MS } from '../../manual-clock.ts'
import {
  append,
  batchesIn,
  batchOf,
  files,
  memoryLog,
  openLog,
  readAll,
  testEnv,
  turn,
  until,
} from './harness.ts'
import { HeldDisk } from './held-disk.ts'

const EVERYTHING = Number.MAX_SAFE_INTEGER

describe('a new log', () => {
  it('has only its folder until the first append', async () => {
    const env = testEnv(new MemoryDisk())
    const log = await openLog(env)
    expect(env.disk.list('/data/t-0')).toEqual([])
    append(log, 'a')
    await turn()
    const names = env.disk.list('/data/t-0').map(({ name }) => name)
    expect(names).toEqual(['00000000000000000000.log', 'partition.metadata'])
  })

  it('without records is still empty after a restart', async () => {
    const env = testEnv(new MemoryDisk())
    await (await openLog(env)).close()
    const log = await openLog(env)
    expect([log.logStartOffset, log.logEndOffset, log.latestEpoch]).toEqual([0, 0, -1])
    expect(append(log, 'a')).toBe(0)
  })
})

describe('segments', () => {
  it('roll by size, and are named by their first offset', async () => {
    const env = testEnv(new MemoryDisk())
    const log = await openLog(env, { overrides: { 'segment.bytes': '500' } })
    for (let i = 0; i < 12; i++) append(log, 'x'.repeat(100))
    await log.flush()
    expect(files(env.disk, '.log')).toEqual([
      '00000000000000000000.log',
      '00000000000000000002.log',
      '00000000000000000004.log',
      '00000000000000000006.log',
      '00000000000000000008.log',
      '00000000000000000010.log',
    ])
    expect(files(env.disk, '.snapshot')).toHaveLength(5)
    expect(files(env.disk, '.timeindex')).toHaveLength(5)
  })

  it('roll by the timestamps of their records, with jitter', async () => {
    const log = await memoryLog({ overrides: { 'segment.ms': '1000' } })
    append(log, 'a', NOW_MS)
    append(log, 'b', NOW_MS + 1_000)
    expect(log.segmentCount).toBe(1)
    append(log, 'c', NOW_MS + 1_001)
    expect(log.segmentCount).toBe(2)
    const jittered = await memoryLog({
      overrides: { 'segment.ms': '1000', 'segment.jitter.ms': '900' },
    })
    append(jittered, 'a', NOW_MS)
    append(jittered, 'b', NOW_MS + 1_000)
    expect(jittered.segmentCount).toBe(2)
  })

  it('roll when the index is full', async () => {
    const log = await memoryLog({
      overrides: { 'segment.index.bytes': '24', 'index.interval.bytes': '0' },
    })
    for (let i = 0; i < 6; i++) append(log, `${i}`)
    expect(log.segmentCount).toBe(2)
  })

  it('roll when an offset would be too far from the base offset', async () => {
    const log = await memoryLog()
    const at = (baseOffset: number) => batchOf(['a'], { baseOffset, leaderEpoch: 0 })
    log.append(at(0), 'replication', 0)
    log.append(at(2 ** 31 - 1), 'replication', 0)
    expect(log.segmentCount).toBe(1)
    log.append(at(2 ** 31), 'replication', 0)
    expect(log.segmentCount).toBe(2)
    await log.flush()
    const slice = await log.read(2 ** 31, 1000, EVERYTHING, true)
    expect(batchesIn(slice.chunks)[0]?.baseOffset).toBe(2 ** 31)
  })

  it('can fill up before their first write starts', async () => {
    const disk = new HeldDisk()
    const log = await openLog(testEnv(disk), { overrides: { 'segment.bytes': '80000' } })
    const syncGoesOn = disk.hold('sync')
    append(log, 'a')
    await until(() => disk.waiting === 1)
    append(log, 'asks for one more sync')
    await turn()
    syncGoesOn()
    const writesGoOn = disk.hold('write')
    for (let i = 0; i < 3; i++) append(log, 'x'.repeat(70_000))
    await until(() => disk.waiting === 1 && log.recoveryPoint === 2)
    writesGoOn()
    await log.flush()
    expect(await readAll(log)).toHaveLength(5)
  })
})

it('reports a bug that shows when a sync has ended', async () => {
  const disk = new HeldDisk()
  const onProgress = () => {
    if (log.recoveryPoint === 1) throw new Error('a bug')
  }
  const log = await openLog(testEnv(disk), { onProgress })
  const syncGoesOn = disk.hold('sync')
  append(log, 'a')
  await until(() => disk.waiting === 1)
  const closed = log.close()
  await turn()
  syncGoesOn()
  await expect(closed).rejects.toThrow('a bug')
})

describe('leader epochs', () => {
  it('determine the end offset of each epoch', async () => {
    const log = await memoryLog()
    expect(log.endOffsetForEpoch(0)).toEqual({ epoch: -1, endOffset: -1 })
    for (const epoch of [2, 2, 5, 5, 5, 9]) append(log, 'x', NOW_MS, epoch)
    expect(log.latestEpoch).toBe(9)
    expect(log.endOffsetForEpoch(9)).toEqual({ epoch: 9, endOffset: 6 })
    expect(log.endOffsetForEpoch(10)).toEqual({ epoch: -1, endOffset: -1 })
    expect(log.endOffsetForEpoch(5)).toEqual({ epoch: 5, endOffset: 5 })
    expect(log.endOffsetForEpoch(7)).toEqual({ epoch: 5, endOffset: 5 })
    expect(log.endOffsetForEpoch(2)).toEqual({ epoch: 2, endOffset: 2 })
    expect(log.endOffsetForEpoch(1)).toEqual({ epoch: 1, endOffset: 0 })
    expect(log.endOffsetForEpoch(-1)).toEqual({ epoch: -1, endOffset: -1 })
    expect([0, 1, 2, 4, 5, 6].map((offset) => log.epochAt(offset))).toEqual([2, 2, 5, 5, 9, 9])
  })

  it('start with a new leader, and are removed if it writes nothing', async () => {
    const log = await memoryLog()
    append(log, 'a', NOW_MS, 1)
    log.startEpoch(4)
    expect(log.endOffsetForEpoch(1)).toEqual({ epoch: 1, endOffset: 1 })
    log.startEpoch(6)
    expect(log.endOffsetForEpoch(5)).toEqual({ epoch: 1, endOffset: 1 })
    append(log, 'b', NOW_MS, 6)
    expect(log.epochAt(1)).toBe(6)
  })

  it('are truncated with the start of the log', async () => {
    const env = testEnv(new MemoryDisk())
    const log = await openLog(env)
    for (const epoch of [1, 1, 3, 3]) append(log, 'x', NOW_MS, epoch)
    await log.advanceLogStart(3)
    expect(log.endOffsetForEpoch(2)).toEqual({ epoch: 2, endOffset: 3 })
    expect(log.endOffsetForEpoch(3)).toEqual({ epoch: 3, endOffset: 4 })
    await log.close()
    const content = env.disk.readWhole('/data/t-0/leader-epoch-checkpoint')
    expect(content?.toString()).toBe('0\n1\n3 3\n')
  })

  it.each(['lost', 'damaged'])('are rebuilt from the batches if their file is %s', async (how) => {
    const env = testEnv(new MemoryDisk())
    const log = await openLog(env, { overrides: { 'segment.bytes': '200' } })
    for (const epoch of [1, 1, 3, 3, 7]) append(log, 'x'.repeat(50), NOW_MS, epoch)
    await log.close()
    const file = '/data/t-0/leader-epoch-checkpoint'
    if (how === 'lost') await env.disk.remove(file)
    else await env.disk.replaceWhole(file, Buffer.from('0\n2\n5 3\n3 7\n'))
    const again = await openLog(env)
    expect([0, 1, 2, 3, 4].map((offset) => again.epochAt(offset))).toEqual([1, 1, 3, 3, 7])
  })
})

describe('abandoning a log', () => {
  it.each(['write', 'sync'] as const)('waits for a %s in flight', async (operation) => {
    const disk = new HeldDisk()
    const log = await openLog(testEnv(disk))
    const letGo = disk.hold(operation)
    append(log, 'x'.repeat(100_000))
    await until(() => disk.waiting > 0)
    let isOver = false
    const abandoned = log.abandon().then(() => {
      isOver = true
    })
    await turn()
    expect(isOver).toBe(false)
    letGo()
    await abandoned
    expect(log.append(batchOf(['a']), 'client', 0).errorCode).not.toBe(ErrorCode.NONE)
  })

  it('fails flushes', async () => {
    const log = await memoryLog()
    append(log, 'a')
    await log.abandon()
    await expect(log.flush()).rejects.toMatchObject({ code: ErrorCode.NOT_LEADER_OR_FOLLOWER })
  })
})

it('the first record of a partition does not wait for one sync of its folder after the other', async () => {
  let [current, most] = [0, 0]
  const disk = new SimulatedDisk({
    later: (run, operation) => {
      const syncs = operation === 'sync' || operation === 'syncDirectory' ? 1 : 0
      current += syncs
      most = Math.max(most, current)
      setImmediate(() => {
        current -= syncs
        run()
      })
    },
  })
  const log = await openLog(testEnv(disk))
  append(log, 'first')
  await log.flush()
  // The folder and the log directory.
  expect(most).toBe(2)
})

describe('while the first records wait for the topic id', () => {
  async function waiting() {
    const disk = new HeldDisk()
    const env = testEnv(disk)
    const log = await openLog(env)
    const letGo = disk.hold('sync', /partition\.metadata$/)
    append(log, 'small')
    await until(() => disk.waiting === 1)
    append(log, 'x'.repeat(200_000))
    append(log, 'last')
    await turn()
    expect(files(disk, '.log')).toEqual([])
    return { env, log, letGo }
  }

  it('closing the log waits, too, and loses none', async () => {
    const { env, log, letGo } = await waiting()
    const closed = log.close()
    letGo()
    await closed
    const offsets = (await readAll(await openLog(env))).map(({ baseOffset }) => baseOffset)
    expect(offsets).toEqual([0, 1, 2])
  })

  it('truncation removes some', async () => {
    const { log, letGo } = await waiting()
    const truncated = log.truncateTo(1)
    letGo()
    await truncated
    expect(append(log, 'next')).toBe(1)
    await log.flush()
    expect(await readAll(log)).toHaveLength(2)
  })

  it('the log can be deleted, and gets no files any more', async () => {
    const { env, log, letGo } = await waiting()
    await log.abandon()
    letGo()
    for (let turns = 0; turns < 5; turns++) await turn()
    expect(files(env.disk, '.log')).toEqual([])
  })
})
