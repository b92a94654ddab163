import { ErrorCode, KafkaError } from '#protocol'
import type { LogTrimmer } from './deletion/log-trimmer.ts'
import type { RetentionKey } from './deletion/retention-report.ts'
import type { LogParts } from './log-parts.ts'
import type { LogState } from './log-state.ts'
import { encodeProducers } from './producers/producer-snapshot.ts'
import type { RemotePart } from './remote-part.ts'
import { producersAt, type SealedRange, sealedRange } from './sealed-range.ts'
import type { Segment } from './segments/segment.ts'

export class LogTiering {
  readonly #log: LogState
  readonly #parts: LogParts
  readonly #trimmer: LogTrimmer

  constructor(log: LogState, parts: LogParts, trimmer: LogTrimmer) {
    this.#log = log
    this.#parts = parts
    this.#trimmer = trimmer
  }

  /** What the log knows of its records in the bucket; undefined while the disk has them all. */
  get remotePart(): RemotePart | undefined {
    const { totalStartOffset, startOffset, remotePart } = this.#trimmer
    return totalStartOffset < startOffset ? remotePart : undefined
  }

  /** Lets a tiered log with no record of its start begin at 0, until the bucket tells it. */
  doubtStart(): void {
    this.#trimmer.doubtStart()
  }

  /** Undoes `doubtStart`, because the bucket has no records of this log. */
  trustStart(): void {
    this.#trimmer.trustStart()
  }

  adoptRemotePart(part: RemotePart | undefined): Promise<void> {
    return this.#parts.reader.translated(this.#trimmer.adoptRemotePart(part))
  }

  /** Returns a snapshot of the producers after all batches below `offset`. */
  async producersAt(offset: number): Promise<Buffer> {
    return encodeProducers(await this.#parts.reader.translated(producersAt(this.#parts, offset)))
  }

  /** Returns the segments with records at or above `offset`; the last one is active. */
  segmentsFrom(offset: number): Segment[] {
    return this.#parts.segments.toArray().slice(this.#parts.segments.floorIndex(offset))
  }

  /** Starts a new segment, unless the active one is empty. */
  seal(): Promise<void> {
    this.#parts.files.areOutdated = true
    return this.#parts.reader.translated(this.#parts.writer.seal())
  }

  /** Describes a sealed segment from `offset` on. Resolves to undefined if it is gone. */
  sealedRange(offset: number): Promise<SealedRange | undefined> {
    const { segments } = this.#parts
    const endOffset = segments.at(segments.floorIndex(offset) + 1)?.baseOffset ?? offset
    // A damaged segment is refused: its copy would have a gap that looks like one from compaction.
    const lost = this.#log.damage.find(({ from, to }) => from < endOffset && to > offset)
    if (lost !== undefined) {
      const reason = `the batch at offset ${lost.from} is damaged`
      return Promise.reject(new KafkaError(ErrorCode.CORRUPT_MESSAGE, reason))
    }
    return this.#parts.reader.translated(sealedRange(this.#parts, offset))
  }

  /** Logs that retention in the bucket has moved the log start, which was at `from`. */
  reportExpired(from: number, key: RetentionKey): void {
    this.#parts.context.retentionReport.add(this.#log, from, this.#trimmer.totalStartOffset, [key])
  }

  exceedsLocalRetention(nowMs: number): Promise<boolean> {
    return this.#trimmer.exceedsLocalRetention(nowMs)
  }

  /**
   * Deletes the segments below `tieredEnd` that exceed the topic's local retention. The log start
   * stays. Returns the number of bytes freed.
   */
  applyLocalRetention(nowMs: number, tieredEnd: number): Promise<number> {
    const end = this.#log.keyIndex?.mayOffload(tieredEnd) ?? tieredEnd
    return this.#trimmer.applyLocalRetention(nowMs, end)
  }

  /**
   * Moves the local start behind the damage below `tieredEnd`, so that the bucket serves it. It
   * moves no further than `checkedEnd`, below which the objects are known to be whole.
   */
  async leaveDamageToBucket(tieredEnd: number, checkedEnd: number): Promise<void> {
    const offset = Math.min(this.endOfDamageBelow(tieredEnd), checkedEnd)
    if (offset <= this.#log.localLogStartOffset) return
    await this.#parts.reader.translated(this.#trimmer.leaveToBucket(offset))
    const fields = { directory: this.#log.directory, localLogStartOffset: offset }
    this.#parts.context.env.logger.warn(fields, 'damaged batches are served from the bucket')
  }

  /** Returns where the local segments with damage below `tieredEnd` end, or 0 if there are none. */
  endOfDamageBelow(tieredEnd: number): number {
    const { segments } = this.#parts
    const ends = this.#log.damage.filter(({ from }) => from < tieredEnd).map(({ to }) => to)
    if (ends.length === 0) return 0
    const end = Math.max(...ends)
    const isBeforeAll = end <= (segments.at(0)?.baseOffset ?? 0)
    const next = segments.at(isBeforeAll ? 0 : segments.floorIndex(end - 1) + 1)
    return Math.min(next?.baseOffset ?? tieredEnd, tieredEnd)
  }
}
