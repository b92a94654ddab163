import { expect, it } from 'vitest'
import { MemoryDisk } from '../../../../src/env/memory/memory-disk.ts'
import { SeededRandom } from '../../../sim/seeded-random.ts'
import { CompactedLog, recordsIn } from './compacted-log.ts'
import { testEnv, turn } from './harness.ts'

/** The full size is `OPERATIONS=1000000 KEYS=10000`. */
const operations = Number(process.env['OPERATIONS'] ?? 30_000)
const keys = Number(process.env['KEYS'] ?? 1_000)
const seed = Number(process.env['SEED'] ?? 1)
const HOUR_MS = 3_600_000

it(`a compacted log of ${operations} records over ${keys} keys has the same content as a map`, async () => {
  const random = new SeededRandom(seed)
  const env = testEnv(new MemoryDisk())
  const compacted = new CompactedLog(
    env,
    {
      'segment.bytes': '60000',
      'delete.retention.ms': String(3 * HOUR_MS),
      'min.cleanable.dirty.ratio': '0.1',
      'file.delete.delay.ms': '0',
    },
    // The map has space for a quarter of the keys, so that compactions have to stop early.
    { 'log.cleaner.dedupe.buffer.size': String(24 * Math.ceil(keys / 4)) },
  )
  await compacted.start()
  let defects: string[] = []
  for (let done = 0; done < operations && defects.length === 0;) {
    done += compacted.appendRandom(random, keys)
    await turn()
    if (random.below(150) !== 0) continue
    env.clock.advance(random.below(2 * HOUR_MS))
    if (random.below(2) === 0) await compacted.cleanAll()
    else await compacted.logs.cleanOne()
    if (random.below(4) === 0) {
      await compacted.logs.close()
      await compacted.start()
    }
    if (random.below(3) === 0) defects = await compacted.defects()
  }
  expect(defects).toEqual([])
  await compacted.cleanAll()
  env.clock.advance(4 * HOUR_MS)
  // The tombstones have expired by now. Each new segment makes everything before it cleanable.
  for (let round = 0; round < 3; round++) {
    for (let count = 0; count < 200; count++) compacted.appendRandom(random, keys)
    await turn()
    await compacted.cleanAll()
  }
  expect(await compacted.defects()).toEqual([])
  const left = (await recordsIn(compacted.log)).length
  expect(left).toBeLessThan(3 * keys + 200 * 40)
  await compacted.logs.close()
}, 1_200_000)
