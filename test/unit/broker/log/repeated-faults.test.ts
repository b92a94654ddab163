import { expect, it, vi } from 'vitest'
import { Checkpoints, HIGH_WATERMARKS } from '../../../../src/broker/log/checkpoints/checkpoints.ts'
import { RETRY_MS } from '../../../../src/broker/log/disk-errors.ts'
import { markCacheUntrusted } from '../../../../src/broker/log/recovery/markers.ts'
import { SimulatedDisk } from '../../../sim/disk.ts'
import { append, TOPIC_ID } from './harness.ts'
import { Machine, SEGMENT, SYNC_MS, written } from './timed-machine.ts'

it('a record that was read after a kill survives a power cut', async () => {
  const machine = await written(1)
  append(machine.logs[0]!, 'b')
  await machine.finish(machine.world.sleep(SYNC_MS / 2))
  expect(machine.logs[0]!.durableOffset).toBe(1)
  await machine.start()
  await machine.expectRecords(2)
  await machine.start('lost')
  await machine.expectRecords(2)
})

it('a batch that recovery has cut off does not return, even if that start was killed', async () => {
  const machine = new Machine(1)
  const before = await machine.start(undefined, { 'ottla.log.wal.max.bytes': '0' })
  await machine.write()
  await machine.finish(machine.manager.checkpoint())
  for (const value of ['torn', 'old']) append(before, value)
  await machine.finish(before.flush())
  machine.disk.flipBit(SEGMENT, machine.disk.readWhole(SEGMENT)!.indexOf('torn'), 0)
  for (const killed of await machine.disksDuring(() => machine.start('lost'))) {
    machine.disk.takeOver(killed)
    await machine.start()
    await machine.write('next')
    machine.disk.cutPower('lost')
    expect(machine.disk.readWhole(SEGMENT)!.includes('old')).toBe(false)
  }
})

it('a frame that failed while another was in flight does not look like damage', async () => {
  const machine = await written(2)
  machine.isSerial = false
  // Frames overlap once enough of them were slow.
  for (let count = 0; count < 11; count++) await machine.write()
  append(machine.logs[0]!, 'in flight')
  await machine.finish(machine.world.sleep(SYNC_MS / 2))
  machine.disk.inject({ operation: 'write', path: /\.wal$/, code: 'ENOSPC', times: 1 })
  append(machine.logs[1]!, 'failed')
  await machine.finish(machine.world.sleep(1))
  expect([machine.env.lines.length, machine.logs[0]!.durableOffset]).toEqual([1, 12])
  await machine.finish(machine.world.sleep(RETRY_MS))
  await machine.write()
  await machine.start('lost')
  expect([machine.env.lines, machine.manager.mayHaveLost]).toEqual([[], false])
  await machine.expectRecords(14)
})

it('a topic id that only the write-ahead log had outlasts a kill and the next checkpoint', async () => {
  const machine = new Machine(1)
  const log = await machine.start()
  await machine.finish(log.checkpoints.deferred.prepareFolder())
  await machine.start()
  await machine.finish(machine.manager.checkpoint())
  machine.disk.cutPower('lost')
  expect(String(machine.disk.readWhole('/data/t-0/partition.metadata'))).toContain(TOPIC_ID)
})

it('a truncation holds if a full disk cannot even overwrite the write-ahead log', async () => {
  const machine = await written(1)
  await machine.write()
  machine.disk.inject({ operation: 'write', path: /\.wal$/, code: 'ENOSPC' })
  await machine.finish(machine.logs[0]!.truncateTo(1))
  await machine.start('lost')
  await machine.expectRecords(1)
})

it('a logged record does not wait for ever behind one that was not synced', async () => {
  const machine = new Machine(1, 'os')
  const log = await machine.start()
  await machine.write()
  log.attach({ ...log.owner, flushPolicy: () => 'sync' })
  append(log, 'b')
  await machine.finish(machine.world.sleep(10 * SYNC_MS))
  await machine.expectRecords(2)
})

it('a checkpoint whose sync has failed is written again, by this process or the next', async () => {
  const disk = new SimulatedDisk({})
  const store = (checkpoints: Checkpoints, offset: number) => {
    checkpoints.highWatermarks.set('t-0', offset)
    return checkpoints.storeOffsets(HIGH_WATERMARKS)
  }
  const first = new Checkpoints(disk, '/')
  const failToStore = (offset: number) => {
    disk.inject({ operation: 'syncDirectory', code: 'EMFILE', times: 1 })
    return expect(store(first, offset)).rejects.toThrow('EMFILE')
  }
  const stored = () => new Checkpoints(disk, '/').highWatermarks.get('t-0')
  await store(first, 1)
  await failToStore(2)
  await store(first, 1)
  expect(stored()).toBe(1)
  await failToStore(3)
  const next = new Checkpoints(disk, '/')
  next.distrustFiles()
  await store(next, 3)
  disk.cutPower('lost')
  expect(stored()).toBe(3)
})

it('the marker of a clean stop does not return with a power cut after the next start', async () => {
  const machine = await written(1)
  await machine.stop()
  expect(machine.disk.files()).toContain('/data/.kafka_cleanshutdown')
  await machine.start()
  machine.disk.cutPower('lost')
  expect(machine.disk.files()).not.toContain('/data/.kafka_cleanshutdown')
})

it('a start after a failed sync stores the checkpoints again, although they look right', async () => {
  const machine = await written(1)
  await machine.stop()
  markCacheUntrusted(machine.disk, '/data')
  const replaced = vi.spyOn(machine.disk, 'replaceWhole')
  await machine.start()
  expect(replaced.mock.calls.map(([path]) => path)).toContain(
    '/data/recovery-point-offset-checkpoint',
  )
})
