import { describe, expect, it } from 'vitest'
import { ErrorCode } from '#protocol'
import type { Log } from '../../../../src/broker/log/log.ts'
import { makeContext } from '../../../../src/broker/log/log-context.ts'
import { Segment } from '../../../../src/broker/log/segments/segment.ts'
import { MemoryDisk } from '../../../../src/env/memory/memory-disk.ts'
import { SimulatedDisk } from '../../../sim/disk.ts'
import { SeededRandom } from '../../../sim/seeded-random.ts'
import { NOW_MS } from '../../manual-clock.ts'
import {
  append,
  batchesIn,
  batchOf,
  files,
  memoryLog,
  openLog,
  readAll,
  type StoredBatch,
  testEnv,
  turn,
  until,
} from './harness.ts'
import { HeldDisk } from './held-disk.ts'

const EVERYTHING = Number.MAX_SAFE_INTEGER

describe('the indexes of a segment', () => {
  it('are complete in their files, even if batches are replaced while the old entries are written', async () => {
    const { disk } = testEnv(new MemoryDisk())
    disk.makeDirectory('/data')
    const segment = new Segment('/data', 0, 0)
    const enter = (baseOffset: number, ...values: string[]) =>
      segment.enter(batchOf(values, { baseOffset }), 0, 0)
    enter(0, 'a')
    enter(1, 'old')
    const flushing = segment.flushIndexes(disk, false)
    segment.offsetIndex?.truncateTo(1)
    segment.rewind()
    enter(0, 'a')
    enter(1, 'new', 'newer')
    await flushing
    await segment.flushIndexes(disk, true)
    const stored = new Segment('/data', 0, 0, segment.sizeBytes)
    expect(stored.loadIndexes(disk)).toBe(true)
    expect(stored.offsetIndex?.offsetAt(0)).toBe(2)
  })
})

describe('restartAt', () => {
  it.each([0, 2, 50])(
    'deletes everything and continues at %i, also after a crash',
    async (offset) => {
      for (const stop of ['clean', 'process', 'power']) {
        const env = testEnv(new SimulatedDisk({ seed: offset }))
        const log = await openLog(env, { overrides: { 'segment.bytes': '500' } })
        await env.disk.syncDirectory('/')
        for (let round = 0; round < 10; round++) {
          const producer = { producerId: 3, producerEpoch: 0, baseSequence: round }
          const { errorCode } = log.append(batchOf(['a'.repeat(100)], producer), 'client', 4)
          expect(errorCode).toBe(ErrorCode.NONE)
        }
        await log.flush()
        await log.restartAt(offset)
        expect([log.logStartOffset, log.recoveryPoint, log.logEndOffset]).toEqual(
          Array(3).fill(offset),
        )
        expect([log.latestEpoch, log.producers()]).toEqual([-1, []])
        const next = batchOf(['b', 'c'], { baseOffset: offset, leaderEpoch: 2 })
        expect(log.append(next, 'replication', 2).errorCode).toBe(ErrorCode.NONE)
        await log.flush()
        if (stop === 'clean') await log.close()
        else if (stop === 'power') env.disk.cutPower()
        else env.disk.killProcess()
        env.clock.kill()
        const again = await openLog(env)
        expect([again.logStartOffset, again.logEndOffset]).toEqual([offset, offset + 2])
        expect(again.epochAt(offset)).toBe(2)
        expect(await readAll(again)).toHaveLength(1)
        if (stop !== 'clean') continue
        await again.close()
        env.clock.kill()
      }
    },
  )

  it('interrupted by a crash leaves a shorter log, an empty one, or the new one', async () => {
    for (let operation = 1; operation < 30; operation++) {
      const env = testEnv(new SimulatedDisk({ seed: operation }))
      const log = await openLog(env, { overrides: { 'segment.bytes': '500' } })
      await env.disk.syncDirectory('/')
      for (let round = 0; round < 10; round++) append(log, 'a'.repeat(100))
      await log.flush()
      env.disk.haltAfter(operation)
      await Promise.race([log.restartAt(50).then(() => turn()), env.disk.halted])
      env.disk.cutPower()
      env.clock.kill()
      const again = await openLog(env)
      const isNew = again.logStartOffset === 50
      expect(again.logEndOffset).toBeLessThanOrEqual(isNew ? 50 : 10)
      expect(again.logStartOffset).toBe(isNew ? 50 : 0)
      expect(again.firstDamagedOffset).toBeUndefined()
      expect(await readAll(again)).toHaveLength(again.logEndOffset - again.logStartOffset)
    }
  })

  it('on a full disk either changes nothing, or is completed when there is space', async () => {
    const outcomes = new Set<number>()
    for (let operation = 1; operation < 30; operation++) {
      const env = testEnv(new SimulatedDisk({ seed: operation }))
      const log = await openLog(env)
      await env.disk.syncDirectory('/')
      for (let i = 0; i < 5; i++) append(log, 'old')
      await log.flush()
      const from = env.disk.operations
      env.disk.onOperation = (operations) => {
        if (operations !== from + operation) return
        env.disk.inject({ operation: 'write', path: /checkpoint/, code: 'ENOSPC', times: 3 })
      }
      let isOver = false
      const end = () => {
        isOver = true
      }
      void log.restartAt(50).then(end, end)
      await until(() => {
        env.clock.advance(1_000)
        return isOver
      })
      const offset = append(log, 'new')
      outcomes.add(offset)
      await log.flush()
      env.disk.cutPower()
      env.clock.kill()
      expect((await openLog(env)).logEndOffset).toBe(offset + 1)
    }
    expect(outcomes).toEqual(new Set([5, 50]))
  })
})

