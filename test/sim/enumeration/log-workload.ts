import type { Log } from '../../../src/broker/log/log.ts'
import type { SimulatedDisk } from '../disk.ts'
import { clientBatch, type LogLife, type StoredBatch } from './log-model.ts'

/**
 * The promises about the log at the time of a disk operation, whether or not that operation takes
 * effect.
 */
export interface Promises {
  readonly doing: string
  /** Offsets below it survive. */
  readonly durableOffset: number
  /** Offsets below it do not reappear. */
  readonly startOffset: number
  /** The highest log start offset that was requested. */
  readonly wantedStartOffset: number
  /**
   * Every batch ever accepted at an offset, oldest first: after a truncation, offsets are written
   * again.
   */
  readonly accepted: ReadonlyMap<number, readonly StoredBatch[]>
  readonly isDeleted: boolean
}

export interface CrashPoint {
  readonly operation: number
  readonly promises: Promises
  readonly disk: SimulatedDisk
}

/**
 * Applies every kind of operation to a log, and copies the disk at each disk operation. The process
 * continues; crashes are tested on the copies.
 */
export class LogWorkload {
  readonly points: CrashPoint[] = []
  readonly #life: LogLife
  readonly #accepted = new Map<number, StoredBatch[]>()
  readonly #sequences = new Map<number, number>()
  #log: Log | undefined
  #doing = ''
  /** During a truncation, only offsets below it are promised. */
  #cutTo = Number.POSITIVE_INFINITY
  #wantedStart = 0
  #isDeleted = false
  #count = 0

  constructor(life: LogLife) {
    this.#life = life
  }

  async run(): Promise<void> {
    this.#life.disk.onOperation = (operation) => {
      const disk = this.#life.disk.copy(operation)
      this.points.push({ operation, promises: this.#promises(), disk })
    }
    for (const [name, step] of this.#script()) {
      this.#doing = name
      await step()
    }
    this.#life.disk.onOperation = undefined
  }

  *#script(): Generator<[string, () => Promise<unknown>]> {
    yield ['create', () => this.#create()]
    yield ['append', () => this.#append(3)]
    yield ['append and flush', () => this.#appendDurably(4)]
    yield ['roll', () => this.#appendDurably(12)]
    yield ['checkpoint', () => this.#life.logs.checkpoint()]
    yield ['append on', () => this.#appendDurably(6)]
    yield ['delete records', () => this.#deleteRecords()]
    yield ['append behind it', () => this.#appendDurably(8)]
    yield ['retention', () => this.#life.logs.applyRetention()]
    yield ['let removals happen', () => this.#life.world.sleep(100)]
    yield ['truncate', () => this.#truncate()]
    yield ['append at the cut', () => this.#appendDurably(10)]
    yield ['checkpoint again', () => this.#life.logs.checkpoint()]
    yield ['move', () => this.#move('/more')]
    yield ['append without a sync', () => this.#append(3)]
    yield ['delete the topic', () => this.#delete()]
    yield ['let the files go', () => this.#life.world.sleep(100)]
  }

  #promises(): Promises {
    const log = this.#log
    return {
      doing: this.#doing,
      durableOffset: Math.min(log?.durableOffset ?? 0, this.#cutTo),
      startOffset: log?.logStartOffset ?? 0,
      wantedStartOffset: this.#wantedStart,
      accepted: new Map([...this.#accepted].map(([offset, batches]) => [offset, [...batches]])),
      isDeleted: this.#isDeleted,
    }
  }

  async #create(): Promise<void> {
    this.#log = await this.#life.open()
  }

  #require(): Log {
    if (this.#log === undefined) throw new Error('the log is made first')
    return this.#log
  }

  async #append(batches: number): Promise<void> {
    const log = this.#require()
    for (let done = 0; done < batches; done++) {
      const count = 1 + (this.#count++ % 3)
      // Every third batch has no producer id.
      const producerId = this.#count % 3 === 0 ? -1 : this.#count % 3
      const sequence = producerId < 0 ? -1 : (this.#sequences.get(producerId) ?? 0)
      const batch = clientBatch(`batch ${this.#count}`, count, producerId, sequence)
      const bytes = batch.toString('base64', 16)
      const { errorCode, baseOffset, lastOffset } = log.append(batch, 'client', 0)
      if (errorCode !== 0) throw new Error(`append answers ${errorCode}`)
      this.#sequences.set(producerId, sequence + count)
      const stored = {
        baseOffset,
        nextOffset: lastOffset + 1,
        producerId,
        baseSequence: sequence,
        bytes,
      }
      this.#accepted.set(baseOffset, [...(this.#accepted.get(baseOffset) ?? []), stored])
      await this.#life.world.sleep(1)
    }
  }

  async #appendDurably(batches: number): Promise<void> {
    await this.#append(batches)
    await this.#require().flush()
  }

  async #deleteRecords(): Promise<void> {
    const log = this.#require()
    const target = Math.floor((log.logStartOffset + log.logEndOffset) / 2)
    this.#wantedStart = target
    await log.advanceLogStart(target)
  }

  async #truncate(): Promise<void> {
    const log = this.#require()
    const target = log.logEndOffset - 9
    this.#cutTo = target - 3
    await log.truncateTo(target)
    const end = log.logEndOffset
    // Sequences continue after the last remaining batch of each producer.
    this.#sequences.clear()
    for (const [offset, versions] of [...this.#accepted].sort(([a], [b]) => a - b)) {
      const last = versions.at(-1)
      if (last === undefined || offset >= end || last.producerId < 0) continue
      this.#sequences.set(last.producerId, last.baseSequence + last.nextOffset - offset)
    }
    this.#cutTo = Number.POSITIVE_INFINITY
  }

  /** Moves the log to another directory while it is written to. */
  async #move(path: string): Promise<void> {
    const { logs, world } = this.#life
    const directory = logs.directories.find((each) => each.path === path)
    if (directory === undefined) throw new Error(`there is no directory ${path}`)
    this.#life.onMoved = (log) => {
      this.#log = log
    }
    await logs.moves.begin(this.#require(), directory)
    for (;;) {
      const log = this.#require()
      if (log.isOpen && logs.directoryOf(log) === directory) return
      if (log.isOpen) await this.#append(1)
      await world.sleep(1)
    }
  }

  async #delete(): Promise<void> {
    this.#isDeleted = true
    await this.#life.logs.delete(this.#require())
  }
}
