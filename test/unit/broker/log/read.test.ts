import fs from 'node:fs'
import os from 'node:os'
import path from 'node:path'
import { afterAll, describe, expect, it } from 'vitest'
import { ErrorCode, inMemory } from '#protocol'
import type { Log } from '../../../../src/broker/log/log.ts'
import { type ContextLimits, makeContext } from '../../../../src/broker/log/log-context.ts'
import { OpenFiles } from '../../../../src/broker/log/segments/open-files.ts'
import { Segment } from '../../../../src/broker/log/segments/segment.ts'
import type { Disk, DiskFile } from '../../../../src/env/env.ts'
import { MemoryDisk } from '../../../../src/env/memory/memory-disk.ts'
import { NodeDisk } from '../../../../src/env/node/disk/disk.ts'
import { codecByName } from '../../../../src/records/codecs/codecs.ts'
import { recompress } from '../../../../src/records/decompress.ts'
import { stripRecords } from '../../../../src/records/filter-batch.ts'
import { SimulatedDisk } from '../../../sim/disk.ts'
import { SeededRandom } from '../../../sim/seeded-random.ts'
import { codeOf } from '../../code-of.ts'
import {
  batchesIn,
  batchOf,
  memoryLog,
  openLog,
  readAll,
  type StoredBatch,
  testEnv,
  turn,
  until,
} from './harness.ts'
import { HeldDisk } from './held-disk.ts'

const scratch = fs.mkdtempSync(path.join(os.tmpdir(), 'ottla-read-'))
afterAll(() => fs.rmSync(scratch, { recursive: true }))

const limits = { maxBytes: 1 << 27, maxRatio: 1000 }
const EVERYTHING = Number.MAX_SAFE_INTEGER

/** A log with several segments and batches of many sizes, and the batches it should contain. */
async function filled(
  disk: Disk,
  directory: string,
  indexInterval = '4096',
): Promise<{ log: Log; batches: StoredBatch[] }> {
  const log = await openLog(testEnv(disk), {
    directory,
    overrides: { 'segment.bytes': '400000', 'index.interval.bytes': indexInterval },
  })
  const random = new SeededRandom(3)
  const batches: StoredBatch[] = []
  for (let i = 0; i < 900; i++) {
    const size = [10, 100, 700, 9_000, 90_000][random.below(i % 50 === 0 ? 5 : 4)]!
    const batch = batchOf(Array.from({ length: 1 + random.below(3) }, () => 'x'.repeat(size)))
    log.append(batch, 'client', 0)
    batches.push(...batchesIn([Buffer.from(batch)]))
    if (i % 10 === 0) await turn()
  }
  await log.flush()
  expect(log.segmentCount).toBeGreaterThan(3)
  return { log, batches }
}

describe.each<[string, Disk, string]>([
  ['memory', new MemoryDisk(), '/data/t-0'],
  ['files', new NodeDisk(), path.join(scratch, 't-0')],
])('reading from %s', (_, disk, directory) => {
  it('returns the appended batches, for any offset and size', async () => {
    const { log, batches } = await filled(disk, directory)
    const random = new SeededRandom(11)
    for (let round = 0; round < 700; round++) {
      const offset = random.below(log.logEndOffset)
      const upper = Math.min(log.logEndOffset, offset + 1 + random.below(60))
      const maxBytes = [1, 100, 5_000, 60_000, 300_000][random.below(5)]!
      const oversizeFirst = random.below(4) > 0
      const slice = await log.read(offset, maxBytes, upper, oversizeFirst)
      const found = batchesIn(slice.chunks)
      const first = batches.findIndex(({ lastOffset }) => lastOffset >= offset)
      const expected = wanted(batches, first, maxBytes, upper, oversizeFirst)
      // A read may return less than allowed, but only at the end of a segment.
      expect(found.map(({ baseOffset }) => baseOffset)).toEqual(
        expected.slice(0, found.length).map(({ baseOffset }) => baseOffset),
      )
      found.forEach((batch, index) => {
        expect(batch.bytes.equals(expected[index]!.bytes)).toBe(true)
      })
      if (expected.length > 0) expect(found.length).toBeGreaterThan(0)
      const last = found.at(-1)
      expect(slice.nextOffset).toBe(last === undefined ? offset : last.lastOffset + 1)
      expect(slice.sizeBytes).toBe(found.reduce((sum, { bytes }) => sum + bytes.length, 0))
    }
    await log.close()
    const again = await openLog(testEnv(disk), { directory })
    const all = await readAll(again, 70_000)
    expect(all.map(({ baseOffset }) => baseOffset)).toEqual(batches.map((b) => b.baseOffset))
    await again.close()
  })
})

