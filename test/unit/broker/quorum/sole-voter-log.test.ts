import { join } from 'node:path'
import { afterEach, describe, expect, it, vi } from 'vitest'
import { ErrorCode, type MetadataRecord } from '#protocol'
import { Log } from '../../../../src/broker/log/log.ts'
import type { MetadataImage } from '../../../../src/broker/metadata/metadata-image.ts'
import { MetadataStore } from '../../../../src/broker/metadata/metadata-store.ts'
import { MetadataLogError } from '../../../../src/broker/quorum/metadata-log-error.ts'
import type { RaftDriver } from '../../../../src/broker/quorum/raft-driver.ts'
import { BrokerConfig, type BrokerKey } from '../../../../src/config/broker-config.ts'
import { MIB } from '../../../../src/config/keys/row.ts'
import type { Disk, Env, Timer } from '../../../../src/env/env.ts'
import { MemoryDisk } from '../../../../src/env/memory/memory-disk.ts'
import { NodeClock } from '../../../../src/env/node/clock.ts'
import { quietLogger } from '../../../../src/env/quiet-logger.ts'
import { noHttp } from '../../../no-http.ts'
import { SimulatedDisk } from '../../../sim/disk.ts'
import { SeededRandom } from '../../../sim/seeded-random.ts'
import { topicRecords } from '../../topic-records.ts'
import { soleVoter } from './sole-voter.ts'

const CLUSTER = 'hEJPdJv4TGKzEwfe9YnAJA'
const directory = '/data'
const logFolder = join(directory, '__cluster_metadata-0')

/**
 * Limits the life of a process to a number of callbacks of its clock and disk. After that no more
 * are run.
 */
class Fate {
  private left: number
  private die: () => void = () => {}
  readonly end = new Promise<void>((resolve) => {
    this.die = resolve
  })

  constructor(callbacks = Number.POSITIVE_INFINITY) {
    this.left = callbacks
  }

  allots(run: () => void): () => void {
    return () => {
      if (this.left > 0) run()
      else this.die()
      this.left--
    }
  }
}

class MortalClock extends NodeClock {
  private readonly fate: Fate

  constructor(fate: Fate) {
    super()
    this.fate = fate
  }

  override after(delayMs: number, run: () => void): Timer {
    return super.after(delayMs, this.fate.allots(run))
  }

  override endOfTick(run: () => void): void {
    super.endOfTick(this.fate.allots(run))
  }
}

const open: RaftDriver[] = []

afterEach(async () => {
  await Promise.all(open.splice(0).map((metadataLog) => metadataLog.stop()))
})

interface Started {
  readonly metadataLog: RaftDriver
  readonly store: MetadataStore
  readonly failures: Error[]
}

async function start(
  disk: Disk,
  configs: Partial<Record<BrokerKey, string>> = {},
  { clusterId = CLUSTER, fate = new Fate() } = {},
): Promise<Started> {
  const env: Env = {
    clock: new MortalClock(fate),
    random: new SeededRandom(1),
    disk,
    logger: quietLogger,
    http: noHttp,
    network: {
      listen: () => Promise.reject(new Error('a journal has no network')),
      connect: () => Promise.reject(new Error('a journal has no network')),
    },
  }
  const store = new MetadataStore(clusterId)
  const failures: Error[] = []
  const metadataLog = soleVoter({
    env,
    config: BrokerConfig.of(configs),
    directory,
    clusterId,
    nodeId: 1,
    directoryId: Buffer.alloc(16, 1).toString('base64url'),
    failed: (error) => failures.push(error),
  })
  await metadataLog.start(store)
  open.push(metadataLog)
  return { metadataLog, store, failures }
}

async function stop({ metadataLog }: Started): Promise<void> {
  open.splice(open.indexOf(metadataLog), 1)
  await metadataLog.stop()
}

const topicId = (index: number) => {
  const bytes = Buffer.alloc(16)
  bytes.writeInt32BE(index + 2, 12)
  return bytes.toString('base64url')
}

const creation = (index: number): MetadataRecord[] =>
  topicRecords(`topic-${index}`, topicId(index), [[1]])

const removal = (index: number): MetadataRecord => ({
  type: 'RemoveTopicRecord',
  topicId: topicId(index),
})

const namesIn = (image: MetadataImage) => [...image.topicsByName.keys()].sort()

