import { describe, expect, it, vi } from 'vitest'
import { type FilePart, inMemory } from '#protocol'
import { othersTurn } from '../../../../src/env/pause.ts'
import { SimulatedDisk } from '../../../sim/disk.ts'
import { SeededRandom } from '../../../sim/seeded-random.ts'
import { NOW_MS } from '../../manual-clock.ts'
import { append, batchesIn, batchOf, openLog, testEnv } from './harness.ts'

// A log that has written its batches itself, and keeps running while its files are damaged.

const SEGMENT = '/data/t-0/00000000000000000000.log'
const COUNT = 8
const LAST_OFFSET_DELTA_AT = 26
const LEADER_EPOCH_AT = 15

/** Each batch has four records, and is a second later than the one before. */
async function written(valueBytes: number, overrides: Record<string, string> = {}) {
  const env = testEnv(new SimulatedDisk({ seed: 1 }))
  const log = await openLog(env, { overrides })
  const values = Array.from({ length: 4 }, () => 'x'.repeat(valueBytes))
  for (let count = 0; count < COUNT; count++) {
    log.append(batchOf(values, { timestampMs: NOW_MS + 1_000 * count }), 'client', 0)
  }
  await log.flush()
  const stored = env.disk.readWhole(SEGMENT)!
  const batchBytes = batchOf(values).length
  const read = async (offset: number) => log.read(offset, 1 << 20, log.logEndOffset, true)
  const locate = () => log.locate(0, 1 << 20, log.logEndOffset)
  return { env, disk: env.disk, log, stored, batchBytes, read, locate }
}

describe('a read', () => {
  it('ends before a batch with a flipped bit, even if that was written just now', async () => {
    const { disk, log, env, batchBytes, read } = await written(10)
    disk.flipBit(SEGMENT, 3 * batchBytes - 3, 1)
    expect((await read(0)).nextOffset).toBe(8)
    await expect(read(8)).rejects.toThrow('damaged batch')
    expect(log.damage).toEqual([{ from: 0, to: 9 }])
    expect(env.lines).toHaveLength(1)
  })

  it('serves no changed byte among small batches, also outside their checksums', {
    tags: 'system',
  }, async () => {
    for (let at = 0; at < 8 * 27; at++) {
      const { disk, stored, batchBytes, read } = await written(10)
      disk.flipBit(SEGMENT, 3 * batchBytes + (at >> 3), at % 8)
      // A leader epoch is corrected.
      const count = at >> 3 >= 12 && at >> 3 <= LEADER_EPOCH_AT ? COUNT : 3
      expect(
        Buffer.concat((await read(0)).chunks).equals(stored.subarray(0, count * batchBytes)),
      ).toBe(true)
    }
  })

  it('verifies a batch again that it has read before', async () => {
    const { disk, read } = await written(10)
    expect((await read(0)).nextOffset).toBe(4 * COUNT)
    disk.flipBit(SEGMENT, 80, 1)
    await expect(read(0)).rejects.toThrow('damaged batch')
  })

  it('does not skip a large batch whose last offset has become lower', async () => {
    const { disk, batchBytes, read } = await written(30_000)
    disk.flipBit(SEGMENT, batchBytes + LAST_OFFSET_DELTA_AT, 1)
    await expect(read(7)).rejects.toThrow('damaged batch')
  })

  it('fails where the file has been cut, instead of waiting for the rest', async () => {
    const { disk, read } = await written(30_000)
    disk.damage(SEGMENT, 'cut', 0.99)
    await expect(read(4 * (COUNT - 1))).rejects.toThrow('damaged batch')
  })

  it('takes a missing segment for damage, and not for a failed disk', async () => {
    const { env, log } = await written(10, { 'segment.bytes': '400' })
    await log.close()
    const again = await openLog(env)
    await env.disk.remove(SEGMENT)
    await expect(async () => again.read(0, 1_000, 4, true)).rejects.toThrow('damaged batch')
    expect([again.failed, again.firstDamagedOffset]).toEqual([undefined, 0])
  })

  it('notes damage behind other damage that has been deleted', async () => {
    const { disk, log, batchBytes, read } = await written(10)
    for (const batch of [1, 6]) disk.flipBit(SEGMENT, batch * batchBytes - 3, 1)
    await expect(read(0)).rejects.toThrow('damaged batch')
    await log.advanceLogStart(12)
    expect(log.damage).toEqual([])
    await expect(read(20)).rejects.toThrow('damaged batch')
    expect(log.damage).toEqual([{ from: 12, to: 21 }])
  })
})