describe('locating batches for a socket that sends files', () => {
  it.each([
    ['4096', 100],
    ['100000', 0],
  ])(
    'finds exactly the batches that a read returns, with an index interval of %s',
    async (indexInterval, least) => {
      const disk = new SimulatedDisk({ seed: 1 })
      const { log } = await filled(disk, '/data/t-0', indexInterval)
      const random = new SeededRandom(12)
      let located = 0
      for (let round = 0; round < 700; round++) {
        const offset = random.below(log.logEndOffset)
        const upper = Math.min(log.logEndOffset, offset + 1 + random.below(300))
        const maxBytes = [100_000, 140_000, 200_000, 300_000][random.below(4)]!
        const found = log.locate(offset, maxBytes, upper)
        if (found === undefined) continue
        located++
        const slice = await log.read(offset, maxBytes, upper, false)
        expect(Buffer.concat(found.chunks.map(inMemory)).equals(Buffer.concat(slice.chunks))).toBe(
          true,
        )
        expect(found).toMatchObject({ sizeBytes: slice.sizeBytes, nextOffset: slice.nextOffset })
      }
      expect(located).toBeGreaterThan(least)
      await log.close()
    },
  )

  it.runIf(process.platform === 'linux')(
    'opens a file again that was closed meanwhile',
    async () => {
      const env = testEnv(new NodeDisk())
      const log = await openLog(env, {
        directory: path.join(scratch, 'located-0'),
        context: makeContext(env, { maxOpenFiles: 1 }),
        overrides: { 'segment.bytes': '200000' },
      })
      for (let count = 0; count < 8; count++) log.append(batchOf(['x'.repeat(90_000)]), 'client', 0)
      await log.flush()
      const found = log.locate(0, 190_000, 8)
      const { chunks } = await log.read(0, 190_000, 8, false)
      for (const offset of [2, 4]) await log.read(offset, 190_000, 8, false)
      expect(Buffer.concat(found!.chunks.map(inMemory)).equals(Buffer.concat(chunks))).toBe(true)
      await log.close()
    },
  )

  it('finds nothing that may still be sent once the log is truncated or closed', async () => {
    const log = await openLog(testEnv(new SimulatedDisk({ seed: 1 })))
    const append = () => log.append(batchOf(['x'.repeat(90_000)]), 'client', 0)
    append()
    append()
    await log.flush()
    const before = log.locate(0, 200_000, 2)
    await log.truncateTo(1)
    append()
    await log.flush()
    expect(() => before!.chunks.map(inMemory)).toThrow('ESTALE')
    const after = log.locate(0, 200_000, 2)
    await log.close()
    expect(() => after!.chunks.map(inMemory)).toThrow('ESTALE')
  })

  it('leaves empty batches to a read, which adds the records after them', async () => {
    const log = await openLog(testEnv(new SimulatedDisk({ seed: 1 })))
    const header = stripRecords(batchOf(['a'], { baseOffset: 0, leaderEpoch: 0 }), 0)
    log.append(header, 'replication', 0)
    for (let count = 0; count < 3; count++) log.append(batchOf(['x'.repeat(90_000)]), 'client', 0)
    await log.flush()
    expect(log.locate(0, 200_000, log.logEndOffset)).toBeUndefined()
    expect(log.locate(1, 200_000, log.logEndOffset)).toMatchObject({ nextOffset: 3 })
    await log.close()
  })
})

/** Returns how many files in the directory this process has open. */
function openIn(directory: string): number {
  const open = fs.readdirSync('/proc/self/fd').map((fd) => {
    const link = `/proc/self/fd/${fd}`
    // The descriptor that listed the directory is already closed.
    return fs.lstatSync(link, { throwIfNoEntry: false }) ? fs.readlinkSync(link) : ''
  })
  return open.filter((target) => target.startsWith(directory)).length
}

function wanted(
  batches: readonly StoredBatch[],
  first: number,
  maxBytes: number,
  upper: number,
  oversizeFirst: boolean,
): StoredBatch[] {
  const chosen: StoredBatch[] = []
  let size = 0
  for (const batch of batches.slice(first)) {
    size += batch.bytes.length
    const fits = size <= maxBytes || (chosen.length === 0 && oversizeFirst)
    if (batch.lastOffset >= upper || !fits) break
    chosen.push(batch)
  }
  return chosen
}

