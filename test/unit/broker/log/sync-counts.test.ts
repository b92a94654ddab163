import { describe, expect, it } from 'vitest'
import { buildMarker } from '../../../../src/records/transaction-marker.ts'
import { NOW_MS } from '../../manual-clock.ts'
import { append, batchOf, readAll } from './harness.ts'
import { Machine, SEGMENT, SYNC_MS, written } from './timed-machine.ts'

const PRODUCER = { producerId: 7, producerEpoch: 0 }

it.each(['sync', 'os'] as const)(
  '200 partitions take no more syncs than 20, with flush policy %s',
  { tags: 'system' },
  async (policy) => {
    async function syncsOfLife(partitions: number) {
      const machine = new Machine(partitions, policy)
      await machine.start()
      const firstWrite = await machine.syncsOf(() => machine.write())
      const stop = await machine.syncsOf(() => machine.stop())
      const start = await machine.syncsOf(() => machine.start('lost'))
      expect([machine.manager.wasClean, machine.manager.mayHaveLost]).toEqual([true, false])
      const nextWrite = await machine.syncsOf(() => machine.write())
      const afterKill = await machine.syncsOf(() => machine.start())
      expect(machine.manager.wasClean).toBe(false)
      const afterPowerCut = await machine.syncsOf(() => machine.start('zeroed'))
      await machine.expectRecords(2)
      await machine.finish(machine.manager.checkpoint())
      await machine.write()
      const laterStop = await machine.syncsOf(() => machine.stop())
      await machine.start('lost')
      await machine.expectRecords(3)
      const deletion = await machine.syncsOf(() =>
        machine.finish(Promise.all(machine.logs.map((log) => machine.manager.delete(log)))),
      )
      expect(machine.env.lines).toEqual([])
      return { firstWrite, stop, start, nextWrite, afterKill, afterPowerCut, laterStop, deletion }
    }
    const few = await syncsOfLife(20)
    expect(await syncsOfLife(200)).toEqual(few)
    expect(Math.max(...Object.values(few))).toBeLessThan(15)
  },
)

it('a write waits for at most one sync of a periodic checkpoint', async () => {
  const machine = await written(100)
  void machine.manager.checkpoint()
  // The first frame creates the other file.
  await machine.write()
  expect(await machine.syncsOf(() => machine.write())).toBeLessThanOrEqual(2)
})

it('the first checkpoint after a crash leaves no record in the write-ahead log', async () => {
  const machine = await written()
  await machine.write('secret')
  await machine.finish(machine.manager.checkpoint())
  await machine.write('secret')
  await machine.start()
  await machine.finish(machine.world.sleep(10_000))
  const holders = machine.disk
    .files()
    .filter((file) => machine.disk.readWhole(file)!.includes('secret'))
  expect(holders.filter((file) => !file.endsWith('.log'))).toEqual([])
})

it('a later topic of the same name adopts no records after a power cut', async () => {
  const machine = await written()
  await machine.finish(machine.logs[0]!.flush())
  await machine.start('lost', {}, 'BBBBBBBBQACBBBBBBBBBBB')
  await machine.expectRecords(0)
})

it.each([0, 6_000])(
  'a topic that takes over an empty folder keeps records of %d ms ago',
  async (ageMs) => {
    const machine = new Machine(1)
    await machine.start(undefined, {}, 'BBBBBBBBQACBBBBBBBBBBB')
    await machine.stop()
    await machine.start()
    await machine.write()
    await machine.finish(machine.world.sleep(ageMs))
    await machine.start('lost')
    await machine.expectRecords(1)
  },
)

