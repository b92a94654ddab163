import { describe, expect, it, vi } from 'vitest'
import { ErrorCode } from '#protocol'
import { BALLAST } from '../../../../src/broker/log/directories/ballast.ts'
import { LogManager } from '../../../../src/broker/log/log-manager.ts'
import { reserveBytesOf } from '../../../../src/broker/log/writing/space-reserve.ts'
import { BrokerConfig } from '../../../../src/config/broker-config.ts'
import { DiskError } from '../../../../src/env/env.ts'
import { buildMarker } from '../../../../src/records/transaction-marker.ts'
import { SimulatedDisk } from '../../../sim/disk.ts'
import { NOW_MS } from '../../manual-clock.ts'
import { append, batchOf, readAll, TOPIC_ID, testEnv, topicConfig, turn, until } from './harness.ts'

const MIB = 1024 * 1024
const GIB = 1024 * MIB
const BALLAST_BYTES = 64 * 1024

async function open(disk: SimulatedDisk, overrides: Record<string, string> = {}) {
  const env = testEnv(disk)
  const options = { env, config: BrokerConfig.of({}), directories: ['/data'], nodeId: 1 }
  const logs = await LogManager.open(options)
  const config = topicConfig(overrides)
  const create = (partition: number) =>
    logs.create('t', partition, TOPIC_ID, {
      config: () => config,
      flushPolicy: () => 'sync',
      onProgress: () => undefined,
    })
  const fill = () => {
    const file = disk.open('/other', 'create')
    file.truncate(file.sizeBytes() + disk.space().freeBytes)
  }
  /** Lets time pass in steps, between which the disk does its work. */
  const pass = async (ms: number) => {
    for (let passed = 0; passed < ms; passed += 100) {
      env.clock.advance(100)
      await turn()
    }
  }
  return { logs, log: await create(0), create, fill, pass }
}

function diskOf(capacityBytes = 2 * MIB): SimulatedDisk {
  return Object.assign(new SimulatedDisk({ seed: 1 }), { capacityBytes })
}

it.each([
  [{}, 5, 0.5],
  [{}, 100, 2],
  [{}, 1_000, 4],
  [{ 'ottla.log.reserve.percent': '2' }, 1_000, 20],
  [{ 'ottla.log.reserve.percent': '2' }, 5, 0.5],
  [{ 'ottla.log.reserve.percent': '25' }, 1_000, 250],
  [{ 'ottla.log.reserve.bytes': `${200 * GIB}` }, 1_000, 200],
])('with %j, a volume of %d GiB has a reserve of %d GiB', (keys, total, reserve) => {
  expect(reserveBytesOf(BrokerConfig.of(keys), total * GIB)).toBe(reserve * GIB)
})

describe('the ballast', () => {
  it('is not written at the start if there is ample space', async () => {
    const disk = diskOf(100 * GIB)
    const { logs, pass } = await open(disk)
    await pass(10_000)
    await logs.close()
    expect(disk.files()).not.toContain(`/data/${BALLAST}`)
  })

  it.each([
    ['t-0/00000000000000000000.log', BALLAST_BYTES],
    ['t-0/00000000000000000000.index', BALLAST_BYTES / 2],
    ['__cluster_metadata-0/00000000000000000000.log', 0],
  ])('shrinks for %s to %d bytes', async (name, leftBytes) => {
    const disk = diskOf()
    const { logs, fill } = await open(disk)
    disk.makeDirectory('/data/__cluster_metadata-0')
    fill()
    const file = logs.disk.open(`/data/${name}`, 'create')
    await expect(file.write([Buffer.alloc(MIB)], 0)).rejects.toThrow(/ENOSPC/)
    expect(disk.sizeOf(`/data/${BALLAST}`)).toBe(leftBytes)
  })
})