/** A disk that can delay the result of a read. */
class LateDisk extends MemoryDisk {
  reads = 0
  lateRead = -1
  arrive: (() => void) | undefined

  override open(file: string, mode: 'create' | 'existing' | 'read'): DiskFile {
    const opened = super.open(file, mode)
    const { read } = opened
    return Object.assign(opened, {
      read: async (target: Buffer, position: number) => {
        const count = await read.call(opened, target, position)
        this.reads++
        if (this.reads === this.lateRead) {
          await new Promise<void>((resolve) => {
            this.arrive = resolve
          })
        }
        return count
      },
    })
  }
}

describe('read', () => {
  it('is synchronous while the disk is fast, and asynchronous after several slow reads', async () => {
    const env = testEnv(new MemoryDisk())
    const context = makeContext(env)
    const log = await openLog(env, { context })
    for (let i = 0; i < 20; i++) log.append(batchOf([`${i}`]), 'client', 0)
    await log.close()
    const again = await openLog(env, { context })
    expect(again.read(0, 1_000, 20, true)).not.toBeInstanceOf(Promise)
    const startMs = env.clock.monotonicMs()
    env.clock.advance(10)
    for (let i = 0; i < 3; i++) context.pace.reads.observe(startMs)
    const pending = again.read(3, 200, 20, true)
    expect(pending).toBeInstanceOf(Promise)
    expect(batchesIn((await pending).chunks).map(({ baseOffset }) => baseOffset)).toEqual([3, 4])
    // Recently written data is in memory, however slow the disk is.
    again.append(batchOf(['new']), 'client', 0)
    await turn()
    expect(again.read(20, 1_000, 21, true)).not.toBeInstanceOf(Promise)
    env.clock.advance(1_000)
    expect(again.read(3, 200, 20, true)).not.toBeInstanceOf(Promise)
  })

  it('is not misled by an earlier read that ended after a truncation', async () => {
    const disk = new LateDisk()
    const written = await openLog(testEnv(disk))
    for (let i = 0; i < 10; i++) written.append(batchOf(['old']), 'client', 0)
    await written.close()
    const env = testEnv(disk)
    const context = makeContext(env)
    const log = await openLog(env, { context })
    for (let slow = 0; slow < 3; slow++) context.pace.reads.observe(env.clock.monotonicMs() - 100)
    disk.lateRead = disk.reads + 2
    const late = log.read(0, 10_000, 10, true)
    await until(() => disk.arrive !== undefined)
    await log.truncateTo(5)
    for (let i = 0; i < 10; i++) log.append(batchOf([`${i} is longer`]), 'client', 1)
    await log.flush()
    disk.arrive?.()
    await late
    const slice = await log.read(10, 10_000, 15, true)
    expect(batchesIn(slice.chunks)[0]?.baseOffset).toBe(10)
  })

  it('allocates at most the next power of two of the size it returns', async () => {
    const log = await memoryLog()
    for (let i = 0; i < 100; i++) log.append(batchOf(['x'.repeat(2_000)]), 'client', 0)
    await log.flush()
    // Small buffers may share a block of Node's pool, whose size depends on the version. Large ones
    // take the next power of two.
    const pooledBytes = Buffer.allocUnsafe(1).buffer.byteLength
    for (const [maxBytes, allowed] of [
      [10_000, Math.max(10_000, pooledBytes)],
      [100_000, 131_072],
    ] as const) {
      const { chunks, sizeBytes } = await log.read(5, maxBytes, EVERYTHING, true)
      expect(chunks[0]!.buffer.byteLength).toBeLessThanOrEqual(allowed)
      expect(sizeBytes).toBeGreaterThan(maxBytes - 2_200)
    }
  })

  it('returns written batches only, not all accepted ones', async () => {
    const log = await memoryLog()
    log.append(batchOf(['a']), 'client', 0)
    expect((await log.read(0, 1_000, EVERYTHING, true)).sizeBytes).toBe(0)
    await turn()
    expect((await log.read(0, 1_000, EVERYTHING, true)).sizeBytes).toBeGreaterThan(0)
    expect((await log.read(1, 1_000, EVERYTHING, true)).sizeBytes).toBe(0)
  })

  it('refuses offsets outside the log', async () => {
    const log = await memoryLog()
    for (let i = 0; i < 5; i++) log.append(batchOf([`${i}`]), 'client', 0)
    await log.flush()
    await log.advanceLogStart(2)
    expect(await codeOf(() => log.read(1, 100, 5, true))).toBe(ErrorCode.OFFSET_OUT_OF_RANGE)
    expect(await codeOf(() => log.read(6, 100, 6, true))).toBe(ErrorCode.OFFSET_OUT_OF_RANGE)
    expect(await codeOf(() => log.read(5, 100, 5, true))).toBe(ErrorCode.NONE)
  })

  it('returns an oversized first batch completely from a slow disk too', async () => {
    const { disk } = testEnv(new MemoryDisk())
    const written = await openLog(testEnv(disk))
    written.append(batchOf(['x'.repeat(20_000)]), 'client', 0)
    written.append(batchOf(['y'.repeat(20_000)]), 'client', 0)
    await written.close()
    const env = testEnv(disk)
    const context = makeContext(env)
    const log = await openLog(env, { context })
    for (let slow = 0; slow < 3; slow++) context.pace.reads.observe(env.clock.monotonicMs() - 100)
    expect(context.pace.reads.allowsSync).toBe(false)
    const slice = await log.read(0, 16_000, EVERYTHING, true)
    expect(batchesIn(slice.chunks).map(({ baseOffset }) => baseOffset)).toEqual([0])
    expect(slice.nextOffset).toBe(1)
  })

  it('keeps a limited number of files open', async () => {
    const disk = new NodeDisk()
    const env = testEnv(disk)
    const directory = path.join(scratch, 'many-0')
    const context = makeContext(env, { maxOpenFiles: 5 })
    const log = await openLog(env, { directory, context, overrides: { 'segment.bytes': '200' } })
    for (let i = 0; i < 60; i++) log.append(batchOf([`${i}`]), 'client', 0)
    await log.flush()
    expect((await readAll(log)).length).toBe(60)
    expect((await readAll(log)).length).toBe(60)
    expect(openIn(directory)).toBeLessThanOrEqual(6)
    await log.close()
  })

  it('closes the files of segments that were deleted shortly before the log', async () => {
    const directory = path.join(scratch, 'deleted-0')
    const log = await openLog(testEnv(new NodeDisk()), {
      directory,
      overrides: { 'segment.bytes': '200' },
    })
    for (let i = 0; i < 20; i++) log.append(batchOf([`${i}`]), 'client', 0)
    await log.flush()
    expect((await readAll(log)).length).toBe(20)
    await log.advanceLogStart(10)
    expect(openIn(directory)).toBeGreaterThan(5)
    await log.abandon()
    expect(openIn(directory)).toBe(0)
  })

  it('closes the file of a deleted segment after the last read', async () => {
    const { disk, logger } = testEnv(new MemoryDisk())
    disk.makeDirectory('/data')
    const files = new OpenFiles({ disk, logger }, { count: 10, indexBytes: 1_000 })
    const [deleted, other] = [0, 5].map((baseOffset) => {
      const segment = new Segment('/data', baseOffset, 0)
      disk.open(segment.path('.log'), 'create').close()
      segment.sealed = true
      return segment
    })
    files.use(deleted!)
    deleted!.pins++
    files.close(deleted!)
    expect(deleted!.file).toBeDefined()
    deleted!.pins--
    files.use(other!)
    expect(deleted!.file).toBeUndefined()
    expect(other!.file).toBeDefined()
  })
})

