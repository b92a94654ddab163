import fs from 'node:fs'
import os from 'node:os'
import path from 'node:path'
import { afterAll, describe, expect, it, vi } from 'vitest'
import { ErrorCode } from '#protocol'
import { parseOffsets } from '../../../../src/broker/log/checkpoints/checkpoint-files.ts'
import { ForeignDirectory } from '../../../../src/broker/log/directories/meta-properties.ts'
import type { Log, LogOwner } from '../../../../src/broker/log/log.ts'
import type { LogEnv } from '../../../../src/broker/log/log-context.ts'
import { LogManager } from '../../../../src/broker/log/log-manager.ts'
import type { LogManagerOptions } from '../../../../src/broker/log/log-manager-options.ts'
import { BrokerConfig, type BrokerKey } from '../../../../src/config/broker-config.ts'
import {
  type DirectoryEntry,
  DirectoryInUse,
  type DirectoryLock,
  type Disk,
  DiskError,
} from '../../../../src/env/env.ts'
import { MemoryDisk } from '../../../../src/env/memory/memory-disk.ts'
import { NodeDisk } from '../../../../src/env/node/disk/disk.ts'
import { SimulatedDisk } from '../../../sim/disk.ts'
import { ManualClock, SettlingClock } from '../../manual-clock.ts'
import { type LogLine, recordingLogger } from '../../recording-logger.ts'
import {
  append,
  batchOf,
  checkpointText,
  readAll,
  TOPIC_ID,
  testEnv,
  topicConfig,
  turn,
  until,
} from './harness.ts'
import { HeldDisk } from './held-disk.ts'

const OTHER_ID = 'BBBBBBBBQACBBBBBBBBBBB'
const scratch = fs.mkdtempSync(path.join(os.tmpdir(), 'ottla-logs-'))
afterAll(() => fs.rmSync(scratch, { recursive: true }))

type Options = Partial<LogManagerOptions> & { keys?: Partial<Record<BrokerKey, string>> }

function openLogs(env: LogEnv, options: Options = {}): Promise<LogManager> {
  const config = BrokerConfig.of(options.keys ?? {})
  return LogManager.open({ env, config, directories: ['/data'], nodeId: 1, ...options })
}

function owner(overrides: Record<string, string> = {}): LogOwner {
  const config = topicConfig(overrides)
  return { config: () => config, flushPolicy: () => 'sync', onProgress: () => undefined }
}

function text(disk: Disk, file: string): string {
  return disk.readWhole(file)?.toString() ?? ''
}

describe('a log directory', () => {
  it('is claimed for a cluster and a node in Kafka’s meta.properties', async () => {
    const env = testEnv(new MemoryDisk())
    const logs = await openLogs(env)
    const { directoryId } = logs.directories[0]!
    expect(logs.clusterId).toMatch(/^[A-Za-z0-9_][A-Za-z0-9_-]{21}$/)
    expect(directoryId).toMatch(/^[A-Za-z0-9_-]{22}$/)
    expect(text(env.disk, '/data/meta.properties').split('\n').sort()).toEqual([
      '',
      `cluster.id=${logs.clusterId}`,
      `directory.id=${directoryId}`,
      'node.id=1',
      'version=1',
    ])
    await logs.close()
    const again = await openLogs(env)
    expect(again.clusterId).toBe(logs.clusterId)
    expect(again.directories[0]!.directoryId).toBe(directoryId)
  })

  it.each([
    ['another cluster', { clusterId: 'CCCCCCCCQACCCCCCCCCCCC' }, 'belongs to cluster'],
    ['another node', { nodeId: 2 }, 'belongs to node 1, this is node 2'],
  ])('of %s is refused', async (_, options, message) => {
    const env = testEnv(new MemoryDisk())
    await (await openLogs(env)).close()
    await expect(openLogs(env, options)).rejects.toThrow(ForeignDirectory)
    await expect(openLogs(env, options)).rejects.toThrow(message)
    await (await openLogs(env)).close()
  })

  it('survives a power cut, even if the first start was killed as soon as it had created it', async () => {
    const env = testEnv(new SimulatedDisk({ seed: 4 }))
    env.disk.makeDirectory('/data')
    const log = await (await openLogs(env)).create('t', 0, TOPIC_ID, owner())
    append(log, 'a')
    await log.flush()
    env.disk.cutPower('lost')
    env.clock.kill()
    expect((await openLogs(env)).get('t', 0)?.logEndOffset).toBe(1)
  })

  it('can be in a directory that the broker may not read', async () => {
    class ClosedDisk extends MemoryDisk {
      override list(directory: string): DirectoryEntry[] {
        if (directory === '/private') throw new DiskError('EACCES', directory, 'readdir')
        return super.list(directory)
      }
    }
    const env = testEnv(new ClosedDisk())
    env.disk.makeDirectory('/private/data')
    const logs = await openLogs(env, { directories: ['/private/data'] })
    expect(logs.directories[0]?.offline).toBeUndefined()
  })

  it('keeps its cluster id, whatever id a new cluster would get', async () => {
    const env = testEnv(new MemoryDisk())
    for (const newClusterId of ['first+/==', 'second']) {
      const logs = await openLogs(env, { newClusterId })
      expect(logs.clusterId).toBe('first+/==')
      await logs.close()
    }
  })

  it('may have lost records after a crash under flush policy os, even if it is sync by now', async () => {
    const os = { 'ottla.flush.policy': 'os' }
    const clean = new MemoryDisk()
    await (await openLogs(testEnv(clean), { keys: os })).close()
    expect((await openLogs(testEnv(clean), { keys: os })).mayHaveLost).toBe(false)

    const afterCrash = new MemoryDisk(clean.image())
    const logs = await openLogs(testEnv(afterCrash))
    expect(logs.mayHaveLost).toBe(true)
    await logs.close()
    expect((await openLogs(testEnv(afterCrash))).mayHaveLost).toBe(false)
    expect((await openLogs(testEnv(new MemoryDisk(afterCrash.image())))).mayHaveLost).toBe(false)
  })

  it('with a meta.properties that cannot be read is refused', async () => {
    const env = testEnv(new MemoryDisk())
    env.disk.makeDirectory('/data')
    await env.disk.replaceWhole('/data/meta.properties', Buffer.from('version=9\n'))
    await expect(openLogs(env)).rejects.toThrow('cannot read')
  })

  it('with a meta.properties written by Kafka’s own tools is accepted', async () => {
    const env = testEnv(new MemoryDisk())
    env.disk.makeDirectory('/data')
    const lines = [
      '#',
      '#Mon Jan 01 00:00:00 UTC 2024',
      'cluster.id=MkU3OEVBNTcwNTJENDM2Qg\\=\\=',
      'directory.id=lXtYQoyyTbGXvVvJVhaMfw',
      'node.id=1',
      'version=1',
      '',
    ]
    await env.disk.replaceWhole('/data/meta.properties', Buffer.from(lines.join('\n')))
    const logs = await openLogs(env)
    expect(logs.clusterId).toBe('MkU3OEVBNTcwNTJENDM2Qg==')
    expect(logs.directories[0]!.directoryId).toBe('lXtYQoyyTbGXvVvJVhaMfw')
  })

  it('is locked by one broker at a time', async () => {
    const env = testEnv(new MemoryDisk())
    const logs = await openLogs(env)
    await expect(openLogs(env)).rejects.toThrow(DirectoryInUse)
    await logs.close()
    await (await openLogs(env)).close()
  })

  it('is unlocked when the start fails', async () => {
    const env = testEnv(new MemoryDisk())
    await (await openLogs(env)).close()
    await expect(openLogs(env, { nodeId: 9 })).rejects.toThrow(ForeignDirectory)
    await (await openLogs(env)).close()
  })

  it('that cannot be written is refused with the reason if it is the first', async () => {
    const env = testEnv(new NodeDisk())
    const file = path.join(scratch, 'a-file')
    fs.writeFileSync(file, '')
    await expect(openLogs(env, { directories: [file] })).rejects.toThrow(DiskError)
    await expect(openLogs(env, { directories: [path.join(file, 'd')] })).rejects.toThrow('ENOTDIR')
    const usable = path.join(scratch, 'usable')
    await expect(openLogs(env, { directories: [file, usable] })).rejects.toThrow(DiskError)
    const logs = await openLogs(env, { directories: [usable, file] })
    expect(logs.directories.map(({ offline }) => offline === undefined)).toEqual([true, false])
    await logs.close()
  })
})

