import { expect, it } from 'vitest'
import { RETRY_MS } from '../../../../src/broker/log/disk-errors.ts'
import { append } from './harness.ts'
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