describe('a log with more segments than open files', () => {
  const overrides = { 'segment.bytes': '2000', 'index.interval.bytes': '100' }

  async function longLog(disk = new MemoryDisk(), limits: ContextLimits = {}) {
    const env = testEnv(disk)
    const context = makeContext(env, limits)
    const log = await openLog(env, { context, overrides })
    return { env, log }
  }

  function fill(log: Log): Promise<void> {
    for (let i = 0; i < 300; i++) log.append(batchOf([`value ${i}`.padEnd(30)]), 'client', 0)
    return log.flush()
  }

  it('keeps a limited amount of indexes in memory', async () => {
    const { env, log: written } = await longLog()
    await fill(written)
    await written.close()
    const { log } = await longLog(env.disk, { maxIndexBytes: 1_000 })
    expect((await readAll(log)).length).toBe(300)
    const sealed = log.compaction.segmentsToClean().slice(0, -1)
    const indexBytes = sealed.map((segment) => segment.indexBytes)
    expect(indexBytes.length).toBeGreaterThan(10)
    expect(indexBytes.reduce((sum, bytes) => sum + bytes)).toBeLessThanOrEqual(1_000)
    expect(Math.max(...indexBytes)).toBeGreaterThan(0)
  })

  it('continues in the last segment that a crash left', async () => {
    const { env, log: written } = await longLog()
    await fill(written)
    const [, second, third] = written.compaction.segmentsToClean()
    const file = env.disk.open(second!.path('.log'), 'existing')
    file.truncate(file.sizeBytes() - 1)
    env.clock.kill()
    await env.disk.remove('/data/t-0/own-offsets-checkpoint')
    const { log } = await longLog(env.disk)
    expect(log.logEndOffset).toBe(third!.baseOffset - 1)
    expect(log.compaction.segmentsToClean().map(({ sealed }) => sealed)).toEqual([true, false])
  })

  it('stores the indexes that had to be rebuilt after a crash', async () => {
    const { env, log: written } = await longLog()
    await fill(written)
    for (const { name } of env.disk.list('/data/t-0')) {
      if (name.endsWith('index')) await env.disk.remove(`/data/t-0/${name}`)
    }
    env.clock.kill()
    const { env: later, log } = await longLog(env.disk, { maxOpenFiles: 3 })
    expect((await readAll(log)).length).toBe(300)
    expect(later.lines).toEqual([])
  })
})

