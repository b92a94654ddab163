import fs from 'node:fs'
import os from 'node:os'
import path from 'node:path'
import { afterAll, describe, expect, it } from 'vitest'
import type { Log } from '../../../../src/broker/log/log.ts'
import { NodeDisk } from '../../../../src/env/node/disk/disk.ts'
import { SimulatedDisk } from '../../../sim/disk.ts'
import { append, batchOf, openLog, testEnv } from './harness.ts'

const scratch = fs.mkdtempSync(path.join(os.tmpdir(), 'ottla-scrub-'))
afterAll(() => fs.rmSync(scratch, { recursive: true }))

const SEGMENT = '/data/t-0/00000000000000000000.log'
const BATCH_BYTES = batchOf(['0']).length
const isInLeaderEpoch = (at: number) => at % BATCH_BYTES >= 12 && at % BATCH_BYTES < 16

async function scrub(log: Log): Promise<void> {
  for (const segment of log.scrub.segments()) await log.scrub.check(segment)
}

/** The first segment has the offsets 0 to 3, and the second one 4 and 5. */
async function written() {
  const env = testEnv(new SimulatedDisk({ seed: 1 }))
  const log = await openLog(env, { overrides: { 'segment.bytes': `${4 * BATCH_BYTES}` } })
  for (let count = 0; count < 6; count++) append(log, `${count}`)
  await log.flush()
  const stored = env.disk.readWhole(SEGMENT)!
  /** Heals the log with the batches of another replica, which lacks those at the offsets `lost`. */
  const replace = (...lost: number[]) =>
    log.healing.heal({
      startOffset: 0,
      sharedEnd: 6,
      read: async (at) =>
        lost.includes(at) ? [] : [stored.subarray(at * BATCH_BYTES, (at + 1) * BATCH_BYTES)],
      isFollowed: () => true,
    })
  return { env, disk: env.disk, log, stored, replace }
}

describe('the scrub of a segment', () => {
  it('finds a flipped bit anywhere, and the right batch replaces the damaged one', {
    tags: 'system',
  }, async () => {
    const { disk, log, stored, replace } = await written()
    for (let at = 0; at < stored.length; at++) {
      // Reads correct the leader epoch.
      if (isInLeaderEpoch(at)) continue
      for (const bit of [0, 1, 7]) {
        disk.flipBit(SEGMENT, at, bit)
        await scrub(log)
        const offset = Math.floor(at / BATCH_BYTES)
        expect(log.damage, `${at}.${bit}`).toEqual([{ from: 0, to: offset + 1 }])
        await replace(...[0, 1, 2, 3].filter((other) => other !== offset))
        expect(disk.readWhole(SEGMENT)!.equals(stored), `${at}.${bit}`).toBe(true)
        expect(log.damage).toEqual([])
      }
    }
  })

  it('replaces several batches that have become zeros', async () => {
    const { disk, log, stored, replace } = await written()
    disk.open(SEGMENT, 'existing').writeSync(Buffer.alloc(2 * BATCH_BYTES), 20)
    await scrub(log)
    const before = disk.readWhole(SEGMENT)!
    await expect(replace(2)).rejects.toThrow('no intact copy of offset 2')
    expect(disk.readWhole(SEGMENT)).toEqual(before)
    expect(disk.files().filter((file) => file.endsWith('.tmp'))).toEqual([])
    await replace(3)
    expect(disk.readWhole(SEGMENT)!.equals(stored)).toBe(true)
  })

  it.each(['missing', 'empty', 'cut'] as const)('finds a file that is %s', async (fault) => {
    const { disk, log } = await written()
    disk.damage(SEGMENT, fault, 0.5)
    await scrub(log)
    expect(log.firstDamagedOffset).toBe(0)
  })

  it('takes a sector that cannot be read for damage, and leaves the disk in use', async () => {
    const { disk, log, env } = await written()
    const heal = disk.inject({ operation: 'read', path: /0{20}\.log/, code: 'EIO' })
    await scrub(log)
    expect([log.firstDamagedOffset, log.failed]).toEqual([0, undefined])
    expect(JSON.stringify(env.lines)).toContain('EIO')
    heal()
    await scrub(log)
    expect(log.damage).toEqual([])
  })

  it('looks only at batches from the log start on', async () => {
    const { disk, log } = await written()
    await log.advanceLogStart(2)
    disk.flipBit(SEGMENT, BATCH_BYTES - 2, 0)
    await scrub(log)
    expect(log.damage).toEqual([])
    disk.flipBit(SEGMENT, 4 * BATCH_BYTES - 2, 0)
    await scrub(log)
    expect(log.damage).toEqual([{ from: 2, to: 4 }])
  })

  it('does not take a truncation for damage', async () => {
    const { log, env } = await written()
    let isCut = false
    await log.scrub.check(log.scrub.segments()[0]!, async () => {
      if (isCut) return true
      isCut = true
      await log.truncateTo(1)
      append(log, 'a longer one')
      await log.flush()
      return true
    })
    expect([log.damage, env.lines]).toEqual([[], []])
  })

  it('reads real files past the page cache, from any position', async () => {
    const env = testEnv(new NodeDisk())
    const directory = path.join(scratch, 't-0')
    const log = await openLog(env, { directory })
    for (const size of [10, 700_000, 5_000, 300_000, 33]) append(log, 'x'.repeat(size))
    await log.flush()
    env.clock.advance(60_000)
    await scrub(log)
    expect(log.damage).toEqual([])
    const file = path.join(directory, path.basename(SEGMENT))
    fs.writeFileSync(file, fs.readFileSync(file).fill('y', 900_000, 900_001))
    await scrub(log)
    expect(log.damage).toEqual([{ from: 0, to: 4 }])
    await log.close()
  })
})