function content({ store }: Started) {
  const { current } = store
  return {
    ...current,
    topicsById: new Map(current.topicsById),
    topicsByName: new Map(current.topicsByName),
    collidingNames: new Map(current.collidingNames),
  }
}

describe('the metadata log of a single voter', () => {
  it('leads from the start, and passes on what it commits', async () => {
    const { metadataLog, store } = await start(new MemoryDisk())
    // The leader change and the first voter each take one record.
    expect([metadataLog.leaderId, metadataLog.leaderEpoch, metadataLog.endOffset]).toEqual([
      1, 1, 2,
    ])
    expect(store.current.controllerId).toBe(1)
    const { baseOffset, committed } = metadataLog.append(creation(0))
    expect(baseOffset).toBe(2)
    expect(metadataLog.endOffset).toBe(4)
    expect(store.current.offset).toBe(0)
    await committed
    expect(store.current.offset).toBe(4)
    expect(namesIn(store.current)).toEqual(['topic-0'])
  })

  it('commits many concurrent appends in order', async () => {
    const { metadataLog, store } = await start(new MemoryDisk())
    const order: number[] = []
    await Promise.all(
      Array.from({ length: 50 }, (_, index) =>
        metadataLog.append(creation(index)).committed.then(() => order.push(index)),
      ),
    )
    expect(order).toEqual(Array.from({ length: 50 }, (_, index) => index))
    expect(store.current.topicsByName.size).toBe(50)
  })

  it('has the same content after a restart, in the next epoch', async () => {
    const disk = new MemoryDisk()
    const first = await start(disk)
    await first.metadataLog.append(creation(0)).committed
    await first.metadataLog.append([...creation(1), removal(0)]).committed
    await stop(first)
    const second = await start(disk)
    expect(second.metadataLog.leaderEpoch).toBe(2)
    expect(content(second)).toEqual(content(first))
    expect(second.metadataLog.append(creation(2)).baseOffset).toBe(8)
  })

  it('refuses the metadata of another cluster', async () => {
    const disk = new MemoryDisk()
    await stop(await start(disk))
    await expect(start(disk, {}, { clusterId: 'AAAAAAAAAAAAAAAAAAAAAQ' })).rejects.toThrow(
      /belongs to the cluster/,
    )
  })

  it('limits the size of the log with snapshots while topics are created and deleted', async () => {
    const disk = new MemoryDisk()
    const limit = 20_000
    const between = { 'metadata.log.max.record.bytes.between.snapshots': String(limit) }
    const { metadataLog, store } = await start(disk, between)
    await metadataLog.append(creation(0)).committed
    for (let index = 1; index <= 3_000; index++) {
      await metadataLog.append(creation(index)).committed
      await metadataLog.append([removal(index)]).committed
    }
    const last = { metadataLog, store, failures: [] }
    await stop(last)
    const files = disk.list(logFolder)
    const bytes = files.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0)
    expect(files.filter(({ name }) => name.endsWith('.checkpoint'))).toHaveLength(2)
    // About 0.9 MB was written. What remains is two intervals, the segments in which they begin and
    // end, indexes, and snapshots.
    expect(bytes).toBeLessThan(8 * limit)
    const again = await start(disk, between)
    expect(namesIn(again.store.current)).toEqual(['topic-0'])
    expect(content(again)).toEqual(content(last))
  })

  it('reads as little after ten times the history, and keeps 20 MiB of it', async () => {
    const disk = new MemoryDisk()
    const resource = { resourceType: 2, resourceName: 'topic-0', key: 'k' }
    let node = await start(disk)
    await node.metadataLog.append(creation(0)).committed
    const bytesReadAfter = async (count: number) => {
      for (let index = 0; index < count; index++) {
        const value = `${index}`.padEnd(30_000)
        await node.metadataLog.append([{ type: 'ConfigRecord', value, ...resource }]).committed
      }
      await stop(node)
      const before = content(node)
      using reads = vi.spyOn(Log.prototype, 'read')
      node = await start(disk)
      expect(content(node)).toEqual(before)
      const slices = await Promise.all(reads.mock.results.map(({ value }) => value))
      return slices.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0)
    }
    const keptBytes = () => {
      const snapshots = disk.list(logFolder).filter(({ name }) => name.endsWith('.checkpoint'))
      const logStart = Math.min(...snapshots.map(({ name }) => Number.parseInt(name, 10)))
      return (node.metadataLog.endOffset - logStart) * 30_000
    }
    expect(await bytesReadAfter(240)).toBeLessThan(1.1 * MIB)
    expect(keptBytes()).toBeGreaterThan(5 * MIB)
    expect(await bytesReadAfter(2_160)).toBeLessThan(1.1 * MIB)
    expect(keptBytes()).toBeGreaterThan(20 * MIB)
    expect(keptBytes()).toBeLessThan(42 * MIB)
  })

  it('restores the same content from a snapshot and the log after it as from the whole log', async () => {
    const disk = new MemoryDisk()
    const first = await start(disk, { 'metadata.log.max.record.bytes.between.snapshots': '5000' })
    for (let index = 0; index < 200; index++) {
      const records = index % 3 === 2 ? [removal(index - 1)] : creation(index)
      await first.metadataLog.append(records).committed
    }
    await stop(first)
    expect(disk.list(logFolder).some(({ name }) => name.endsWith('.checkpoint'))).toBe(true)
    const second = await start(disk)
    expect(content(second)).toEqual(content(first))
  })

  it('loses nothing if the latest snapshot is damaged, and fails to start if both are', async () => {
    const disk = new MemoryDisk()
    const between = { 'metadata.log.max.record.bytes.between.snapshots': '5000' }
    const first = await start(disk, between)
    for (let index = 0; index < 300; index++) {
      await first.metadataLog.append(creation(index)).committed
    }
    await stop(first)
    const snapshots = disk
      .list(logFolder)
      .filter(({ name }) => name.endsWith('.checkpoint'))
      .map(({ name }) => join(logFolder, name))
      .sort()
      .reverse()
    expect(snapshots).toHaveLength(2)
    await disk.replaceWhole(snapshots[0]!, Buffer.from('not a snapshot'))
    const second = await start(disk, between)
    expect(content(second)).toEqual(content(first))
    await stop(second)
    // The start may have written another snapshot.
    for (const { name } of disk.list(logFolder)) {
      if (!name.endsWith('.checkpoint')) continue
      await disk.replaceWhole(join(logFolder, name), Buffer.from('not a snapshot either'))
    }
    await expect(start(disk, between)).rejects.toThrow(MetadataLogError)
  })

  it('fails to start with a damaged log, and leaves it unchanged', async () => {
    const disk = new SimulatedDisk({ seed: 1 })
    const first = await start(disk)
    for (let index = 0; index < 20; index++) {
      await first.metadataLog.append(creation(index)).committed
    }
    await stop(first)
    const file = join(logFolder, '00000000000000000000.log')
    const before = disk.readWhole(file)!
    const aRecord = before.lastIndexOf('topic-10')
    disk.flipBit(file, aRecord, 3)
    await expect(start(disk)).rejects.toThrow(MetadataLogError)
    await expect(start(disk)).rejects.toThrow(/damaged at offset 22/)
    disk.flipBit(file, aRecord, 3)
    expect(disk.readWhole(file)).toEqual(before)
  })

  it('refuses all appends after a disk error, and reports it once', async () => {
    const disk = new SimulatedDisk({ seed: 1 })
    const { metadataLog, failures, store } = await start(disk)
    await metadataLog.append(creation(0)).committed
    disk.inject({ operation: 'sync', path: /__cluster_metadata-0/, code: 'EIO' })
    const storageError = expect.objectContaining({ code: ErrorCode.KAFKA_STORAGE_ERROR })
    const { committed } = metadataLog.append(creation(1))
    await expect(committed).rejects.toEqual(storageError)
    expect(() => metadataLog.append(creation(2))).toThrow()
    expect(failures).toHaveLength(1)
    expect(namesIn(store.current)).toEqual(['topic-0'])
  })

  it('refuses appends while the disk is full', async () => {
    const disk = new SimulatedDisk({ seed: 1 })
    const { metadataLog, store, failures } = await start(disk)
    await metadataLog.append(creation(0)).committed
    const heal = disk.inject({ operation: 'write', code: 'ENOSPC' })
    const { committed } = metadataLog.append(creation(1))
    let settled = false
    const done = committed.finally(() => {
      settled = true
    })
    await expect.poll(() => refusal(metadataLog)).toBe(ErrorCode.KAFKA_STORAGE_ERROR)
    expect(settled).toBe(false)
    heal()
    await done
    expect(failures).toEqual([])
    expect(namesIn(store.current)).toEqual(['topic-0', 'topic-1'])
    await metadataLog.append(creation(2)).committed
  })

  it('continues if a snapshot has used up the disk space', async () => {
    const disk = new SimulatedDisk({ seed: 1 })
    const between = { 'metadata.log.max.record.bytes.between.snapshots': '2000' }
    const { metadataLog, failures } = await start(disk, between)
    const snapshots = () => disk.list(logFolder).filter(({ name }) => name.endsWith('.checkpoint'))
    const path = /own-offsets-checkpoint/
    const heal = disk.inject({ operation: 'write', path, code: 'ENOSPC' })
    for (let index = 0; index < 100; index++) await metadataLog.append(creation(index)).committed
    await expect.poll(() => snapshots().length).toBe(2)
    expect(failures).toEqual([])
    expect(disk.files()).toContain(join(logFolder, '00000000000000000000.log'))
    heal()
    for (let index = 100; index < 200; index++) await metadataLog.append(creation(index)).committed
    await expect
      .poll(() => disk.files().includes(join(logFolder, '00000000000000000000.log')))
      .toBe(false)
  })

  it('can stop while the disk is full', async () => {
    const disk = new SimulatedDisk({ seed: 1 })
    const { metadataLog } = await start(disk)
    await metadataLog.append(creation(0)).committed
    disk.inject({ operation: 'write', code: 'ENOSPC' })
    const { committed } = metadataLog.append(creation(1))
    const refused = committed.catch((error: unknown) => error)
    await expect.poll(() => refusal(metadataLog)).toBe(ErrorCode.KAFKA_STORAGE_ERROR)
    await metadataLog.stop()
    expect(await refused).toMatchObject({ code: ErrorCode.NOT_CONTROLLER })
  })
})