describe('damage on disk', () => {
  /** Returns the files of a closed log with several segments. Each batch has one record. */
  async function closedLog() {
    const env = testEnv(new MemoryDisk())
    const log = await openLog(env, {
      overrides: { 'segment.bytes': '2000', 'index.interval.bytes': '300' },
    })
    for (let i = 0; i < 60; i++) log.append(batchOf([`value ${i}`.padEnd(30)]), 'client', 0)
    await log.close()
    return env
  }

  function flip(disk: MemoryDisk, name: string, at: number): void {
    const file = disk.open(`/data/t-0/${name}`, 'existing')
    const byte = Buffer.alloc(1)
    file.readSync(byte, at)
    file.writeSync(Buffer.of(byte[0]! ^ 4), at)
  }

  it('that leaves a segment its size and intact batches, but not its last offset, is found', async () => {
    const env = await closedLog()
    const log = await openLog(env)
    const [, second, third] = log.scrub.segments()
    const stored = batchesIn([env.disk.readWhole(second.path('.log'))])
    // An older copy of the file can have one batch fewer in the same number of bytes.
    const [before, last] = stored.slice(-2)
    const sizeBytes = before.bytes.length + last.bytes.length
    const longer = Array.from({ length: sizeBytes }, (_, length) => batchOf(['v'.repeat(length)]))
    const batch = longer.find(({ length }) => length === sizeBytes)
    before.bytes.copy(batch, 0, 0, 8)
    before.bytes.copy(batch, 12, 12, 16)
    env.disk.open(second.path('.log'), 'existing').writeSync(batch, second.sizeBytes - sizeBytes)

    expect(await log.scrub.check(second)).toBe(true)
    expect(await codeOf(() => log.read(third.baseOffset - 1, 10_000, EVERYTHING, true))).toBe(
      ErrorCode.CORRUPT_MESSAGE,
    )
  })

  it('to a record makes only that record unreadable', async () => {
    const env = await closedLog()
    const stored = batchesIn([env.disk.readWhole('/data/t-0/00000000000000000000.log')!])
    const position = stored.slice(0, 4).reduce((sum, { bytes }) => sum + bytes.length, 0)
    flip(env.disk, '00000000000000000000.log', position + 90)
    const log = await openLog(env)
    const before = await log.read(0, 10_000, EVERYTHING, true)
    expect(before.nextOffset).toBe(4)
    expect(await codeOf(() => log.read(4, 10_000, EVERYTHING, true))).toBe(
      ErrorCode.CORRUPT_MESSAGE,
    )
    const behind = await log.read(5, 10_000, EVERYTHING, true)
    expect(batchesIn(behind.chunks)[0]!.baseOffset).toBe(5)
    expect(log.logEndOffset).toBe(60)
  })

  it.each([
    ['missing', (disk: MemoryDisk, file: string) => disk.remove(file)],
    ['empty', (disk: MemoryDisk, file: string) => disk.open(file, 'existing').truncate(0)],
    ['cut', (disk: MemoryDisk, file: string) => disk.open(file, 'existing').truncate(13)],
    ['zeros', (disk: MemoryDisk, file: string) => overwrite(disk, file, 0)],
    ['garbage', (disk: MemoryDisk, file: string) => overwrite(disk, file, 0x7b)],
    ['shifted', (disk: MemoryDisk, file: string) => shift(disk, file)],
  ])('to offset indexes (%s) is repaired during a read', async (_, harm) => {
    const env = await closedLog()
    for (const { name } of env.disk.list('/data/t-0')) {
      if (name.endsWith('.index')) await harm(env.disk, `/data/t-0/${name}`)
    }
    const log = await openLog(env)
    for (let offset = 0; offset < 60; offset++) {
      const slice = await log.read(offset, 100, EVERYTHING, true)
      expect(batchesIn(slice.chunks)[0]!.baseOffset).toBe(offset)
    }
    expect(await readAll(log)).toHaveLength(60)
  })

  it('to an index is repaired while the segment grows, and includes the new batches', async () => {
    const disk = new HeldDisk()
    const env = testEnv(disk)
    const options = { overrides: { 'index.interval.bytes': '300' } }
    const written = await openLog(env, options)
    for (let i = 0; i < 60; i++) written.append(batchOf([`value ${i}`.padEnd(30)]), 'client', 0)
    await written.close()
    const index = disk.open('/data/t-0/00000000000000000000.index', 'existing')
    const entry = Buffer.alloc(8)
    index.readSync(entry, 5 * 8)
    entry.writeInt32BE(entry.readInt32BE(4) + 7, 4)
    index.writeSync(entry, 5 * 8)
    const log = await openLog(env, options)
    const letGo = disk.hold('read')
    const read = log.read(entry.readInt32BE(0), 100, EVERYTHING, true)
    await until(() => disk.waiting > 0)
    for (let i = 0; i < 9; i++) {
      const timestampMs = 1_700_000_000_001 + i
      log.append(batchOf([`later ${i}`.padEnd(30)], { timestampMs }), 'client', 0)
    }
    await log.flush()
    letGo()
    await read
    for (let i = 0; i < 9; i++) {
      const found = await log.lookups.offsetForTimestamp(1_700_000_000_001 + i, EVERYTHING)
      expect(found?.offset).toBe(60 + i)
    }
    expect(await readAll(log)).toHaveLength(69)
    expect(env.lines).toHaveLength(1)
    await log.truncateTo(66)
    expect((await log.lookups.offsetOfMaxTimestamp(EVERYTHING))?.offset).toBe(65)
  })

  it.each(['missing', 'cut', 'zeros'])(
    'to time indexes (%s) is repaired during a lookup',
    async (how) => {
      const env = await closedLog()
      for (const { name } of env.disk.list('/data/t-0')) {
        const file = `/data/t-0/${name}`
        if (!name.endsWith('.timeindex')) continue
        if (how === 'missing') await env.disk.remove(file)
        else if (how === 'cut') env.disk.open(file, 'existing').truncate(5)
        else overwrite(env.disk, file, 0)
      }
      const log = await openLog(env)
      expect(await log.lookups.offsetForTimestamp(1_600_000_000_000, 60)).toMatchObject({
        offset: 0,
      })
      expect(await log.lookups.offsetForTimestamp(1_700_000_000_001, 60)).toBeUndefined()
    },
  )

  function overwrite(disk: MemoryDisk, file: string, byte: number): void {
    const size = disk.readWhole(file)!.length
    disk.open(file, 'existing').writeSync(Buffer.alloc(size, byte), 0)
  }

  /** Changes the positions of all entries, which stay in order, so that they point into batches. */
  function shift(disk: MemoryDisk, file: string): void {
    const content = disk.readWhole(file)!
    for (let at = 0; at + 8 <= content.length; at += 8) {
      content.writeInt32BE(content.readInt32BE(at + 4) + 7, at + 4)
    }
    disk.open(file, 'existing').writeSync(content, 0)
  }
})

