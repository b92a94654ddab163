import { describe, expect, it } from 'vitest'
import { MemoryDisk } from '../../../../src/env/memory/memory-disk.ts'
import { SimulatedDisk } from '../../../sim/disk.ts'
import { append, batchesIn, openLog, readAll, type StoredBatch, testEnv, turn } from './harness.ts'

const EVERYTHING = Number.MAX_SAFE_INTEGER

describe('damage below the recovery point', () => {
  /**
   * Returns the files of a killed broker: 40 batches of one record in two segments, all below the
   * checkpointed recovery point.
   */
  async function killedLog(overrides: Record<string, string> = {}) {
    const env = testEnv(new SimulatedDisk({ seed: 1 }))
    env.disk.makeDirectory('/data')
    await env.disk.syncDirectory('/')
    const settings = { 'segment.bytes': '3000', 'index.interval.bytes': '200', ...overrides }
    const log = await openLog(env, { overrides: settings })
    for (let i = 0; i < 40; i++) append(log, `${i}`.padEnd(20))
    await log.flush()
    await log.checkpoints.noteRecoveryPoint()
    const active = env.disk
      .list('/data/t-0')
      .filter(({ name }) => name.endsWith('.log'))
      .at(-1)!
    const content = batchesIn([env.disk.readWhole(`/data/t-0/${active.name}`)!])
    env.disk.killProcess()
    env.clock.kill()
    return { env, settings, path: `/data/t-0/${active.name}`, stored: content }
  }

  function positionOf(stored: readonly StoredBatch[], index: number): number {
    return stored.slice(0, index).reduce((sum, { bytes }) => sum + bytes.length, 0)
  }

  it('to one batch makes only that batch unreadable, and deletes nothing', async () => {
    const { env, path, stored, settings } = await killedLog()
    const index = stored.length - 1
    const victim = stored[index]!
    env.disk.flipBit(path, positionOf(stored, index) + 80, 3)
    const sizeBefore = env.disk.readWhole(path)!.length
    const log = await openLog(env, { overrides: settings })
    expect(log.logEndOffset).toBe(40)
    expect(env.disk.readWhole(path)!.length).toBe(sizeBefore)
    expect(() => log.read(victim.baseOffset, 1000, EVERYTHING, true)).toThrow('damaged')
    const before = await log.read(victim.baseOffset - 1, 1000, EVERYTHING, true)
    expect(before.nextOffset).toBe(victim.baseOffset)
    expect(append(log, 'goes on')).toBe(40)
    await log.flush()
    const behind = await log.read(40, 1000, EVERYTHING, true)
    expect(behind.nextOffset).toBe(41)
    // The damage is still known after the next restart.
    await log.close()
    const again = await openLog(env, { overrides: settings })
    expect(() => again.read(victim.baseOffset, 1000, EVERYTHING, true)).toThrow('damaged')
    expect((await again.read(40, 1000, EVERYTHING, true)).nextOffset).toBe(41)
  })

  it('to a length field makes batches unreadable up to the next index entry', async () => {
    const { env, path, stored, settings } = await killedLog({ 'index.interval.bytes': '100000' })
    const index = 2
    const victim = stored[index]!
    env.disk.open(path, 'existing').writeSync(Buffer.of(0x7f), positionOf(stored, index) + 8)
    const log = await openLog(env, { overrides: settings })
    expect(log.logEndOffset).toBe(40)
    expect(() => log.read(victim.baseOffset, 1000, EVERYTHING, true)).toThrow('damaged')
    // There are no index entries that show where the following batches start.
    expect(() => log.read(39, 1000, EVERYTHING, true)).toThrow('damaged')
    expect(append(log, 'goes on')).toBe(40)
    await log.flush()
    expect((await log.read(40, 1000, EVERYTHING, true)).nextOffset).toBe(41)
    expect(env.disk.readWhole(path)!.length).toBe(positionOf(stored, stored.length))
  })

  it('by a truncated file does not cause offsets to be reused', async () => {
    const { env, path, stored, settings } = await killedLog()
    env.disk.open(path, 'existing').truncate(positionOf(stored, stored.length - 3) + 20)
    const log = await openLog(env, { overrides: settings })
    expect(log.logEndOffset).toBe(40)
    expect(() => log.read(37, 1000, EVERYTHING, true)).toThrow('damaged')
    expect(append(log, 'goes on')).toBe(40)
    await log.close()
    const again = await openLog(env, { overrides: settings })
    expect(() => again.read(38, 1000, EVERYTHING, true)).toThrow('damaged')
    expect((await again.read(40, 1000, EVERYTHING, true)).nextOffset).toBe(41)
    expect(env.lines.map(({ message }) => message)).toContain(
      'stored batches are damaged and cannot be served',
    )
  })
})

describe('an incomplete end of the log', () => {
  it.each([
    ['cut inside a batch', (bytes: Buffer) => bytes.subarray(0, bytes.length - 30)],
    ['zeros', (bytes: Buffer) => Buffer.concat([bytes, Buffer.alloc(5_000)])],
    ['garbage', (bytes: Buffer) => Buffer.concat([bytes, Buffer.alloc(200, 0x33)])],
    ['half a header', (bytes: Buffer) => Buffer.concat([bytes, bytes.subarray(0, 30)])],
    ['a batch out of order', (bytes: Buffer) => Buffer.concat([bytes, bytes.subarray(0, 100)])],
  ])('(%s) is truncated', async (how, tear) => {
    const env = testEnv(new MemoryDisk())
    const log = await openLog(env)
    for (let i = 0; i < 10; i++) append(log, `${i}`)
    await turn()
    const path = '/data/t-0/00000000000000000000.log'
    const torn = tear(env.disk.readWhole(path)!)
    const file = env.disk.open(path, 'existing')
    file.truncate(0)
    file.writeSync(torn, 0)
    const again = await openLog(env)
    const expected = how === 'cut inside a batch' ? 9 : 10
    expect(again.logEndOffset).toBe(expected)
    expect(await readAll(again)).toHaveLength(expected)
    expect(append(again, 'next')).toBe(expected)
  })
})
