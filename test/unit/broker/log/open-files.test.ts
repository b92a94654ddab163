import { describe, expect, it } from 'vitest'
import { ErrorCode } from '#protocol'
import type { FlushPolicy } from '../../../../src/broker/log/log.ts'
import { makeContext } from '../../../../src/broker/log/log-context.ts'
import type { DiskFile } from '../../../../src/env/env.ts'
import { SimulatedDisk } from '../../../sim/disk.ts'
import { append, openLog, readAll, testEnv, until } from './harness.ts'

/** Counts the open segments, and those that were closed with unsynced writes. */
class CountingDisk extends SimulatedDisk {
  readonly counts = { open: 0, mostOpen: 0, opened: 0, syncs: 0, closedUnsynced: 0 }

  override open(...given: Parameters<SimulatedDisk['open']>): DiskFile {
    const file = super.open(...given)
    if (!file.path.endsWith('.log')) return file
    const { counts } = this
    counts.opened++
    counts.mostOpen = Math.max(counts.mostOpen, ++counts.open)
    let isUnsynced = false
    const note = (call: string | symbol) => {
      if (call === 'sync') counts.syncs++
      if (call === 'close') counts.open--
      if (call === 'close' && isUnsynced) counts.closedUnsynced++
      isUnsynced = call !== 'sync' && (isUnsynced || call === 'write' || call === 'writeSync')
    }
    return new Proxy(file, {
      get: (_, key) => {
        note(key)
        const member = Reflect.get(file, key)
        return typeof member === 'function' ? member.bind(file) : member
      },
    })
  }
}

async function logsWith(count: number, maxOpenFiles: number | undefined, policy: FlushPolicy) {
  const env = testEnv(new CountingDisk({ seed: 1 }))
  const context = makeContext(env, { maxOpenFiles })
  const shared = { context, flushPolicy: () => policy, overrides: { 'segment.bytes': '200' } }
  const open = (_: unknown, at: number) => openLog(env, { directory: `/data/t-${at}`, ...shared })
  const logs = await Promise.all(Array.from({ length: count }, open))
  const writeAll = async () => {
    for (const log of logs) append(log, 'tea')
    await until(() => logs.every((log) => log.failed || log.writtenOffset === log.logEndOffset))
  }
  return { env, logs, writeAll, counts: env.disk.counts }
}

describe('more logs than open files', () => {
  it.each(['sync', 'os'] as const)('are written and read under policy %s', async (policy) => {
    const { env, logs, writeAll, counts } = await logsWith(60, 20, policy)
    for (let round = 1; round <= 5; round++) {
      await writeAll()
      for (const log of logs) expect(await readAll(log)).toHaveLength(round)
    }
    await Promise.all(logs.map((log) => log.close()))
    expect(logs.every(({ isClean }) => isClean)).toBe(true)
    // A reader does not wait for a file to be closed.
    expect(counts.mostOpen).toBeLessThanOrEqual(21)
    expect(counts).toMatchObject({ open: 0, closedUnsynced: 0 })
    expect(env.lines.length).toBeLessThanOrEqual(1)
  })

  it('fail the log whose file cannot be synced before it is closed, and no other', async () => {
    const { env, logs, writeAll } = await logsWith(3, 1, 'os')
    env.disk.inject({ operation: 'sync', path: /t-0\/.*\.log$/, code: 'EIO', times: 1 })
    await writeAll()
    expect(logs.map(({ failed }) => failed?.code)).toEqual(['EIO', undefined, undefined])
    await expect(logs[0]?.flush()).rejects.toMatchObject({ code: ErrorCode.KAFKA_STORAGE_ERROR })
    expect(logs[0]?.recoveryPoint).toBe(0)
  })
})

it('closes and syncs no active segment while there are enough descriptors', async () => {
  const { writeAll, counts } = await logsWith(1_100, undefined, 'os')
  await writeAll()
  await writeAll()
  expect(counts).toMatchObject({ open: 1_100, opened: 1_100, syncs: 0 })
})
