import { LAST_WATERMARK, NO_WATERMARK } from '../plan/window-spec.ts'
import { Feed } from './feed.ts'
import type { PartitionCheckpoint } from './stream-checkpoint.ts'

/** The first record of a partition whose time is in a new pane, an interval of `paneMs`. */
interface PaneStart {
  readonly offset: number
  /** The largest event time before the record at `offset`. */
  readonly time: number
  readonly paneEnd: number
}

/** What the partitions of a stream share. */
export interface StreamSettings {
  readonly topic: string
  readonly delayMs: number
  readonly idleMs: number
  /** Windows that are rebuilt from the topic begin at multiples of this. It is 0 without any. */
  readonly paneMs: number
  /** The slot of partition 0. A slot is a number for a partition that is unique in the script. */
  readonly firstSlot: number
}

/** Tracks the event time of one partition, and the offset from which open windows are rebuilt. */
export class StreamPartition {
  readonly slot: number
  feed: Feed
  /** The largest event time so far. */
  time: number
  /** The watermark that the partition had before its last batch. */
  earlierWatermark = NO_WATERMARK
  readonly #settings: StreamSettings
  readonly #start: PartitionCheckpoint
  #paneStarts: PaneStart[] = []
  #refused: PartitionCheckpoint['refused'][number][]

  /** Until `endReplay`, the feed has the records that a restart must read again. */
  constructor(settings: StreamSettings, partition: number, start: PartitionCheckpoint) {
    this.#settings = settings
    this.#start = start
    this.slot = settings.firstSlot + partition
    this.feed = new Feed({ topic: settings.topic, partition }, start.replayOffset, start.offset)
    this.time = start.replayTime
    this.#refused = [...start.refused]
  }

  endReplay(): void {
    this.feed = new Feed(this.feed, this.#start.offset, this.#start.endOffset ?? Infinity)
    this.time = this.#start.time
  }

  get isIdle(): boolean {
    const { idleMs } = this.#settings
    return idleMs > 0 && this.feed.quietMs >= idleMs && this.feed.queuedBytes === 0
  }

  /** The watermark by which the next record is judged. */
  get watermark(): number {
    return this.time === NO_WATERMARK ? NO_WATERMARK : this.time - this.#settings.delayMs
  }

  /**
   * Advances the event time with the next record, or returns false if its time is after `latestMs`.
   * A replayed record is judged by the limit that applied when it was first read.
   */
  accepts(offset: number, time: number, latestMs: number): boolean {
    if (offset < this.#start.offset) {
      const limit = this.#refused.find(([until]) => until >= offset)?.[1] ?? LAST_WATERMARK
      if (time > limit) return false
    } else if (time > latestMs) {
      if (this.#refused.at(-1)?.[1] === latestMs) this.#refused.pop()
      this.#refused.push([offset, latestMs])
      return false
    }
    if (time <= this.time) return true
    const { paneMs } = this.#settings
    if (paneMs > 0 && time >= (this.#paneStarts.at(-1)?.paneEnd ?? NO_WATERMARK)) {
      const paneEnd = (Math.floor(time / paneMs) + 1) * paneMs
      this.#paneStarts.push({ offset, time: this.time, paneEnd })
    }
    this.time = time
    return true
  }

  /** Returns the partition's position. `openFromMs` is the start of the first open window. */
  checkpoint(openFromMs: number): PartitionCheckpoint {
    const { offset } = this.feed
    this.#paneStarts = this.#paneStarts.filter(({ paneEnd }) => paneEnd > openFromMs)
    const { offset: replayOffset, time: replayTime } = this.#paneStarts[0] ?? {
      offset,
      time: this.time,
    }
    this.#refused = this.#refused.filter(([until]) => until >= replayOffset)
    const { endOffset } = this.#start
    return { offset, time: this.time, replayOffset, replayTime, refused: this.#refused, endOffset }
  }
}
