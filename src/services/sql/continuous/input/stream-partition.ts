import { LAST_WATERMARK, NO_WATERMARK } from '../plan/window-spec.ts'
import { Feed } from './feed.ts'
import type { PartitionCheckpoint } from './stream-checkpoint.ts'
import { WaitingRecords } from './waiting-records.ts'

const IN_FUTURE = "its time is further in the future than 'ottla.max-future' allows"
const EARLY = "its time is further ahead of the records around it than 'ottla.max-ahead' allows"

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
  readonly waiting: WaitingRecords
  feed: Feed
  /** The largest event time so far. */
  time: number
  leadMs: number | undefined
  readTo: number
  /** Limits `sharedWatermark` while this partition's clock is ahead of the others'. */
  ceiling = Infinity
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
    this.readTo = start.readTo ?? 0
    this.waiting = new WaitingRecords({ time: start.time, leadMs: start.leadMs })
  }

  endReplay(): void {
    this.feed = new Feed(this.feed, this.#start.offset, this.#start.endOffset ?? Infinity)
    this.time = this.#start.time
    this.leadMs = this.#start.leadMs
  }

  get isIdle(): boolean {
    const { idleMs } = this.#settings
    const isEmpty = this.feed.queuedBytes === 0 || this.waiting.wait?.isInFuture === true
    return idleMs > 0 && this.feed.quietMs >= idleMs && isEmpty
  }

  /** The watermark by which the next record is judged. */
  get watermark(): number {
    return this.time === NO_WATERMARK ? NO_WATERMARK : this.time - this.#settings.delayMs
  }

  /** The watermark that counts for a statement, and so for the records of other partitions. */
  get sharedWatermark(): number {
    return Math.min(this.watermark, this.ceiling)
  }

  /**
   * Advances the event time with the next record, or returns why the record is set apart. A
   * replayed record is judged by the limit that applied when it was first read.
   */
  refusalOf(offset: number, time: number, timestampMs: number, latestMs: number) {
    if (offset < this.#start.offset) {
      const limit = this.#refused.find(([until]) => until >= offset)?.[1] ?? LAST_WATERMARK
      if (time > limit) return IN_FUTURE
    } else if (time > latestMs || this.waiting.isEarly(offset)) {
      // One limit serves for as long as it lies between the accepted times and the refused ones.
      const former = this.#refused.at(-1)?.[1] ?? NO_WATERMARK
      const isShared = former >= this.time && this.#refused.pop() !== undefined
      const limit = Math.min(time - 1, isShared ? former : Infinity)
      this.#refused.push([offset, Math.max(limit, this.time)])
      return time > latestMs ? IN_FUTURE : EARLY
    }
    if (time <= this.time) return undefined
    const { paneMs } = this.#settings
    if (paneMs > 0 && time >= (this.#paneStarts.at(-1)?.paneEnd ?? NO_WATERMARK)) {
      const paneEnd = (Math.floor(time / paneMs) + 1) * paneMs
      this.#paneStarts.push({ offset, time: this.time, paneEnd })
    }
    this.time = time
    this.leadMs = timestampMs < 0 ? 0 : time - timestampMs
    return undefined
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
    const { time, leadMs } = this
    const readTo = this.readTo > offset ? this.readTo : undefined
    const refused = this.#refused
    return { offset, time, replayOffset, replayTime, refused, endOffset, leadMs, readTo }
  }
}

/** Makes a stored partition forget its times after `latestMs`, also in the replay. */
export function rewound(stored: PartitionCheckpoint, latestMs: number): PartitionCheckpoint {
  if (stored.time <= latestMs) return stored
  const limits = [...stored.refused, [stored.offset - 1, latestMs] as const]
  return {
    ...stored,
    time: NO_WATERMARK,
    leadMs: undefined,
    replayTime: stored.replayTime > latestMs ? NO_WATERMARK : stored.replayTime,
    refused: limits.map(([until, limit]) => [until, Math.min(limit, latestMs)]),
  }
}
