import { expect, it } from 'vitest'
import { makeContext } from '../../../../src/broker/log/log-context.ts'
import type { DiskFile } from '../../../../src/env/env.ts'
import { MemoryDisk } from '../../../../src/env/memory/memory-disk.ts'
import { ManualClock } from '../../manual-clock.ts'
import { batchOf, openLog, testEnv, turn } from './harness.ts'

const LOGS = 50

/** A disk that takes 5 ms to create a file, like some network drives. */
class SlowDisk extends MemoryDisk {
  readonly clock = new ManualClock()
  made = 0

  override open(file: string, mode: 'create' | 'existing' | 'read'): DiskFile {
    if (mode === 'create' && file.endsWith('.log')) {
      this.clock.advance(5)
      this.made++
    }
    return super.open(file, mode)
  }
}

it('logs that all get their first batch at once do not block the event loop', async () => {
  const disk = new SlowDisk()
  const env = testEnv(disk, disk.clock)
  const context = makeContext(env)
  const logs = await Promise.all(
    Array.from({ length: LOGS }, (_, index) =>
      openLog(env, { context, directory: `/data/t-${index}`, partition: index }),
    ),
  )
  for (const log of logs) log.append(batchOf(['first']), 'client', 0)
  let mostInTurn = 0
  for (let turns = 0; turns < LOGS; turns++) {
    const before = disk.made
    await turn()
    mostInTurn = Math.max(mostInTurn, disk.made - before)
  }
  expect(mostInTurn).toBeLessThan(5)
  expect(logs.map(({ writtenOffset }) => writtenOffset)).toEqual(logs.map(() => 1))
})