describe('a truncation', () => {
  it('keeps the records after gaps that a compacted leader sent, also after a crash', async () => {
    const env = testEnv(new SimulatedDisk({ seed: 1 }))
    const log = await openLog(env, { overrides: { 'index.interval.bytes': '1' } })
    await env.disk.syncDirectory('/')
    const put = (baseOffset: number) =>
      log.append(batchOf(['a'], { baseOffset, leaderEpoch: 1 }), 'replication', 1)
    for (const offset of [0, 10, 11]) put(offset)
    const noted = () => env.disk.readWhole('/data/t-0/own-offsets-checkpoint')?.toString()
    await until(() => noted()?.split('\n')[2] === '0 12')
    // Not written yet when the truncation begins.
    for (const offset of [12, 13, 14]) put(offset)
    await log.truncateTo(14)
    env.disk.cutPower()
    env.clock.kill()
    expect((await openLog(env)).logEndOffset).toBe(14)
  })
})

async function twoLogs() {
  const disk = new HeldDisk()
  const env = testEnv(disk)
  const options = {
    context: makeContext(env, { maxOpenFiles: 2 }),
    overrides: { 'segment.bytes': '500' },
  }
  const log = await openLog(env, options)
  const other = await openLog(env, { ...options, directory: '/data/t-1', partition: 1 })
  for (const each of [log, other]) {
    for (let i = 0; i < 10; i++) append(each, 'x'.repeat(100))
    await each.flush()
  }
  return { disk, env, options, log, other }
}

describe('recovery after a crash', () => {
  it('keeps files open until they are synced, even if other files are needed', async () => {
    const { disk, env, options, other } = await twoLogs()
    env.clock.kill()
    await disk.remove('/data/t-0/own-offsets-checkpoint')
    const letGo = disk.hold('sync')
    const opening = openLog(env, options)
    await until(() => disk.waiting > 0)
    await readAll(other)
    letGo()
    expect((await opening).logEndOffset).toBe(10)
  })
})

