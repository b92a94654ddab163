import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { ErrorCode } from '#protocol'
import {
  IndexMaintenance,
  runsToMerge,
} from '../../../../../src/broker/log/keys/index-maintenance.ts'
import { stampOffset } from '../../../../../src/records/batch.ts'
import { conflictMessage } from '../../../../../src/records/expected-offset.ts'
import { SeededRandom } from '../../../../sim/seeded-random.ts'
import { recordsIn } from '../compacted-log.ts'
import { Indexed, record } from './indexed.ts'

const SMALL = { 'segment.bytes': '500' }
const EAGER_COMPACTION = {
  'cleanup.policy': 'compact',
  'delete.retention.ms': '0',
  'min.cleanable.dirty.ratio': '0',
}

describe('reading a key', () => {
  it('shows neither records nor commits above the high watermark', () =>
    Indexed.run({}, async (t) => {
      t.append([record('a')])
      const producer = { producerId: 7, producerEpoch: 0, baseSequence: 0, transactional: true }
      t.append([record('a')], producer)
      t.highWatermark = 2
      t.end(7, true)
      t.append([record('a')])
      expect(await t.read('a')).toMatchObject({ records: [{ offset: 0 }], expectedOffset: 0 })
      t.highWatermark = 3
      expect(await t.offsets('a')).toEqual([1, 0])
    }))

  it('ends a page at its bytes, but not before the first record', () =>
    Indexed.run({}, async (t) => {
      t.append(['1', '2', '3'].map((digit) => record('a', digit.repeat(99))))
      expect(await t.read('a', { maxBytes: 1 })).toMatchObject({ records: [{}], hasMore: true })
      expect(await t.offsets('a', { maxBytes: 200 })).toEqual([2, 1])
      expect(await t.read('a', { maxBytes: 300 })).toMatchObject({ hasMore: false })
    }))
})

