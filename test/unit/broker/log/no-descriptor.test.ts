import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { ErrorCode } from '#protocol'
import { BrokenInvariant } from '../../../../src/base/assert.ts'
import { LogTasks } from '../../../../src/broker/log/directories/log-tasks.ts'
import { LogManager } from '../../../../src/broker/log/log-manager.ts'
import {
  isCacheUntrusted,
  markCacheTrusted,
  markCacheUntrusted,
} from '../../../../src/broker/log/recovery/markers.ts'
import { MetadataStorage } from '../../../../src/broker/quorum/metadata-storage.ts'
import { BrokerConfig } from '../../../../src/config/broker-config.ts'
import { DiskError } from '../../../../src/env/env.ts'
import { NodeDisk } from '../../../../src/env/node/disk/disk.ts'
import { SimulatedDisk } from '../../../sim/disk.ts'
import { append, openLog, TOPIC_ID, testEnv, topicConfig, until } from './harness.ts'

const NONE = new DiskError('EMFILE', '/data', 'open')

function node() {
  const env = testEnv(new SimulatedDisk({ seed: 1 }))
  const inTime = (condition: () => boolean) =>
    until(() => {
      env.clock.advance(1_000)
      return condition()
    })
  return {
    env,
    inTime,
    options: { env, config: BrokerConfig.of({}), directories: ['/data'], nodeId: 1 },
  }
}

describe('after a lack of descriptors', () => {
  it('a periodic task runs again, while a broken invariant ends the node', async () => {
    const { env, options } = node()
    const after = vi.spyOn(env.clock, 'after')
    const errors = [NONE, new BrokenInvariant('broken')]
    await new LogTasks(options, [], () => Promise.reject(errors.shift())).start()
    await after.mock.calls[0]?.[1]()
    expect(env.lines).toMatchObject([{ message: 'a periodic task failed; will retry' }])
    await expect(after.mock.lastCall?.[1]()).rejects.toThrow(BrokenInvariant)
  })

  it('the folder of a deleted log is removed', async () => {
    const { env, inTime, options } = node()
    const logs = await LogManager.open(options)
    onTestFinished(() => logs.close())
    const owner = { config: topicConfig, flushPolicy: () => 'sync' as const, onProgress() {} }
    await logs.delete(await logs.create('t', 0, TOPIC_ID, owner))
    env.disk.inject({ operation: 'remove', path: /delete/, code: 'EMFILE', times: 1 })
    await inTime(
      () => !env.disk.list('/data').some(({ name, isDirectory }) => isDirectory && name[0] !== '.'),
    )
    expect(env.lines).toMatchObject([{ message: 'a deleted partition could not be removed' }])
  })

  it('the next start knows of a sync that has failed meanwhile', async () => {
    const [disk, folder] = [new NodeDisk(), mkdtempSync(join(tmpdir(), 'ottla-marker-'))]
    onTestFinished(() => rmSync(folder, { recursive: true }))
    vi.spyOn(disk, 'open').mockImplementationOnce(() => {
      throw NONE
    })
    markCacheUntrusted(disk, folder)
    expect(isCacheUntrusted(disk, folder)).toBe(true)
    await markCacheTrusted(disk, folder)
    expect(isCacheUntrusted(disk, folder)).toBe(false)
  })

  it('a lookup by time may be repeated', async () => {
    const { env } = node()
    const first = await openLog(env, { overrides: { 'segment.bytes': '100' } })
    for (const value of ['a', 'b']) append(first, value)
    await first.close()
    const { lookups } = await openLog(env)
    vi.spyOn(env.disk, 'readWhole').mockImplementationOnce(() => {
      throw NONE
    })
    const code = ErrorCode.KAFKA_STORAGE_ERROR
    await expect(lookups.offsetForTimestamp(0, 2)).rejects.toMatchObject({ code })
    expect(await lookups.offsetForTimestamp(0, 2)).toMatchObject({ offset: 0 })
  })

  it('a snapshot replaces the metadata log', async () => {
    const { env, inTime, options } = node()
    const place = { directory: '/data', clusterId: TOPIC_ID, onProgress() {} }
    const storage = new MetadataStorage({ ...options, ...place })
    await storage.open(true)
    env.disk.inject({ operation: 'syncDirectory', code: 'EMFILE', times: 2 })
    await Promise.all([
      storage.replaceLog({ endOffset: 7, epoch: 1 }),
      inTime(() => storage.isOpen),
    ])
    expect(storage.log.logStartOffset).toBe(7)
  })
})
