import { copyFileSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { afterAll, expect, it, vi } from 'vitest'
import { LogManager } from '../../../../src/broker/log/log-manager.ts'
import { BrokerConfig } from '../../../../src/config/broker-config.ts'
import type { StartThread } from '../../../../src/env/env.ts'
import { NodeDisk } from '../../../../src/env/node/disk/disk.ts'
import { threadsOf } from '../../../../src/env/node/process/thread.ts'
import { recordsIn } from './compacted-log.ts'
import { batchOf, TOPIC_ID, testEnv, topicConfig } from './harness.ts'

const folder = mkdtempSync(join(tmpdir(), 'ottla-cleaner-'))
afterAll(() => rmSync(folder, { recursive: true }))

const script = fileURLToPath(new URL('../../../../dist/cleaner-thread.js', import.meta.url))

async function openCompacted(name: string, startCleaner: StartThread, keys = {}) {
  const env = testEnv(new NodeDisk())
  const directories = [join(folder, name)]
  const logs = await LogManager.open({
    env,
    config: BrokerConfig.of(keys),
    directories,
    nodeId: 1,
    startCleaner,
  })
  const settings = topicConfig({ 'cleanup.policy': 'compact', 'segment.bytes': '2000' })
  const log = await logs.create('t', 0, TOPIC_ID, {
    config: () => settings,
    flushPolicy: () => 'os',
    onProgress: () => undefined,
  })
  for (let round = 0; round < 30; round++) {
    log.append(batchOf(['a', 'b', 'c'].map((key) => `${key.repeat(10)}${round}`)), 'client', 0)
  }
  await log.flush()
  return { env, logs, log }
}

it('the compaction thread writes new segments, and the broker replaces the old ones', async () => {
  const { logs, log } = await openCompacted('good', threadsOf(script))
  const before = log.sizeBytes
  expect(await logs.cleanOne()).toBe(true)
  expect(log.sizeBytes).toBeLessThan(before / 2)
  const newest = new Map((await recordsIn(log)).map(({ key, value }) => [key, value]))
  expect([...newest.values()]).toEqual(['a', 'b', 'c'].map((key) => `${key.repeat(10)}29`))
  await logs.close()
})

it('a node without the memory for the thread compacts without it', async () => {
  const start = vi.fn(threadsOf(script))
  const { logs, log } = await openCompacted('small', start, { 'ottla.memory.bytes': `${2 ** 27}` })
  const before = log.sizeBytes
  await logs.cleanOne()
  expect([start.mock.calls.length, log.sizeBytes < before / 2]).toEqual([0, true])
  await logs.close()
})

it('the compaction thread asks the broker for each turn, and is told the budget of the device', async () => {
  const budgets = []
  const { env, logs, log } = await openCompacted('turns', (heard, failed) => {
    const thread = threadsOf(script)(heard, failed)
    const tell = (message) => {
      if (message.kind === 'turn') budgets.push(message.deviceBytes)
      thread.tell(message)
    }
    return { tell, end: () => thread.end() }
  })
  const before = log.sizeBytes
  const { calls } = vi.spyOn(env.clock.scheduler, 'turn').mock
  await logs.cleanOne()
  // It reads the segments twice: to find the keys, and to copy the records.
  expect(calls.reduce((sum, [sizeBytes]) => sum + sizeBytes, 0)).toBeGreaterThan(before)
  expect(budgets).toEqual(calls.map(() => 1.5 * 1024 * 1024))
  await logs.close()
})

it('a compaction thread that fails leaves the log unchanged', async () => {
  const broken = join(folder, 'broken.js')
  writeFileSync(broken, "throw new Error('a bug')")
  const { env, logs, log } = await openCompacted('bad', threadsOf(broken))
  const before = await recordsIn(log)
  expect(await logs.cleanOne()).toBe(false)
  expect(env.lines.at(-1)?.message).toContain('the compaction thread failed')
  expect(await recordsIn(log)).toEqual(before)
  expect(await logs.cleanOne()).toBe(false)
  expect(log.compaction.isUncleanable).toBe(true)
  await logs.close()
})

it('a log is compacted later if an upgrade is replacing the script of the thread', async () => {
  const replaced = join(folder, 'replaced.js')
  const { logs, log } = await openCompacted('upgrade', threadsOf(replaced))
  expect(log.compaction.isUncleanable).toBe(false)
  expect(await logs.cleanOne()).toBe(false)
  expect(log.compaction.isUncleanable).toBe(true)
  copyFileSync(script, replaced)
  expect(await logs.cleanOne()).toBe(true)
  expect(log.compaction.isUncleanable).toBe(false)
  await logs.close()
})

it.each(['at once', 'a little later'])(
  'a thread that cannot be started, as reported %s, is started by the next compaction',
  async (when) => {
    const start = threadsOf(script)
    // The error of Node if the process has no file descriptor left.
    const error = Object.assign(new Error('Worker initialization failure: EMFILE'), {
      code: 'ERR_WORKER_INIT_FAILED',
    })
    let starts = 0
    const { logs, log } = await openCompacted(when, (heard, failed) => {
      starts++
      if (starts > 1) return start(heard, failed)
      if (when === 'at once') throw error
      setImmediate(() => failed(error))
      return { tell: () => undefined, end: () => undefined }
    })
    const before = log.sizeBytes
    expect(await logs.cleanOne()).toBe(false)
    expect(await logs.cleanOne()).toBe(true)
    expect(log.sizeBytes).toBeLessThan(before / 2)
    await logs.close()
  },
)
