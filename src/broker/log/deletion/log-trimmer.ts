import { ErrorCode, KafkaError } from '#protocol'
import type { TopicConfig } from '../../../config/topic-config.ts'
import { isRetriable, lacksSpace } from '../disk-errors.ts'
import type { LogParts } from '../log-parts.ts'
import type { LogState } from '../log-state.ts'
import { replayProducers } from '../producers/producer-replay.ts'
import { encodeProducers } from '../producers/producer-snapshot.ts'
import type { RecoveredLog } from '../recovery/recovered-log.ts'
import {
  agreeBelow,
  MISSING_REMOTE_PART,
  REMOTE_PART,
  type RemotePart,
  UNKNOWN_REMOTE_PART,
} from '../remote-part.ts'
import type { Segment } from '../segments/segment.ts'
import { isTooOld, localRetentionOf, segmentsToDelete } from './retention.ts'
import type { RetentionKey } from './retention-report.ts'

/**
 * A fully deleted active segment is rolled only from this size on, unless space is short. A new
 * segment takes files and syncs, and Kafka Streams deletes the records that it has read every
 * 30 seconds.
 */
const WORTH_ROLLING_BYTES = 1024 * 1024

/**
 * Moves the start of a log, for retention, DeleteRecords and tiering, and deletes the segments
 * below it. A crash at any point leaves a log that recovery accepts.
 */
export class LogTrimmer {
  /** The local log start. */
  startOffset: number
  /** The content of the folder's `remote-part-checkpoint`, stored before the local start moves. */
  remotePart: RemotePart | undefined
  readonly #log: LogState
  readonly #parts: LogParts

  constructor(log: LogState, found: RecoveredLog, parts: LogParts) {
    this.#log = log
    this.startOffset = found.logStartOffset
    this.remotePart = found.remotePart
    this.#parts = parts
  }

  get totalStartOffset(): number {
    const { remotePart, startOffset } = this
    return remotePart === undefined ? startOffset : Math.min(remotePart.startOffset, startOffset)
  }

  // The start of the log.