describe('a look-up by time', () => {
  it('fails at a damaged batch, instead of naming another offset', async () => {
    const { disk, log, batchBytes } = await written(10)
    const lookUp = () => log.lookups.offsetForTimestamp(NOW_MS + 2_000, log.logEndOffset)
    expect(await lookUp()).toMatchObject({ offset: 8 })
    // In its largest timestamp, which becomes earlier.
    disk.flipBit(SEGMENT, 2 * batchBytes + 37, 0)
    await expect(lookUp()).rejects.toThrow('damaged batch')
    await expect(log.lookups.offsetOfMaxTimestamp(log.logEndOffset)).rejects.toThrow('damaged')
    expect(log.firstDamagedOffset).toBe(0)
  })

  it('is not failed by damage behind the wanted batch', async () => {
    const { disk, log, batchBytes } = await written(10)
    disk.flipBit(SEGMENT, 4 * batchBytes - 3, 1)
    const found = await log.lookups.offsetForTimestamp(NOW_MS + 2_000, log.logEndOffset)
    expect([found?.offset, log.damage]).toEqual([8, []])
  })

  it('reads two large batches in one call, on a thread', async () => {
    const { log, batchBytes } = await written(100_000)
    const { open } = log.locate(0, 1 << 20, log.logEndOffset, true)!.chunks[0] as FilePart
    const { calls } = vi.spyOn(open(), 'read').mock
    const found = await log.lookups.offsetForTimestamp(NOW_MS + 3_000, log.logEndOffset)
    expect(found?.offset).toBe(12)
    expect(calls.map(([target]) => target.length)).toEqual([2 * batchBytes])
  })

  /** Writes a batch of one record for each of the times, which count from `NOW_MS`. */
  async function withTimes(times: number[], valueBytes: () => number) {
    const env = testEnv(new SimulatedDisk({ seed: 1 }))
    const log = await openLog(env, { overrides: { 'segment.bytes': '1000000' } })
    for (const ms of times) append(log, 'x'.repeat(valueBytes()), NOW_MS + ms)
    await log.flush()
    const offsetOf = async (ms: number) =>
      (await log.lookups.offsetForTimestamp(NOW_MS + ms, log.logEndOffset))?.offset ?? -1
    return { disk: env.disk, log, offsetOf }
  }

  it('reads one header and one batch, however many batches share a timestamp', async () => {
    const { log, offsetOf } = await withTimes([...Array(100).fill(0), 5, 5], () => 5_000)
    const { open } = log.locate(0, 1 << 20, log.logEndOffset)!.chunks[0] as FilePart
    const { calls } = vi.spyOn(open(), 'readSync').mock
    expect(await offsetOf(1)).toBe(100)
    expect(calls.map(([target]) => target.length)).toEqual([61, log.sizeBytes / 102])
  })

  it.each([1, 3, 40])(
    'agrees with a scan, if times are up to %i ms out of order',
    async (spread) => {
      const random = new SeededRandom(spread)
      const times = Array.from(
        { length: 1_500 },
        (_, at) => Math.floor(at / 7) + random.below(spread),
      )
      const { offsetOf } = await withTimes(times, () => random.below(2 ** random.below(15)))
      for (let ms = 0; ms < 260; ms++)
        expect(await offsetOf(ms)).toBe(times.findIndex((each) => each >= ms))
    },
  )

  it('is right or fails, whichever checksummed byte of a header near the record is damaged', async () => {
    for (let at = 0; at < 2 * 44; at++) {
      const { disk, log, offsetOf } = await withTimes([0, 0, 0, 5, 9], () => 5_000)
      disk.flipBit(SEGMENT, ((2 + (at % 2)) * log.sizeBytes) / 5 + 17 + (at >> 1), 0)
      expect(String(await offsetOf(5).catch(String))).toMatch(
        at % 2 ? /damaged batch/ : /^3$|damaged batch/,
      )
    }
  })

  it.each([100_000, 600_000])('runs beside others, with values of %i bytes', async (valueBytes) => {
    const { log } = await written(valueBytes, { 'max.message.bytes': '3000000' })
    const lookUp = (second: number) =>
      log.lookups.offsetForTimestamp(NOW_MS + 1_000 * second, log.logEndOffset)
    const found = await Promise.all([5, 0, 7, 2].map(lookUp))
    expect(found.map((each) => each?.offset)).toEqual([20, 0, 28, 8])
  })
})

