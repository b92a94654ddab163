import { pause } from '../../../env/pause.ts'
import { TimeBudget } from '../../../env/time-budget.ts'
import {
  baseOffsetOf,
  isControl,
  lastOffsetDeltaOf,
  recordCountOf,
  sizeOf,
} from '../../../records/batch.ts'
import { eachBatchIn } from './indexed-log.ts'
import type { Build } from './run-store.ts'

const READ_BYTES = 512 * 1024
/** Limit on the batches kept in memory, and on what is read at once to outrun producers. */
const MAX_TAIL_BYTES = 8 * 1024 * 1024
/** Polling interval while the log or the index waits for the disk. */
const WAIT_MS = 10
const REPORT_MS = 10_000

/** Thrown when the index files cannot be brought up to date from the log. */
export class OutdatedRuns extends Error {
  override readonly name = 'OutdatedRuns'
}

export interface CatchUpOptions extends Build {
  readonly add: (bytes: Buffer, at: number) => void
  readonly isBacklogged: () => boolean
  /**
   * True if the log may have been compacted since the index files were written. A gap may then have
   * held a tombstone of a key that they still have.
   */
  readonly refusesGaps: boolean
}

/** Reads the records that an index lacks from the log, in slices, while appends go on. */
export class CatchUp {
  readonly #options: CatchUpOptions
  readonly #startMs: number
  #offset: number
  /**
   * Copies of the batches appended from `#tailFrom` on, which may not be readable yet. They are
   * collected once the index is near the log end.
   */
  #tail: Buffer[] | undefined
  #tailFrom = 0
  #tailBytes = 0
  /** Bytes to read without a pause, so that the end comes closer however fast producers are. */
  #owedBytes = 0
  #reportedMs: number

  constructor(options: CatchUpOptions) {
    this.#options = options
    this.#offset = options.tables.to
    this.#startMs = options.context.env.clock.monotonicMs()
    this.#reportedMs = this.#startMs
  }

  /** Notes an appended batch. Must be called for each one until `run` has called `done`. */
  accepted(batch: Buffer): void {
    this.#owedBytes = Math.min(this.#owedBytes + 2 * batch.length, MAX_TAIL_BYTES)
    if (this.#tail === undefined) return
    this.#tailBytes += batch.length
    if (this.#tailBytes > MAX_TAIL_BYTES) this.#tail = undefined
    else this.#tail.push(Buffer.from(batch))
  }

  /** Reads the log, and calls `done` once all is indexed. May be run again after a failure. */
  async run(done: () => void): Promise<void> {
    const { context, log, throwIfStopped, isBacklogged, add } = this.#options
    for (let goal = log.writtenOffset; ;) {
      throwIfStopped()
      if (this.#offset < log.logStartOffset) throw new OutdatedRuns('retention has passed it')
      if (this.#tail === undefined && this.#offset >= goal) {
        this.#tail = []
        this.#tailBytes = 0
        this.#tailFrom = log.logEndOffset
        goal = log.logEndOffset
      }
      if (this.#tail !== undefined && this.#offset >= this.#tailFrom) break
      const before = this.#offset
      if (before < log.writtenOffset && !isBacklogged()) await this.#readSlice()
      if (this.#offset === before) await pause(context.env.clock, WAIT_MS)
      this.#report()
    }
    for (const batch of this.#tail) if (baseOffsetOf(batch, 0) >= this.#offset) add(batch, 0)
    if (this.#reportedMs > this.#startMs) this.#log('the key index is complete')
    done()
  }

  async #readSlice(): Promise<void> {
    const { context, log, source, throwIfStopped } = this.#options
    const read = () => source.read(this.#offset, Math.max(READ_BYTES, this.#owedBytes))
    // The bucket is read outside the shared queue, so that other indexes do not wait for it.
    const remote = this.#offset < log.localLogStartOffset ? await read() : undefined
    await context.keyIndexes.catchUps.run(async () => {
      throwIfStopped()
      if (remote === undefined && this.#offset < log.localLogStartOffset) return
      const { writtenOffset } = log
      const slice = remote ?? (await read())
      const budget = new TimeBudget(context.env.clock)
      const pace = {
        isOver: () => this.#owedBytes === 0 && budget.isOver(true),
        pause: () => budget.pause(),
      }
      await eachBatchIn(slice, pace, (bytes, at) => this.#add(bytes, at))
      // An empty read counts as the end: a compacted log that was truncated may end with a gap.
      const isAtEnd = remote === undefined && slice.sizeBytes === 0
      this.#offset = Math.max(this.#offset, isAtEnd ? writtenOffset : slice.nextOffset)
      await budget.pause()
    })
  }

  #add(bytes: Buffer, at: number): void {
    const { tables, throwIfStopped, refusesGaps, add } = this.#options
    throwIfStopped()
    const isThinned = recordCountOf(bytes, at) <= lastOffsetDeltaOf(bytes, at)
    const hasGap = baseOffsetOf(bytes, at) > tables.to || (isThinned && !isControl(bytes, at))
    if (refusesGaps && hasGap) throw new OutdatedRuns('the log was compacted without it')
    add(bytes, at)
    this.#offset = tables.to
    this.#owedBytes = Math.max(0, this.#owedBytes - sizeOf(bytes, at))
  }

  #report(): void {
    const nowMs = this.#options.context.env.clock.monotonicMs()
    if (nowMs - this.#reportedMs < REPORT_MS) return
    this.#reportedMs = nowMs
    this.#log('building the key index')
  }

  #log(message: string): void {
    const { topic, partition, logEndOffset } = this.#options.log
    const fields = { topic, partition, offset: this.#offset, logEndOffset }
    this.#options.context.env.logger.info(fields, message)
  }
}