describe('partitions', () => {
  it('are created with little data, found by name, and found again after a restart', async () => {
    const env = testEnv(new MemoryDisk())
    const logs = await openLogs(env)
    for (let i = 0; i < 50; i++) (await logs.create('t', i, TOPIC_ID, owner())).startEpoch(3)
    await logs.checkpoint()
    expect(env.disk.list('/data/t-7')).toEqual([])
    const log = logs.get('t', 7)!
    append(log, 'a')
    await logs.close()
    expect(text(env.disk, '/data/t-7/partition.metadata')).toBe(`version: 0\ntopic_id: ${TOPIC_ID}`)
    const progress: number[][] = []
    const again = await openLogs(env, {
      onProgress: (opened, total) => progress.push([opened, total]),
    })
    expect(progress).toHaveLength(50)
    expect(progress.at(-1)).toEqual([50, 50])
    expect([...again.all()]).toHaveLength(50)
    expect(again.get('t', 7)?.logEndOffset).toBe(1)
    expect(again.get('t', 50)).toBeUndefined()
    const claimed = await again.create('t', 7, TOPIC_ID, owner())
    expect(claimed).toBe(again.get('t', 7))
    expect(append(claimed, 'b')).toBe(1)
  })

  it('does not share a folder with a topic whose name differs in case', async () => {
    // Like the file systems of Windows and macOS.
    const disk = new (class extends MemoryDisk {
      override makeDirectory(directory: string): boolean {
        return super.makeDirectory(directory.replace('/T-0', '/t-0'))
      }
    })()
    const logs = await openLogs(testEnv(disk))
    const log = await logs.create('t', 0, TOPIC_ID, owner())
    const other = () => logs.create('T', 0, OTHER_ID, owner())
    await expect(other()).rejects.toMatchObject({ code: ErrorCode.KAFKA_STORAGE_ERROR })
    await logs.delete(log)
    expect((await other()).topicId).toBe(OTHER_ID)
  })

  it('of an earlier topic with the same name are set aside', async () => {
    const env = testEnv(new MemoryDisk())
    const logs = await openLogs(env)
    append(await logs.create('t', 0, TOPIC_ID, owner()), 'old')
    await logs.close()
    const again = await openLogs(env)
    const log = await again.create('t', 0, OTHER_ID, owner())
    expect(log.logEndOffset).toBe(0)
    expect(log.topicId).toBe(OTHER_ID)
    const folders = env.disk
      .list('/data')
      .filter(({ name, isDirectory }) => isDirectory && name[0] !== '.')
    expect(folders.map(({ name }) => name)).toEqual([
      't-0',
      expect.stringMatching(/^t-0\.[0-9a-f]{32}-stray$/),
    ])
    expect(env.lines.map(({ message }) => message)).toContain(
      'a log without a replica was set aside',
    )
    await again.close()
    const third = await openLogs(env)
    expect([...third.all()]).toHaveLength(1)
  })

  it('without records belong to the next topic of their name, but not if they start at a later offset', async () => {
    const env = testEnv(new SimulatedDisk({}))
    const logs = await openLogs(env)
    await logs.create('t', 0, TOPIC_ID, owner())
    await (await logs.create('t', 1, TOPIC_ID, owner())).restartAt(20)
    env.disk.cutPower('lost')
    env.clock.kill()
    const again = await openLogs(env)
    for (const partition of [0, 1]) {
      const log = await again.create('t', partition, OTHER_ID, owner())
      expect([log.topicId, log.logStartOffset]).toEqual([OTHER_ID, 0])
    }
  })

  it.each(['os', 'sync'] as const)(
    'never bring records back into another topic after a power cut, with flush policy %s',
    async (policy) => {
      for (let seed = 0; seed < 100; seed++) {
        const env = testEnv(new SimulatedDisk({ seed }))
        const logs = await openLogs(env)
        const log = await logs.create('t', 0, TOPIC_ID, { ...owner(), flushPolicy: () => policy })
        append(log, 'old')
        await until(() => log.writtenOffset === 1)
        env.disk.cutPower()
        env.clock.kill()
        const again = await (await openLogs(env)).create('t', 0, OTHER_ID, owner())
        expect({ seed, logEndOffset: again.logEndOffset }).toEqual({ seed, logEndOffset: 0 })
      }
    },
  )

  it('without records leave no leader epochs to the next topic of their name', async () => {
    const env = testEnv(new MemoryDisk())
    const logs = await openLogs(env)
    await logs.create('t', 0, TOPIC_ID, owner())
    await logs.close()
    await env.disk.replaceWhole('/data/t-0/leader-epoch-checkpoint', Buffer.from('0\n1\n5 0\n'))
    const again = await openLogs(env)
    const log = await again.create('t', 0, OTHER_ID, owner())
    log.startEpoch(0)
    append(log, 'a')
    expect(log.endOffsetForEpoch(0)).toEqual({ epoch: 0, endOffset: 1 })
  })

  it('whose folder has no topic id belong to the topic of their name', async () => {
    const env = testEnv(new MemoryDisk())
    const logs = await openLogs(env)
    append(await logs.create('t', 0, TOPIC_ID, owner()), 'a')
    await logs.close()
    await env.disk.remove('/data/t-0/partition.metadata')
    await env.disk.remove('/data/log-summary-checkpoint')
    const again = await openLogs(env)
    expect(again.get('t', 0)?.topicId).toBeUndefined()
    const log = await again.create('t', 0, TOPIC_ID, owner())
    expect(log.logEndOffset).toBe(1)
    expect(text(env.disk, '/data/t-0/partition.metadata')).toContain(TOPIC_ID)
  })

  it('disappear at once when they are deleted, and their files after a delay', async () => {
    const env = testEnv(new MemoryDisk())
    const keys = { 'log.segment.delete.delay.ms': '5000' }
    const logs = await openLogs(env, { keys })
    const log = await logs.create('t', 0, TOPIC_ID, owner())
    for (let i = 0; i < 5; i++) append(log, 'a')
    await log.advanceLogStart(3)
    await logs.checkpoint()
    await logs.delete(log)
    expect(logs.get('t', 0)).toBeUndefined()
    const { errorCode } = log.append(batchOf(['b']), 'client', 0)
    expect(errorCode).toBe(ErrorCode.NOT_LEADER_OR_FOLLOWER)
    expect(env.disk.list('/data').filter(({ name }) => name.endsWith('-delete'))).toHaveLength(1)
    const recreated = await logs.create('t', 0, OTHER_ID, owner())
    expect([recreated.logStartOffset, recreated.logEndOffset]).toEqual([0, 0])
    env.clock.advance(5_000)
    await until(() => env.disk.list('/data').every(({ name }) => !name.endsWith('-delete')))
    append(recreated, 'new')
    await recreated.flush()
    env.clock.kill()
  })

  it('deleted before a shutdown are removed by the next start, since another broker may use the directory by then', async () => {
    const env = testEnv(new MemoryDisk())
    const isDeleted = ({ name }: { name: string }) => name.endsWith('-delete')
    const logs = await openLogs(env)
    await logs.delete(await logs.create('t', 0, TOPIC_ID, owner()))
    await logs.close()
    env.clock.advance(3_600_000)
    await turn()
    expect(env.disk.list('/data').filter(isDeleted)).toHaveLength(1)
    await (await openLogs(env)).close()
    expect(env.disk.list('/data').filter(isDeleted)).toEqual([])
  })

  it('can be deleted while checkpoints are written, and created again under the same name', async () => {
    const env = testEnv(new NodeDisk())
    const directory = path.join(scratch, 'deleted-meanwhile')
    const logs = await openLogs(env, { directories: [directory] })
    const created: Log[] = []
    for (let i = 0; i < 8; i++) {
      const log = await logs.create('t', i, TOPIC_ID, owner())
      append(log, 'a')
      await log.flush()
      created.push(log)
    }
    const checkpoint = logs.checkpoint()
    for (const log of created.reverse()) await logs.delete(log)
    const recreated = await logs.create('t', 7, OTHER_ID, owner())
    await checkpoint
    expect(logs.directories[0]?.offline).toBeUndefined()
    expect(append(recreated, 'new')).toBe(0)
    await logs.close()
  })

  it('share the writes of checkpoints and the syncs when thousands are deleted, and are removed a few at a time', async () => {
    let writes = 0
    let syncs = 0
    let removers = 0
    let mostRemovers = 0
    class CountingDisk extends MemoryDisk {
      override replaceWhole(file: string, content: Buffer): Promise<void> {
        writes++
        return super.replaceWhole(file, content)
      }
      override syncDirectory(): Promise<void> {
        syncs++
        return super.syncDirectory()
      }
      override async remove(target: string): Promise<void> {
        mostRemovers = Math.max(mostRemovers, ++removers)
        await super.remove(target)
        removers--
      }
    }
    const env = testEnv(new CountingDisk())
    const logs = await openLogs(env)
    const created: Log[] = []
    for (let i = 0; i < 1_000; i++) created.push(await logs.create('t', i, TOPIC_ID, owner()))
    await logs.checkpoint()
    writes = 0
    syncs = 0
    const deletions: Promise<void>[] = []
    for (const log of created.slice(0, 500)) {
      await new Promise<void>((renamed) => deletions.push(logs.delete(log, renamed)))
    }
    await Promise.all(deletions)
    expect(writes).toBeLessThan(10)
    expect(syncs).toBeLessThan(10)
    const [, left] = checkpointText(env.disk, '/data/recovery-point-offset-checkpoint').split('\n')
    expect(left).toBe('500')
    env.clock.advance(60_000)
    await until(() => env.disk.list('/data').every(({ name }) => !name.endsWith('-delete')))
    expect(mostRemovers).toBe(2)
    await logs.close()
  })

  it('deleted before a crash do not pass their offsets on to a later topic with the same name', async () => {
    const env = testEnv(new SimulatedDisk({ seed: 4 }))
    const logs = await openLogs(env)
    const log = await logs.create('t', 0, TOPIC_ID, owner())
    for (let i = 0; i < 5; i++) append(log, 'a')
    await log.advanceLogStart(3)
    await logs.checkpoint()
    await logs.delete(log)
    const recreated = await logs.create('t', 0, OTHER_ID, owner())
    append(recreated, 'new')
    await recreated.flush()
    // The next write of the checkpoints must not contain the old offsets.
    const other = await logs.create('other', 0, OTHER_ID, owner())
    append(other, 'a')
    await other.advanceLogStart(1)
    env.disk.cutPower()
    env.clock.kill()
    const again = await openLogs(env)
    const found = again.get('t', 0)
    expect([found?.logStartOffset, found?.logEndOffset]).toEqual([0, 1])
    expect(env.disk.list('/data').every(({ name }) => !name.endsWith('-delete'))).toBe(true)
  })

  it.each([
    ['', false],
    [' and the broker was killed', true],
  ])('deleted on a full disk do not hide the records of a later topic%s', async (_, isKilled) => {
    const env = testEnv(new SimulatedDisk({ seed: 4 }))
    let logs = await openLogs(env)
    const crash = async () => {
      env.disk.cutPower()
      env.clock.kill()
      logs = await openLogs(env)
    }
    const log = await logs.create('t', 0, TOPIC_ID, owner())
    for (let i = 0; i < 5; i++) append(log, 'old')
    await log.advanceLogStart(3)
    await logs.checkpoint()
    const full = env.disk.inject({ operation: 'write', path: /-checkpoint/, code: 'ENOSPC' })
    await logs.delete(log)
    if (isKilled) await crash()
    const create = () => logs.create('t', 0, OTHER_ID, owner())
    const recreated = await create().catch((error: unknown) => {
      expect(error).toMatchObject({ code: ErrorCode.KAFKA_STORAGE_ERROR })
      full()
      return create()
    })
    append(recreated, 'new')
    await recreated.flush()
    await crash()
    const found = logs.get('t', 0)
    expect([found?.logStartOffset, found?.logEndOffset]).toEqual([0, 1])
  })

  it('deleted while retention reads them do not affect a later topic with the same name', async () => {
    const env = testEnv(new HeldDisk())
    const overrides = { 'segment.bytes': '300', 'retention.ms': '1000' }
    const logs = await openLogs(env)
    const log = await logs.create('t', 0, TOPIC_ID, owner(overrides))
    const nowMs = env.clock.now()
    for (const timestampMs of [nowMs - 60_000, nowMs]) {
      log.append(batchOf(['x'.repeat(200)], { timestampMs }), 'client', 0)
    }
    await logs.close()
    const again = await openLogs(env)
    const old = await again.create('t', 0, TOPIC_ID, owner(overrides))
    // Retention reads the whole first segment, because an earlier process wrote it.
    const letGo = env.disk.hold('read')
    const retention = old.applyRetention(nowMs)
    await until(() => env.disk.waiting > 0)
    await again.delete(old)
    const recreated = await again.create('t', 0, OTHER_ID, owner())
    append(recreated, 'new')
    await recreated.flush()
    letGo()
    expect(await retention).toBe(0)
    await again.close()
    const found = (await openLogs(env)).get('t', 0)
    expect([found?.logStartOffset, found?.logEndOffset]).toEqual([0, 1])
  })

  it('are trimmed by retention even if the disk of many others hangs', async () => {
    const env = testEnv(new HeldDisk())
    const settings = owner({ 'segment.bytes': '300', 'retention.ms': '30000' })
    const create = (logs: LogManager) =>
      Promise.all([...Array(9).keys()].map((index) => logs.create('t', index, TOPIC_ID, settings)))
    const logs = await openLogs(env)
    for (const log of await create(logs)) {
      const nowMs = env.clock.now()
      for (const timestampMs of [nowMs - 60_000, nowMs]) {
        log.append(batchOf(['x'.repeat(200)], { timestampMs }), 'client', 0)
      }
    }
    await logs.close()
    const again = await openLogs(env)
    const reopened = await create(again)
    const trimmed = () => reopened.filter(({ logStartOffset }) => logStartOffset === 1)
    const letGo = env.disk.hold('read', /t-[0-7]\/.*\.log$/)
    const retention = again.applyRetention()
    for (let passedMs = 0; passedMs < 25_000; passedMs += 100) {
      env.clock.advance(100)
      await turn()
    }
    expect(await retention).toBeGreaterThan(0)
    expect(trimmed()).toEqual([reopened[8]])
    letGo()
    await until(() => trimmed().length === 9)
  })

  it('share the checkpoints of their directory in retention', async () => {
    const env = testEnv(new HeldDisk())
    const logs = await openLogs(env)
    const settings = owner({ 'retention.ms': '30000' })
    const all = await Promise.all(
      Array.from({ length: 200 }, (_, index) => logs.create('t', index, TOPIC_ID, settings)),
    )
    const timestampMs = env.clock.now() - 60_000
    for (const log of all) log.append(batchOf(['x'], { timestampMs }), 'client', 0)
    await Promise.all(all.map((log) => log.flush()))
    const replace = vi.spyOn(env.disk, 'replaceWhole')
    await logs.applyRetention()
    expect(new Set(all.map(({ logStartOffset }) => logStartOffset))).toEqual(new Set([1]))
    const paths = replace.mock.calls.map(([path]) => path)
    const { length } = paths.filter((path) => path.endsWith('log-start-offset-checkpoint'))
    expect(length).toBeGreaterThan(0)
    expect(length).toBeLessThan(20)
  })

  it('share them also if only a few among many have something to delete', async () => {
    const env = testEnv(new HeldDisk())
    const logs = await openLogs(env)
    const settings = owner({ 'retention.ms': '30000' })
    const all = await Promise.all(
      Array.from({ length: 1_000 }, (_, index) => logs.create('t', index, TOPIC_ID, settings)),
    )
    const due = all.filter((_, index) => index % 50 === 0)
    const timestampMs = env.clock.now() - 60_000
    for (const log of due) log.append(batchOf(['x'], { timestampMs }), 'client', 0)
    await Promise.all(due.map((log) => log.flush()))
    let resolve: (value?: unknown) => void = () => undefined
    const slow = new Promise((done) => {
      resolve = done
    })
    const { replaceWhole } = HeldDisk.prototype
    let writes = 0
    env.disk.replaceWhole = async (path, content) => {
      if (path.endsWith('log-start-offset-checkpoint')) writes++
      await slow
      return replaceWhole.call(env.disk, path, content)
    }
    const retention = logs.applyRetention()
    for (let count = 0; count < 100; count++) await turn()
    resolve()
    await retention
    expect(due.map(({ logStartOffset }) => logStartOffset)).toEqual(due.map(() => 1))
    expect(writes).toBe(2)
  })

  it('are distributed over the directories', async () => {
    const env = testEnv(new MemoryDisk())
    const logs = await openLogs(env, { directories: ['/a', '/b', '/c'] })
    for (let i = 0; i < 9; i++) await logs.create('t', i, TOPIC_ID, owner())
    expect(logs.directories.map(({ logs: { size } }) => size)).toEqual([3, 3, 3])
    await logs.close()
    const again = await openLogs(env, { directories: ['/a', '/b', '/c'] })
    expect([...again.all()]).toHaveLength(9)
    expect(new Set(again.directories.map(({ directoryId }) => directoryId)).size).toBe(3)
  })

  it('are not created in cordoned directories, unless all are cordoned', async () => {
    const config = BrokerConfig.of({ 'log.dirs': 'relative,/b,/c', 'cordoned.log.dirs': '/c' })
    const directories = ['/home/relative', '/b', '/c']
    const logs = await openLogs(testEnv(new MemoryDisk()), { config, directories })
    let partition = 0
    const createThree = async () => {
      for (let i = 0; i < 3; i++) await logs.create('t', partition++, TOPIC_ID, owner())
      return logs.directories.map(({ logs: { size } }) => size)
    }
    const cordon = (value: string) =>
      config.setDynamic('broker', new Map([['cordoned.log.dirs', value]]))
    expect(await createThree()).toEqual([2, 1, 0])
    cordon('relative,/b')
    expect(await createThree()).toEqual([2, 1, 3])
    expect(logs.areAllCordoned).toBe(false)
    cordon('*')
    expect(logs.areAllCordoned).toBe(true)
    expect(await createThree()).toEqual([3, 3, 3])
    await logs.close()
  })

  it('in folders that are managed elsewhere are ignored', async () => {
    const env = testEnv(new MemoryDisk())
    env.disk.makeDirectory('/data/__cluster_metadata-0')
    env.disk.makeDirectory('/data/notes')
    const logs = await openLogs(env, { foreignFolders: ['__cluster_metadata-0'] })
    expect([...logs.all()]).toEqual([])
  })
})

