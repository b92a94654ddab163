import { KafkaError } from '#protocol'
import { baseOffsetOf, lastOffsetOf } from '../../../records/batch.ts'
import type { LogParts } from '../log-parts.ts'
import type { LogState } from '../log-state.ts'
import { encodeProducers } from '../producers/producer-snapshot.ts'
import type { LogSlice } from '../reading/batch-reader.ts'
import type { RecoveredLog } from '../recovery/recovered-log.ts'
import { type LogHints, syncedOffsetOf } from '../recovery/recovery-options.ts'
import type { Segment } from '../segments/segment.ts'
import type { LogWalClient } from '../wal/client.ts'
import type { UnsyncedStop } from './log-summary.ts'

/** A stop syncs a log of which the next start would have to check more than this. */
const MAX_UNCHECKED_BYTES = 32 * 1024 * 1024
/** A start rebuilds the indexes and producers of a log this small faster than a stop writes them. */
const MAX_REBUILT_BYTES = 16 * 1024

/**
 * Lets a start and a stop do without the syncs of one log: its records are durable in the
 * write-ahead log, and its other files can be rebuilt from them. A later checkpoint syncs them. That
 * covers the active segment only. A log that has rolled or is damaged syncs at once.
 */
export class DeferredSyncs {
  /** True if the start has left work to the next checkpoint, even if nothing is appended. */
  arePending = false
  /** Set once `deferAtStop` has succeeded. */
  stop: UnsyncedStop | undefined
  readonly #log: LogState
  readonly #parts: LogParts
  /** The segment whose torn end recovery has cut off, and its size before that. */
  #cut: { readonly segment: Segment; readonly sizeBytes: number } | undefined

  constructor(log: LogState, parts: LogParts) {
    this.#log = log
    this.#parts = parts
  }

  get #wal(): LogWalClient | undefined {
    return this.#parts.writer.wal
  }

  /** Returns false if the recovered log has to be synced now. Otherwise `storeTails` must follow. */
  deferAtStart(found: RecoveredLog, hints: LogHints): boolean {
    const { segments, files, writer, epochs } = this.#parts
    const { active } = segments
    const { defersSyncs, durableOffset = 0, logged, summary } = hints
    const hasEntries = Boolean(logged?.runs.length)
    const { logStartOffset, logEndOffset } = found
    if (!defersSyncs || this.#wal === undefined) return false
    const isKnown = summary !== undefined || hints.isIdLogged === true || hasEntries
    if (!isKnown || active?.baseOffset !== found.checkedFrom) return false
    if (!found.damaged.isEmpty || found.hasOpenGap || summary?.isBeingCut) return false
    const synced = Math.min(Math.max(syncedOffsetOf(hints), logStartOffset), logEndOffset)
    writer.foundUnsynced(active, synced)
    this.#wal.countDurable(0, Math.min(durableOffset, logEndOffset))
    files.folder.skipSync(hints.recoveryPoint > 0 || hasEntries)
    if (found.uncutBytes > 0) this.#cut = { segment: active, sizeBytes: found.uncutBytes }
    const hasRebuilt =
      epochs.changed ||
      active.hasUnflushedIndexes(1) ||
      Boolean(active.transactionIndex?.unflushedCount)
    this.arePending = hasRebuilt || hints.recoveryPoint < logEndOffset
    return true
  }

  /** Notes a batch of the write-ahead log. If `isDurable`, it counts as such where the log has it. */
  foundInWal(batch: Buffer, isDurable: boolean): void {
    this.#wal?.found()
    if (!isDurable) return
    const endOffset = lastOffsetOf(batch, 0) + 1
    if (endOffset > this.#log.logEndOffset || endOffset <= this.#log.recoveryPoint) return
    this.#wal?.countDurable(baseOffsetOf(batch, 0), endOffset)
    this.arePending = true
  }

  /** True if replay has left the log unable to take appends until a checkpoint. */
  get awaitsCheckpoint(): boolean {
    return this.#parts.writer.awaitsErase || this.#parts.writer.isStalled
  }

  /** Resolves to whether replay would find the folder, after trying to see to that. */
  async prepareFolder(): Promise<boolean> {
    const { files, writer } = this.#parts
    await writer.attempt(async () => files.folder.prepare(this.#wal))
    return files.folder.isDurable
  }

  /** Copies written batches to the write-ahead log. Returns false if it does not take them. */
  copyToWal(from: number, { nextOffset, chunks, sizeBytes }: LogSlice): boolean {
    return this.#wal?.add(from, nextOffset, chunks, sizeBytes) === true
  }

  /** Syncs all that replay has found, so that the write-ahead log may forget it. */
  async syncReplayed(): Promise<void> {
    try {
      await this.#parts.writer.flush()
      await this.#wal?.sync()
    } catch (error) {
      if (!(error instanceof KafkaError && this.#log.isAbandoned)) throw error
    }
  }

  /** Syncs what the write-ahead log has not made durable. A failure shows in the log's offsets. */
  async syncRest(): Promise<void> {
    const { context, writer } = this.#parts
    const cut = this.#cut
    this.#cut = undefined
    // A power cut could bring back bytes that replay has not overwritten, in place of new batches.
    if (cut !== undefined && cut.segment.writtenBytes < cut.sizeBytes) {
      await context.openFiles.sync(cut.segment)
    }
    try {
      if (writer.durableOffset < writer.writtenOffset) await writer.syncWritten()
    } catch (error) {
      if (!(error instanceof KafkaError)) throw error
    }
  }

  /** True if a stop has files of this log to write. */
  get hasChanged(): boolean {
    return this.#parts.files.areOutdated && this.#parts.segments.count > 0
  }

  /**
   * Writes the files of a closed log without syncing them. Resolves to false if they have to be
   * synced. `checkpointed` is the recovery point from which the next start would check the log.
   */
  async deferAtStop(checkpointed: number): Promise<boolean> {
    const { segments, files, writer, producers } = this.#parts
    const { active } = segments
    const { logEndOffset: endOffset, localLogStartOffset, damage } = this.#log
    if (!this.hasChanged || active === undefined || this.#wal === undefined) return false
    if (damage.length > 0 || files.hasUnstored || writer.durableOffset < endOffset) return false
    if (active.baseOffset > Math.max(checkpointed, localLogStartOffset)) return false
    if (active.sizeBytes - active.floorPosition(checkpointed) > MAX_UNCHECKED_BYTES) return false
    if (segments.count > 1 || active.sizeBytes > MAX_REBUILT_BYTES) {
      active.completeTimeIndex()
      await files.flushIndexes(active, false)
      await files.writeStopSnapshot(endOffset, encodeProducers(producers))
    }
    const epochs = this.#parts.epochs.entries.filter(
      ({ startOffset }) => startOffset >= checkpointed && startOffset < endOffset,
    )
    this.stop = {
      syncedOffset: writer.recoveryPoint,
      endOffset,
      aborts: active.abortsChecksum(),
      epochs,
    }
    return true
  }
}
