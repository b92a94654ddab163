import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { DiskWatch } from '../../../src/broker/disk-watch.ts'
import { LogManager } from '../../../src/broker/log/log-manager.ts'
import { BrokerConfig } from '../../../src/config/broker-config.ts'
import { DiskError } from '../../../src/env/env.ts'
import { NodeDisk } from '../../../src/env/node/disk/disk.ts'
import { ManualClock } from '../manual-clock.ts'
import { testEnv } from './log/harness.ts'

it('a disk on which a record waits is hung only while it completes no other sync, and has descriptors', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'ottla-disk-watch-'))
  const env = testEnv(new NodeDisk())
  const logs = await LogManager.open({
    env,
    config: new BrokerConfig(),
    directories: [directory],
    nodeId: 1,
  })
  onTestFinished(() => logs.close().then(() => rmSync(directory, { recursive: true })))
  const clock = new ManualClock()
  const metadataLog = { raft: { log: { durableOffset: 0, endOffset: 1 } }, resign() {} }
  new DiskWatch({
    clock,
    logger: env.logger,
    logs,
    metadataLog,
    sessionMs: () => 0,
  } as never).start()
  async function isHungAfter(eachSecond: () => Promise<unknown>) {
    for (let second = 0; second < 10; second++) {
      await eachSecond()
      clock.advance(1_000)
    }
    return logs.directories[0]!.isHung
  }
  expect(await isHungAfter(() => env.disk.syncDirectory(directory))).toBe(false)
  expect(await isHungAfter(() => env.disk.whenWritable(directory))).toBe(true)
  env.lines.length = 0
  const [first] = logs.directories
  const lack = async () => first.space.failures.note(new DiskError('EMFILE', directory, 'open'))
  expect([await isHungAfter(lack), first.lacksDescriptors]).toEqual([false, true])
  expect(env.lines.map(({ message }) => message)).toEqual([expect.stringContaining('ulimit -n')])
})