describe('the files of a key index', () => {
  it('hold many keys and a long history in little memory', { tags: 'system' }, () =>
    Indexed.run({ 'segment.bytes': '100000' }, async (t) => {
      for (let from = 0; from < 90_000; from += 3_000) {
        const keyAt = (offset: number) => (offset % 3 === 0 ? 'busy' : `k${offset}`)
        t.append(Array.from({ length: 3_000 }, (_, index) => record(keyAt(from + index))))
        await t.world.sleep(300)
      }
      await t.settle()
      expect(t.files.length).toBeLessThan(10)
      expect(t.log.keyIndex?.memoryBytes).toBeLessThan(8 * 60_000)
      expect(Math.abs(t.log.keyIndex!.countKeys()! - 60_001)).toBeLessThan(2_000)
      for (let offset = 1; offset < 90_000; offset += 999) {
        expect(t.append([record(`k${offset}`, 'v', 0)]).message).toBe(conflictMessage(0, offset))
      }
      const page = { maxRecords: 2, fromOffset: 30_001, beforeOffset: 60_000 }
      expect(await t.offsets('busy', page)).toEqual([59_997, 59_994])
      expect(await t.offsets('busy', { oldestFirst: true, ...page })).toEqual([30_003, 30_006])
      expect(await t.offsets('busy')).toHaveLength(30_000)
    }),
  )

  it('spare a start and a move from reading the log again', () =>
    Indexed.run(SMALL, async (t) => {
      await t.fill(200, 7)
      const first = t.disk.readWhole(t.files[0]!)
      await t.stop('power')
      await t.start()
      const { log, logs } = t
      await logs.moves.begin(log, logs.directories.find((one) => one !== logs.directoryOf(log))!)
      await t.until('the log has moved', () => t.log !== log)
      await t.ready()
      // A new index would have another secret.
      expect(t.disk.readWhole(t.files[0]!)).toEqual(first)
      expect(await t.offsets('k0')).toHaveLength(29)
    }))

  it('are rebuilt when a look-up finds damage, and give no wrong answer', () =>
    Indexed.run(SMALL, async (t) => {
      await t.fill(50, 50)
      t.disk.flipBit(t.files[0]!, 22, 1)
      expect(t.append([record('k0', 'v', 0)]).errorCode).toBe(ErrorCode.KAFKA_STORAGE_ERROR)
      expect(t.linesWith('the checksum of page 0 is wrong')).toHaveLength(1)
      await t.ready()
      expect(t.append([record('k0', 'v', 0)]).errorCode).toBe(ErrorCode.NONE)
    }))

  it('of a later version are named as such, and rebuilt', () =>
    Indexed.run(SMALL, async (t) => {
      await t.fill(50, 50)
      await t.stop()
      t.disk.flipBit(t.files[0]!, t.disk.sizeOf(t.files[0]!) - 8, 0)
      await t.start()
      expect(await t.offsets('k0')).toEqual([0])
      expect(t.linesWith('it has version 3, and this release reads 1 to 2')).toHaveLength(1)
    }))

  it(
    'shrink with compaction and retention, and go when the index is switched off',
    { tags: 'system' },
    () =>
      Indexed.run({ 'cleanup.policy': 'compact', ...SMALL }, async (t) => {
        await t.fill(600, 3)
        const size = () => t.log.keyIndex!.sizeBytes
        expect(size()).toBeGreaterThan(500 * 32)
        await t.logs.cleanOne()
        await t.settle()
        expect(size()).toBeLessThan(150 * 32)
        await t.log.advanceLogStart(t.log.logEndOffset)
        await t.settle()
        expect(t.files).toEqual([])
        await t.fill(50, 3)
        expect(t.files).not.toEqual([])
        t.configure({ 'ottla.key.index': 'false' })
        await t.settle()
        expect(t.files).toEqual([])
      }),
  )

  it('are rebuilt if a release without the index has compacted a tombstone away', () => {
    return Indexed.run({ ...EAGER_COMPACTION, ...SMALL }, async (t) => {
      t.append([record('gone')])
      await t.fill(30, 3)
      await t.stop()
      await t.start(false)
      t.append([record('gone', null)])
      for (let pass = 0; pass < 2; pass++) {
        await t.fill(30, 3)
        await t.logs.cleanOne()
      }
      expect((await recordsIn(t.log)).map(({ key }) => key)).not.toContain('gone')
      await t.stop()
      await t.start()
      await t.ready()
      expect(t.append([record('gone', 'v', -1)]).errorCode).toBe(ErrorCode.NONE)
    })
  })

  it('wait for a full disk, while the index goes on answering', () =>
    Indexed.run(SMALL, async (t) => {
      const heal = t.disk.inject({ operation: 'write', path: /keyindex/, code: 'ENOSPC' })
      await t.fill(50, 5)
      expect(t.log.keyIndex?.sizeBytes).toBe(0)
      expect(await t.offsets('k0')).toHaveLength(10)
      heal()
      await t.settle()
      expect(t.log.keyIndex?.sizeBytes).toBeGreaterThan(0)
      expect(t.linesWith('will retry')).toHaveLength(1)
    }))

  it.each(['a restart', 'a truncation', 'a sweep'])(
    'bring no deleted key back after %s, if a run could not be swept',
    (event) =>
      Indexed.run({ ...EAGER_COMPACTION, ...SMALL }, async (t) => {
        t.append([record('gone')])
        await t.fill(10, 3)
        t.disk.inject({ operation: 'write', path: /\/0{20}-.*keyindex/, code: 'ENOSPC' })
        const { baseOffset } = t.append([record('gone', null)])
        for (let pass = 0; pass < 2; pass++) {
          await t.fill(10, 3)
          await t.logs.cleanOne()
        }
        await t.settle()
        if (event === 'a truncation') await t.log.truncateTo(baseOffset)
        if (event === 'a restart') await t.stop('power').then(() => t.start())
        await t.ready()
        expect((await recordsIn(t.log)).map(({ key }) => key)).not.toContain('gone')
        expect(t.append([record('gone', 'v', -1)]).message).toBeUndefined()
      }),
  )

  it('are not merged with the last space of the disk', () =>
    Indexed.run(SMALL, async (t) => {
      const space = vi.spyOn(t.disk, 'space').mockReturnValue({ freeBytes: 999, totalBytes: 1e3 })
      await t.fill(100, 5)
      const count = t.files.length
      space.mockRestore()
      await t.settle()
      expect(t.files.length).toBeLessThan(count - 6)
    }))

  it('hold producers back, and a follower reads again, while they cannot be written', () =>
    Indexed.run({}, async (t) => {
      t.append([record('a')])
      const backlog = vi.spyOn(IndexMaintenance.prototype, 'backlog', 'get').mockReturnValue(3)
      onTestFinished(() => backlog.mockRestore())
      expect(t.append([record('a')]).message).toBe('the key index waits for the disk')
      const fetched = t.batch([record('a')])
      stampOffset(fetched, 1, 0)
      expect(t.log.append(fetched, 'replication', 0).errorCode).toBe(ErrorCode.NONE)
      await t.settle()
      expect(t.log.keyIndex?.isReady).toBe(false)
      backlog.mockRestore()
      expect(await t.offsets('a')).toEqual([1, 0])
    }))

  it('stay few, whatever their sizes', () => {
    const random = new SeededRandom(1)
    const runs: { count: number; isBusy: boolean }[] = []
    for (let added = 0; added < 3_000; added++) {
      runs.push({ count: random.pick([1, 1, 1, 5_000, 130_000]), isBusy: false })
      for (let chosen = runsToMerge(runs); chosen !== undefined; chosen = runsToMerge(runs)) {
        const count = chosen.reduce((sum, run) => sum + run.count, 0)
        runs.splice(runs.indexOf(chosen[0]!), chosen.length, { count, isBusy: false })
      }
      expect(runs.length).toBeLessThan(45)
    }
  })
})