it('a segment that is deleted during a read is closed afterwards, which frees its space', async () => {
  const { log, pass } = await open(diskOf(), {
    'segment.bytes': '100',
    'file.delete.delay.ms': '0',
  })
  for (const value of 'ab') append(log, value)
  await log.flush()
  const [segment] = log.scrub.segments()
  const close = vi.spyOn(segment!.file!, 'close')
  await segment!.hold(() => log.advanceLogStart(1).then(() => pass(500)))
  expect(close).not.toHaveBeenCalled()
  await pass(500)
  expect(close).toHaveBeenCalled()
})

describe('batches that wait for space', () => {
  const producer = { producerId: 1, producerEpoch: 0 }
  const batchAt = (baseSequence: number) =>
    batchOf(['x'.repeat(100_000)], { ...producer, baseSequence, transactional: true })

  it.each(['1000000', '450000'])(
    'outlast the deletion of their segment of %s bytes',
    { tags: 'system' },
    async (size) => {
      const disk = diskOf()
      const { log, fill, pass } = await open(disk, { 'segment.bytes': size })
      for (const sequence of [0, 1, 2]) log.append(batchAt(sequence), 'client', 0)
      await log.flush()
      fill()
      log.append(batchAt(3), 'client', 0)
      const abort = buildMarker({ ...producer, coordinatorEpoch: 0, committed: false }, NOW_MS)
      expect(log.append(abort, 'coordinator', 0).errorCode).toBe(ErrorCode.NONE)
      append(log, 'y'.repeat(60_000))
      await pass(2_500)
      const crashes: SimulatedDisk[] = []
      disk.onOperation = (seed) => crashes.push(disk.copy(seed))
      await log.advanceLogStart(3)
      await pass(6_000)
      expect([log.logStartOffset, log.durableOffset]).toEqual([3, 6])
      expect((await readAll(log)).map(({ baseOffset }) => baseOffset)).toEqual([3, 4, 5])
      const ends = new Set<number>()
      const aborted = [{ producerId: 1, firstOffset: 0 }]
      expect(await log.abortedTransactions(3, 6)).toEqual(aborted)
      for (const crashed of [...crashes, disk.copy(0)]) {
        crashed.cutPower()
        const { log: found } = await open(crashed)
        const { logStartOffset, logEndOffset } = found
        ends.add(logEndOffset)
        expect(found.damage).toEqual([])
        expect(await readAll(found)).toHaveLength(logEndOffset - logStartOffset)
        if (logEndOffset > 4) expect(await found.abortedTransactions(3, 5)).toEqual(aborted)
        else expect(found.hasOpenTransaction(1, 0)).toBe(true)
      }
      expect([Math.min(...ends), Math.max(...ends)]).toEqual([3, 6])
    },
  )

  it('do not keep their segment when another partition is trimmed first', async () => {
    const { log, create, fill, pass } = await open(diskOf())
    const both = [log, await create(1)]
    for (const each of both) append(each, 'x'.repeat(300_000))
    await until(() => both.every(({ durableOffset }) => durableOffset === 1))
    fill()
    for (const each of both) append(each, 'x'.repeat(50_000))
    await pass(2_500)
    for (const each of both) {
      await each.advanceLogStart(1)
      await pass(1_500)
      expect(each.sizeBytes).toBeLessThan(60_000)
    }
  })
})

