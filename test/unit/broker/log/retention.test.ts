import fs from 'node:fs'
import os from 'node:os'
import path from 'node:path'
import { describe, expect, it } from 'vitest'
import { ErrorCode } from '#protocol'
import { MemoryDisk } from '../../../../src/env/memory/memory-disk.ts'
import { NodeDisk } from '../../../../src/env/node/disk/disk.ts'
import { SimulatedDisk } from '../../../sim/disk.ts'
import { SeededRandom } from '../../../sim/seeded-random.ts'
import { NOW_MS } from '../../manual-clock.ts'
import { append, files, memoryLog, openLog, readAll, testEnv, turn, until } from './harness.ts'
import { HeldDisk } from './held-disk.ts'

const DAY_MS = 86_400_000

describe('retention', () => {
  it('deletes old segments by time, and their files after a delay', async () => {
    const env = testEnv(new MemoryDisk())
    const log = await openLog(env, {
      overrides: {
        'segment.bytes': '300',
        'retention.ms': String(DAY_MS),
        'file.delete.delay.ms': '5000',
      },
    })
    for (let i = 0; i < 10; i++) append(log, 'x'.repeat(100), NOW_MS - (10 - i) * DAY_MS * 0.25)
    await log.flush()
    const before = log.sizeBytes
    const freed = await log.applyRetention(NOW_MS)
    expect(freed).toBeGreaterThan(0)
    expect(log.sizeBytes).toBe(before - freed)
    expect(log.logStartOffset).toBe(6)
    expect(files(env.disk, '.log')).toHaveLength(4)
    expect(files(env.disk, '.deleted').filter((name) => name.includes('.log'))).toHaveLength(6)
    env.clock.advance(5_000)
    await until(() => files(env.disk, '.deleted').length === 0)
    expect((await readAll(log))[0]?.baseOffset).toBe(6)
  })

  it('also deletes the active segment if all records are old, and keeps the log end offset', async () => {
    const env = testEnv(new MemoryDisk())
    const log = await openLog(env, { overrides: { 'retention.ms': '1000' } })
    append(log, 'a', NOW_MS - 2_000)
    append(log, 'b', NOW_MS - 2_000)
    await log.flush()
    await log.applyRetention(NOW_MS)
    expect([log.logStartOffset, log.logEndOffset, log.sizeBytes]).toEqual([2, 2, 0])
    await log.applyRetention(NOW_MS)
    expect(log.segmentCount).toBe(1)
    const again = await openLog(env)
    expect([again.logStartOffset, again.logEndOffset]).toEqual([2, 2])
    expect(append(again, 'c')).toBe(2)
  })

  it('keeps records above the high watermark', async () => {
    const log = await memoryLog({
      overrides: { 'segment.bytes': '150', 'retention.ms': '1000' },
      highWatermark: () => 2,
    })
    for (let i = 0; i < 5; i++) append(log, 'x'.repeat(60), NOW_MS - 5_000)
    await log.flush()
    await log.applyRetention(NOW_MS)
    expect(log.logStartOffset).toBe(2)
  })

  it('works with flush policy os too, where the active segment may never be synced', async () => {
    const log = await memoryLog({
      flushPolicy: () => 'os',
      overrides: { 'retention.ms': '1000' },
    })
    append(log, 'a', NOW_MS - 5_000)
    await turn()
    expect(log.recoveryPoint).toBe(0)
    await log.applyRetention(NOW_MS)
    expect([log.logStartOffset, log.recoveryPoint, log.logEndOffset]).toEqual([1, 1, 1])
  })

  it('does not sync segments before it deletes them', async () => {
    const disk = new HeldDisk()
    const log = await openLog(testEnv(disk), {
      flushPolicy: () => 'os',
      overrides: { 'segment.bytes': '300', 'retention.ms': '-1', 'retention.bytes': '600' },
    })
    const letGo = disk.hold('sync')
    for (let i = 0; i < 20; i++) append(log, 'x'.repeat(100))
    await until(() => log.writtenOffset === 20)
    await log.applyRetention(NOW_MS)
    expect(log.logStartOffset).toBeGreaterThan(10)
    expect(log.recoveryPoint).toBe(log.logStartOffset)
    letGo()
    await log.close()
  })

  it('stores one producer snapshot, however many segments it deletes', async () => {
    let isBusy = false
    let snapshots = 0
    const disk = new SimulatedDisk({
      later: (run, operation, path) => {
        const isSync = operation === 'sync'
        if (isSync && path.includes('.snapshot')) snapshots++
        // The sync of a segment never ends.
        if (isSync && path.endsWith('.log')) isBusy = true
        else setImmediate(run)
      },
    })
    const log = await openLog(testEnv(disk), {
      flushPolicy: () => 'os',
      overrides: { 'segment.bytes': '300', 'retention.ms': '-1', 'retention.bytes': '600' },
    })
    for (let i = 0; i < 3; i++) append(log, 'x'.repeat(100))
    await until(() => isBusy)
    for (let i = 0; i < 20; i++) append(log, 'x'.repeat(100))
    await until(() => log.writtenOffset === 23)
    snapshots = 0
    await log.applyRetention(NOW_MS)
    expect(log.logStartOffset).toBeGreaterThan(10)
    expect(snapshots).toBe(1)
  })

  it('can delete a segment that is about to be synced', async () => {
    const random = new SeededRandom(1)
    const later = (run: () => void) => {
      let turns = random.below(6)
      const next = () => (turns-- > 0 ? setImmediate(next) : run())
      setImmediate(next)
    }
    const env = testEnv(new SimulatedDisk({ later }))
    const log = await openLog(env, {
      flushPolicy: () => 'os',
      overrides: {
        'segment.bytes': '300',
        'retention.ms': '-1',
        'retention.bytes': '300',
        'file.delete.delay.ms': '0',
      },
    })
    let isOver = false
    const retaining = (async () => {
      for (; !isOver; await turn()) await log.applyRetention(NOW_MS)
    })()
    for (let i = 0; i < 6_000; i++) {
      if (i % 12 === 0) append(log, 'x'.repeat(100))
      env.clock.advance(1)
      await turn()
    }
    isOver = true
    await retaining
    expect(log.logStartOffset).toBeGreaterThan(450)
    await log.close()
    expect(log.isClean).toBe(true)
  })

  it('does not delete segments with unwritten batches', async () => {
    const disk = new HeldDisk()
    const log = await openLog(testEnv(disk), {
      flushPolicy: () => 'os',
      highWatermark: () => Number.POSITIVE_INFINITY,
      overrides: { 'segment.bytes': '80000', 'retention.ms': '-1', 'retention.bytes': '0' },
    })
    const letGo = disk.hold('write')
    for (let i = 0; i < 4; i++) append(log, 'x'.repeat(70_000))
    await turn()
    await log.applyRetention(NOW_MS)
    expect(log.logStartOffset).toBeLessThanOrEqual(log.writtenOffset)
    letGo()
    await until(() => log.writtenOffset === 4)
    await log.applyRetention(NOW_MS)
    expect(log.logStartOffset).toBe(4)
    await log.close()
    expect(log.isClean).toBe(true)
  })

  it('ends without a deletion if a full disk has unwritten batches', async () => {
    const disk = new SimulatedDisk({})
    const log = await openLog(testEnv(disk), {
      highWatermark: () => Number.POSITIVE_INFINITY,
      overrides: { 'retention.ms': '1000' },
    })
    disk.capacityBytes = disk.usedBytes()
    append(log, 'a', NOW_MS - DAY_MS)
    await turn()
    let isOver = false
    void log.applyRetention(NOW_MS).then(() => {
      isOver = true
    })
    await until(() => isOver)
    expect(log.logStartOffset).toBe(0)
  })

  it('frees space on a completely full disk', async () => {
    const env = testEnv(new SimulatedDisk({}))
    const log = await openLog(env, {
      overrides: { 'segment.bytes': '300', 'retention.ms': '1000', 'file.delete.delay.ms': '0' },
    })
    for (let i = 0; i < 9; i++) append(log, 'x'.repeat(100), NOW_MS - DAY_MS)
    append(log, 'x'.repeat(100))
    await log.flush()
    env.disk.capacityBytes = env.disk.usedBytes()
    expect(await log.applyRetention(NOW_MS)).toBeGreaterThan(0)
    env.clock.advance(0)
    await until(() => files(env.disk, '.deleted').length === 0)
    await log.applyRetention(NOW_MS)
    expect(log.logStartOffset).toBe(9)
    const again = await openLog(env)
    expect([again.logStartOffset, again.logEndOffset]).toEqual([9, 10])
  })

  it('keeps at least retention.bytes when it deletes by size', async () => {
    const log = await memoryLog({
      overrides: { 'segment.bytes': '300', 'retention.ms': '-1', 'retention.bytes': '1000' },
    })
    for (let i = 0; i < 20; i++) append(log, 'x'.repeat(100))
    await log.flush()
    await log.applyRetention(NOW_MS)
    expect(log.sizeBytes).toBeGreaterThanOrEqual(1_000)
    expect(log.sizeBytes).toBeLessThan(1_300)
  })

  it('deletes nothing because of a damaged time index', async () => {
    const disk = new MemoryDisk()
    const overrides = { 'segment.bytes': '300', 'retention.ms': String(DAY_MS) }
    const log = await openLog(testEnv(disk), { overrides })
    for (let i = 0; i < 10; i++) append(log, 'x'.repeat(100))
    await log.close()
    const name = files(disk, '.timeindex')[0]!
    const damaged = Buffer.from(disk.readWhole(`/data/t-0/${name}`)!)
    // A flipped bit makes the records of the segment appear years older.
    damaged[2] = damaged[2]! ^ 1
    disk.replaceWhole(`/data/t-0/${name}`, damaged)
    const again = await openLog(testEnv(disk), { overrides })
    expect(await again.applyRetention(NOW_MS)).toBe(0)
    expect(again.logStartOffset).toBe(0)
    expect(await again.applyRetention(NOW_MS + 2 * DAY_MS)).toBeGreaterThan(0)
  })

  it('tolerates the deletion of segments whose timestamps it is reading', async () => {
    const disk = new HeldDisk()
    const overrides = { 'segment.bytes': '300', 'retention.ms': String(DAY_MS) }
    const log = await openLog(testEnv(disk), { overrides })
    for (let i = 0; i < 10; i++) append(log, 'x'.repeat(100))
    await log.close()
    const env = testEnv(disk)
    const again = await openLog(env, { overrides })
    const letGo = disk.hold('read')
    const retention = again.applyRetention(NOW_MS + 2 * DAY_MS)
    await until(() => disk.waiting > 0)
    await again.advanceLogStart(9)
    env.clock.advance(60_000)
    await until(() => files(disk, '.deleted').length === 0)
    letGo()
    await retention
    expect(again.failed).toBeUndefined()
    expect(again.logStartOffset).toBe(10)
  })

  it('does not affect compacted topics', async () => {
    const log = await memoryLog({
      overrides: { 'cleanup.policy': 'compact', 'retention.ms': '1', 'retention.bytes': '0' },
    })
    append(log, 'a', NOW_MS - DAY_MS)
    await log.flush()
    expect(await log.applyRetention(NOW_MS)).toBe(0)
    expect(log.logStartOffset).toBe(0)
  })

  it('uses the time of the last append for segments without timestamps', async () => {
    const env = testEnv(new MemoryDisk())
    const log = await openLog(env, { overrides: { 'retention.ms': '1000' } })
    append(log, 'a', -1)
    env.clock.advance(900)
    append(log, 'b', -1)
    await log.flush()
    await log.applyRetention(env.clock.now() + 1_000)
    expect(log.logStartOffset).toBe(0)
    await log.applyRetention(env.clock.now() + 1_001)
    expect(log.logStartOffset).toBe(2)
  })

  it('reports no damage after a restart for the empty time index of a segment without timestamps', async () => {
    const env = testEnv(new MemoryDisk())
    const options = { overrides: { 'segment.bytes': '300' } }
    const log = await openLog(env, options)
    for (let i = 0; i < 3; i++) append(log, 'x'.repeat(100), -1)
    await log.close()
    const hints = { recoveryPoint: 3, logStartOffset: 0, clean: true }
    const again = await openLog(env, { ...options, hints })
    await again.applyRetention(env.clock.now())
    expect(again.segmentCount).toBe(3)
    expect(env.lines).toEqual([])
  })

  it('uses the time of the last write after a restart', async () => {
    const directory = fs.mkdtempSync(path.join(os.tmpdir(), 'ottla-life-'))
    const env = testEnv(new NodeDisk())
    const options = { directory, overrides: { 'retention.ms': String(DAY_MS) } }
    const log = await openLog(env, options)
    append(log, 'a', -1)
    await log.close()
    const lastWriteSeconds = (NOW_MS - 2 * DAY_MS) / 1_000
    fs.utimesSync(`${directory}/00000000000000000000.log`, lastWriteSeconds, lastWriteSeconds)
    const again = await openLog(env, options)
    await again.applyRetention(NOW_MS)
    expect(again.logStartOffset).toBe(1)
    await again.close()
    fs.rmSync(directory, { recursive: true })
  })
})

describe('advanceLogStart', () => {
  it('hides records at once and deletes whole segments', async () => {
    const env = testEnv(new MemoryDisk())
    const log = await openLog(env, {
      overrides: { 'segment.bytes': '300', 'file.delete.delay.ms': '0' },
    })
    for (let i = 0; i < 10; i++) append(log, 'x'.repeat(100))
    await log.advanceLogStart(5)
    expect(log.logStartOffset).toBe(5)
    expect(log.recoveryPoint).toBe(10)
    expect(files(env.disk, '.log')[0]).toBe('00000000000000000005.log')
    const again = await openLog(env)
    expect(again.logStartOffset).toBe(5)
  })

  it('accepts offsets up to the log end, and never decreases', async () => {
    const log = await memoryLog()
    append(log, 'a')
    append(log, 'b')
    await log.advanceLogStart(2)
    await log.advanceLogStart(1)
    expect(log.logStartOffset).toBe(2)
    await expect(log.advanceLogStart(3)).rejects.toMatchObject({
      code: ErrorCode.OFFSET_OUT_OF_RANGE,
    })
    expect(append(log, 'c')).toBe(2)
    await log.flush()
    expect((await readAll(log)).map(({ baseOffset }) => baseOffset)).toEqual([2])
  })
})