describe('thousands of logs', () => {
  /** Time passes with each look at the clock. */
  class BusyClock extends ManualClock {
    #looks = 0
    override monotonicMs(): number {
      return 10 * this.#looks++
    }
  }

  it.each([
    ['high watermarks', (logs: LogManager) => logs.directories[0]!.checkpointHighWatermarks()],
    ['recovery points', (logs: LogManager) => logs.checkpoint()],
    ['retention', (logs: LogManager) => logs.applyRetention()],
    ['compaction', (logs: LogManager) => logs.cleanOne()],
  ])('are visited in pieces, with others served in between: %s', async (_, visit) => {
    const logs = await openLogs(testEnv(new MemoryDisk(), new BusyClock()))
    for (let i = 0; i < 200; i++) await logs.create('t', i, TOPIC_ID, owner())
    let others = 0
    setImmediate(() => others++)
    await visit(logs)
    expect(others).toBe(1)
    await logs.close()
  })

  it('are closed together with their directory: a checkpoint in progress writes nothing more', async () => {
    const env = testEnv(new MemoryDisk(), new BusyClock())
    const logs = await openLogs(env)
    for (let i = 0; i < 1_000; i++) await logs.create('t', i, TOPIC_ID, owner())
    const checkpoint = logs.checkpoint()
    await logs.close()
    await env.disk.remove('/data/recovery-point-offset-checkpoint')
    await checkpoint
    expect(checkpointText(env.disk, '/data/recovery-point-offset-checkpoint')).toBe('')
  })

  it('are opened in pieces, so that a start can be interrupted', async () => {
    const disk = new MemoryDisk()
    const before = await openLogs(testEnv(disk))
    for (let i = 0; i < 200; i++) await before.create('t', i, TOPIC_ID, owner())
    await before.close()
    let others = 0
    const othersAfter: number[] = []
    const logs = await openLogs(testEnv(disk, new BusyClock()), {
      onProgress: (opened) => {
        if (opened === 1) setImmediate(() => others++)
        othersAfter.push(others)
      },
    })
    expect([othersAfter[0], othersAfter.at(-1)]).toEqual([0, 1])
    await logs.close()
  })
})

