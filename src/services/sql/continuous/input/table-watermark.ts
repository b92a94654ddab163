import type { Settings } from '../plan/settings.ts'
import type { TopicTable } from '../plan/topic-table.ts'
import { NO_WATERMARK } from '../plan/window-spec.ts'
import type { Batch } from './batch.ts'

/** A new record waits up to this long for an idle table. It is also a bounded run's idle timeout. */
export const BRIEF_WAIT_MS = 5_000

interface Partition {
  time: number
  /** When `time` was first seen to be what it is. It is undefined until the table's end is reached. */
  movedMs: number | undefined
}

/** How far a table has come, for the records that are joined with it FOR SYSTEM_TIME AS OF. */
export class TableWatermark {
  /** Whether a version has come after records of its time were joined. */
  wasBehind = false
  /** Whether a record that is not merged yet has left its partition's time as it was. */
  hasStoodStill = false
  /** The idle timeout. With 0, records wait for as long as the table takes. */
  readonly idleMs: number
  readonly #delayMs: number
  readonly #maxAheadMs: number
  readonly #maxFutureMs: number
  readonly #partitions: Partition[] = []
  /** The smallest watermark of all partitions, and of those that are not idle. */
  #ofAll = NO_WATERMARK
  #ofActive = NO_WATERMARK
  /** Whether the table's own times are in the future, as those of another zone can be. */
  #isAhead = false
  #readAtMs = 0
  /** The latest time that was joined before the watermark had reached it. */
  #passedTo = NO_WATERMARK

  constructor({ watermark, idleMs }: TopicTable, settings: Settings, isBoundedRun: boolean) {
    this.#delayMs = watermark?.delayMs ?? 0
    this.idleMs = idleMs || (isBoundedRun ? BRIEF_WAIT_MS : 0)
    this.#maxAheadMs = settings.maxAheadMs
    this.#maxFutureMs = settings.maxFutureMs
  }

  /**
   * Whether the versions up to a record's time can be taken to be there. The next change of an idle
   * partition may be just behind the stream, so a record that is new waits a little for that too.
   */
  hasReached(time: number, timestampMs: number): boolean {
    if (!(time > this.#ofAll)) return true
    if (this.idleMs === 0) return false
    const isNew = Math.abs(this.#readAtMs - timestampMs) < Math.min(this.idleMs, BRIEF_WAIT_MS)
    // A record from a fast clock would hold its partition for hours, although the table is busy.
    const isFast = time > this.#readAtMs + (this.#isAhead ? this.#maxFutureMs : this.#maxAheadMs)
    if (isNew || (time > this.#ofActive && !isFast)) return false
    this.pass(time)
    return true
  }

  /** Notes that a record is joined without waiting for its time. */
  pass(time: number): void {
    if (time > this.#passedTo) this.#passedTo = time
  }

  /** A record with a right time sets a partition back from the future, so a fast clock ends no wait. */
  noteTimes(
    { count, weights, problems, partitions, timestamps }: Batch,
    times: Float64Array,
  ): void {
    for (let index = 0; index < count; index++) {
      if (weights[index] === 0 || problems.has(index)) continue
      const [partition, time] = [this.#partition(partitions[index]!), times[index]!]
      const timestampMs = timestamps[index]!
      const isRight = Math.abs(time - timestampMs) <= this.#maxAheadMs
      const isSetBack = isRight && partition.time > timestampMs + this.#maxAheadMs
      this.hasStoodStill ||= time <= partition.time
      if (!(time > partition.time || isSetBack)) continue
      this.wasBehind ||= time <= this.#passedTo && !isSetBack
      partition.time = time
      partition.movedMs = undefined
    }
  }

  /**
   * Takes the earliest time of the versions in a partition that the table did not have, and that of
   * its new keys. A table that gains keys with older times is being loaded, and is not idle.
   */
  noteVersions(index: number, changedMs: number, addedMs: number): void {
    const partition = this.#partition(index)
    this.wasBehind ||= changedMs <= this.#passedTo
    if (addedMs < partition.time) partition.movedMs = undefined
  }

  /** Notes that the table is read to the end that it had at `nowMs` and `monotonicMs`. */
  noteEnd(partitionCount: number, nowMs: number, monotonicMs: number): void {
    ;[this.#ofAll, this.#ofActive, this.#readAtMs] = [Infinity, Infinity, nowMs]
    for (let index = 0; index < partitionCount; index++) {
      const partition = this.#partition(index)
      partition.movedMs ??= monotonicMs
      const watermark = partition.time - this.#delayMs
      this.#ofAll = Math.min(this.#ofAll, watermark)
      if (monotonicMs - partition.movedMs < this.idleMs)
        this.#ofActive = Math.min(this.#ofActive, watermark)
    }
    this.#isAhead = this.#partitions.some(({ time }) => time > nowMs + this.#maxAheadMs)
  }

  #partition(index: number): Partition {
    this.#partitions[index] ??= { time: NO_WATERMARK, movedMs: undefined }
    return this.#partitions[index]
  }
}
