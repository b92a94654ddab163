import type { CopyStatus } from '#protocol'
import type { Copy } from '../broker/mirror/copy.ts'
import type { Clock } from '../env/env.ts'
import type { MirroredTopic } from './cluster.ts'

/** Trouble that is over sooner, such as an election, is not reported. */
const REPORT_AFTER_MS = 2_000
/** How long the source's end offset counts as current. An idle source answers 4 times as often. */
const FRESH_MS = 2_000
/** Without a problem, an older one is still shown for this long, since a source may throttle. */
const SHOWN_MS = 30_000

interface EndOffsetSample {
  readonly endOffset: number
  readonly atMs: number
}

/** A partition that this broker copies: where it is fetched from, and how far it is behind. */
export class TrackedCopy {
  readonly topic: string
  readonly topicId: string
  readonly sourceTopicId: string
  readonly partition: number
  readonly copy: Copy
  /** The highest leader epoch that the source has named. */
  sourceEpoch = -1
  sourceStart = 0
  /** Whether a fetcher has this copy. If not, the source's leader must be looked up. */
  isRouted = false
  isDropped = false
  /** The copy is not fetched before this time, which is infinite while it waits for other work. */
  resumeMs = 0
  /** Whether it has been behind for so long that compaction may have removed tombstones. */
  isOverdue = false
  /** The connection over which its last batch has been compared with the source's. */
  comparedOn: object | undefined
  /** The header of a batch of which only the time has been compared so far. */
  unconfirmed: Buffer | undefined
  readonly #clock: Clock
  #problem: { readonly text: string; readonly sinceMs: number } | undefined
  #latest: EndOffsetSample | undefined
  /** The oldest sample of the source's end offset that this copy had not yet reached. */
  #awaited: EndOffsetSample | undefined
  /** The latest time for which the copy is known to have all that the source had then. */
  #completeAtMs: number | undefined

  constructor(clock: Clock, topic: MirroredTopic, partition: number, copy: Copy) {
    this.#clock = clock
    this.topic = topic.name
    this.topicId = topic.topicId
    this.sourceTopicId = topic.mirrored.sourceTopicId
    this.partition = partition
    this.copy = copy
  }

  /** False for a new copy, which starts wherever the source does. */
  get hasBegun(): boolean {
    return this.copy.endOffset > 0 || this.#latest !== undefined
  }

  /** The source's high watermark as last seen, or 0 before the first response. */
  get sourceEnd(): number {
    return this.#latest?.endOffset ?? 0
  }

  repeatSample(): void {
    if (this.#latest !== undefined) this.addSample(this.sourceStart, this.#latest.endOffset)
  }

  addSample(startOffset: number, endOffset: number): void {
    this.sourceStart = startOffset
    this.#catchUp()
    if (endOffset <= this.copy.endOffset) this.isOverdue = false
    else this.isOverdue ||= this.copy.mayMissTombstones(this.#completeAtMs ?? 0)
    this.#latest = { endOffset, atMs: this.#clock.now() }
    this.#awaited ??= this.#latest
  }

  #catchUp(): void {
    const reached = [this.#latest, this.#awaited].find(
      (one) => one !== undefined && one.endOffset <= this.copy.highWatermark,
    )
    if (reached === undefined) return
    this.#completeAtMs = reached.atMs
    this.#awaited = undefined
  }

  /** Notes why the copy cannot be fetched or stored, and pauses it. */
  backOff(text: string, pauseMs = 0): void {
    const nowMs = this.#clock.monotonicMs()
    this.#problem = { text, sinceMs: this.#problem?.sinceMs ?? nowMs }
    this.resumeMs = nowMs + pauseMs
  }

  succeeded(): void {
    this.#problem = undefined
  }

  get problem(): string | null {
    const problem = this.#problem
    const lasts = problem && this.#clock.monotonicMs() - problem.sinceMs >= REPORT_AFTER_MS
    return lasts ? problem.text : null
  }

  get status(): CopyStatus {
    const { topic, partition, problem } = this
    const endOffset = this.copy.highWatermark
    const lastLag = Math.max(0, this.sourceEnd - endOffset)
    const ageMs = this.#clock.now() - (this.#latest?.atMs ?? -Infinity)
    const isKnown = ageMs < (problem === null ? SHOWN_MS : FRESH_MS)
    const [sourceEndOffset, lagRecords] = isKnown ? [this.sourceEnd, lastLag] : [null, null]
    const lagMs = this.#lagMs(lastLag)
    return { topic, partition, endOffset, sourceEndOffset, lagRecords, lagMs, problem }
  }

  /** Returns the lag in ms. It also grows while the source is silent and may have new records. */
  #lagMs(lagRecords: number): number | null {
    if (this.#latest === undefined) return null
    const nowMs = this.#clock.now()
    if (lagRecords === 0 && nowMs - this.#latest.atMs < FRESH_MS) return 0
    this.#catchUp()
    // While the copy is behind, the timestamp of its last record may give a better estimate.
    const recordMs = lagRecords === 0 ? -1 : this.copy.lastTimestampMs
    const knownMs = Math.max(this.#completeAtMs ?? -1, recordMs <= nowMs ? recordMs : -1)
    return Math.round(nowMs - (knownMs > 0 ? knownMs : (this.#awaited ?? this.#latest).atMs))
  }
}
