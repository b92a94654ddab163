import fs from 'node:fs'
import os from 'node:os'
import path from 'node:path'
import { expect, it, onTestFinished, vi } from 'vitest'
import { LogManager } from '../../../../src/broker/log/log-manager.ts'
import { BrokerConfig } from '../../../../src/config/broker-config.ts'
import { NodeDisk } from '../../../../src/env/node/disk/disk.ts'
import { append, TOPIC_ID, testEnv, topicConfig } from './harness.ts'

/** Opens a log of several segments anew on real files, so that little of it is in memory. */
async function reopened(overrides: Record<string, string>) {
  const directory = fs.mkdtempSync(path.join(os.tmpdir(), 'ottla-hung-'))
  const env = testEnv(new NodeDisk())
  const config = topicConfig({ 'segment.bytes': '300', ...overrides })
  const open = async () => {
    const options = { env, config: BrokerConfig.of({}), directories: [directory], nodeId: 1 }
    const logs = await LogManager.open(options)
    const log = await logs.create('t', 0, TOPIC_ID, {
      config: () => config,
      flushPolicy: () => 'sync',
      onProgress: () => undefined,
    })
    for (let count = 0; count < 3; count++) append(log, 'x'.repeat(200))
    await log.flush()
    return logs
  }
  await (await open()).close()
  const logs = await open()
  onTestFinished(async () => {
    vi.restoreAllMocks()
    await logs.close()
    fs.rmSync(directory, { recursive: true })
  })
  return logs
}

/** Returns the names of the calls of node:fs from now on, in order. */
function recordCalls(): string[] {
  const calls: string[] = []
  const names = Object.keys(fs).filter((name) => name.endsWith('Sync'))
  for (const name of [...names, 'open', 'rmdir', 'utimes']) {
    const real = Reflect.get(fs, name)
    if (typeof real !== 'function') continue
    vi.spyOn(fs, name as 'rmdir').mockImplementation((...args) => {
      calls.push(name)
      return real(...args)
    })
  }
  return calls
}

it.each<[string, Record<string, string>, (logs: LogManager) => Promise<unknown>]>([
  ['a checkpoint', {}, (logs) => logs.checkpoint()],
  ['retention', { 'retention.bytes': '0' }, (logs) => logs.applyRetention()],
  ['compaction', { 'cleanup.policy': 'compact' }, (logs) => logs.cleanOne()],
])('%s lets a thread try the disk before any synchronous call', async (_, overrides, work) => {
  const logs = await reopened(overrides)
  const calls = recordCalls()
  await work(logs)
  expect(calls[0]).toMatch(/^(open|utimes)$/)
})

it('the check of the free space takes one thread, and makes no synchronous call', async () => {
  const directory = (await reopened({})).directories[0]!
  const calls = recordCalls()
  directory.space.measured = undefined
  await Promise.all([directory.checkSpace(), directory.checkSpace()])
  expect([directory.space.measured, ...calls]).toEqual([expect.anything(), 'rmdir'])
})

it('the scrub makes no synchronous call', async () => {
  const { scrub } = (await reopened({})).get('t', 0)!
  const calls = recordCalls()
  for (const segment of scrub.segments()) expect(await scrub.check(segment)).toBe(false)
  expect(calls).toEqual([])
})
