import { ErrorCode, KafkaError } from '#protocol'
import { DiskError } from '../../../env/env.ts'
import type { LogParts } from '../log-parts.ts'
import type { LogState } from '../log-state.ts'
import { canReplayFrom, type ProducersAt, replayProducers } from '../producers/producer-replay.ts'
import { decodeProducers } from '../producers/producer-snapshot.ts'
import { ProducerState } from '../producers/producer-state.ts'
import type { RemoteHistory } from '../remote-part.ts'
import type { LogTrimmer } from './log-trimmer.ts'
import { cutSegments, endAfterCut } from './truncation.ts'

type LogStart = Pick<LogTrimmer, 'startOffset' | 'remotePart' | 'nothingBelow'>

/**
 * Removes the records that the leader does not have (truncation), or all of them (restart). A crash
 * at any point leaves a log that recovery accepts.
 */
export class LogTruncator {
  /** Target offset of the truncation in progress, or infinity. */
  cutOffset = Number.POSITIVE_INFINITY
  readonly #log: LogState
  readonly #start: LogStart
  readonly #parts: LogParts
  readonly #insist: LogParts['changes']['insist']

  constructor(log: LogState, start: LogStart, parts: LogParts) {
    this.#log = log
    this.#start = start
    this.#parts = parts
    this.#insist = parts.changes.insist
  }

  async truncateTo(offset: number): Promise<void> {
    const { writer, epochs } = this.#parts
    if (offset < this.#start.startOffset) throw new KafkaError(ErrorCode.OFFSET_OUT_OF_RANGE)
    if (offset >= writer.endOffset) {
      // An epoch without records starts at the log end. The next leader does not know it, so it
      // must not stay.
      epochs.truncateFromEnd(offset)
      return
    }
    await this.#cut(offset, () => this.#removeFrom(offset))
  }

  restartAt(offset: number, history?: RemoteHistory): Promise<void> {
    return this.#cut(Math.min(offset, this.#start.startOffset), () =>
      this.#removeAll(offset, history),
    )
  }

