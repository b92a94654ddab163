import { LAST_WATERMARK, NO_WATERMARK } from '../plan/window-spec.ts'
import { EventTime } from './event-time.ts'
import { Feed } from './feed.ts'
import type { PartitionCheckpoint, TimeLimit, TimeRule, Tolerance } from './stream-checkpoint.ts'
import { WaitingRecords } from './waiting-records.ts'

/** The first record of a partition whose time is in a new pane, an interval of `paneMs`. */
interface PaneStart {
  /** Its offset, and the partition's event time before it. */
  readonly rule: TimeRule
  readonly paneEnd: number
}

/** What the partitions of a stream share. */
export interface StreamSettings extends Tolerance {
  readonly topic: string
  readonly idleMs: number
  /** Windows that are rebuilt from the topic begin at multiples of this. It is 0 without any. */
  readonly paneMs: number
  /** The slot of partition 0. A slot is a number for a partition that is unique in the script. */
  readonly firstSlot: number
}

/** Tracks the event time of one partition, and the offset from which open windows are rebuilt. */
export class StreamPartition {
  readonly slot: number
  readonly waiting = new WaitingRecords()
  feed: Feed
  readTo: number
  /** Whether a time has been suspect in this run, or was when the last one ended. */
  hasSuspects: boolean
  /** Whether a time has been beyond `ottla.max-future` in this run, or in its replay. */
  hasFutureTimes = false
  /** The watermark that the partition had before its last batch. */
  earlierWatermark = NO_WATERMARK
  readonly #settings: StreamSettings
  readonly #start: PartitionCheckpoint
  #paneStarts: PaneStart[] = []
  #eventTime: EventTime
  /** The largest time that was within `ottla.max-future`, suspect or not. */
  #largest: number
  #refused: TimeLimit[]
  /** The rules of the runs that had other settings than the one before, and how many were replayed. */
  #rules: TimeRule[]
  #replayedRules = 0

  /** Until `endReplay`, the feed has the records that a restart must read again. */
  constructor(settings: StreamSettings, partition: number, start: PartitionCheckpoint) {
    this.#settings = settings
    this.#start = start
    this.slot = settings.firstSlot + partition
    this.feed = new Feed({ topic: settings.topic, partition }, start.replayOffset, start.offset)
    this.#eventTime = new EventTime({ time: start.replayTime }, { delayMs: 0, windowMs: 0 })
    this.#largest = start.time
    this.#refused = [...start.refused]
    this.#rules = [...(start.rules ?? [])]
    this.readTo = start.readTo ?? 0
    this.hasSuspects = start.suspects !== undefined
  }

  endReplay(): void {
    this.feed = new Feed(this.feed, this.#start.offset, this.#start.endOffset ?? Infinity)
    const { offset } = this.#start
    const replayed = this.#eventTime.ruleAt(offset)
    this.#eventTime = new EventTime(this.#start, this.#settings)
    const rule = this.#eventTime.ruleAt(offset)
    this.#rules = this.#rules.filter((each) => each.offset < offset)
    if (JSON.stringify(rule) !== JSON.stringify(replayed)) this.#rules.push(rule)
  }

  get isIdle(): boolean {
    const { idleMs } = this.#settings
    return idleMs > 0 && this.feed.quietMs >= idleMs && this.feed.queuedBytes === 0
  }

  /** The watermark by which the next record is judged. */
  get watermark(): number {
    const { time } = this.#eventTime
    return time === NO_WATERMARK ? NO_WATERMARK : time - this.#settings.delayMs
  }

  /**
   * Advances the event time with the next record, unless its time is suspect or after `latestMs`.
   * A replayed record is judged as it was when it was first read, whatever the settings are now.
   */
  advance(offset: number, time: number, timestampMs: number, latestMs: number): void {
    const isReplayed = offset < this.#start.offset
    const isFuture = time > (isReplayed ? limitAt(this.#refused, offset) : latestMs)
    if (isFuture && !isReplayed) setApart(this.#refused, offset, time, this.#largest)
    while (isReplayed && (this.#rules[this.#replayedRules]?.offset ?? Infinity) <= offset) {
      const rule = this.#rules[this.#replayedRules++]!
      this.#eventTime = new EventTime(rule, rule)
    }
    const { paneMs } = this.#settings
    if (time > this.#eventTime.time) {
      if (!isFuture) this.#largest = Math.max(this.#largest, time)
      if (paneMs > 0 && time >= (this.#paneStarts.at(-1)?.paneEnd ?? NO_WATERMARK)) {
        const paneEnd = (Math.floor(time / paneMs) + 1) * paneMs
        this.#paneStarts.push({ rule: this.#eventTime.ruleAt(offset), paneEnd })
      }
    }
    const hasMoved =
      !isFuture && this.#eventTime.advance(time, timestampMs < 0 ? time : timestampMs)
    this.hasSuspects ||= !hasMoved && !isReplayed && !isFuture
    this.hasFutureTimes ||= isFuture && this.#settings.maxAheadMs !== Infinity
  }

  /** Returns the partition's position. `openFromMs` is the start of the first open window. */
  checkpoint(openFromMs: number): PartitionCheckpoint {
    const { offset } = this.feed
    this.#paneStarts = this.#paneStarts.filter(({ paneEnd }) => paneEnd > openFromMs)
    const first = this.#paneStarts[0]?.rule ?? this.#eventTime.ruleAt(offset)
    this.#refused = this.#refused.filter(([until]) => until >= first.offset)
    this.#rules = this.#rules.filter((rule) => rule.offset > first.offset)
    return {
      offset,
      ...this.#eventTime.stored,
      replayOffset: first.offset,
      replayTime: first.time,
      refused: this.#refused,
      rules: first.offset < offset ? [first, ...this.#rules] : undefined,
      endOffset: this.#start.endOffset,
      readTo: this.readTo > offset ? this.readTo : undefined,
    }
  }
}

function limitAt(limits: readonly TimeLimit[], offset: number): number {
  for (const [until, latestMs] of limits) if (until >= offset) return latestMs
  return LAST_WATERMARK
}

/** One limit serves for as long as it lies between `acceptedMs` and the times that are set apart. */
function setApart(limits: TimeLimit[], offset: number, time: number, acceptedMs: number): void {
  const former = limits.at(-1)?.[1] ?? NO_WATERMARK
  const isShared = former >= acceptedMs && limits.pop() !== undefined
  const limit = Math.min(time - 1, isShared ? former : Infinity)
  limits.push([offset, Math.max(limit, acceptedMs)])
}

/** Sets a stored partition's time back, so that none after `latestMs` moves it, also in a replay. */
export function rewound(stored: PartitionCheckpoint, latestMs: number): PartitionCheckpoint {
  if (stored.time <= latestMs) return stored
  const limits = [...stored.refused, [stored.offset - 1, latestMs] as const]
  return {
    ...stored,
    time: NO_WATERMARK,
    leadMs: undefined,
    replayTime: stored.replayTime > latestMs ? NO_WATERMARK : stored.replayTime,
    rules: stored.rules?.map((rule) =>
      rule.time > latestMs ? { ...rule, time: NO_WATERMARK } : rule,
    ),
    refused: limits.map(([until, limit]) => [until, Math.min(limit, latestMs)]),
  }
}
