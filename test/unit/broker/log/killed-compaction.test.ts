import { expect, it } from 'vitest'
import { AbortedRanges } from '../../../../src/records/aborted-ranges.ts'
import { isControl, recordCountOf } from '../../../../src/records/batch.ts'
import { buildMarker } from '../../../../src/records/transaction-marker.ts'
import { SimulatedDisk } from '../../../sim/disk.ts'
import { SeededRandom } from '../../../sim/seeded-random.ts'
import { CompactedLog, keyed } from './compacted-log.ts'
import { readAll, testEnv, turn } from './harness.ts'

const SEEDS = 20

/** A compacted log with transactions, whose process is killed again and again. */
class KilledLog {
  readonly random: SeededRandom
  compacted!: CompactedLog<SimulatedDisk>
  /** Whether each record of an ended transaction is committed, by offset. */
  readonly #isCommitted = new Map<number, boolean>()
  readonly #open: number[][] = [[], [], []]
  readonly #sequences = [0, 0, 0]

  constructor(seed: number) {
    this.random = new SeededRandom(seed)
  }

  async start(disk = new SimulatedDisk({ seed: 1 })): Promise<this> {
    const settings = { 'segment.bytes': '600', 'min.cleanable.dirty.ratio': '0' }
    this.compacted = new CompactedLog(testEnv(disk), settings)
    await this.compacted.start()
    return this
  }

  async write(count: number): Promise<void> {
    const { compacted, random } = this
    const timestampMs = compacted.env.clock.now()
    for (let step = 0; step < count; step++) {
      const producerId = random.below(3)
      const producer = { producerId, producerEpoch: 0 }
      const open = this.#open[producerId]!
      if (open.length > 0 && random.oneIn(2)) {
        const committed = random.oneIn(2)
        const marker = buildMarker({ committed, coordinatorEpoch: 0, ...producer }, timestampMs)
        compacted.log.append(marker, 'coordinator', 0)
        for (const offset of open.splice(0)) this.#isCommitted.set(offset, committed)
        continue
      }
      const records = keyed([[`key ${random.below(6)}`, 'value']])
      const fields = { baseSequence: this.#sequences[producerId]!++, transactional: true }
      open.push(compacted.append({ records, timestampMs, ...fields, ...producer }))
    }
    await compacted.log.flush()
  }

  /** Resolves to the disk as a kill leaves it, at each turn of one compaction and after it. */
  async disksDuringCompaction(): Promise<SimulatedDisk[]> {
    const { logs, env } = this.compacted
    const disks: SimulatedDisk[] = []
    let isDone = false
    void logs.cleanOne().finally(() => {
      isDone = true
    })
    do {
      await turn()
      disks.push(env.disk.copy(1))
    } while (!isDone)
    return disks
  }

  /** Reads as a consumer with read_committed, and resolves to what is wrong or was warned of. */
  async faults(): Promise<string[]> {
    const { log, env } = this.compacted
    const aborted = new AbortedRanges(await log.abortedTransactions(0, log.logEndOffset))
    const wrong = (await readAll(log)).flatMap(({ bytes, baseOffset }) => {
      const isLeftOut = aborted.leavesOut(bytes, 0)
      if (isControl(bytes, 0) || recordCountOf(bytes, 0) === 0) return []
      return this.#isCommitted.get(baseOffset) === isLeftOut ? `offset ${baseOffset}` : []
    })
    const warnings = env.lines.filter(({ level }) => level === 'warn' || level === 'error')
    return [...wrong, ...warnings.map(({ message }) => message)]
  }
}

it('no kill makes a transaction index seem damaged', { tags: 'system' }, async () => {
  for (let seed = 1; seed <= SEEDS; seed++) {
    const run = await new KilledLog(seed).start()
    const { random } = run
    for (let round = 0; round < 8; round++) {
      await run.write(random.below(40))
      const disk = random.pick(await run.disksDuringCompaction())
      // A kill just after a roll leaves a segment without a snapshot.
      const snapshots = disk.files().filter((path) => path.endsWith('.snapshot'))
      if (snapshots.length > 0) await disk.remove(random.pick(snapshots))
      await run.start(disk)
      // A start that reads nothing must leave no false checksum to the next one.
      if (random.oneIn(2)) {
        await run.compacted.logs.checkpoint()
        await run.start(disk.copy(1))
      }
      expect.soft(await run.faults(), `SEED=${seed}`).toEqual([])
    }
  }
})

it.each([
  ['is lost', 'after', (disk: SimulatedDisk, path: string) => disk.remove(path)],
  ['is torn', 'after', tear],
  ['is torn', 'during', tear],
])(
  'a transaction index that %s is reported after a kill %s a compaction',
  async (_, when, harm) => {
    const run = await new KilledLog(1).start()
    await run.write(60)
    const disks = await run.disksDuringCompaction()
    const isSwapped = (disk: SimulatedDisk) =>
      disk.files().some((path) => path.endsWith('.deleted'))
    const disk = (when === 'after' ? disks.at(-1) : disks.find(isSwapped))!
    const indexes = disk.files().filter((path) => path.endsWith('.txnindex'))
    await harm(disk, indexes[1]!)
    await run.start(disk)
    expect(await run.faults()).toEqual(['a damaged transaction index was rebuilt'])
  },
)

function tear(disk: SimulatedDisk, path: string): void {
  disk.open(path, 'existing').truncate(5)
}
