import { expect, it } from 'vitest'
import { EpochIdFile } from '../../../../src/broker/log/checkpoints/epoch-id-file.ts'
import { divergenceOf } from '../../../../src/broker/tiered/divergence.ts'
import { buildBatch } from '../../../../src/records/build.ts'
import { SimulatedDisk } from '../../../sim/disk.ts'
import { written } from './timed-machine.ts'

const FILE = '/data/leader-epoch-ids'
const idsOf = (id: number) => new Map([[1, id]])

function opened(disk = new SimulatedDisk({})) {
  disk.makeDirectory('/data')
  const file = new EpochIdFile(disk, '/data')
  file.read()
  const store = (key: string, ids?: Map<number, number>) => {
    file.set(key, ids)
    return file.store(key)
  }
  return { disk, file, store }
}

function lead(log, epoch: number, id: number): Promise<void> {
  log.startEpoch(epoch)
  log.epochIds.adopt([{ epoch, id }], log.logEndOffset)
  log.append(buildBatch({ records: [{ key: null, value: null }], timestampMs: 0 }), 'client', epoch)
  return log.flush()
}

it('no power cut leaves a record without the id of its epoch', async () => {
  const machine = await written(1)
  const disks = await machine.disksDuring(async () => {
    for (const epoch of [7, 8]) await machine.finish(lead(machine.logs[0], epoch, 10 * epoch))
  })
  const seen = new Set<string>()
  for (const disk of disks) {
    for (const fate of ['kept', 'lost'] as const) {
      machine.disk.takeOver(disk)
      const log = await machine.start(fate)
      seen.add(String(log.epochIds.from(7).map(({ id }) => id ?? 'none')))
    }
  }
  expect([...seen]).toEqual(['', '70', '70,80'])
})

it('an epoch that was truncated does not pass its id on', async () => {
  const machine = await written(1)
  const log = machine.logs[0]!
  await machine.finish(lead(log, 7, 70))
  const manifest = { logStartOffset: 0, epochs: log.epochIds.from(0) }
  expect(divergenceOf(manifest, log)).toBe(Infinity)
  await machine.finish(log.truncateTo(1))
  await machine.finish(lead(log, 7, 71))
  expect(divergenceOf(manifest, await machine.start('lost'))).toBe(1)
})

it('a line of format 13 is read', async () => {
  const { disk } = opened()
  const line = 'BXkslIK2QJWjXg9FGKQVAw:0 4=90211547301121 105=17730412288650 4064993614'
  await disk.replaceWhole(FILE, Buffer.from(line))
  const ids = opened(disk).file.get('BXkslIK2QJWjXg9FGKQVAw:0')!
  expect(Object.fromEntries(ids)).toEqual({ 4: 90211547301121, 105: 17730412288650 })
})

it('a thousand partitions share one write', async () => {
  const { disk, store } = opened()
  await store('first', idsOf(1))
  const before = disk.operations
  await Promise.all(Array.from({ length: 1_000 }, (_, at) => store(`t:${at}`, idsOf(5))))
  expect(disk.operations - before).toBeLessThan(4)
  expect(opened(disk).file.get('t:999')).toEqual(idsOf(5))
})

it('damage and a torn end cost only their own lines', async () => {
  const { disk, store } = opened()
  for (const key of ['a', 'b', 'c']) await store(key, idsOf(555))
  disk.flipBit(FILE, disk.readWhole(FILE)!.indexOf('555'), 0)
  disk.open(FILE, 'existing').truncate(disk.sizeOf(FILE) - 3)
  await opened(disk).store('d', idsOf(7))
  const { file } = opened(disk)
  expect([...'abcd'].map((key) => file.get(key)?.get(1))).toEqual([undefined, 555, undefined, 7])
})

it('a write that found no space is made up for', async () => {
  const { disk, file, store } = opened()
  disk.inject({ operation: 'write', code: 'ENOSPC', times: 1 })
  await expect(store('a', idsOf(1))).rejects.toThrow('ENOSPC')
  await file.store('a')
  expect(opened(disk).file.get('a')).toEqual(idsOf(1))
})

it('the file forgets what is outdated or removed, also across restarts', async () => {
  const { disk, store } = opened()
  await store('gone', idsOf(1))
  await store('gone')
  const key = 'k'.repeat(10_000)
  for (let id = 1; id <= 50; id++) await opened(disk).store(key, idsOf(id))
  expect(disk.sizeOf(FILE)).toBeLessThan(100_000)
  expect(disk.readWhole(FILE)!.includes('gone')).toBe(false)
  expect(opened(disk).file.get(key)).toEqual(idsOf(50))
})