describe('lookups by timestamp', () => {
  const BASE = 1_600_000_000_000

  function withTimes(times: readonly number[], codec?: string): Buffer {
    const batch = batchOf([], {
      records: times.map((time) => ({
        key: null,
        value: Buffer.alloc(50),
        timestampMs: BASE + time,
      })),
    })
    return codec === undefined ? batch : recompress(batch, codecByName(codec)!.id, 3, limits)
  }

  it('return the first record at or after a time, like a scan of all records', async () => {
    const log = await memoryLog({
      overrides: { 'segment.bytes': '3000', 'index.interval.bytes': '200' },
    })
    const random = new SeededRandom(5)
    const records: { offset: number; time: number }[] = []
    for (let i = 0; i < 150; i++) {
      const times = Array.from({ length: 1 + random.below(4) }, () => i * 10 + random.below(200))
      const codec = [undefined, 'gzip', 'snappy', 'lz4', 'zstd'][random.below(5)]
      const { baseOffset } = log.append(withTimes(times, codec), 'client', 2)
      times.forEach((time, index) => {
        records.push({ offset: baseOffset + index, time })
      })
    }
    await log.flush()
    await log.advanceLogStart(20)
    for (let time = 0; time < 1_800; time += 7) {
      const upper = 20 + random.below(log.logEndOffset - 19)
      const expected = records.find((r) => r.time >= time && r.offset >= 20 && r.offset < upper)
      const found = await log.lookups.offsetForTimestamp(BASE + time, upper)
      expect(found?.offset).toBe(expected?.offset)
      if (expected !== undefined) {
        expect(found).toEqual({
          offset: expected.offset,
          timestampMs: BASE + expected.time,
          leaderEpoch: 2,
        })
      }
    }
    const visible = records.filter(({ offset }) => offset >= 20)
    const max = Math.max(...visible.map(({ time }) => time))
    const first = visible.find(({ time }) => time === max)
    expect(await log.lookups.offsetOfMaxTimestamp(log.logEndOffset)).toMatchObject({
      offset: first?.offset,
      timestampMs: BASE + max,
    })
  })

  it('return the largest timestamp below the upper offset', async () => {
    const log = await memoryLog()
    for (const time of [5, 9, 7, 20]) log.append(withTimes([time]), 'client', 0)
    await log.flush()
    expect(await log.lookups.offsetOfMaxTimestamp(4)).toMatchObject({ offset: 3 })
    expect(await log.lookups.offsetOfMaxTimestamp(3)).toMatchObject({
      offset: 1,
      timestampMs: BASE + 9,
    })
    expect(await log.lookups.offsetOfMaxTimestamp(0)).toBeUndefined()
  })

  it.each([
    ['small', 100, 1],
    ['large', 300_000, 1],
  ])('read the file of a %s batch as rarely as possible', async (_size, valueBytes, expected) => {
    let reads = 0
    class CountingDisk extends MemoryDisk {
      override open(file: string, mode: 'create' | 'existing' | 'read'): DiskFile {
        const opened = super.open(file, mode)
        const { read, readSync } = opened
        return Object.assign(opened, {
          read: (target: Buffer, position: number) => {
            reads++
            return read.call(opened, target, position)
          },
          readSync: (target: Buffer, position: number) => {
            reads++
            return readSync.call(opened, target, position)
          },
        })
      }
    }
    const log = await openLog(testEnv(new CountingDisk()))
    const value = 'v'.repeat(valueBytes)
    log.append(batchOf([value, value], { timestampMs: BASE }), 'client', 0)
    await log.flush()
    expect(await log.lookups.offsetForTimestamp(BASE, 2)).toMatchObject({
      offset: 0,
      timestampMs: BASE,
    })
    expect(reads).toBe(expected)
  })

  it('use the append time for all records with LogAppendTime', async () => {
    const log = await memoryLog({ overrides: { 'message.timestamp.type': 'LogAppendTime' } })
    log.append(batchOf(['a', 'b']), 'client', 0)
    await log.flush()
    const found = await log.lookups.offsetForTimestamp(1_700_000_000_000, 2)
    expect(found).toEqual({ offset: 0, timestampMs: 1_700_000_000_000, leaderEpoch: 0 })
  })

  it('return the start of the batch if its records cannot be decompressed', async () => {
    const log = await memoryLog()
    const batch = withTimes([1, 2, 3], 'gzip')
    batch.fill(0x55, 61)
    const { stampCrc } = await import('../../../../src/records/batch.ts')
    stampCrc(batch)
    log.append(batch, 'coordinator', 0)
    await log.flush()
    expect(await log.lookups.offsetForTimestamp(BASE + 2, 3)).toMatchObject({ offset: 0 })
  })
})
