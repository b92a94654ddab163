import { expect, it, vi } from 'vitest'
import type { FilePart } from '#protocol'
import { Throttler } from '../../../../src/broker/log/throttler.ts'
import { SimulatedDisk } from '../../../sim/disk.ts'
import { countInTurns } from '../../count-in-turns.ts'
import { ManualClock } from '../../manual-clock.ts'
import { CompactedLog, keyed } from './compacted-log.ts'
import { append, openLog, testEnv } from './harness.ts'

const MIB = 1024 * 1024

it('throttled jobs, such as uploads and the scrub, share their turns', async () => {
  const clock = new ManualClock()
  clock.scheduler.noteWrite(1)
  let steps = 0
  const job = async (throttler = new Throttler(clock, () => Infinity)) => {
    for (let left = 3; left > 0; left--, steps++) await throttler.pause(MIB / 2)
  }
  expect(await countInTurns(Promise.all([job(), job()]), () => steps)).toEqual(Array(6).fill(1))
})

it.each([
  [5, true],
  [1, false],
])('compaction syncs a segment of 7 MB %i times (live traffic: %s)', async (count, hasLive) => {
  let syncs = 0
  const later = (run, kind, path) => {
    if (kind === 'sync' && path.endsWith('.log.cleaned')) syncs++
    setImmediate(run)
  }
  const env = testEnv(new SimulatedDisk({ later }))
  const compacted = new CompactedLog(env, { 'segment.bytes': '7400000' })
  await compacted.start()
  for (let at = 0; at < 80; at++) {
    const records = keyed([[`${Math.max(at, 1)}`, 'x'.repeat(100_000)]])
    compacted.append({ records, timestampMs: env.clock.now() })
  }
  await compacted.log.flush()
  if (hasLive) env.clock.scheduler.noteWrite(1)
  // A second compaction at the same time would write to the same files.
  const done = await Promise.all([compacted.logs.cleanOne(), compacted.logs.cleanOne()])
  expect([done, syncs, await compacted.defects()]).toEqual([[true, false], count, []])
})

it('a backlog that the page cache has dropped is read on a thread, however near the end', async () => {
  const env = testEnv(new SimulatedDisk({ seed: 1 }))
  const log = await openLog(env)
  for (let count = 0; count < 8; count++) append(log, 'x'.repeat(100_000))
  await log.flush()
  env.clock.advance(2_000)
  const read = () => log.read(0, MIB, log.logEndOffset, true)
  expect(read()).toMatchObject({ nextOffset: 8 })
  const file = (log.locate(0, MIB, log.logEndOffset)!.chunks[0] as FilePart).open()
  const readSync = vi.spyOn(Object.assign(file, { isCold: () => true }), 'readSync')
  const reading = read()
  expect(readSync).not.toHaveBeenCalled()
  await expect(reading).resolves.toMatchObject({ nextOffset: 8 })
})