describe('checkpoints', () => {
  it('are written in time while another disk hangs', async () => {
    const clock = new SettlingClock()
    const env = testEnv(new MemoryDisk(), clock)
    const logs = await openLogs(env, { directories: ['/hanging', '/data'] })
    const hang = () => new Promise<void>(() => undefined)
    Object.assign(logs.directories[0]!, { checkpoint: hang, checkpointHighWatermarks: hang })
    for (const index of [0, 1]) {
      append(await logs.create('t', index, TOPIC_ID, { ...owner(), highWatermark: () => 1 }), 'a')
    }
    await turn()
    await clock.advance(5_000)
    expect(checkpointText(env.disk, '/data/replication-offset-checkpoint')).toBe('0\n1\nt 1 1\n')
    await clock.advance(60_000)
    expect(checkpointText(env.disk, '/data/recovery-point-offset-checkpoint')).toBe('0\n1\nt 1 1\n')
    await logs.close()
  })

  it('have the format of Kafka and contain the durable offsets', async () => {
    const env = testEnv(new MemoryDisk())
    const logs = await openLogs(env)
    const log = await logs.create('my-topic', 3, TOPIC_ID, { ...owner(), highWatermark: () => 4 })
    for (let i = 0; i < 5; i++) append(log, 'a')
    await log.advanceLogStart(2)
    await logs.checkpoint()
    expect(checkpointText(env.disk, '/data/recovery-point-offset-checkpoint')).toBe(
      '0\n1\nmy-topic 3 5\n',
    )
    expect(checkpointText(env.disk, '/data/log-start-offset-checkpoint')).toBe(
      '0\n1\nmy-topic 3 2\n',
    )
    expect(checkpointText(env.disk, '/data/replication-offset-checkpoint')).toBe(
      '0\n1\nmy-topic 3 4\n',
    )
    await logs.close(17)
    expect(text(env.disk, '/data/.kafka_cleanshutdown')).toBe('{"version":0,"brokerEpoch":17}')
    const again = await openLogs(env)
    expect(env.disk.readWhole('/data/.kafka_cleanshutdown')).toBeUndefined()
    expect(again.get('my-topic', 3)?.highWatermark).toBe(4)
    const owned = await again.create('my-topic', 3, TOPIC_ID, owner())
    expect(owned.highWatermark).toBe(4)
  })

  it('are written periodically', async () => {
    const env = testEnv(new MemoryDisk())
    const keys = { 'log.flush.offset.checkpoint.interval.ms': '1000' }
    const logs = await openLogs(env, { keys })
    const log = await logs.create('t', 0, TOPIC_ID, owner())
    append(log, 'a')
    await log.flush()
    env.clock.advance(1_000)
    const file = '/data/recovery-point-offset-checkpoint'
    await until(() => parseOffsets(env.disk.readWhole(file))?.get('t-0') === 1)
    append(log, 'b')
    await log.flush()
    env.clock.advance(1_000)
    await until(() => parseOffsets(env.disk.readWhole(file))?.get('t-0') === 2)
    await logs.close()
  })

  it('are written only if they change, also by the next start', async () => {
    const env = testEnv(new SimulatedDisk({ seed: 2 }))
    const logs = await openLogs(env)
    append(await logs.create('t', 0, TOPIC_ID, owner()), 'a')
    await logs.close()
    env.disk.inject({ operation: 'write', path: /-offset-checkpoint/, code: 'EIO' })
    const again = await openLogs(env)
    await again.checkpoint()
    expect(again.directories[0]?.offline).toBeUndefined()
    append(await again.create('t', 0, TOPIC_ID, owner()), 'b')
    await turn()
    await again.checkpoint()
    expect(again.directories[0]?.offline).toBeDefined()
  })

  it('are written again for a caller that comes during a write', async () => {
    let isWriting = false
    let letGo: () => void = () => undefined
    const disk = new (class extends MemoryDisk {
      override async replaceWhole(file: string, content: Buffer): Promise<void> {
        if (file.endsWith('log-start-offset-checkpoint') && !isWriting) {
          isWriting = true
          await new Promise<void>((resolve) => {
            letGo = resolve
          })
        }
        await super.replaceWhole(file, content)
      }
    })()
    const logs = await openLogs(testEnv(disk))
    const [one, other] = [0, 1].map((index) => logs.create('t', index, TOPIC_ID, owner()))
    for (const log of [await one!, await other!]) for (let i = 0; i < 3; i++) append(log, 'a')
    await Promise.all([...logs.all()].map((log) => log.flush()))
    const first = (await one!).advanceLogStart(1)
    await until(() => isWriting)
    const second = (await other!).advanceLogStart(2)
    await turn()
    letGo()
    await second
    expect(checkpointText(disk, '/data/log-start-offset-checkpoint')).toBe('0\n2\nt 0 1\nt 1 2\n')
    await first
    await logs.close()
  })

  it('share one write between callers that wait for it', async () => {
    const env = testEnv(new SimulatedDisk({ seed: 1 }))
    const logs = await openLogs(env)
    const all: Log[] = []
    for (let i = 0; i < 20; i++) {
      const log = await logs.create('t', i, TOPIC_ID, owner())
      append(log, 'a')
      await log.flush()
      all.push(log)
    }
    const before = env.disk.operations
    await Promise.all(all.map((log) => log.advanceLogStart(1)))
    // A write of the three files takes about ten operations, so separate writes would take two
    // hundred.
    expect(env.disk.operations - before).toBeLessThan(80)
    expect(all.every(({ logStartOffset }) => logStartOffset === 1)).toBe(true)
  })

  it('never contain a log start that a full disk did not take', async () => {
    const env = testEnv(new SimulatedDisk({ seed: 4 }))
    const logs = await openLogs(env)
    const log = await logs.create('t', 0, TOPIC_ID, owner())
    for (let i = 0; i < 5; i++) append(log, 'old')
    await log.flush()
    const full = env.disk.inject({ operation: 'write', path: /-checkpoint/, code: 'ENOSPC' })
    const refused = { code: ErrorCode.KAFKA_STORAGE_ERROR }
    await expect(log.advanceLogStart(4)).rejects.toMatchObject(refused)
    full()
    await log.truncateTo(1)
    append(log, 'new')
    await log.flush()
    env.disk.cutPower()
    env.clock.kill()
    const found = (await openLogs(env)).get('t', 0)
    expect([found?.logStartOffset, found?.logEndOffset]).toEqual([0, 2])
  })

  it('that are damaged do not lose records', async () => {
    const env = testEnv(new MemoryDisk())
    const logs = await openLogs(env)
    const log = await logs.create('t', 0, TOPIC_ID, owner())
    for (let i = 0; i < 5; i++) append(log, 'a')
    await logs.close()
    await env.disk.replaceWhole('/data/recovery-point-offset-checkpoint', Buffer.from('0\n2\nt 0'))
    const again = await openLogs(env)
    expect(again.get('t', 0)?.logEndOffset).toBe(5)
  })
})

