import { expect, it } from 'vitest'
import type { Log } from '../../../../src/broker/log/log.ts'
import type { SimulatedDisk } from '../../../sim/disk.ts'
import { clientBatch, LogLife, readAll } from '../../../sim/enumeration/log-model.ts'
import { VARIANTS } from '../../../sim/enumeration/recovered-log.ts'
import { worldlyDisk } from '../../../sim/enumeration/worldly-disk.ts'
import { World } from '../../../sim/world.ts'

const LIMIT_MS = 60_000

it.each<[string, (log: Log) => Promise<void>]>([
  ['a truncation inside a batch', (log) => log.truncateTo(32)],
  ['a restart below the log start', (log) => log.restartAt(10)],
  ['a restart above the log end', (log) => log.restartAt(60)],
])('after a crash at any disk operation of %s, no records count as damaged', async (_, cut) => {
  const world = new World(1)
  const disk = worldlyDisk(world)
  const copies: SimulatedDisk[] = []
  const work = async () => {
    const life = await LogLife.start(world, disk)
    const log = await life.open()
    for (let number = 0; number < 8; number++) log.append(clientBatch('old', 5), 'client', 0)
    await log.flush()
    await life.logs.checkpoint()
    await log.advanceLogStart(20)
    disk.onOperation = (operation) => copies.push(disk.copy(operation))
    await cut(log)
  }
  await world.finish(work(), LIMIT_MS, 'the cut')
  for (const [at, copy] of copies.entries()) {
    for (const variant of VARIANTS) {
      const later = new World(at)
      const crashed = worldlyDisk(later)
      crashed.takeOver(copy)
      crashed.cutPower(variant)
      const recover = async () => {
        const log = await (await LogLife.start(later, crashed)).open()
        expect(log.firstDamagedOffset, `operation ${at}, ${variant}`).toBeUndefined()
        await readAll(log)
      }
      await later.finish(recover(), LIMIT_MS, 'recovery')
    }
  }
})

it.each<[string, (log: Log) => Promise<void>]>([
  ['a truncation', (log) => log.truncateTo(10)],
  ['a restart', (log) => log.restartAt(5)],
])(
  '%s while older records are deleted leaves a log that starts at or below its end',
  async (_, cut) => {
    for (let seed = 0; seed < 30; seed++) {
      const world = new World(seed)
      const work = async () => {
        const log = await (await LogLife.start(world, worldlyDisk(world))).open()
        for (let number = 0; number < 8; number++) log.append(clientBatch('old', 5), 'client', 0)
        await log.flush()
        const soon = () => world.sleep(world.random.below(20) / 10)
        // Whichever comes second may be refused.
        await Promise.allSettled([
          soon().then(() => log.advanceLogStart(20)),
          soon().then(() => cut(log)),
        ])
        expect(log.logStartOffset, `SEED=${seed}`).toBeLessThanOrEqual(log.logEndOffset)
      }
      await world.finish(work(), LIMIT_MS, 'the cut')
    }
  },
)
