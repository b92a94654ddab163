import type { TopicTable } from '../plan/topic-table.ts'
import { NO_WATERMARK } from '../plan/window-spec.ts'
import type { Batch } from './batch.ts'

/** The idle timeout of a table that sets none. A seldom written table must not hold a join. */
const IDLE_MS = 5_000

interface Partition {
  time: number
  end: number
  changedMs: number
}

/** How far a table has come, for the records that are joined with it FOR SYSTEM_TIME AS OF. */
export class TableWatermark {
  /** Whether a version has come after records of its time were joined, since the table was idle. */
  wasBehind = false
  readonly #delayMs: number
  readonly #idleMs: number
  readonly #maxAheadMs: number
  readonly #partitions: Partition[] = []
  /** The smallest watermark of all partitions, and of those that are not idle. */
  #ofAll = NO_WATERMARK
  #ofActive = NO_WATERMARK
  #readAtMs = 0
  /** The latest time that only the idleness of a partition has let pass. */
  #passedTo = NO_WATERMARK

  constructor({ watermark, idleMs }: TopicTable, maxAheadMs: number) {
    this.#delayMs = watermark?.delayMs ?? 0
    this.#idleMs = idleMs || IDLE_MS
    this.#maxAheadMs = maxAheadMs
  }

  /**
   * Whether the versions up to a record's time can be taken to be there. The next change of an idle
   * partition may be just behind the stream, so a record that is new waits a little for that too.
   */
  hasReached(time: number, timestampMs: number): boolean {
    if (!(time > this.#ofAll)) return true
    const isNew = Math.abs(this.#readAtMs - timestampMs) < Math.min(this.#idleMs, IDLE_MS)
    if (time > this.#ofActive || isNew) return false
    this.#passedTo = Math.max(this.#passedTo, time)
    return true
  }

  /** A time that is far behind sets its partition back, so that a fast clock ends no wait. */
  noteTimes({ count, weights, problems, partitions }: Batch, times: Float64Array): void {
    for (let index = 0; index < count; index++) {
      if (!(weights[index]! > 0) || problems.has(index)) continue
      const [partition, time] = [this.#partition(partitions[index]!), times[index]!]
      this.wasBehind ||= time > partition.time && time <= this.#passedTo
      if (time > partition.time || time < partition.time - this.#delayMs - this.#maxAheadMs)
        partition.time = time
    }
  }

  /** Notes that the table is read to `ends`, for which it asked at `nowMs` and `monotonicMs`. */
  noteEnds(ends: readonly number[], nowMs: number, monotonicMs: number): void {
    ;[this.#ofAll, this.#ofActive, this.#readAtMs] = [Infinity, Infinity, nowMs]
    for (const [index, end] of ends.entries()) {
      const partition = this.#partition(index)
      if (end !== partition.end) Object.assign(partition, { end, changedMs: monotonicMs })
      const watermark = partition.time - this.#delayMs
      this.#ofAll = Math.min(this.#ofAll, watermark)
      if (monotonicMs - partition.changedMs < this.#idleMs)
        this.#ofActive = Math.min(this.#ofActive, watermark)
    }
  }

  #partition(index: number): Partition {
    this.#partitions[index] ??= { time: NO_WATERMARK, end: -1, changedMs: 0 }
    return this.#partitions[index]
  }
}