describe('periodic tasks', () => {
  it('retention deletes records of owned logs only, by the config of their topics', async () => {
    const env = testEnv(new MemoryDisk())
    const keys = { 'log.retention.check.interval.ms': '1000', 'log.initial.task.delay.ms': '500' }
    const logs = await openLogs(env, { keys })
    const short = await logs.create('short', 0, TOPIC_ID, owner({ 'retention.ms': '100' }))
    const long = await logs.create('long', 0, TOPIC_ID, owner({ 'retention.ms': '-1' }))
    append(short, 'a')
    append(long, 'a')
    await logs.close()
    const again = await openLogs(env, { keys: { ...keys, 'log.retention.ms': '1' } })
    const claimed = await again.create('short', 0, TOPIC_ID, owner({ 'retention.ms': '100' }))
    env.clock.advance(1_000)
    await until(() => claimed.logStartOffset === 1)
    expect(again.get('long', 0)?.logStartOffset).toBe(0)
    await again.close()
  })

  it('retention waits for a delay that is set, whatever its interval', async () => {
    const env = testEnv(new MemoryDisk())
    const logs = await openLogs(env, { keys: { 'log.initial.task.delay.ms': '3600000' } })
    const log = await logs.create('t', 0, TOPIC_ID, owner({ 'retention.ms': '100' }))
    append(log, 'a')
    await log.flush()
    for (let minute = 1; minute < 60; minute++) {
      env.clock.advance(60_000)
      await turn()
    }
    expect(log.logStartOffset).toBe(0)
    env.clock.advance(60_000)
    await until(() => log.logStartOffset === 1)
    await logs.close()
  })

  it('retention logs what it deletes and why, in few lines', async () => {
    const lines: LogLine[] = []
    const env = { ...testEnv(new MemoryDisk()), logger: recordingLogger(lines, ['info']) }
    const logs = await openLogs(env)
    const all = [
      await logs.create(
        'large',
        0,
        TOPIC_ID,
        owner({ 'retention.ms': '-1', 'retention.bytes': '0' }),
      ),
    ]
    for (let at = 0; at < 30; at++)
      all.push(await logs.create(`t${at}`, 0, TOPIC_ID, owner({ 'retention.ms': '100' })))
    for (let run = 0; run < 10; run++) {
      for (const log of all) append(log, 'a')
      await Promise.all(all.map((log) => log.flush()))
      env.clock.advance(1_000)
      await logs.applyRetention()
    }
    await logs.close()
    const told = lines
      .map((line) => JSON.stringify(line))
      .filter((line) => line.includes('retention deleted'))
    expect(told).toHaveLength(2 * 21)
    expect(told.join('\n')).toMatch(/"large","reason":"retention.bytes=0".*"0: 1 to 9"/)
    expect(told.join('\n')).toMatch(/"t0","reason":"retention.ms=100".*"0: 0 to 0"/)
    expect(told.at(-1)).toContain('"topics":11,"offsets":99')
  })

  it('inactive producers expire', async () => {
    const env = testEnv(new MemoryDisk())
    const keys = {
      'producer.id.expiration.ms': '5000',
      'producer.id.expiration.check.interval.ms': '1000',
    }
    const logs = await openLogs(env, { keys })
    const log = await logs.create('t', 0, TOPIC_ID, owner())
    const batch = batchOf(['a'], { producerId: 1, producerEpoch: 0, baseSequence: 0 })
    log.append(batch, 'client', 0)
    for (let second = 0; second < 4; second++) {
      env.clock.advance(1_000)
      await turn()
    }
    expect(log.producers()).toHaveLength(1)
    for (let second = 0; second < 3; second++) {
      env.clock.advance(1_000)
      await turn()
    }
    expect(log.producers()).toHaveLength(0)
    await logs.close()
  })
})

