import { describe, expect, it } from 'vitest'
import { ErrorCode, KafkaError } from '#protocol'
import { DiskError, type DiskFile } from '../../../../src/env/env.ts'
import { MemoryDisk } from '../../../../src/env/memory/memory-disk.ts'
import { buildMarker } from '../../../../src/records/transaction-marker.ts'
import { SimulatedDisk } from '../../../sim/disk.ts'
import { NOW_MS } from '../../manual-clock.ts'
import { append, batchOf, files, openLog, readAll, testEnv, turn, until } from './harness.ts'

describe('a failing disk', () => {
  async function simulated(overrides: Record<string, string> = {}) {
    const env = testEnv(new SimulatedDisk({ seed: 1 }))
    env.disk.makeDirectory('/data')
    let progress = 0
    const log = await openLog(env, { overrides, onProgress: () => progress++ })
    append(log, 'before')
    await log.flush()
    return { env, log, calls: () => progress }
  }

  it.each([
    ['write', 'EIO'],
    ['write', 'EROFS'],
    ['sync', 'EIO'],
    ['sync', 'ENOSPC'],
  ] as const)('(%s %s) takes the log offline for good', async (operation, code) => {
    const { env, log, calls } = await simulated()
    const before = calls()
    env.disk.inject({ operation, path: /\.log$/, code, times: 1 })
    append(log, 'lost?')
    await until(() => log.failed !== undefined)
    expect(log.failed?.code).toBe(code)
    expect(calls()).toBeGreaterThan(before)
    // The device works again, but no later sync may acknowledge the batch.
    await turn()
    expect(log.recoveryPoint).toBe(1)
    const { errorCode } = log.append(batchOf(['c']), 'client', 0)
    expect(errorCode).toBe(ErrorCode.KAFKA_STORAGE_ERROR)
    expect(() => log.read(0, 100, 1, true)).toThrow(KafkaError)
    await expect(log.flush()).rejects.toMatchObject({ code: ErrorCode.KAFKA_STORAGE_ERROR })
    await log.close()
    expect(log.isClean).toBe(false)
  })

  it('(sync) fails pending flushes', async () => {
    const { env, log } = await simulated()
    env.disk.inject({ operation: 'sync', code: 'EIO' })
    append(log, 'a')
    await expect(log.flush()).rejects.toMatchObject({ code: ErrorCode.KAFKA_STORAGE_ERROR })
  })

  it('(read) takes the log offline for good', async () => {
    const { env, log } = await simulated()
    env.disk.inject({ operation: 'read', path: /\.log$/, code: 'EIO', times: 1 })
    expect(() => log.read(0, 100, 1, true)).toThrow(KafkaError)
    expect(log.failed?.code).toBe('EIO')
  })

  it.each(['create', 'write', 'sync'] as const)(
    '(full, %s) keeps the first batch until there is space for the topic id',
    async (operation) => {
      const env = testEnv(new SimulatedDisk({ seed: 1 }))
      const log = await openLog(env)
      const full = env.disk.inject({ operation, path: /metadata$/, code: 'ENOSPC' })
      append(log, 'first')
      await expect(log.flush()).rejects.toMatchObject({ code: ErrorCode.KAFKA_STORAGE_ERROR })
      expect(log.failed).toBeUndefined()
      full()
      env.clock.advance(1_000)
      await until(() => log.recoveryPoint === 1)
      expect(await readAll(log)).toHaveLength(1)
    },
  )

  it('(full) refuses appends, keeps accepted batches, and recovers by itself', async () => {
    const { env, log } = await simulated({ 'segment.bytes': '400' })
    const full = env.disk.inject({ operation: 'write', code: 'ENOSPC' })
    expect(append(log, 'kept')).toBe(1)
    await turn()
    expect(log.failed).toBeUndefined()
    const { errorCode } = log.append(batchOf(['refused']), 'client', 0)
    expect(errorCode).toBe(ErrorCode.KAFKA_STORAGE_ERROR)
    env.clock.advance(1_000)
    await turn()
    expect(log.writtenOffset).toBe(1)
    full()
    env.clock.advance(1_000)
    await until(() => log.recoveryPoint === 2)
    for (let i = 0; i < 20; i++) append(log, 'x'.repeat(60))
    await log.flush()
    expect(await readAll(log)).toHaveLength(22)
  })

  it('(full) fails flushes instead of delaying them indefinitely', async () => {
    const { env, log } = await simulated({ 'segment.bytes': '400' })
    env.disk.inject({ operation: 'write', path: /index$/, code: 'ENOSPC' })
    const refused = { code: ErrorCode.KAFKA_STORAGE_ERROR }
    for (let i = 0; i < 10; i++) append(log, 'x'.repeat(60))
    await expect(log.flush()).rejects.toMatchObject(refused)
    env.disk.inject({ operation: 'write', code: 'ENOSPC' })
    append(log, 'accepted')
    await expect(log.flush()).rejects.toMatchObject(refused)
    await expect(log.flush()).rejects.toMatchObject(refused)
  })

  it.each([
    ['truncateTo', 2],
    ['restartAt', 20],
  ] as const)('(full) drops unwritten batches that %s removes', async (cut, offset) => {
    const { env, log } = await simulated()
    for (let i = 0; i < 4; i++) append(log, `old ${i}`)
    await log.flush()
    const full = env.disk.inject({ operation: 'write', path: /\.log$/, code: 'ENOSPC' })
    append(log, 'accepted, and never written')
    await turn()
    await log[cut](offset)
    full()
    env.clock.advance(1_000)
    await turn()
    expect([log.writtenOffset, log.logEndOffset]).toEqual([offset, offset])
    expect([append(log, 'new'), append(log, 'new')]).toEqual([offset, offset + 1])
    await log.flush()
    const stored = await readAll(log)
    expect(stored.at(-1)?.lastOffset).toBe(offset + 1)
    env.clock.kill()
    expect(await readAll(await openLog(env))).toEqual(stored)
  })

  it.each([0, 1])(
    '(full) leaves no gap when a truncation would keep unwritten batches (%i)',
    async (written) => {
      const env = testEnv(new SimulatedDisk({}))
      const log = await openLog(env, { overrides: { 'segment.bytes': '200' } })
      for (let i = 0; i < written; i++) append(log, 'before')
      await log.flush()
      const full = env.disk.inject({ operation: 'write', path: /\.log$/, code: 'ENOSPC' })
      for (let i = 0; i < 6; i++) append(log, 'x'.repeat(60))
      await turn()
      await log.truncateTo(5)
      full()
      expect(append(log, 'new')).toBe(written)
      await log.flush()
      expect(await readAll(log)).toHaveLength(written + 1)
    },
  )

  it('(full) leaves no aborted transaction of dropped batches', async () => {
    const env = testEnv(new SimulatedDisk({}))
    const log = await openLog(env)
    const full = env.disk.inject({ operation: 'create', path: /\.log$/, code: 'ENOSPC' })
    const producer = { producerId: 5, producerEpoch: 0 }
    const batch = () => batchOf(['a'], { ...producer, baseSequence: 0, transactional: true })
    const marker = { ...producer, coordinatorEpoch: 0 }
    log.append(batch(), 'client', 0)
    log.append(buildMarker({ ...marker, committed: false }, NOW_MS), 'coordinator', 0)
    await turn()
    await log.truncateTo(0)
    full()
    log.append(batch(), 'client', 1)
    log.append(buildMarker({ ...marker, committed: true }, NOW_MS), 'coordinator', 1)
    await log.flush()
    expect(await log.abortedTransactions(0, log.logEndOffset)).toEqual([])
  })

  it.each([
    ['truncateTo', 2],
    ['restartAt', 20],
  ] as const)('(full) fails %s, which can be retried', async (cut, offset) => {
    const { env, log } = await simulated()
    for (let i = 0; i < 4; i++) append(log, `old ${i}`)
    await log.flush()
    for (const path of [/checkpoint/, /leader-epoch/]) {
      const full = env.disk.inject({ operation: 'write', path, code: 'ENOSPC' })
      await log[cut](offset).catch((error: unknown) => {
        expect(error).toMatchObject({ code: ErrorCode.KAFKA_STORAGE_ERROR })
      })
      expect(log.isOpen).toBe(true)
      full()
    }
    await log[cut](offset)
    expect(append(log, 'new')).toBe(offset)
    await log.flush()
  })

  it('(no file descriptor) only pauses writes', async () => {
    const { env, log } = await simulated({ 'segment.bytes': '150' })
    const none = env.disk.inject({ operation: 'create', code: 'EMFILE' })
    append(log, 'x'.repeat(60))
    append(log, 'x'.repeat(60))
    await turn()
    expect(log.failed).toBeUndefined()
    none()
    env.clock.advance(1_000)
    await until(() => log.recoveryPoint === log.logEndOffset)
    expect(await readAll(log)).toHaveLength(3)
  })

  it.each(['sync', 'os'] as const)(
    '(no file descriptor for a sync) only pauses writes under policy %s',
    async (policy) => {
      const env = testEnv(new SimulatedDisk({}))
      const overrides = { 'segment.bytes': '150' }
      const log = await openLog(env, { overrides, flushPolicy: () => policy })
      env.disk.inject({ operation: 'syncDirectory', path: /t-0$/, code: 'EMFILE', times: 3 })
      for (let i = 0; i < 4; i++) append(log, 'x'.repeat(60))
      await until(() => {
        env.clock.advance(1_000)
        return log.recoveryPoint >= 3
      })
      await log.flush()
      expect(await readAll(log)).toHaveLength(4)
    },
  )

  describe('(no file descriptor) during a truncation', () => {
    /** Returns a log whose old segments have not been opened yet. */
    async function found() {
      const { env, log } = await simulated({ 'segment.bytes': '150' })
      for (let i = 1; i < 6; i++) append(log, `old ${i}`)
      await log.close()
      return { env, log: await openLog(env) }
    }

    it('only delays it', async () => {
      const { env, log } = await found()
      env.disk.inject({ operation: 'open', path: /\.log$/, code: 'EMFILE', times: 2 })
      let isCut = false
      const cut = log.truncateTo(2).then(() => {
        isCut = true
      })
      await until(() => {
        env.clock.advance(1_000)
        return isCut
      })
      await cut
      expect(append(log, 'new')).toBe(2)
      await log.truncateTo(1)
      expect(append(log, 'newer')).toBe(1)
      await log.flush()
      expect(await readAll(log)).toHaveLength(2)
    })

    it('does not prevent the log from closing, in the state that a crash would leave', async () => {
      const { env, log } = await found()
      const none = env.disk.inject({ operation: 'open', path: /\.log$/, code: 'EMFILE' })
      const cut = expect(log.truncateTo(2)).rejects.toThrow(KafkaError)
      await until(() => env.lines.length > 0)
      const closed = log.close()
      env.clock.advance(1_000)
      await Promise.all([cut, closed])
      expect(log.isClean).toBe(false)
      none()
      const again = await openLog(env)
      expect(again.firstDamagedOffset).toBeUndefined()
      expect(await readAll(again)).toHaveLength(again.logEndOffset)
    })
  })

  it('(full, index files) does not stop appends, and the indexes are stored later', async () => {
    const { env, log } = await simulated({ 'segment.bytes': '150' })
    const full = env.disk.inject({ operation: 'write', path: /index$/, code: 'ENOSPC' })
    for (let i = 0; i < 4; i++) append(log, 'x'.repeat(60))
    await turn()
    expect(log.writtenOffset).toBe(5)
    // The recovery point also guarantees that the indexes are stored.
    expect(log.recoveryPoint).toBeLessThan(5)
    full()
    env.clock.advance(1_000)
    await until(() => log.recoveryPoint === 5)
  })
})