describe('a stop that keeps the write-ahead log', () => {
  const crashes = [undefined, 'lost', 'zeroed', 'random'] as const
  it.each(crashes.flatMap((crash) => [1, 20_000].map((bytes) => [crash, bytes] as const)))(
    'keeps producers, aborts and epochs, with unsynced writes %s and a record of %d bytes',
    async (crash, bytes) => {
      const machine = await written()
      const before = machine.logs[0]!
      const idempotent = () => batchOf(['b'], { ...PRODUCER, producerId: 8, baseSequence: 0 })
      before.append(
        batchOf(['c'.repeat(bytes)], { ...PRODUCER, baseSequence: 0, transactional: true }),
        'client',
        3,
      )
      before.append(
        buildMarker({ ...PRODUCER, committed: false, coordinatorEpoch: 0 }, NOW_MS),
        'coordinator',
        3,
      )
      before.append(idempotent(), 'client', 5)
      await machine.stop()
      const snapshots = machine.disk.files().filter((path) => path.endsWith('.snapshot.tmp'))
      expect(snapshots).toHaveLength(bytes === 1 ? 0 : 1)
      const log = await machine.start(crash)
      expect(log.epochs).toEqual(before.epochs)
      expect(await log.abortedTransactions(0, 4)).toMatchObject([{ producerId: 7, firstOffset: 1 }])
      expect(log.append(idempotent(), 'client', 5)).toMatchObject({
        duplicate: true,
        baseOffset: 3,
      })
    },
  )

  async function damagedAfterStop(): Promise<Machine> {
    const machine = await written()
    for (const value of ['large', 'later'])
      await machine.write(value.padEnd(300_000), machine.logs.slice(0, 1))
    await machine.stop()
    expect(await machine.tool('verify --deep /data')).toMatchObject({ code: 0 })
    machine.disk.flipBit(SEGMENT, machine.disk.readWhole(SEGMENT)!.indexOf('large'), 0)
    return machine
  }

  it('does not let the next start take damage for a torn write', async () => {
    const log = await (await damagedAfterStop()).start()
    expect([log.logEndOffset, log.damage]).toEqual([3, [{ from: 1, to: 2 }]])
  })

  it('leaves damage to verify and repair', async () => {
    const machine = await damagedAfterStop()
    expect((await machine.tool('verify /data')).text).toContain('offset 1 cannot be read')
    expect((await machine.tool('repair --give-up-damaged /data')).code).toBe(0)
    const batches = await machine.finish(readAll(await machine.start('lost')))
    expect(batches.map(({ baseOffset }) => baseOffset)).toEqual([0, 2])
  })

  it('is not clean if the write-ahead log is gone after a power cut', async () => {
    const machine = await written()
    await machine.stop()
    machine.disk.cutPower('lost')
    await machine.finish(machine.disk.remove('/data/ottla-0.wal'))
    expect((await machine.tool('verify /data')).code).toBe(1)
    await machine.start()
    expect([machine.manager.wasClean, machine.manager.mayHaveLost]).toEqual([false, true])
    expect(JSON.stringify(machine.env.lines)).toContain('lost records that were durable')
  })

  it('is completed by a start and a stop without one', async () => {
    const machine = await written()
    await machine.stop()
    expect(machine.disk.files()).not.toContain('/data/.kafka_cleanshutdown')
    await machine.start('lost', { 'ottla.log.wal.max.bytes': '0' })
    await machine.stop()
    expect(machine.disk.files()).toContain('/data/.kafka_cleanshutdown')
    expect(machine.disk.files().filter((file) => /\.wal$|stopped$/.test(file))).toEqual([])
    await machine.start('lost')
    await machine.expectRecords(1)
  })

  it('is not made while compacted records wait to be wiped', async () => {
    const machine = await written()
    machine.manager.directories[0]!.wal!.wipeWithin(60_000)
    await machine.stop()
    expect(machine.disk.files()).not.toContain('/data/ottla-0.wal')
  })
})

it.each([
  ['side by side', false, 1.25],
  ['one at a time', true, 1.75],
])(
  'one of 12 writers waits for few syncs on a disk that makes them %s',
  async (_, isSerial, most) => {
    const machine = await written(12)
    const { world } = machine
    machine.isSerial = isSerial
    const waits: number[] = []
    const writers = machine.logs.map(async (log) => {
      while (waits.length < 1_000) {
        await world.sleep(world.random.below(2 * SYNC_MS))
        const startMs = world.nowMs
        append(log, 'a')
        while (log.durableOffset < log.logEndOffset) await world.sleep(1)
        waits.push((world.nowMs - startMs) / SYNC_MS)
      }
    })
    await machine.finish(Promise.all(writers))
    expect(waits.sort((a, b) => a - b)[500]).toBeLessThan(most)
  },
)
