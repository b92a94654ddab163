import type { LogTruncator } from '../deletion/log-truncator.ts'
import { storageError } from '../disk-errors.ts'
import type { LogParts } from '../log-parts.ts'
import type { LogState } from '../log-state.ts'
import { encodeProducers } from '../producers/producer-snapshot.ts'
import type { RecoveredLog } from '../recovery/recovered-log.ts'
import { epochsChecksum, type LogBounds, type LogSummary, segmentsChecksum } from './log-summary.ts'

/** Makes durable what the checkpoints of one log rely on. */
export class LogCheckpoints {
  readonly #log: LogState
  readonly #parts: LogParts
  readonly #truncator: Pick<LogTruncator, 'cutOffset'>

  constructor(log: LogState, parts: LogParts, truncator: Pick<LogTruncator, 'cutOffset'>) {
    this.#log = log
    this.#parts = parts
    this.#truncator = truncator
  }

  /**
   * Makes the recovered content durable before it is used. After a crash of the process alone, what
   * recovery reads may be in the page cache only.
   */
  async settleRecovered(found: RecoveredLog): Promise<void> {
    const { files, segments, context, writer, home } = this.#parts
    if (this.#log.topicId !== undefined) await files.assignTopicId(this.#log.topicId)
    if (segments.count === 0) return
    for (const segment of segments) {
      if (segment.baseOffset < found.checkedFrom) continue
      await files.storeIndexes(segment)
      await context.openFiles.sync(segment)
    }
    await writer.attempt(() => files.persistSmallFiles())
    if (files.areOutdated) await files.syncDirectories()
    if (found.tailIsDamaged) writer.roll(found.logEndOffset)
    await home.settled?.()
  }

  /** Resolves once the checkpoint on disk has a recovery point of at least `offset`. */
  async makeRecoveryPointDurable(offset: number): Promise<void> {
    if (this.#log.recoveryPoint < offset) await this.#parts.writer.flush()
    const prepared = await this.prepareCheckpoint()
    if (prepared === undefined || prepared < offset) throw storageError()
    await this.#parts.home.persistRecoveryPoint(this.#log, prepared)
  }

  /**
   * Makes everything durable that a checkpointed recovery point relies on, and returns the offset
   * to checkpoint, or undefined if that was not possible.
   */
  async prepareCheckpoint(): Promise<number | undefined> {
    const { segments, files, damaged, writer } = this.#parts
    if (this.#log.failed !== undefined || this.#log.isAbandoned) return undefined
    const { recoveryPoint } = this.#log
    try {
      const { active } = segments
      if (active !== undefined) await files.flushIndexes(active, true)
      // A log without records skips these files: it needs no leader epochs, and thousands of logs
      // may have been created at once.
      if (active !== undefined || !damaged.isEmpty) await files.storeRest()
      if (this.#log.isAbandoned) return undefined
      return Math.min(recoveryPoint, this.#log.recoveryPoint, this.#truncator.cutOffset)
    } catch (error) {
      writer.tolerate(error)
      return undefined
    }
  }

  /** Describes the files between the offsets that are about to be checkpointed. */
  summary(bounds: LogBounds): LogSummary {
    const segments = this.#parts.segments.toArray()
    const aborts: [number, number][] = []
    for (const segment of segments) {
      const checksum = segment.abortsChecksum(bounds.recoveryPoint)
      if (checksum !== 0) aborts.push([segment.baseOffset, checksum])
    }
    return {
      topicId: this.#log.topicId,
      segments: this.#parts.damaged.isEmpty ? segmentsChecksum(segments, bounds) : undefined,
      epochs: epochsChecksum(this.#parts.epochs.entries, bounds),
      aborts,
      gaps: this.#parts.segments.gaps.filter(({ to }) => to > bounds.logStartOffset),
    }
  }

  /** True if a full disk did not take all indexes, so that the next checkpoint must try again. */
  get hasUnstoredIndexes(): boolean {
    return this.#parts.files.hasUnstored
  }

  /** Checkpoints the recovery point of this log alone. */
  async noteRecoveryPoint(): Promise<void> {
    const offset = await this.prepareCheckpoint()
    if (offset === undefined) return
    await this.#parts.writer.attempt(() => this.#parts.home.persistRecoveryPoint(this.#log, offset))
  }

  /** Flushes the log and stores its indexes and snapshot, so that the next start skips recovery. */
  async completeFiles(): Promise<void> {
    const { segments, files, producers, home } = this.#parts
    await this.#parts.writer.flush()
    const { active } = segments
    if (active === undefined || !files.areOutdated) return
    active.completeTimeIndex()
    await files.flushIndexes(active, true)
    files.snapshots.add(this.#log.logEndOffset, encodeProducers(producers))
    await files.writeSnapshots()
    const wanted = new Set(segments.toArray().map(({ baseOffset }) => baseOffset))
    wanted.add(this.#log.logEndOffset)
    await files.removeSnapshots((offset) => !wanted.has(offset))
    await files.storeRest()
    await home.closed?.(this.#log)
  }
}