describe('truncateTo', () => {
  it('removes an epoch without records if the offset is the log end', async () => {
    const log = await memoryLog()
    append(log, 'a')
    log.startEpoch(7)
    expect(log.latestEpoch).toBe(7)
    await log.truncateTo(1)
    expect([log.latestEpoch, log.logEndOffset]).toEqual([0, 1])
  })

  it('changes batches, indexes, epochs and producers together', async () => {
    for (let seed = 0; seed < 20; seed++) {
      const random = new SeededRandom(seed)
      const env = testEnv(new SimulatedDisk({ seed }))
      const log = await openLog(env, {
        overrides: { 'segment.bytes': '150000', 'index.interval.bytes': '300' },
      })
      let batches: StoredBatch[] = []
      let sequence = 0
      for (let round = 0; round < 6; round++) {
        for (let i = random.below(40); i >= 0; i--) {
          const size = [10, 500, 66_000][random.below(10) === 0 ? 2 : random.below(2)]!
          const batch = batchOf(['a'.repeat(size), 'b'], {
            producerId: 3,
            producerEpoch: 0,
            baseSequence: sequence,
            timestampMs: NOW_MS - random.below(1000),
          })
          const { errorCode } = log.append(batch, 'client', round)
          expect(errorCode).toBe(ErrorCode.NONE)
          sequence += 2
          batches.push(...batchesIn([Buffer.from(batch)]))
          if (random.below(4) === 0) await turn()
        }
        const kept = random.below(batches.length + 1)
        await log.truncateTo(batches[kept]?.baseOffset ?? log.logEndOffset)
        batches = batches.slice(0, kept)
        sequence = 2 * kept
        expect(log.logEndOffset).toBe(2 * kept)
        await checkSame(log, batches)
      }
      const [producer] = log.producers()
      expect(producer?.lastSequence ?? -1).toBe(sequence - 1)
      if (seed % 2 === 0) await log.close()
      else env.disk.killProcess()
      env.clock.kill()
      await checkSame(await openLog(env), batches)
    }
  })

  async function checkSame(log: Log, batches: readonly StoredBatch[]): Promise<void> {
    await log.flush()
    const found = await readAll(log)
    expect(found.map(({ baseOffset }) => baseOffset)).toEqual(
      batches.map(({ baseOffset }) => baseOffset),
    )
    found.forEach(({ bytes }, index) => {
      expect(bytes.equals(batches[index]!.bytes)).toBe(true)
    })
    const latest = batches.at(-1)?.bytes.readInt32BE(12) ?? -1
    expect(log.latestEpoch).toBe(latest)
    const times = batches.map(({ bytes }) => Number(bytes.readBigInt64BE(35)))
    const max = await log.lookups.offsetOfMaxTimestamp(log.logEndOffset)
    expect(max?.timestampMs).toBe(times.length === 0 ? undefined : Math.max(...times))
  }

  it('removes the whole batch that contains the offset', async () => {
    const log = await memoryLog()
    log.append(batchOf(['a', 'b', 'c']), 'client', 0)
    log.append(batchOf(['d', 'e', 'f']), 'client', 0)
    await log.truncateTo(4)
    expect(log.logEndOffset).toBe(3)
  })

  it('is durable', async () => {
    const env = testEnv(new SimulatedDisk({}))
    env.disk.makeDirectory('/data')
    await env.disk.syncDirectory('/')
    const log = await openLog(env, { overrides: { 'segment.bytes': '500' } })
    append(log, 'stays')
    append(log, 'x'.repeat(380))
    await log.flush()
    expect(files(env.disk, '.log')).toHaveLength(2)
    await log.checkpoints.noteRecoveryPoint()
    await log.truncateTo(1)
    for (let i = 0; i < 3; i++) append(log, 'new')
    await log.flush()
    const stored = await readAll(log)
    env.disk.cutPower('lost')
    env.clock.kill()
    expect(await readAll(await openLog(env))).toEqual(stored)
  })

  it('keeps the file open, even if other files are needed', async () => {
    const { disk, env, log, other } = await twoLogs()
    await log.read(4, 1, EVERYTHING, true)
    const letGo = disk.hold('read')
    const cut = log.truncateTo(5)
    await until(() => disk.waiting > 0)
    await readAll(other)
    letGo()
    await cut
    expect(log.logEndOffset).toBe(5)
    expect(env.lines).toEqual([])
  })

  it('completes flushes that wait for truncated records', async () => {
    for (let turns = 0; turns < 20; turns++) {
      const env = testEnv(new SimulatedDisk({}))
      const log = await openLog(env, { flushPolicy: () => 'os' })
      for (let i = 0; i < 10; i++) append(log, 'a')
      await turn()
      const cut = log.truncateTo(5)
      for (let i = 0; i < turns; i++) await new Promise(setImmediate)
      let isFlushed = false
      void log.flush().then(() => {
        isFlushed = true
      })
      await cut
      await until(() => isFlushed)
    }
  })

  it('refuses appends until it is complete', async () => {
    const log = await memoryLog()
    append(log, 'a')
    append(log, 'b')
    const cut = log.truncateTo(1)
    const refused = log.append(batchOf(['c']), 'client', 0)
    expect(refused.errorCode).toBe(ErrorCode.NOT_LEADER_OR_FOLLOWER)
    await cut
    expect(append(log, 'c')).toBe(1)
  })
})