describe('a log on a disk that was full when its process was killed', () => {
  const overrides = { 'segment.bytes': '150' }

  /**
   * Returns the disk of a killed process with five segments and no indexes, epochs or snapshots.
   */
  async function killed() {
    const env = testEnv(new SimulatedDisk({}))
    const log = await openLog(env, { overrides, flushPolicy: () => 'os' })
    const full = env.disk.inject({ operation: 'create', path: /index$/, code: 'ENOSPC' })
    for (let epoch = 0; epoch < 5; epoch++) append(log, 'x'.repeat(60), NOW_MS, epoch)
    await until(() => log.writtenOffset === 5)
    env.disk.killProcess()
    env.clock.kill()
    full()
    return env
  }

  it('opens, and retention frees space', async () => {
    const env = await killed()
    env.disk.capacityBytes = env.disk.usedBytes()
    const log = await openLog(env, { overrides: { ...overrides, 'retention.bytes': '150' } })
    expect(await readAll(log)).toHaveLength(5)
    expect(log.latestEpoch).toBe(4)
    await log.applyRetention(NOW_MS)
    expect(log.logStartOffset).toBeGreaterThan(0)
  })

  it('checkpoints no recovery point before indexes and epochs are stored', async () => {
    const env = await killed()
    const full = env.disk.inject({ operation: 'write', path: /index$|epoch/, code: 'ENOSPC' })
    const log = await openLog(env, { overrides: { ...overrides, 'index.interval.bytes': '0' } })
    const noted = () => env.disk.readWhole('/data/t-0/own-offsets-checkpoint')?.toString()
    await log.checkpoints.noteRecoveryPoint()
    expect(noted()).toBeUndefined()
    full()
    await log.checkpoints.noteRecoveryPoint()
    expect(noted()).toContain('0 5')
    const times = files(env.disk, '.timeindex').slice(0, 4)
    expect(times.map((name) => env.disk.readWhole(`/data/t-0/${name}`)?.length)).toEqual([
      12, 12, 12, 12,
    ])
  })
})