  /**
   * Runs `work`, which removes the records from `cutOffset` on. The log refuses appends until it is
   * done.
   */
  async #cut(cutOffset: number, work: () => Promise<void>): Promise<void> {
    const { files, writer, reader, changes } = this.#parts
    this.#log.pause()
    files.areOutdated = true
    changes.cutCount++
    // This offset limits the recovery points that are checkpointed during the truncation.
    this.cutOffset = cutOffset
    try {
      await changes.run(async () => {
        await writer.settled()
        await work()
        this.#endCut()
      })
    } catch (error) {
      // A log that is left half truncated cannot be used any more.
      const isHalfCut = this.cutOffset < Number.POSITIVE_INFINITY && this.#log.isPaused
      if (error instanceof DiskError && isHalfCut) writer.fail(error)
      throw reader.translate(error)
    }
    this.#log.progressed()
  }

  #endCut(): void {
    this.cutOffset = Number.POSITIVE_INFINITY
    this.#log.resume()
  }

  /**
   * Makes the write-ahead log forget this log, and records the new recovery point, before anything
   * is removed. If a full disk prevents that, the log stays as it is.
   */
  async #prepareCut(recoveryPoint: number): Promise<void> {
    const { files, home, writer } = this.#parts
    try {
      await writer.leaveWal()
      if (recoveryPoint > this.#start.startOffset) await files.storeRest()
      await home.persistRecoveryPoint(this.#log, recoveryPoint)
    } catch (error) {
      this.#endCut()
      throw error
    }
    await writer.comeToRest()
  }

  async #removeFrom(offset: number): Promise<void> {
    const { context, home, segments, epochs, damaged, files, writer, reader } = this.#parts
    const indexIntervalBytes = this.#log.config['index.interval.bytes']
    const cut = { segments, context, files, indexIntervalBytes, insist: this.#insist }
    // The new recovery point must not be inside the batch that is removed, since recovery takes
    // missing records below it for damage.
    this.cutOffset = await endAfterCut(cut, Math.min(offset, writer.writtenOffset))
    await this.#prepareCut(Math.min(this.cutOffset, writer.recoveryPoint))
    // Batches that were never written have been dropped already.
    const endOffset = await cutSegments(cut, Math.min(offset, writer.writtenOffset))
    writer.truncated(Math.max(endOffset, this.#start.startOffset))
    epochs.truncateFromEnd(endOffset)
    damaged.clip(this.#start.startOffset, endOffset)
    // Known damage of the last segment is forgotten. If it is still there, the next read finds it.
    if (segments.active !== undefined) reader.damage.delete(segments.active)
    reader.forgetHints()
    await this.#insist(() => files.removeSnapshots((snapshot) => snapshot > endOffset))
    await this.#insist(() => this.#reloadProducers(endOffset))
    await writer.attempt(() => files.persistSmallFiles())
    if (endOffset >= this.#start.startOffset) return
    // The log start was inside a batch that is gone. Recovery accepts the gap before the next one
    // only below the recovery point.
    this.cutOffset = this.#start.startOffset
    await this.#insist(() => home.persistRecoveryPoint(this.#log, this.#start.startOffset))
  }

  async #reloadProducers(offset: number): Promise<void> {
    const { context, files, producers } = this.#parts
    const segments = this.#parts.segments.toArray()
    const { disk } = context.env
    let start: ProducersAt | undefined
    for (const snapshot of files.snapshots.upTo(offset)) {
      if (!canReplayFrom(segments, snapshot.offset, disk)) continue
      start = snapshot
      break
    }
    const idleBelow = Math.min(producers.idleBelow, offset)
    producers.takeOver(await replayProducers(segments, start, context, offset, idleBelow))
  }

  async #removeAll(offset: number, history: RemoteHistory | undefined): Promise<void> {
    const { home, segments, files, writer } = this.#parts
    // The recovery point must not exceed the new start, whose checkpoint is written first.
    await this.#prepareCut(this.cutOffset)
    if (files.startMarkers.length > 0) {
      await this.#insist(() => home.persistLogStart(this.#log, this.#start.startOffset))
      await this.#insist(() => files.unmarkStart())
    }
    const removed = segments.popFrom(0)
    // A tiered log keeps one snapshot: a crash may leave it empty, with transactions still open.
    const part = history?.part ?? this.#start.nothingBelow(offset)
    const isTiered = this.#start.remotePart !== undefined || part !== undefined
    const kept = isTiered ? (removed.at(-1)?.baseOffset ?? this.#start.startOffset) : -1
    await this.#insist(() => files.retire(removed, 0, kept))
    await this.#insist(() => files.removeSnapshots((snapshot) => snapshot !== kept))
    // The topic id is stored, or the new offset would pass to a later topic of the same name.
    await this.#insist(async () => files.folder.prepare())
    await this.#insist(() => files.syncDirectories())
    if (history !== undefined) {
      files.snapshots.add(offset, history.producers)
      await this.#insist(() => files.writeSnapshots())
      await this.#insist(() => files.storeRemotePart(history.part))
    }
    this.#parts.bounds.reset()
    this.#log.epochIds.deleted = []
    await this.#insist(() => home.persistRestart(this.#log, offset))
    if (isTiered) {
      // The remote part changes only now: earlier, a crash would raise the log start to the local
      // one.
      if (history === undefined) await this.#insist(() => files.storeRemotePart(part))
      const isOutdated = (snapshot: number) => history === undefined || snapshot !== offset
      await this.#insist(() => files.removeSnapshots(isOutdated))
    }
    this.#start.remotePart = part
    this.#emptied(offset, history)
    await writer.attempt(() => files.persistSmallFiles())
  }

  #emptied(offset: number, history: RemoteHistory | undefined): void {
    const { epochs, damaged, producers, writer, reader } = this.#parts
    this.#start.startOffset = offset
    writer.restarted(offset)
    epochs.truncateFromEnd(0)
    if (history !== undefined) epochs.prepend(history.part.epochs, offset)
    damaged.clip(offset, offset)
    producers.takeOver((history && decodeProducers(history.producers)) ?? new ProducerState())
    reader.forgetHints()
  }
}