describe('free space', () => {
  it('below the reserve makes the log refuse producers, but not the broker itself, until there is space again', async () => {
    const env = testEnv(new SimulatedDisk({ seed: 1 }))
    env.disk.capacityBytes = 1_000_000
    const keys = { 'ottla.log.reserve.bytes': '500000' }
    const logs = await openLogs(env, { keys })
    const log = await logs.create('t', 0, TOPIC_ID, owner())
    append(log, 'a')
    await log.flush()
    env.disk.capacityBytes = 400_000
    env.clock.advance(2_000)
    const refused = log.append(batchOf(['b']), 'client', 0)
    expect(refused.errorCode).toBe(ErrorCode.KAFKA_STORAGE_ERROR)
    expect(refused.message).toMatch(/free some space.*ottla\.log\.reserve\.bytes/)
    const own = log.append(batchOf(['c']), 'coordinator', 0)
    expect(own.errorCode).toBe(ErrorCode.NONE)
    expect(await readAll(log)).toHaveLength(1)
    await turn()
    env.disk.capacityBytes = 1_000_000
    env.clock.advance(2_000)
    await turn()
    expect(append(log, 'd')).toBe(2)
  })

  it('is checked more often when little is left', async () => {
    const env = testEnv(new SimulatedDisk({ seed: 1 }))
    env.disk.capacityBytes = 1_000_000
    const logs = await openLogs(env, { keys: { 'ottla.log.reserve.bytes': '300000' } })
    const log = await logs.create('t', 0, TOPIC_ID, owner())
    // No timer fires in the meantime.
    let accepted = 0
    while (log.append(batchOf(['x'.repeat(10_000)]), 'client', 0).errorCode === ErrorCode.NONE) {
      accepted++
      await turn()
    }
    expect(accepted).toBeGreaterThan(60)
    expect(env.disk.space().freeBytes).toBeGreaterThan(280_000)
  })

  it('is made by retention as soon as producers are refused', async () => {
    const env = testEnv(new SimulatedDisk({ seed: 1 }))
    env.disk.capacityBytes = 1_000_000
    const logs = await openLogs(env, { keys: { 'ottla.log.reserve.bytes': '300000' } })
    const limits = {
      'segment.bytes': '100000',
      'retention.bytes': '0',
      'file.delete.delay.ms': '0',
    }
    const log = await logs.create('t', 0, TOPIC_ID, owner(limits))
    while (log.append(batchOf(['x'.repeat(10_000)]), 'client', 0).errorCode === ErrorCode.NONE) {
      await turn()
    }
    await until(() => log.durableOffset === log.logEndOffset)
    // Long before the next regular retention.
    env.clock.advance(2_000)
    await until(() => log.sizeBytes === 0)
    env.clock.advance(1)
    await until(() => env.disk.space().freeBytes > 900_000)
    env.clock.advance(2_000)
    append(log, 'b')
    await logs.close()
  })

  it('is made by deleting all records, also those of the active segment', async () => {
    const env = testEnv(new SimulatedDisk({ seed: 1 }))
    const logs = await openLogs(env)
    const log = await logs.create('t', 0, TOPIC_ID, owner({ 'file.delete.delay.ms': '0' }))
    for (let i = 0; i < 12; i++) append(log, 'x'.repeat(100_000))
    await log.flush()
    await log.advanceLogStart(11)
    expect(log.sizeBytes).toBeGreaterThan(1_200_000)
    await log.advanceLogStart(12)
    expect([log.sizeBytes, log.logEndOffset]).toEqual([0, 12])
    expect(append(log, 'next')).toBe(12)
    await logs.close()
    const again = await (await openLogs(env)).create('t', 0, TOPIC_ID, owner())
    expect([again.logStartOffset, again.logEndOffset]).toEqual([12, 13])
  })

  it('of a small volume is not all reserved', async () => {
    const env = testEnv(new SimulatedDisk({ seed: 1 }))
    env.disk.capacityBytes = 50_000_000
    const logs = await openLogs(env)
    append(await logs.create('t', 0, TOPIC_ID, owner()), 'a')
    expect(logs.directories[0]!.refusesProducers).toBe(false)
  })
})

