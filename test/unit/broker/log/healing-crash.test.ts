import { expect, it } from 'vitest'
import type { Log } from '../../../../src/broker/log/log.ts'
import { buildMarker } from '../../../../src/records/transaction-marker.ts'
import type { SimulatedDisk } from '../../../sim/disk.ts'
import { bytesOf, LogLife } from '../../../sim/enumeration/log-model.ts'
import { worldlyDisk } from '../../../sim/enumeration/worldly-disk.ts'
import { World } from '../../../sim/world.ts'
import { batchesIn, batchOf } from './harness.ts'

const LIMIT_MS = 60_000
const FOLDER = '/data/enumerated-0'

/** Writes five segments of aborted transactions, some of which span two, in rising epochs. */
async function write(log: Log): Promise<void> {
  for (let number = 0; number < 8; number++) {
    const producer = { producerId: 1 + (number % 2), producerEpoch: 0 }
    const options = { transactional: true, baseSequence: number >> 1, ...producer }
    log.append(batchOf(['x'.repeat(100)], options), 'client', number)
    const marker = buildMarker({ coordinatorEpoch: 0, committed: false, ...producer }, 0)
    log.append(marker, 'coordinator', number)
  }
  await log.flush()
}

async function contentOf(log: Log) {
  const aborted = await log.abortedTransactions(0, log.logEndOffset)
  const producers = log.producers().sort((a, b) => a.producerId - b.producerId)
  const batches = (await bytesOf(log)).toString('hex')
  return { batches, aborted, producers, epochs: log.epochs, damage: log.damage }
}

const segmentsOn = (disk: SimulatedDisk) =>
  disk
    .files()
    .filter((file) => file.endsWith('.log'))
    .sort()

it.each<[string, number[], RegExp]>([
  ['its first segments', [0, 1], /\.txnindex$/],
  ['segments in the middle, with all that was derived', [1, 2], /index$|snapshot$|epoch/],
])('a log that has lost %s heals, whenever the power fails', async (_, lost, derived) => {
  const world = new World(1)
  const disk = worldlyDisk(world)
  const open = async (on: World, its: SimulatedDisk) => (await LogLife.start(on, its)).open()
  const damage = async () => {
    const life = await LogLife.start(world, disk)
    const log = await life.open()
    await write(log)
    const content = await contentOf(log)
    await life.logs.close()
    expect(segmentsOn(disk)).toHaveLength(5)
    const files = segmentsOn(disk).filter((_, index) => lost.includes(index))
    const batches = batchesIn(files.map((file) => disk.readWhole(file)!))
    for (const file of disk.files()) {
      if (files.includes(file) || derived.test(file)) await disk.remove(file)
    }
    await disk.syncDirectory(FOLDER)
    return { content, batches }
  }
  const { content, batches } = await world.finish(damage(), LIMIT_MS, 'the damage')
  const expectHealed = async (log: Log, what: string) => {
    await log.healing.heal({
      startOffset: 0,
      sharedEnd: 16,
      // The leader has nothing but the lost batches.
      read: async (offset) => batches.flatMap((it) => (it.baseOffset === offset ? [it.bytes] : [])),
      isFollowed: () => true,
    })
    expect(await contentOf(log), what).toEqual(content)
  }
  const log = await world.finish(open(world, disk), LIMIT_MS, 'the start')
  const copies: SimulatedDisk[] = []
  disk.onOperation = (operation) => copies.push(disk.copy(operation))
  await world.finish(expectHealed(log, 'without a crash'), LIMIT_MS, 'the healing')
  for (const [at, copy] of [...copies, disk].entries()) {
    const later = new World(at)
    const crashed = worldlyDisk(later)
    crashed.takeOver(copy)
    crashed.cutPower()
    const healed = open(later, crashed).then((again) => expectHealed(again, `operation ${at}`))
    await later.finish(healed, LIMIT_MS, 'recovery')
  }
})