/** A disk that, while it is full, has space for one more entry of a time index. */
class AlmostFullDisk extends MemoryDisk {
  isFull = false

  override open(file: string, mode: 'create' | 'existing' | 'read'): DiskFile {
    const opened = super.open(file, mode)
    const { write } = opened
    return Object.assign(opened, {
      write: async (chunks: readonly Buffer[], position: number) => {
        if (!this.isFull) return write.call(opened, chunks, position)
        if (file.endsWith('.timeindex')) {
          await write.call(opened, [Buffer.concat(chunks).subarray(0, 12)], position)
        }
        if (!file.endsWith('.index')) throw new DiskError('ENOSPC', file, 'write')
        return write.call(opened, chunks, position)
      },
    })
  }
}

describe('indexes that are rebuilt on a full disk', () => {
  it('are used at once, and stored when there is space', async () => {
    const env = testEnv(new SimulatedDisk({}))
    const overrides = { 'segment.bytes': '300', 'index.interval.bytes': '0' }
    const log = await openLog(env, { overrides })
    for (let i = 0; i < 6; i++) append(log, 'x'.repeat(60), NOW_MS + i)
    await log.close()
    const index = `/data/t-0/${files(env.disk, '.index')[0]}`
    const content = env.disk.readWhole(index)
    expect(content?.length).toBeGreaterThan(0)
    await env.disk.remove(index)
    const again = await openLog(env, { overrides })
    const full = env.disk.inject({ operation: 'write', code: 'ENOSPC' })
    expect(await readAll(again)).toHaveLength(6)
    full()
    await again.checkpoints.noteRecoveryPoint()
    expect(env.disk.readWhole(index)).toEqual(content)
  })

  it('are never stored incompletely', async () => {
    const disk = new AlmostFullDisk()
    const overrides = { 'segment.bytes': '500', 'index.interval.bytes': '0' }
    const log = await openLog(testEnv(disk), { overrides })
    for (let i = 0; i < 12; i++) append(log, 'x'.repeat(60), NOW_MS + i)
    await log.close()
    await disk.remove(`/data/t-0/${files(disk, '.index')[0]}`)
    disk.isFull = true
    expect(await readAll(await openLog(testEnv(disk), { overrides }))).toHaveLength(12)
    disk.isFull = false
    // The log was not closed, as if the process had been killed.
    const again = await openLog(testEnv(disk), { overrides })
    for (let i = 0; i < 12; i++) {
      expect(await again.lookups.offsetForTimestamp(NOW_MS + i, 12)).toMatchObject({ offset: i })
    }
  })
})
