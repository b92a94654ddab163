import { expect, it } from 'vitest'
import { SimulatedDisk } from '../../../sim/disk.ts'
import { batchOf, openLog, readAll, testEnv, until } from './harness.ts'

// After a failed sync the kernel drops pages that it still returns on reads, and the next sync
// succeeds without them.
it.each(['lost', 'torn', 'zeroed'] as const)(
  'batches after a failed sync are written again by the next process (%s)',
  async (fate) => {
    const env = testEnv(new SimulatedDisk({ seed: 1 }))
    env.disk.makeDirectory('/data')
    await env.disk.syncDirectory('/')
    const log = await openLog(env)
    for (let count = 0; count < 3; count++) log.append(batchOf([`stored ${count}`]), 'client', 0)
    await log.flush()
    env.disk.inject({ operation: 'sync', path: /\.log$/, code: 'EIO', times: 1 })
    log.append(batchOf(['dropped by the kernel'.padEnd(2_000)]), 'client', 0)
    await expect(log.flush()).rejects.toThrow()
    expect(log.failed).toBeDefined()
    await until(() => log.recoveryPoint === 3)

    env.disk.killProcess()
    const second = await openLog(env)
    expect(second.logEndOffset).toBe(4)
    second.append(batchOf(['built on it']), 'client', 0)
    await second.flush()

    env.disk.cutPower(fate)
    const third = await openLog(env)
    expect(third.logEndOffset).toBe(5)
    const batches = await readAll(third)
    expect(batches.map(({ baseOffset }) => baseOffset)).toEqual([0, 1, 2, 3, 4])
    expect(env.disk.files().filter((name) => name.includes('doubtful'))).toEqual([])
  },
)
