import { expect, it } from 'vitest'
import { ErrorCode } from '#protocol'
import type { Log } from '../../../../src/broker/log/log.ts'
import { stampOffset } from '../../../../src/records/batch.ts'
import type { SimulatedDisk } from '../../../sim/disk.ts'
import { clientBatch, LogLife, readAll } from '../../../sim/enumeration/log-model.ts'
import { worldlyDisk } from '../../../sim/enumeration/worldly-disk.ts'
import { World } from '../../../sim/world.ts'

const LIMIT_MS = 60_000
const WORK_MS = 120
/** With these seeds, durable records were lost after a crash, or taken for damaged. */
const SEEDS = [4, 24, 65]

/**
 * A follower's log during truncations, restarts, deletions, retention and checkpoints, which all
 * overlap. Crashes are tried on copies of its disk.
 */
class BusyLog {
  readonly #seed: number
  readonly #world: World
  readonly #disk: SimulatedDisk
  /** The latest batch that was accepted at each offset. */
  readonly #accepted = new Map<number, string>()
  readonly #crashes: (() => Promise<void>)[] = []
  /** Offset from which on records may be missing, while they are being removed. */
  #cutFrom = Number.POSITIVE_INFINITY
  #epoch = 0
  #count = 0

  constructor(seed: number) {
    this.#seed = seed
    this.#world = new World(seed)
    this.#disk = worldlyDisk(this.#world)
  }

  async run(): Promise<void> {
    await this.#world.finish(this.#work(), LIMIT_MS, 'the work')
    for (const crash of this.#crashes) await crash()
  }

  async #work(): Promise<void> {
    const { random } = this.#world
    const life = await LogLife.start(this.#world, this.#disk)
    const log = await life.open()
    const anyOffset = () => random.between(log.logStartOffset, log.logEndOffset)
    await Promise.all([
      this.#often(30, () => void this.#epoch++),
      this.#often(2, () => this.#append(log)),
      this.#often(10, () => log.advanceLogStart(anyOffset())),
      this.#often(10, () => log.applyRetention(this.#world.nowMs)),
      this.#often(8, () => life.logs.checkpoint()),
      this.#often(20, () => this.#cut(log, anyOffset())),
      this.#often(8, () => this.#crash(log)),
    ])
    await log.flush()
    if (random.oneIn(3)) await life.logs.close()
    this.#crash(log, await contentOf(log))
  }

  async #often(pauseMs: number, work: () => unknown): Promise<void> {
    while (this.#world.nowMs < WORK_MS) {
      await this.#world.sleep(this.#world.random.below(pauseMs * 10) / 10)
      // An offset may have been removed in the meantime.
      await Promise.resolve()
        .then(work)
        .catch((error) => expect(error).toMatchObject({ code: ErrorCode.OFFSET_OUT_OF_RANGE }))
    }
  }

  #append(log: Log): void {
    const producerId = this.#world.random.between(-1, 2)
    const sequence = producerId < 0 ? -1 : 10 * this.#count
    const batch = clientBatch(
      `${this.#count++}`,
      this.#world.random.between(1, 5),
      producerId,
      sequence,
    )
    stampOffset(batch, log.logEndOffset, this.#epoch)
    const { errorCode, baseOffset } = log.append(batch, 'replication', this.#epoch)
    if (errorCode === 0) this.#accepted.set(baseOffset, batch.toString('base64', 16))
  }

  async #cut(log: Log, offset: number): Promise<void> {
    if (!log.isOpen) return
    const restarts = this.#world.random.oneIn(4)
    this.#cutFrom = restarts ? 0 : offset - 5
    const jump = this.#world.random.between(-5, 5)
    await (restarts ? log.restartAt(Math.max(0, offset + jump)) : log.truncateTo(offset))
    this.#cutFrom = Number.POSITIVE_INFINITY
  }

  /**
   * Cuts the power of a copy of the machine. `content` is what must be there, if the log is at
   * rest.
   */
  #crash({ recoveryPoint, logStartOffset }: Log, content?: LogContent): void {
    const isBeingCut = this.#cutFrom < Number.POSITIVE_INFINITY
    const durable = Math.min(recoveryPoint, this.#cutFrom)
    const copy = this.#disk.copy(this.#seed)
    const accepted = new Map(this.#accepted)
    const when = `SEED=${this.#seed}, crash at ${this.#world.nowMs} ms`
    const look = async (world: World, disk: SimulatedDisk) => {
      const log = await (await LogLife.start(world, disk)).open()
      expect(log.firstDamagedOffset, when).toBeUndefined()
      expect(log.logEndOffset, when).toBeGreaterThanOrEqual(durable)
      if (!isBeingCut) expect(log.logStartOffset, when).toBeGreaterThanOrEqual(logStartOffset)
      const found = await contentOf(log)
      for (const [offset, bytes] of found.batches) expect(bytes, when).toBe(accepted.get(offset))
      if (content !== undefined) expect(found, when).toEqual(content)
    }
    this.#crashes.push(() => {
      const world = new World(this.#seed)
      const disk = worldlyDisk(world)
      disk.takeOver(copy)
      disk.cutPower()
      return world.finish(look(world, disk), LIMIT_MS, 'the recovery')
    })
  }
}

async function contentOf(log: Log) {
  const { logStartOffset, logEndOffset } = log
  const batches = await readAll(log)
  return {
    range: [logStartOffset, logEndOffset],
    batches: batches.map(({ baseOffset, bytes }) => [baseOffset, bytes] as const),
    epochs: batches.map(({ nextOffset }) => log.epochAt(nextOffset - 1)),
    sequences: new Map(log.producers().map((one) => [one.producerId, one.lastSequence])),
  }
}

type LogContent = Awaited<ReturnType<typeof contentOf>>

it.each(SEEDS)('keeps its records while all kinds of deletion overlap, SEED=%i', (seed) =>
  new BusyLog(seed).run(),
)