/**
 * Returns the code with which the metadata log refuses to append. The disk must be full, or the
 * test record stays in the log.
 */
function refusal(metadataLog: RaftDriver): ErrorCode {
  try {
    metadataLog.append([{ type: 'NoOpRecord' }]).committed.catch(() => undefined)
    return ErrorCode.NONE
  } catch (error) {
    return Object(error).code
  }
}

describe('crashes', () => {
  /** Creates and deletes topics one by one, and records in `acked` which of them must exist. */
  async function work(started: Started, acked: Set<string>, from: number) {
    for (let index = from; ; index++) {
      await started.metadataLog.append(creation(index)).committed
      acked.add(`topic-${index}`)
      if (index % 3 !== 0) continue
      acked.delete(`topic-${index}`)
      await started.metadataLog.append([removal(index)]).committed
    }
  }

  // One test for each seed, so that the time limit applies to a small piece of work, however busy
  // the machine is.
  const seeds = Array.from({ length: 60 }, (_, index) => index + 1)
  it.each(seeds)(
    'keeps all acknowledged records after a power cut at any time, SEED=%i',
    async (seed) => {
      const between = { 'metadata.log.max.record.bytes.between.snapshots': '1500' }
      let fate = new Fate()
      const disk = new SimulatedDisk({ seed, later: (run) => setImmediate(fate.allots(run)) })
      disk.makeDirectory(directory)
      await disk.syncDirectory('/')
      const acked = new Set<string>()
      let epoch = 0
      for (let life = 0; life < 4; life++) {
        fate = new Fate()
        const started = await start(disk, between, { fate })
        expect(started.metadataLog.leaderEpoch).toBeGreaterThan(epoch)
        epoch = started.metadataLog.leaderEpoch
        const there = new Set(namesIn(started.store.current))
        const lost = [...acked].filter((name) => !there.has(name))
        expect({ seed, life, lost }).toEqual({ seed, life, lost: [] })
        // Only the last operation may be unacknowledged: a topic was created or deleted without a
        // response.
        expect(there.size - acked.size).toBeLessThanOrEqual(1)
        await stop(started)
        for (const name of there) acked.add(name)
        fate = new Fate(1 + ((seed * 31 + life * 17) % 150))
        const mortal = start(disk, between, { fate }).then((node) =>
          work(node, acked, life * 1_000),
        )
        await Promise.race([fate.end, mortal])
        open.splice(0)
        // Callbacks that were due in this turn have run. No later ones will.
        await new Promise(setImmediate)
        disk.cutPower()
      }
    },
  )
})