describe('a directory that fails', () => {
  it('goes offline with all its logs, while the others stay in service', async () => {
    const env = testEnv(new SimulatedDisk({ seed: 1 }))
    const failed: string[] = []
    const logs = await openLogs(env, {
      directories: ['/a', '/b'],
      onDirectoryFailed: (directory) => failed.push(directory.path),
    })
    const all: Log[] = []
    for (let i = 0; i < 4; i++) all.push(await logs.create('t', i, TOPIC_ID, owner()))
    const inA = all.filter(({ directory }) => directory.startsWith('/a'))
    const inB = all.filter(({ directory }) => directory.startsWith('/b'))
    expect([inA.length, inB.length]).toEqual([2, 2])
    env.disk.inject({ operation: 'sync', path: /^\/a\/.*\.wal$/, code: 'EIO', times: 1 })
    append(inA[0]!, 'a')
    await until(() => failed.length > 0)
    expect(failed).toEqual(['/a'])
    expect(inA.every((log) => log.failed?.code === 'EIO')).toBe(true)
    const told = env.lines.filter(({ level }) => level === 'error')
    expect(told.map(({ message }) => message)).toEqual([
      'log directory failed and is offline until the next start',
    ])
    append(inB[0]!, 'b')
    await inB[0]!.flush()
    const created = await logs.create('t', 9, TOPIC_ID, owner())
    expect(created.directory).toBe('/b/t-9')
    await logs.close()
    expect(env.disk.readWhole('/a/.kafka_cleanshutdown')).toBeUndefined()
    expect(env.disk.readWhole('/b/.kafka_cleanshutdown')).toBeDefined()
  })

  it('during the start keeps its partitions: none is created in another directory', async () => {
    const env = testEnv(new SimulatedDisk({ seed: 1 }))
    const directories = ['/a', '/b']
    const logs = await openLogs(env, { directories })
    for (let i = 0; i < 20; i++) append(await logs.create('t', i, TOPIC_ID, owner()), 'a')
    await logs.close()
    env.disk.inject({ operation: 'read', path: /^\/b\/t-\d+\//, code: 'EIO' })
    const again = await openLogs(env, { directories })
    const partitionsIn = (directory: string) =>
      env.disk.list(directory).filter(({ name, isDirectory }) => isDirectory && name[0] !== '.')
    expect([partitionsIn('/a').length, partitionsIn('/b').length]).toEqual([10, 10])
    for (const { name } of partitionsIn('/b')) {
      const opening = again.create('t', Number(name.slice(2)), TOPIC_ID, owner())
      await expect(opening).rejects.toMatchObject({ code: ErrorCode.KAFKA_STORAGE_ERROR })
    }
    expect(partitionsIn('/a')).toHaveLength(10)
  })

  it('before the start keeps its partitions, and the others are served', async () => {
    const env = testEnv(new SimulatedDisk({ seed: 1 }))
    const directories = ['/a', '/b']
    const logs = await openLogs(env, { directories })
    for (let i = 0; i < 4; i++) append(await logs.create('t', i, TOPIC_ID, owner()), 'a')
    const isInA = (index: number) => logs.get('t', index)?.directory.startsWith('/a') ?? false
    const [inA, inB] = [[0, 1, 2, 3].filter(isInA), [0, 1, 2, 3].filter((i) => !isInA(i))]
    expect([inA.length, inB.length]).toEqual([2, 2])
    await logs.close()
    const repair = env.disk.inject({ operation: 'read', path: /^\/b\//, code: 'EIO' })
    const failed: string[] = []
    const again = await openLogs(env, {
      directories,
      onDirectoryFailed: ({ path }) => failed.push(path),
    })
    expect(failed).toEqual(['/b'])
    const refused = { code: ErrorCode.KAFKA_STORAGE_ERROR }
    for (const index of inA) append(await again.create('t', index, TOPIC_ID, owner()), 'b')
    for (const index of inB) {
      await expect(again.create('t', index, TOPIC_ID, owner())).rejects.toMatchObject(refused)
    }
    await again.allHaveOwners()
    await expect(again.create('t', inB[0]!, TOPIC_ID, owner())).rejects.toMatchObject(refused)
    append(await again.create('new', 0, OTHER_ID, owner()), 'a')
    await again.close()
    repair()
    const healed = await openLogs(env, { directories })
    const ends = [...inA, ...inB].map((index) => healed.get('t', index)?.logEndOffset)
    expect(ends).toEqual([2, 2, 1, 1])
  })

  it('is not taken for a new one if its disk is not mounted', async () => {
    const env = testEnv(new SimulatedDisk({ seed: 1 }))
    const directories = ['/a', '/b']
    const logs = await openLogs(env, { directories })
    for (let i = 0; i < 4; i++) append(await logs.create('t', i, TOPIC_ID, owner()), 'a')
    const lost = [0, 1, 2, 3].filter((index) => logs.get('t', index)?.directory.startsWith('/b'))
    expect(lost).toHaveLength(2)
    await logs.close()
    await env.disk.remove('/b')
    for (const partition of lost) {
      const again = await openLogs(env, { directories })
      const create = (mayBeLost = false) =>
        again.create('t', partition, TOPIC_ID, owner(), mayBeLost)
      await expect(create()).rejects.toMatchObject({ code: ErrorCode.KAFKA_STORAGE_ERROR })
      await again.allHaveOwners()
      await expect(create()).rejects.toMatchObject({ code: ErrorCode.KAFKA_STORAGE_ERROR })
      append(await again.create('new', partition, OTHER_ID, owner()), 'a')
      expect((await create(true)).logEndOffset).toBe(0)
      await again.close()
    }
  })

  it('is reported as missing until no partition lacks its records', async () => {
    const env = testEnv(new SimulatedDisk({ seed: 1 }))
    const directories = ['/a', '/b']
    const logs = await openLogs(env, { directories })
    for (const index of [0, 1]) await logs.create('t', index, TOPIC_ID, owner())
    await logs.close()
    const isReported = async (mayBeLost: boolean) => {
      const reports = env.lines.length
      const again = await openLogs(env, { directories: ['/a'] })
      await Promise.allSettled(
        [0, 1].map((index) => again.create('t', index, TOPIC_ID, owner(), mayBeLost)),
      )
      await again.allHaveOwners()
      await again.close()
      return env.lines.length > reports
    }
    expect(await isReported(false)).toBe(true)
    expect(await isReported(true)).toBe(true)
    expect(await isReported(false)).toBe(false)
  })

  it('during the start is reported as the reason, even if it is the only one', async () => {
    const env = testEnv(new SimulatedDisk({ seed: 1 }))
    const logs = await openLogs(env)
    await logs.create('t', 0, TOPIC_ID, owner())
    await logs.close()
    env.disk.inject({ operation: 'read', path: /partition.metadata/, code: 'EACCES' })
    const failed: string[] = []
    const onDirectoryFailed = ({ path }: { path: string }) => failed.push(path)
    await (await openLogs(env, { onDirectoryFailed })).close()
    expect(failed).toEqual(['/data'])
  })

  it('and returns with a deleted topic does not replace the later topic of the same name', async () => {
    const env = testEnv(new SimulatedDisk({ seed: 1 }))
    const directories = ['/a', '/b']
    const logs = await openLogs(env, { directories })
    const old = await logs.create('t', 0, TOPIC_ID, owner())
    expect(old.directory).toBe('/a/t-0')
    for (let i = 0; i < 5; i++) append(old, 'old')
    await old.flush()
    logs.directories[0]!.fail(new DiskError('EIO', '/a', 'sync'))
    await logs.delete(old)
    append(await logs.create('t', 0, OTHER_ID, owner()), 'new')
    await logs.close()
    const again = await openLogs(env, { directories })
    const found = await again.create('t', 0, OTHER_ID, owner())
    expect([found.directory, found.logEndOffset]).toEqual(['/b/t-0', 1])
    expect(again.get('t', 0)).toBe(found)
  })

  it('during the start does not prevent a later topic of the same name', async () => {
    const env = testEnv(new SimulatedDisk({ seed: 1 }))
    const directories = ['/a', '/b']
    const logs = await openLogs(env, { directories })
    append(await logs.create('t', 0, TOPIC_ID, owner()), 'old')
    await logs.close()
    env.disk.inject({ operation: 'read', path: /^\/a\/t-0\//, code: 'EIO' })
    const again = await openLogs(env, { directories })
    const refused = { code: ErrorCode.KAFKA_STORAGE_ERROR }
    await expect(again.create('t', 0, TOPIC_ID, owner())).rejects.toMatchObject(refused)
    await expect(again.create('t', 0, TOPIC_ID, owner())).rejects.toMatchObject(refused)
    const created = await again.create('t', 0, OTHER_ID, owner())
    expect(created.directory).toBe('/b/t-0')
  })

  it('makes it impossible to create partitions if it is the only one', async () => {
    const env = testEnv(new SimulatedDisk({ seed: 1 }))
    const logs = await openLogs(env)
    env.disk.inject({ operation: 'makeDirectory', path: /t-0/, code: 'EIO' })
    const create = () => logs.create('t', 0, TOPIC_ID, owner())
    await expect(create()).rejects.toMatchObject({ code: ErrorCode.KAFKA_STORAGE_ERROR })
    await expect(create()).rejects.toMatchObject({ code: ErrorCode.KAFKA_STORAGE_ERROR })
    expect(logs.directories[0]!.offline?.code).toBe('EIO')
  })
})

/** A disk whose locks can be released, as by the death of the process. */
class KillableDisk extends NodeDisk {
  readonly locks: DirectoryLock[] = []

  override async lockDirectory(directory: string): Promise<DirectoryLock> {
    const lock = await super.lockDirectory(directory)
    this.locks.push(lock)
    return lock
  }
}

describe('on real disks', () => {
  it('all records are there after a restart, clean or not', async () => {
    const env = testEnv(new KillableDisk())
    const directories = [path.join(scratch, 'd1'), path.join(scratch, 'd2')]
    for (let life = 0; life < 4; life++) {
      const logs = await openLogs(env, { directories })
      const locks = env.disk.locks.splice(0)
      for (let i = 0; i < 4; i++) {
        const log = await logs.create('t', i, TOPIC_ID, owner({ 'segment.bytes': '2000' }))
        expect(log.logEndOffset).toBe(20 * life)
        for (let j = 0; j < 20; j++) append(log, `value ${j}`)
        await log.flush()
        expect(await readAll(log, 500)).toHaveLength(20 * (life + 1))
      }
      if (life % 2 === 0) await logs.close()
      else for (const lock of locks) lock.release()
    }
  })
})

describe('a log directory that was full when the broker was killed', () => {
  it('opens all logs, and a new topic takes records once there is space', async () => {
    const env = testEnv(new SimulatedDisk({}))
    const logs = await openLogs(env)
    const kept = await logs.create('kept', 0, TOPIC_ID, owner())
    for (let i = 0; i < 5; i++) append(kept, 'x'.repeat(60))
    await kept.flush()
    env.disk.capacityBytes = env.disk.usedBytes()
    append(await logs.create('begun', 0, OTHER_ID, owner()), 'lost')
    await turn()
    env.disk.killProcess()
    env.clock.kill()
    const again = await openLogs(env)
    expect(await readAll(await again.create('kept', 0, TOPIC_ID, owner()))).toHaveLength(5)
    const begun = await again.create('begun', 0, OTHER_ID, owner())
    env.disk.capacityBytes = Number.MAX_SAFE_INTEGER
    env.clock.advance(2_000)
    expect(append(begun, 'a')).toBe(0)
    await again.close()
    const last = await openLogs(env)
    expect(last.get('begun', 0)?.topicId).toBe(OTHER_ID)
  })
})