describe('a disk with free bytes', () => {
  it.each([
    ['open', 'ENOSPC'],
    ['write', 'EDQUOT'],
  ] as const)('is full for as long as each %s fails with %s', async (operation, code) => {
    const disk = diskOf(100 * GIB)
    const { logs, log, pass } = await open(disk)
    const heal = disk.inject({ operation, code })
    append(log, 'a')
    await pass(7_000)
    expect([logs.lacksRoom, log.appends.admitsFetched]).toEqual([true, false])
    await log.abandon()
    await pass(20_000)
    expect(logs.lacksRoom).toBe(true)
    heal()
    await pass(7_000)
    expect(logs.lacksRoom).toBe(false)
  })

  it('is not full because of one failed write', async () => {
    const disk = diskOf()
    const { logs, log, pass } = await open(disk)
    disk.inject({ operation: 'write', code: 'ENOSPC', path: /\.log$/, times: 1 })
    append(log, 'a')
    for (let step = 0; step < 10; step++) {
      await pass(1_000)
      expect(logs.lacksRoom).toBe(false)
    }
    expect(log.writtenOffset).toBe(1)
  })

  it('gives a spare inode to the state of the quorum, and to no segment', async () => {
    const disk = diskOf()
    const { logs, pass } = await open(disk)
    await pass(1_000)
    const spares = () => disk.files().filter((file) => file.includes(`${BALLAST}-`)).length
    const [before, { replaceWhole }] = [spares(), disk]
    disk.replaceWhole = async (path, content) => {
      if (spares() === before) throw new DiskError('ENOSPC', path, 'replace')
      return replaceWhole.call(disk, path, content)
    }
    disk.makeDirectory('/data/__cluster_metadata-0')
    await expect(logs.disk.replaceWhole('/data/t-0/0.snapshot', Buffer.alloc(1))).rejects.toThrow()
    await logs.disk.replaceWhole('/data/__cluster_metadata-0/quorum-state', Buffer.alloc(1))
    expect(spares()).toBe(before - 1)
  })
})

describe('a disk without inodes', () => {
  const sparesOf = (disk: SimulatedDisk) =>
    disk.files().filter((file) => file.includes(`${BALLAST}-`))

  /** The log has the offsets 0 to 3, two in each segment. Retention wants to delete the first. */
  async function withoutInodes({ hasSpares = true } = {}) {
    const disk = diskOf()
    const opened = await open(disk, { 'segment.bytes': '150', 'retention.bytes': '100' })
    for (const value of 'abcd') append(opened.log, value)
    await opened.log.flush()
    await opened.pass(1_000)
    await opened.logs.checkpoint()
    if (!hasSpares) for (const file of sparesOf(disk)) await disk.remove(file)
    disk.capacityFiles = disk.files().length
    return { disk, ...opened }
  }

  async function expectStartAt(offset: number, disk: SimulatedDisk) {
    const { log } = await open(disk)
    expect([log.logStartOffset, log.damage]).toEqual([offset, []])
    expect(await readAll(log)).toHaveLength(4 - offset)
  }

  it('lets a log be trimmed, and keeps inodes for the next start', async () => {
    const { disk, log, pass } = await withoutInodes()
    await log.advanceLogStart(3)
    await pass(500)
    expect(sparesOf(disk).length).toBeGreaterThanOrEqual(8)
    const crashed = disk.copy(0)
    crashed.cutPower()
    await expectStartAt(3, crashed)
  })

  it('gives a deletion none of the inodes for the next start', async () => {
    const { disk, log } = await withoutInodes()
    disk.capacityFiles = 0
    for (const offset of [2, 3])
      await expect(log.advanceLogStart(offset)).rejects.toMatchObject({
        code: ErrorCode.KAFKA_STORAGE_ERROR,
      })
    expect(sparesOf(disk)).toHaveLength(8)
  })

  it('reports no damage after retention, wherever the power is cut', async () => {
    const { disk, log, pass } = await withoutInodes()
    const crashes: SimulatedDisk[] = []
    disk.onOperation = (seed) => crashes.push(disk.copy(seed))
    await log.applyRetention(NOW_MS)
    await pass(500)
    expect(log.logStartOffset).toBe(2)
    for (const crashed of crashes) {
      crashed.cutPower()
      expect((await open(crashed)).log.damage).toEqual([])
    }
    await expectStartAt(2, disk.copy(0))
  })

  it('stores the start that retention has left with the next checkpoint', async () => {
    const { disk, logs, log, pass } = await withoutInodes({ hasSpares: false })
    await log.applyRetention(NOW_MS)
    await pass(500)
    disk.capacityFiles = undefined
    await logs.close()
    await expectStartAt(2, disk)
  })
})
