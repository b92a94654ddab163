import { DiskError } from '../../env/env.ts'
import type { StoredBounds } from './checkpoints/stored-bounds.ts'
import { isRetriable } from './disk-errors.ts'
import type { LogParts } from './log-parts.ts'
import type { LogState } from './log-state.ts'
import type { LastBatch } from './producers/producer-state.ts'
import type { Segment } from './segments/segment.ts'
import { swapSegments } from './segments/segment-swap.ts'

/** The result of a compaction. */
export interface Replacement {
  readonly old: readonly Segment[]
  /** The segment that compaction has made from the old ones. */
  readonly cleaned: Segment
  /** The number of truncations of the log when the compaction began. */
  readonly cutCount: number
  /** Reports whether the log is about to be closed. */
  readonly isStopping: () => boolean
}

export class LogCompaction {
  /** The coordinators that are loading the log. They need the markers of what they have read. */
  runningLoads = 0
  /** True while a compaction is due, and the last attempt failed or damage prevents one. */
  isUncleanable = false
  readonly #log: LogState
  readonly #parts: LogParts
  #checkpoint = -1
  /** The number of truncations of the log when `#checkpoint` was noted. */
  #checkpointCutCount = 0

  constructor(log: LogState, parts: LogParts) {
    this.#log = log
    this.#parts = parts
  }

  /**
   * This log's entry in `cleaner-offset-checkpoint`, which followers report to their leader. After a
   * start or a truncation, it is -1 until the cleaner has looked at the log. Unlike
   * `bounds.current.cleanedOffset`, it counts only this replica's own compactions.
   */
  get cleanerCheckpoint(): number {
    return this.#checkpointCutCount === this.#parts.changes.cutCount ? this.#checkpoint : -1
  }

  get bounds(): StoredBounds {
    return this.#parts.bounds
  }

  /**
   * Notes that a compaction up to `endOffset` relies on the records below it, and on the markers of
   * their transactions. Resolves once no crash can take those away, or forget that they are needed.
   */
  async prepare(endOffset: number): Promise<void> {
    const { files, bounds } = this.#parts
    const producers = files.snapshots.read(endOffset)?.producers
    const hasAllMarkers = producers && producers.firstOpenTransactionOffset === undefined
    const offset = hasAllMarkers ? endOffset : Math.max(endOffset, this.#log.highWatermark)
    bounds.require(offset)
    // Recovery also takes gaps above the recovery point for damage.
    await this.#log.checkpoints.makeRecoveryPointDurable(offset)
  }

  noteCheckpoint(offset: number): void {
    const isNews = offset !== this.cleanerCheckpoint
    this.#checkpoint = offset
    this.#checkpointCutCount = this.#parts.changes.cutCount
    if (isNews) this.#log.owner.onChange?.()
  }

  /** Returns all segments, oldest first; the last one is active. */
  segmentsToClean(): Segment[] {
    return this.#parts.segments.toArray()
  }

  /**
   * Seals the active segment if its first batch arrived before `ms`. By their timestamps, old
   * records would cause a new segment at every call.
   */
  async sealIfOlder(ms: number): Promise<void> {
    const { active } = this.#parts.segments
    if (active !== undefined && active.sizeBytes > 0 && active.oldestMs < ms) await this.seal()
  }

  /** Starts a new segment, unless the active one is empty. */
  async seal(): Promise<void> {
    const { context, files, writer, reader, changes } = this.#parts
    await context.env.disk.whenWritable?.(this.#log.directory)
    files.areOutdated = true
    // The seal takes turns with truncations, since a follower may be about to truncate its log.
    await reader.translated(changes.run(() => writer.seal()))
  }

  /** Loads the largest timestamp of every segment. */
  learnTimes(): Promise<void> {
    return this.#parts.reader.learnTimes()
  }

  lastBatches(): Map<number, LastBatch> {
    return this.#parts.producers.lastBatches()
  }

  hasDamageBelow(offset: number): boolean {
    return (this.#log.damage[0]?.from ?? offset) < offset
  }

  /**
   * Replaces segments with the cleaned one that was made from them. They must be below the
   * checkpointed recovery point. Returns false, without any change, if they are not part of the log
   * any more, or if the log was truncated since: the cleaned segment lacks records whose successors
   * may be gone.
   */
  async replaceSegments(replacement: Replacement): Promise<boolean> {
    const index = this.#log.keyIndex
    if (index !== undefined) {
      const last = replacement.old.at(-1)
      const end = (last && this.#parts.segments.behind(last))?.baseOffset ?? this.#log.logEndOffset
      if (!(await index.mayCompact(end))) return false
    }
    return this.swap(replacement)
  }

  /** Like `replaceSegments`, without regard to the key index. `old` may be empty. */
  async swap({ old, cleaned, cutCount, isStopping }: Replacement): Promise<boolean> {
    const { context, segments, files, writer, changes } = this.#parts
    let isReplaced = false
    await context.env.disk.whenWritable?.(this.#log.directory)
    await changes.run(async () => {
      if (!this.#log.isOpen || this.#log.isBeingCopied) return
      if (old.length > 0 && !segments.has(old)) return
      if (cutCount !== changes.cutCount) return
      isReplaced = true
      files.areOutdated = true
      const swap = {
        disk: context.env.disk,
        directory: this.#log.directory,
        segments,
        files,
        deleteDelayMs: this.#log.config['file.delete.delay.ms'],
        insist: (work: () => Promise<void>) => changes.insist(work, isStopping),
      }
      try {
        await swapSegments(swap, old, cleaned)
      } catch (error) {
        // The log goes offline, since only recovery can complete half a swap.
        if (error instanceof DiskError && !isRetriable(error)) writer.fail(error)
        throw error
      }
    })
    return isReplaced
  }
}