describe('batches that are sent from the file', () => {
  it('are verified unless they were written within the last second', async () => {
    const { env, stored, locate } = await written(30_000)
    expect(locate()).toMatchObject({ sizeBytes: stored.length, verifiedBytes: 0 })
    env.clock.advance(1_001)
    expect(locate()).toMatchObject({ sizeBytes: stored.length, verifiedBytes: stored.length })
    expect(Buffer.concat(locate()!.chunks.map(inMemory)).equals(stored)).toBe(true)
    env.disk.flipBit(SEGMENT, stored.length - 3, 1)
    env.clock.advance(101)
    expect(locate()).toBeUndefined()
  })

  it('are verified once for all readers of 100 ms, which their reads do not prolong', async () => {
    const { env, locate } = await written(30_000)
    env.clock.advance(1_001)
    const { open } = locate()!.chunks[0] as FilePart
    const { calls } = vi.spyOn(open(), 'readSync').mock
    const verifies = (afterMs: number) => {
      env.clock.advance(afterMs)
      calls.length = 0
      expect(locate()?.nextOffset).toBe(4 * COUNT)
      return calls.some(([target]) => target.length > 100_000)
    }
    expect([60, 40, 1].map(verifies)).toEqual([false, false, true])
  })

  it.each([
    ['before', 1],
    ['behind', 4],
  ])('are verified %s those that another reader has just got', async (_, damaged) => {
    const { env, log, batchBytes, locate } = await written(30_000)
    env.clock.advance(1_001)
    expect(log.locate(0, batchBytes * 2, 8, true)?.nextOffset).toBe(8)
    env.clock.advance(damaged === 1 ? 101 : 0)
    expect(log.locate(8, batchBytes * 2, 16, true)?.nextOffset).toBe(16)
    env.disk.flipBit(SEGMENT, (damaged + 1) * batchBytes - 3, 1)
    expect(locate()).toBeUndefined()
  })

  /** Fetches two batches twice, so that the next two are verified ahead. */
  async function readQuickly(before: (disk: SimulatedDisk, position: number) => void) {
    const { env, log, batchBytes } = await written(30_000)
    const locate = (offset: number) => log.locate(offset, 2 * batchBytes, log.logEndOffset)
    env.clock.advance(1_001)
    expect([locate(0)?.nextOffset, locate(8)?.nextOffset]).toEqual([8, 16])
    const position = 6 * batchBytes - 3
    before(env.disk, position)
    await othersTurn(env.clock)
    return { env, position, next: () => locate(16) }
  }

  it('are verified ahead for a quick consumer, which holds for 100 ms', async () => {
    for (const [delayMs, nextOffset] of [
      [100, 24],
      [101, undefined],
    ] as const) {
      const { env, position, next } = await readQuickly(() => undefined)
      env.disk.flipBit(SEGMENT, position, 1)
      env.clock.advance(delayMs)
      expect(next()?.nextOffset).toBe(nextOffset)
    }
  })

  it('are not sent if verifying ahead has met damage', async () => {
    const { next } = await readQuickly((disk, position) => disk.flipBit(SEGMENT, position, 1))
    expect(next()).toBeUndefined()
  })

  it('are verified if another segment has just been, at the same positions', async () => {
    const { env, log, batchBytes, locate } = await written(30_000, { 'segment.bytes': '500000' })
    env.clock.advance(1_001)
    expect(locate()?.nextOffset).toBe(16)
    env.disk.flipBit(SEGMENT.replace('00.log', '16.log'), 2 * batchBytes - 3, 1)
    expect(log.locate(16, 1 << 20, log.logEndOffset)).toBeUndefined()
  })

  it('are verified if others had their place before a truncation', async () => {
    const { env, log, batchBytes, locate } = await written(30_000)
    env.clock.advance(1_001)
    expect(locate()?.nextOffset).toBe(4 * COUNT)
    await log.truncateTo(16)
    log.append(batchOf(['y'.repeat(100_000)]), 'client', 0)
    await log.flush()
    env.disk.flipBit(SEGMENT, 4 * batchBytes + 1_000, 1)
    expect(locate()).toBeUndefined()
  })

  it('do not become recent by a later append', async () => {
    const { env, log, locate } = await written(30_000)
    for (let count = 0; count < 4; count++) {
      env.clock.advance(300)
      log.append(batchOf(['later']), 'client', 0)
      await log.flush()
    }
    expect(locate()?.verifiedBytes).toBeGreaterThan(0)
  })

  it('are verified if they are larger than the window for that', async () => {
    const { env, log, batchBytes } = await written(400_000, { 'max.message.bytes': '2000000' })
    env.clock.advance(1_001)
    const locate = () => log.locate(0, 2 * batchBytes, log.logEndOffset)
    expect(locate()).toMatchObject({ verifiedBytes: 2 * batchBytes })
    env.disk.flipBit(SEGMENT, 2 * batchBytes - 3, 1)
    env.clock.advance(101)
    expect(locate()).toBeUndefined()
  })

  it('are read instead if a leader epoch has to be corrected', async () => {
    const { env, stored, batchBytes, read, locate } = await written(30_000)
    env.clock.advance(1_001)
    env.disk.flipBit(SEGMENT, 3 * batchBytes + LEADER_EPOCH_AT, 2)
    expect(locate()).toBeUndefined()
    const batches = batchesIn((await read(0)).chunks)
    expect(Buffer.concat(batches.map(({ bytes }) => bytes)).equals(stored)).toBe(true)
  })

  it('are verified again if the page cache drops them before they are sent', async () => {
    const { disk, batchBytes, locate } = await written(30_000)
    const { open, reload } = locate()!.chunks[0] as FilePart
    disk.flipBit(SEGMENT, 5 * batchBytes - 3, 1)
    await reload(open(), 10, 2 * batchBytes)
    await reload(open(), 2 * batchBytes + 10, 2 * batchBytes - 10)
    await expect(reload(open(), 4 * batchBytes, 1)).rejects.toThrow('damaged batch')
  })
})
