import { KafkaError } from '#protocol'
import { NOT_COMPACTED } from '../compaction-bounds.ts'
import type { LogTruncator } from '../deletion/log-truncator.ts'
import { storageError } from '../disk-errors.ts'
import type { LogParts } from '../log-parts.ts'
import type { LogState } from '../log-state.ts'
import { encodeProducers } from '../producers/producer-snapshot.ts'
import type { RecoveredLog } from '../recovery/recovered-log.ts'
import type { LogHints } from '../recovery/recovery-options.ts'
import { DeferredSyncs } from './deferred-syncs.ts'
import { epochsChecksum, type LogBounds, type LogSummary, segmentsChecksum } from './log-summary.ts'

/** Makes durable what the checkpoints of one log rely on. */
export class LogCheckpoints {
  readonly deferred: DeferredSyncs
  readonly #log: LogState
  readonly #parts: LogParts
  readonly #truncator: Pick<LogTruncator, 'cutOffset'>

  constructor(log: LogState, parts: LogParts, truncator: Pick<LogTruncator, 'cutOffset'>) {
    this.deferred = new DeferredSyncs(log, parts)
    this.#log = log
    this.#parts = parts
    this.#truncator = truncator
  }

  /**
   * Makes the recovered content durable before it is used. After a crash of the process alone, what
   * recovery reads may be in the page cache only.
   */
  async settleRecovered(found: RecoveredLog, hints: LogHints): Promise<void> {
    const { files, segments, context, writer, home } = this.#parts
    const { topicId, epochIds } = this.#log
    this.#parts.bounds.open(hints)
    const { deletedEpochs: deleted = [], deletion } = hints.summary ?? {}
    if (hints.summary?.topicId === topicId) epochIds.takeOver({ deleted, deletion })
    if (topicId !== undefined && hints.isIdLogged) await files.folder.assignLoggedId(topicId)
    else if (topicId !== undefined) await files.folder.assignId(topicId, segments.count > 0)
    // After a failed sync, the entry with the topic id may never reach the disk.
    if (hints.distrustsCache) await files.storeTopicId()
    if (segments.count === 0 || this.deferred.deferAtStart(found, hints)) return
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
    try {
      if (this.deferred.arePending) await writer.syncWritten()
      const { recoveryPoint } = this.#log
      const { active } = segments
      if (active !== undefined) await files.flushIndexes(active, true)
      // A log without records skips these files: it needs no leader epochs, and thousands of logs
      // may have been created at once.
      if (active !== undefined || !damaged.isEmpty) await files.storeRest()
      if (this.#log.isAbandoned) return undefined
      this.deferred.arePending = false
      return Math.min(recoveryPoint, this.#log.recoveryPoint, this.#truncator.cutOffset)
    } catch (error) {
      if (!(error instanceof KafkaError)) writer.tolerate(error)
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
    const damagedEnd = this.#parts.damaged.ranges.reduce((end, { to }) => Math.max(end, to), 0)
    const knownEnd = Math.min(damagedEnd, this.#truncator.cutOffset)
    const compaction = this.#parts.bounds.current
    const { deleted, deletion } = this.#log.epochIds
    return {
      topicId: this.#log.topicId,
      segments: this.#parts.damaged.isEmpty ? segmentsChecksum(segments, bounds) : undefined,
      epochs: epochsChecksum(this.#parts.epochs.entries, bounds),
      aborts,
      gaps: this.#parts.segments.gaps.filter(({ to }) => to > bounds.logStartOffset),
      isBeingCut: this.#truncator.cutOffset < Number.POSITIVE_INFINITY || undefined,
      stop: this.deferred.stop,
      knownEnd: knownEnd > bounds.recoveryPoint ? knownEnd : undefined,
      idleBelow: Math.min(this.#parts.producers.idleBelow, this.#truncator.cutOffset) || undefined,
      compaction: compaction === NOT_COMPACTED ? undefined : compaction,
      deletedEpochs: deleted.length === 0 ? undefined : deleted,
      deletion,
    }
  }

  /** True if a full disk or the start has left indexes for the next checkpoint to store. */
  get hasUnstoredIndexes(): boolean {
    return this.#parts.files.hasUnstored || this.deferred.arePending
  }

  /** Checkpoints the recovery point of this log alone. */
  async noteRecoveryPoint(): Promise<void> {
    const offset = await this.prepareCheckpoint()
    if (offset === undefined) return
    await this.#parts.writer.attempt(() => this.#parts.home.persistRecoveryPoint(this.#log, offset))
  }

  /**
   * Stores the files of a closed log, and resolves to whether all its records are durable. With
   * `checkpointed`, they may be so in the write-ahead log only; see `DeferredSyncs.deferAtStop`.
   */
  async finish(checkpointed: number | undefined): Promise<boolean> {
    const { context, writer } = this.#parts
    const isWhole = this.#truncator.cutOffset === Number.POSITIVE_INFINITY
    if (this.#log.failed !== undefined || writer.isStalled || !isWhole) return false
    try {
      const isDeferred =
        checkpointed !== undefined && (await this.deferred.deferAtStop(checkpointed))
      if (!isDeferred) await this.#completeFiles()
      return true
    } catch (error) {
      const fields = { err: error, directory: this.#log.directory }
      context.env.logger.warn(fields, 'the log could not be closed cleanly')
      return false
    }
  }

  /** Flushes the log and stores its indexes and snapshot, so that the next start skips recovery. */
  async #completeFiles(): Promise<void> {
    const { segments, files, producers, home } = this.#parts
    await this.#parts.writer.flush()
    await files.storeTopicId()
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
