import { expect, it } from 'vitest'
import { MemoryDisk } from '../../../../src/env/memory/memory-disk.ts'
import { batchesIn, batchOf, openLog, testEnv } from './harness.ts'

const COUNT = 60

// Found by the simulation with SEED=20017: a consumer got empty answers forever. A flipped bit in
// the last entry of `.index` made its offset so large that the entry seemed to mark the position of
// `upperOffset`, and the read ended before the wanted batch.
it.each([0, 1, 2])(
  'readers get past an index entry whose offset is wrong because of a flipped bit (%i)',
  async (bit) => {
    const env = testEnv(new MemoryDisk())
    const overrides = { 'segment.bytes': '2000', 'index.interval.bytes': '300' }
    const log = await openLog(env, { overrides })
    for (let i = 0; i < COUNT; i++) log.append(batchOf([`value ${i}`.padEnd(30)]), 'client', 0)
    await log.close()
    const path = '/data/t-0/00000000000000000000.index'
    const file = env.disk.open(path, 'existing')
    const last = file.sizeBytes() - 8
    const byte = Buffer.alloc(1)
    file.readSync(byte, last + 1)
    file.writeSync(Buffer.of(byte[0]! ^ (1 << bit)), last + 1)

    const again = await openLog(env, { overrides })
    for (let offset = 0; offset < COUNT; offset++) {
      const slice = await again.read(offset, 100, COUNT, true)
      expect(batchesIn(slice.chunks)[0]?.baseOffset).toBe(offset)
    }
    await again.close()
  },
)