  async advanceStart(offset: number): Promise<void> {
    const { writer, reader } = this.#parts
    if (offset <= this.totalStartOffset) return
    if (offset > writer.endOffset) throw new KafkaError(ErrorCode.OFFSET_OUT_OF_RANGE)
    try {
      await this.#withSpareInodes(async () => {
        // The segments are synced: replay of the write-ahead log would miss a batch that spans the
        // start.
        if (offset > writer.writtenOffset) await writer.flush()
        else if (offset > writer.recoveryPoint) await writer.syncWritten()
        await this.#moveStart(offset)
      })
      await this.#rollEmptied(this.#lacksSpace ? 1 : WORTH_ROLLING_BYTES)
      await this.#deleteBelowStart()
    } catch (error) {
      throw reader.translate(error)
    }
  }

  /** Repeats a step of a deletion that has found no room, with the inodes that are kept for it. */
  async #withSpareInodes(step: () => Promise<void>): Promise<void> {
    try {
      await step()
    } catch (error) {
      const isRefused = error instanceof KafkaError && error.code === ErrorCode.KAFKA_STORAGE_ERROR
      if (!lacksSpace(error) && !isRefused) throw error
      if (!(await this.#parts.home.ballast?.releaseForDeletion())) throw error
      await step()
    }
  }

  /** Moves the log start. It takes turns with truncations, which could end the log below it. */
  #moveStart(offset: number): Promise<void> {
    return this.#parts.changes.run(async () => {
      if (offset <= this.totalStartOffset) return
      if (offset > this.#parts.writer.endOffset) throw new KafkaError(ErrorCode.OFFSET_OUT_OF_RANGE)
      const { epochIds, logEndOffset, owner } = this.#log
      const areAllInSync = owner.areAllInSync?.() ?? true
      epochIds.noteDeletion(offset, logEndOffset, areAllInSync, owner.deletions?.isBinding)
      if (this.remotePart !== undefined && offset < this.startOffset) {
        await this.#noteRemote({ ...this.remotePart, startOffset: offset })
      } else await this.#noteDeletedBelow(offset)
      await this.#moveLocalStart(offset)
    })
  }

  /** Returns a `RemotePart` which says that not even the bucket has records below `offset`. */
  nothingBelow(offset: number): RemotePart | undefined {
    const isNeeded = offset > 0 && this.#log.config['remote.storage.enable']
    return isNeeded ? { ...UNKNOWN_REMOTE_PART, startOffset: offset } : undefined
  }

  async #noteDeletedBelow(offset: number): Promise<void> {
    const part = this.nothingBelow(offset)
    if (part === undefined && this.remotePart === undefined) return
    try {
      await this.#noteRemote(part)
    } catch (error) {
      if (!isRetriable(error) || part === undefined) throw error
      // Retention must free a full disk, and the manifest may still list the deleted records.
      this.#requireFolder()
      await this.#parts.files.markRemoteStart(offset)
      this.#takeRemote(part)
    }
  }

  /**
   * Marks the start of a tiered log as unknown if its `remote-part-checkpoint` is missing: the
   * records below the local start may be in the bucket.
   */
  doubtStart(): void {
    if (this.remotePart !== undefined || this.nothingBelow(this.startOffset) === undefined) return
    this.remotePart = MISSING_REMOTE_PART
    const fields = { directory: this.#log.directory, file: REMOTE_PART }
    const { logger } = this.#parts.context.env
    logger.warn(fields, 'a file is missing: the log start is taken from the bucket')
  }

  /** Undoes `doubtStart`. Nothing is stored, since nobody has decided to delete anything. */
  trustStart(): void {
    if (this.remotePart !== MISSING_REMOTE_PART) return
    this.remotePart = undefined
    this.#log.progressed()
  }

  async #moveLocalStart(offset: number): Promise<void> {
    const { files, home } = this.#parts
    if (offset <= this.startOffset) return
    // The snapshot comes first: recovery removes segments below the log start, and then only a
    // snapshot has the state of their producers.
    await files.writeFirstSnapshot(this.#firstBaseOffset(offset))
    this.#requireFolder()
    await home.persistLogStart(this.#log, offset)
    this.#beginAt(offset)
    await files.unmarkStart()
  }

  /** Throws if the log is closed, since its folder or the whole directory may be in use again. */
  #requireFolder(): void {
    if (!this.#log.isAbandoned && !this.#log.isClosed) return
    throw new KafkaError(ErrorCode.NOT_LEADER_OR_FOLLOWER)
  }

  async #noteRemote(part: RemotePart | undefined): Promise<void> {
    this.#requireFolder()
    await this.#parts.files.storeRemotePart(part)
    this.#takeRemote(part)
  }

  #takeRemote(part: RemotePart | undefined): void {
    this.remotePart = part
    this.#parts.epochs.truncateFromStart(this.totalStartOffset)
    this.#log.progressed()
  }

  /** Replaces what the log knows of the offsets below its local start. */
  adoptRemotePart(part: RemotePart | undefined): Promise<void> {
    const { files, epochs } = this.#parts
    return this.#parts.changes.run(async () => {
      const next = part ?? this.nothingBelow(this.startOffset)
      if (next === this.remotePart) return
      await files.folder.prepare()
      await this.#noteRemote(next)
      epochs.prepend(part?.epochs ?? [], this.startOffset)
      epochs.truncateFromStart(this.totalStartOffset)
    })
  }

  get #lacksSpace(): boolean {
    const { space } = this.#parts.home
    return space !== undefined && (space.isShort || space.isBeingFreed)
  }

  /**
   * Rolls the last segment with written records if they are all deleted, and take `minBytes`. Its
   * space can then be freed, since the next segment records where the log continues.
   */
  async #rollEmptied(minBytes: number): Promise<void> {
    const { segments, writer, reader } = this.#parts
    if (writer.writtenOffset !== this.startOffset || !this.#log.isOpen) return
    const emptied = segments.at(segments.floorIndex(this.startOffset))
    if (emptied === undefined || emptied.writtenBytes < minBytes) return
    const next = writer.rollAfter(emptied)
    if (next === undefined) return
    reader.forgetHints()
    await writer.makeDurable(next)
  }

  #beginAt(offset: number): void {
    if (offset <= this.startOffset) return
    const { files, writer, epochs, damaged } = this.#parts
    this.startOffset = offset
    files.areOutdated = true
    writer.deletedBelow(offset)
    epochs.truncateFromStart(this.totalStartOffset)
    damaged.clip(offset, writer.endOffset)
    this.#log.progressed()
  }

  #deleteBelowStart(): Promise<void> {
    const { segments, files } = this.#parts
    return this.#parts.changes.run(async () => {
      if (segments.floorIndex(this.startOffset) === 0) return
      const baseOffset = this.#firstBaseOffset(this.startOffset)
      if (!files.snapshots.has(baseOffset)) await this.#makeSnapshot(baseOffset)
      await files.writeFirstSnapshot(baseOffset)
      const deleted = segments.shift(segments.floorIndex(baseOffset))
      await this.#retireOldest(deleted, baseOffset)
    })
  }

  /** Retires the oldest segments, and removes snapshots that a shutdown has left inside them. */
  async #retireOldest(deleted: readonly Segment[], endOffset: number): Promise<void> {
    const { files, home } = this.#parts
    home.space?.noteDeletion()
    await files.retire(deleted, this.#lacksSpace ? 0 : this.#log.config['file.delete.delay.ms'])
    await files.removeSnapshots((offset) => offset < endOffset)
  }

  /** Rebuilds a snapshot that is missing because the process was killed before it was written. */
  async #makeSnapshot(baseOffset: number): Promise<void> {
    const { segments, files, context } = this.#parts
    const below = segments.toArray().filter((segment) => segment.baseOffset < baseOffset)
    const [start] = files.snapshots.upTo(baseOffset)
    const producers = await replayProducers(below, start, context)
    files.snapshots.add(baseOffset, encodeProducers(producers))
  }

  /** Returns the base offset of the first segment that a log with this start offset needs. */
  #firstBaseOffset(startOffset: number): number {
    const { segments } = this.#parts
    return segments.at(segments.floorIndex(startOffset))?.baseOffset ?? startOffset
  }

  async applyRetention(nowMs: number): Promise<number> {
    let [from, to] = [0, 0]
    let keys: RetentionKey[] = []
    const sizeBytes = await this.#deleteOldest(
      () => this.#expired(nowMs),
      (start, surplus) => {
        const limits = { nowMs, config: this.#totalRetention(nowMs) }
        if (this.#log.owner.deletions?.leaderStartOffset !== undefined)
          return this.#moveStart(start)
        from = this.totalStartOffset
        to = start
        keys = surplus
          .slice(this.#parts.segments.floorIndex(this.startOffset))
          .map((segment) => (isTooOld(segment, limits) ? 'retention.ms' : 'retention.bytes'))
        return this.#moveStart(start)
      },
      (start) => this.remotePart === undefined || this.remotePart.startOffset >= start,
    )
    this.#parts.context.retentionReport.add(
      this.#log,
      from,
      Math.min(to, this.totalStartOffset),
      keys,
    )
    return sizeBytes
  }

  /**
   * Returns the segments that retention deletes. On a follower, those are only such that the leader
   * has deleted. It still has some if its disk was too full to move the log start.
   */
  #expired(nowMs: number): Segment[] {
    const config = this.#totalRetention(nowMs)
    const leaderStart = this.#log.owner.deletions?.leaderStartOffset
    if (leaderStart === undefined) return this.#surplus(nowMs, config)
    const start = Math.max(this.startOffset, leaderStart)
    return this.#surplus(nowMs, config, start, start)
  }

  /**
   * Returns the config for retention, without the time limit while the bucket has unexpired
   * records. Timestamps need not be in order, and an expired local segment must not take those with
   * it.
   */
  #totalRetention(nowMs: number): TopicConfig {
    const { config } = this.#log
    if (this.remotePart === undefined || this.totalStartOffset === this.startOffset) return config
    const isExpired = nowMs - this.remotePart.newestMs > config['retention.ms']
    return isExpired ? config : { ...config, 'retention.ms': -1 }
  }

  /** Resolves to whether local retention would delete records if the bucket had all of them. */
  async exceedsLocalRetention(nowMs: number): Promise<boolean> {
    await this.#parts.reader.learnTimes()
    const surplus = this.#surplus(nowMs, localRetentionOf(this.#log.config))
    return this.#endOf(surplus) > this.startOffset
  }

  /** Like `applyRetention`, without moving the log start. The bucket has all below `tieredEnd`. */
  applyLocalRetention(nowMs: number, tieredEnd: number): Promise<number> {
    const { cutCount } = this.#parts.changes
    return this.#deleteOldest(
      () => this.#surplus(nowMs, localRetentionOf(this.#log.config), tieredEnd),
      (start, surplus) => this.#offload(start, cutCount, () => this.#partWith(surplus, tieredEnd)),
      (start) =>
        this.remotePart !== undefined &&
        agreeBelow(this.remotePart, this.#partWith([], tieredEnd), start),
    )
  }

  /** Makes `offset` the local start, whatever the local retention. The bucket has all below it. */
  async leaveToBucket(offset: number): Promise<void> {
    // The times of lost records are unknown, so they count as new.
    const lost = { newestMs: this.#parts.context.env.clock.now() }
    await this.#offload(offset, this.#parts.changes.cutCount, () => this.#partWith([lost], offset))
    await this.#deleteBelowStart()
  }

  #partWith(deleted: readonly Pick<Segment, 'newestMs'>[], tieredEnd: number): RemotePart {
    const before = this.totalStartOffset < this.startOffset ? this.remotePart?.newestMs : 0
    return {
      startOffset: this.totalStartOffset,
      newestMs: deleted.reduce((most, { newestMs }) => Math.max(most, newestMs), before ?? 0),
      epochs: this.#parts.epochs.entries.filter(({ startOffset }) => startOffset < tieredEnd),
    }
  }

  #offload(start: number, cutCount: number, part: () => RemotePart): Promise<void> {
    return this.#parts.changes.run(async () => {
      if (cutCount !== this.#parts.changes.cutCount)
        throw new KafkaError(ErrorCode.NOT_LEADER_OR_FOLLOWER)
      if (start <= this.startOffset) return
      await this.#noteRemote(part())
      await this.#moveLocalStart(start)
    })
  }

  /**
   * Deletes the segments that `choose` returns, after `moveStart` has recorded their end. If a full
   * disk prevents that, `isRemotePartRight` says whether the stored `RemotePart` would still hold.
   */
  async #deleteOldest(
    choose: () => Segment[],
    moveStart: (start: number, surplus: readonly Segment[]) => Promise<void>,
    isRemotePartRight: (start: number) => boolean,
  ): Promise<number> {
    const { reader, writer } = this.#parts
    if (this.#lacksSpace) this.#parts.files.endDelays()
    // A log that waits for space is skipped, so that retention can free space in other logs.
    if (!this.#log.isOpen || this.#parts.changes.isDelayed) return 0
    try {
      if (this.#lacksSpace) await writer.attempt(() => this.#rollEmptied(1))
      await reader.learnTimes()
      let surplus = choose()
      // Indexes can be wrong, so nothing is deleted before the timestamps of the batches confirm
      // it.
      if (await reader.countTimes(surplus)) surplus = choose()
      if (surplus.length === 0) return 0
      const sizeBytes = surplus.reduce((sum, next) => sum + next.sizeBytes, 0)
      const start = this.#endOf(surplus)
      // Segments below the start are left over from an earlier deletion, which has recorded it.
      const isNew = start > this.startOffset
      // The segments are synced, since replay skips what is below the log start. A failure is
      // ignored: a full disk causes one after the sync, and must not keep retention from freeing
      // space.
      if (writer.recoveryPoint < Math.min(start, writer.durableOffset)) {
        await Promise.allSettled([writer.syncWritten()])
      }
      try {
        if (isNew) await moveStart(start, surplus)
      } catch (error) {
        if (!isRetriable(error) || !isRemotePartRight(start)) throw error
        return await this.#deleteFirst(surplus)
      }
      await this.#rollEmptied(1)
      await this.#deleteBelowStart()
      return sizeBytes
    } catch (error) {
      if (!(error instanceof KafkaError)) writer.tolerate(error)
      return 0
    }
  }

  /** Returns the offset after the written records of `oldest`, the first segments of the log. */
  #endOf(oldest: readonly Segment[]): number {
    const { segments, writer } = this.#parts
    return Math.min(
      segments.at(oldest.length)?.baseOffset ?? writer.endOffset,
      writer.writtenOffset,
    )
  }

  /** Returns the segments below `upperOffset` that exceed the retention of `config`. */
  #surplus(
    nowMs: number,
    config: TopicConfig,
    upperOffset = Number.POSITIVE_INFINITY,
    logStartOffset = this.startOffset,
  ): Segment[] {
    const { writer } = this.#parts
    // Batches that wait for space must not keep the records before them from being deleted.
    const logEndOffset = writer.isStalled ? writer.writtenOffset : writer.endOffset
    const segments = this.#parts.segments
      .toArray()
      .filter((each) => each.baseOffset <= logEndOffset)
    const count = segmentsToDelete({
      segments,
      config,
      nowMs,
      logStartOffset: Math.min(logStartOffset, writer.writtenOffset),
      // The written offset is a limit too, since on a follower the high watermark may be above it.
      upperOffset: Math.min(this.#log.highWatermark, writer.writtenOffset, upperOffset),
      logEndOffset,
    })
    return segments.slice(0, count)
  }

  /**
   * Deletes the first segment without a checkpoint, which needs space that a full disk does not
   * have. Then there is room to delete further segments as usual.
   */
  async #deleteFirst([first]: readonly Segment[]): Promise<number> {
    const { segments, files, writer, home } = this.#parts
    let sizeBytes = 0
    await this.#parts.changes.run(async () => {
      const second = segments.at(1)
      if (first === undefined || first !== segments.at(0) || second === undefined) return
      if (first.writtenBytes < first.sizeBytes) return
      sizeBytes = first.sizeBytes
      // The marker is optional: retention must free even a disk that has no room for an empty file.
      const start = second.baseOffset
      await writer.attempt(() => this.#withSpareInodes(() => files.markStart(start)))
      this.#beginAt(start)
      segments.shift(1)
      await this.#retireOldest([first], start)
      // Without any record of the start, a restart would report the segment as lost. If this write
      // fails too, the next checkpoint has the start.
      if (files.startMarkers.includes(start)) return
      this.#requireFolder()
      await writer.attempt(() => home.persistLogStart(this.#log, start))
    })
    return sizeBytes
  }
}
