import { assert } from '../../base/assert.ts'
import { keyOfPartition } from '../../base/partition-key.ts'
import type { TopicConfig } from '../../config/topic-config.ts'
import type { DiskError } from '../../env/env.ts'
import { EpochIds } from './checkpoints/epoch-ids.ts'
import type { EpochEnd, EpochStart } from './checkpoints/leader-epochs.ts'
import { LogCheckpoints } from './checkpoints/log-checkpoints.ts'
import { StoredBounds } from './checkpoints/stored-bounds.ts'
import { LogTrimmer } from './deletion/log-trimmer.ts'
import { LogTruncator } from './deletion/log-truncator.ts'
import { IndexLifecycle } from './keys/index-lifecycle.ts'
import type { KeyIndex } from './keys/key-index.ts'
import type { KeyPage, KeyQuery } from './keys/key-query.ts'
import { LogCompaction } from './log-compaction.ts'
import type { LogLocation, OwnerOf } from './log-owner.ts'
import type { LogParts } from './log-parts.ts'
import { LogTiering } from './log-tiering.ts'
import { encodeProducers } from './producers/producer-snapshot.ts'
import type { ProducerSnapshot, ProducerState } from './producers/producer-state.ts'
import type { AbortedTransaction } from './producers/transaction-index.ts'
import type { LocatedSlice, LogSlice } from './reading/batch-reader.ts'
import { LogLookups } from './reading/log-lookups.ts'
import { LogReader } from './reading/log-reader.ts'
import { readRequest } from './reading/read-request.ts'
import type { RecoveredLog } from './recovery/recovered-log.ts'
import { recoverLog } from './recovery/recovery.ts'
import type { RemoteHistory } from './remote-part.ts'
import type { OffsetRange } from './scrub/damaged-offsets.ts'
import { LogHealing } from './scrub/log-healing.ts'
import { LogScrub } from './scrub/log-scrub.ts'
import { LogFiles } from './segments/log-files.ts'
import { SegmentChanges } from './segments/segment-changes.ts'
import { SegmentList } from './segments/segment-list.ts'
import type { Admission } from './writing/append-check.ts'
import { hasFailed, isClosed, isPaused, isReserved, noSpace } from './writing/append-refusals.ts'
import type { AppendOrigin, AppendResult } from './writing/append-result.ts'
import { LogAppends } from './writing/log-appends.ts'
import { LogWriter } from './writing/log-writer.ts'

export type { FlushPolicy } from './log-owner.ts'
export type { ProducerSnapshot } from './producers/producer-state.ts'
export type { AbortedTransaction } from './producers/transaction-index.ts'
export type { LogSlice, SendableSlice } from './reading/batch-reader.ts'
export type { TimestampOffset } from './reading/timestamp-lookup.ts'
export type { AppendOrigin, AppendResult } from './writing/append-result.ts'
export { ADOPTED_FROM_BYTES } from './writing/appender.ts'

export type LogOwner = OwnerOf<Log>
export type LogOptions = LogOwner & LogLocation

/**
 * The log of one partition.
 *
 *     logStartOffset <= localLogStartOffset <= recoveryPoint
 *     recoveryPoint <= durableOffset <= writtenOffset <= logEndOffset
 *
 * Records below `logEndOffset` have been accepted, those below `writtenOffset` are in the page
 * cache or on disk, and those below `durableOffset` survive a power failure. Below `recoveryPoint`
 * the segments have them; the others may be durable in the write-ahead log only.
 */
export class Log {
  readonly directory: string
  readonly topic: string
  readonly partition: number
  /** The topic id, or undefined while it is unknown which topic of this name owns the folder. */
  topicId: string | undefined
  /** The error that took the log offline; a failed log refuses reads and appends. */
  failed: DiskError | undefined = undefined
  /** True after the log was closed with everything on disk. */
  isClean = false
  /** True once the folder is being deleted, set aside, or replaced by another log. */
  isAbandoned = false
  /**
   * True while the log is being copied. Compaction is suspended then: it could remove a tombstone
   * that the copy needs.
   */
  isBeingCopied = false
  readonly appends: LogAppends
  readonly epochIds: EpochIds
  readonly lookups: LogLookups
  readonly checkpoints: LogCheckpoints
  readonly tiering: LogTiering
  readonly compaction: LogCompaction
  readonly scrub: LogScrub
  readonly healing: LogHealing
  readonly #writer: LogWriter
  readonly #trimmer: LogTrimmer
  readonly #producers: ProducerState
  readonly #truncator: LogTruncator
  readonly #parts: LogParts
  readonly #keys: IndexLifecycle
  /** The high watermark from the last checkpoint, used until an owner provides a newer one. */
  #hintedHighWatermark: number | undefined
  #owner: LogOwner
  /** The result of every append while the log is paused, closed or failed. */
  #refusal: AppendResult | undefined

  private constructor(options: LogOptions, found: RecoveredLog) {
    const { context, home, directory, topic, partition, topicId } = options
    this.directory = directory
    this.topic = topic
    this.partition = partition
    this.topicId = topicId
    this.#owner = options
    this.#hintedHighWatermark = options.hints.highWatermark
    const { epochs, damaged, producers } = found
    this.epochIds = new EpochIds(epochs, home.epochIds)
    const segments = new SegmentList(found.segments, found.gaps)
    const files = new LogFiles(context, directory, found)
    const reader = new LogReader(context, segments, files, {
      indexIntervalBytes: () => this.#owner.config()['index.interval.bytes'],
      diskFailed: (error) => writer.fail(error),
      state: this,
      damaged,
    })
    const writer = new LogWriter(context, directory, segments, files, found.logEndOffset, {
      config: () => this.#owner.config(),
      flushPolicy: () => this.#owner.flushPolicy(),
      isOpen: () => this.isOpen,
      isAbandoned: () => this.isAbandoned,
      mayRetry: () => home.space?.isBeingFreed !== true,
      postponed: (error) => home.space?.failures.note(error),
      storeEpochIds: () => this.epochIds.store(),
      snapshot: () => encodeProducers(producers),
      synced: () => home.synced?.(this),
      progress: () => this.progressed(),
      failed: (error) => this.#deviceFailed(error),
    })
    const changes = new SegmentChanges(context, this)
    const state = { segments, epochs, damaged, producers, bounds: new StoredBounds(this, home) }
    const parts = { context, home, files, writer, reader, changes, ...state }
    this.#trimmer = new LogTrimmer(this, found, parts)
    this.#truncator = new LogTruncator(this, this.#trimmer, parts)
    this.#parts = parts
    this.#producers = producers
    this.#keys = new IndexLifecycle(context, this, found.hasKeyIndexFiles)
    this.appends = new LogAppends(this, parts, this.#keys, options.hints)
    this.lookups = new LogLookups(this, parts)
    this.checkpoints = new LogCheckpoints(this, parts, this.#truncator)
    this.tiering = new LogTiering(this, parts, this.#trimmer)
    this.compaction = new LogCompaction(this, parts)
    this.scrub = new LogScrub(this, parts)
    this.healing = new LogHealing(this, parts)
    this.#writer = writer
    this.#joinHome()
  }

  #joinHome(): void {
    const { wal } = this.#parts.home
    const { topic, topicId, partition } = this
    if (topicId === undefined) return
    this.epochIds.open(keyOfPartition(topicId, partition))
    if (wal !== undefined) this.#writer.joinWal(wal, { topic, topicId, partition })
  }

  /**
   * Opens the log in `directory`, which is created if it is missing, and recovers its content.
   * `isNew` is true if the caller has just created the directory.
   */
  static async open(
    options: LogOptions,
    isNew = options.context.env.disk.makeDirectory(options.directory),
  ): Promise<Log> {
    const { context, hints, directory } = options
    const config = options.config()
    const indexIntervalBytes = config['index.interval.bytes']
    const found = await recoverLog({ context, directory, isNew, hints, indexIntervalBytes })
    const log = new Log(options, found)
    await log.checkpoints.settleRecovered(found, hints)
    context.producerIds.limit(found.producers)
    return log
  }

  /**
   * Sets the topic id of a folder without one: it is taken to belong to the current topic of its
   * name.
   */
  async assignTopicId(topicId: string): Promise<void> {
    assert(this.topicId === undefined, 'a topic id never changes')
    await this.#parts.files.folder.assignId(topicId, this.segmentCount > 0)
    this.topicId = topicId
    this.#joinHome()
  }

  /** Sets the owner of the partition. Until then, retention and compaction leave the log alone. */
  attach(owner: LogOwner): void {
    this.#owner = owner
    this.#parts.home.progressed?.(this)
    this.#trimmer.doubtStart()
    this.reviewKeyIndex()
  }

  /** Tells the index and the owner that an offset of the log has changed. */
  progressed(): void {
    this.#parts.home.progressed?.(this)
    this.#keys.index?.review()
    this.#owner.onProgress()
  }

  /** The first offset of the partition, which may be in the bucket. */
  get logStartOffset(): number {
    return this.#trimmer.totalStartOffset
  }

  /** The first offset on this disk. Nothing below it can be read here. */
  get localLogStartOffset(): number {
    return this.#trimmer.startOffset
  }

  get recoveryPoint(): number {
    return this.#writer.recoveryPoint
  }

  get durableOffset(): number {
    return this.#writer.durableOffset
  }

  get writtenOffset(): number {
    return this.#writer.writtenOffset
  }

  get logEndOffset(): number {
    return this.#writer.endOffset
  }

  /** The high watermark known to the owner; otherwise that of the last checkpoint. */
  get highWatermark(): number {
    const known = this.#owner.highWatermark?.() ?? this.#hintedHighWatermark ?? this.#storedOffset
    return Math.max(this.#trimmer.startOffset, Math.min(known, this.#writer.endOffset))
  }

  /** The high watermark, limited to what a restart would find. On a follower that may be less. */
  get durableHighWatermark(): number {
    const hasOpenGap = this.appends.firstOpenGap < Number.POSITIVE_INFINITY
    const stored = hasOpenGap ? this.#trimmer.startOffset : this.#storedOffset
    return Math.min(this.highWatermark, stored, this.#truncator.cutOffset)
  }

  get #storedOffset(): number {
    return this.#owner.flushPolicy() === 'os' ? this.writtenOffset : this.durableOffset
  }

  get sizeBytes(): number {
    return this.#parts.segments.sizeBytes
  }

  get segmentCount(): number {
    return this.#parts.segments.count
  }

  /** The latest leader epoch of the log, or -1 if it has none. */
  get latestEpoch(): number {
    return this.#parts.epochs.latest?.epoch ?? -1
  }

  /**
   * Offset of the first record of the earliest transaction that is open or whose marker is at or
   * above the high watermark; the high watermark if there is none.
   */
  lastStableOffset(highWatermark: number): number {
    const unstable = this.#producers.firstUnstableOffset(highWatermark)
    if (unstable === undefined) return highWatermark
    // The log start is the lower limit, since records of an open transaction may be deleted.
    return Math.max(this.logStartOffset, Math.min(unstable, highWatermark))
  }

  /** The last stable offset. All records below it are committed, and their transactions decided. */
  get stableOffset(): number {
    return this.lastStableOffset(this.highWatermark)
  }

  hasOpenTransaction(producerId: number, epoch: number): boolean {
    return this.#producers.hasOpenTransaction(producerId, epoch)
  }

  producerEpochOf(producerId: number): number {
    return this.#producers.epochOf(producerId)
  }

  /** The time of the last append. After a restart, it is that of the last segment's file. */
  get appendedMs(): number {
    return this.#parts.segments.active?.appendedMs ?? Number.POSITIVE_INFINITY
  }

  get config(): TopicConfig {
    return this.#owner.config()
  }

  /** False when the log is closed, failed, being truncated or paused, and refuses all appends. */
  get isOpen(): boolean {
    return this.#refusal === undefined
  }

  /** True once `close` or `abandon` was called, unless the log has failed. */
  get isClosed(): boolean {
    return this.#refusal === isClosed
  }

  /** True during a truncation, a restart, and the last step of a move. */
  get isPaused(): boolean {
    return this.#refusal === isPaused
  }

  // Appends.

  /**
   * Appends a batch, synchronously, after writing offset and leader epoch into it. Invalid batches
   * are refused, never thrown. Batches of `ADOPTED_FROM_BYTES` or more are not copied: their memory
   * belongs to the log until `writtenOffset` has passed them. `checked` is the result of `admit`
   * for a client's batch, if the caller has it.
   */
  append(
    batch: Buffer,
    origin: AppendOrigin,
    leaderEpoch: number,
    checked?: Admission,
  ): AppendResult {
    if (this.#refusal !== undefined) return this.#refusal
    if (this.#writer.isStalled || this.#writer.awaitsErase) return noSpace
    this.#parts.home.activeLogs?.add(this)
    if (origin === 'replication') return this.appends.fromLeader(batch)
    if (origin === 'coordinator') return this.appends.fromCoordinator(batch, leaderEpoch)
    if (this.#parts.home.space?.admitsProduced(batch.length) === false) return isReserved
    return this.appends.fromClient(batch, leaderEpoch, checked)
  }

  // Reads.

  /**
   * Returns whole batches, starting with the one that contains `offset` and ending below
   * `upperOffset`, as far as they are written. They take at most `maxBytes`, except that
   * `oversizeFirst` always includes the first batch. Synchronous unless it may have to wait for the
   * disk. Throws, or rejects with, `KafkaError`: OFFSET_OUT_OF_RANGE, CORRUPT_MESSAGE,
   * KAFKA_STORAGE_ERROR.
   */
  read(
    offset: number,
    maxBytes: number,
    upperOffset: number,
    oversizeFirst: boolean,
  ): LogSlice | Promise<LogSlice> {
    return this.#parts.reader.read(
      readRequest(this, this.#parts, offset, maxBytes, upperOffset, oversizeFirst),
    )
  }

  /**
   * Like `read`, for a socket that can send parts of files. Returns undefined if the batches must
   * be read: they are not cached, may be damaged, or are too small. `isOneOfMany` lowers that size.
   */
  locate(
    offset: number,
    maxBytes: number,
    upperOffset: number,
    isOneOfMany = false,
  ): LocatedSlice | undefined {
    const request = readRequest(this, this.#parts, offset, maxBytes, upperOffset, false)
    return this.#parts.reader.locate(request, isOneOfMany)
  }

  /**
   * Returns aborted transactions with records in [fromOffset, toOffset), ordered by first offset.
   */
  abortedTransactions(
    fromOffset: number,
    toOffset: number,
  ): readonly AbortedTransaction[] | Promise<readonly AbortedTransaction[]> {
    return this.#parts.reader.abortedTransactions({ from: fromOffset, to: toOffset })
  }

  /**
   * Returns the largest known epoch that is at most `epoch`, and its end offset; -1 for both if
   * there is none.
   */
  endOffsetForEpoch(epoch: number): EpochEnd {
    return this.#parts.epochs.endOffsetFor(epoch, this.#writer.endOffset)
  }

  /** The leader epochs from the log start on. */
  get epochs(): readonly EpochStart[] {
    return this.#parts.epochs.entries
  }

  epochAt(offset: number): number {
    return this.#parts.epochs.epochAt(offset)
  }

  /** Called when this broker becomes leader: `epoch` starts at the log end offset. */
  startEpoch(epoch: number): void {
    this.#parts.epochs.assign(epoch, this.#writer.endOffset)
  }

  /**
   * Called when this broker stops leading: drops an epoch without records, so that the latest epoch
   * is that of the last record, by which other replicas compare logs.
   */
  forgetEmptyEpoch(): void {
    this.#parts.epochs.truncateFromEnd(this.#writer.endOffset)
  }

  producers(): ProducerSnapshot[] {
    return this.#producers.snapshots()
  }

  get producerCount(): number {
    return this.#producers.size
  }

  // The key index.

  get keyIndex(): KeyIndex | undefined {
    return this.#keys.index
  }

  /** Starts to build or to remove the index if the config of the topic has changed. */
  reviewKeyIndex(): void {
    this.#keys.follow(this.config, this.#owner.keySource)
  }

  /** Reads committed records of a key; see `Partition.readKey`. */
  readKey(query: KeyQuery): Promise<KeyPage> {
    this.reviewKeyIndex()
    return this.#keys.read(query)
  }

  // Truncating, and moving to another directory.

  /** Refuses appends. Reads continue. */
  pause(): void {
    assert(this.#refusal === undefined, 'a log that pauses is open')
    this.#refusal = isPaused
  }

  /** Accepts appends again, unless the log was closed or has failed in the meantime. */
  resume(): void {
    if (this.#refusal === isPaused) this.#refusal = undefined
    this.#keys.index?.review()
  }

  get owner(): LogOwner {
    return this.#owner
  }

  /**
   * Returns the batches from `writtenOffset` on, which may stay unwritten for long on a full disk.
   * The chunks are valid until the end of this turn of the event loop.
   */
  unwritten(): Buffer[] {
    return this.#writer.unwritten()
  }

  /**
   * Takes over the state that batches do not show from `source`, of which this log is a complete
   * copy. `source` must not accept appends any more.
   */
  takeOver(source: Log): void {
    assert(source.logEndOffset === this.logEndOffset, 'the copy is complete')
    this.#parts.epochs.takeOver(source.#parts.epochs)
    this.#producers.takeOver(source.#producers)
    this.#parts.bounds.current = source.#parts.bounds.current
    this.epochIds.takeOver(source.epochIds)
    this.#parts.files.areOutdated = true
  }

  // Removing records.

  /** Deletes all records below `offset`. Once this resolves, no crash brings them back. */
  advanceLogStart(offset: number): Promise<void> {
    return this.#trimmer.advanceStart(offset)
  }

  /**
   * Deletes the segments that exceed the topic's retention; never records at or above the high
   * watermark. Returns the number of bytes freed.
   */
  applyRetention(nowMs: number): Promise<number> {
    return this.#trimmer.applyRetention(nowMs)
  }

  /** Removes idempotent producers that have been inactive for `expirationMs`. */
  expireProducers(nowMs: number, expirationMs: number): void {
    this.#producers.expire(nowMs, expirationMs)
    this.#parts.context.producerIds.limit(this.#producers)
  }

  /**
   * Truncates the log to `offset`, or to the start of the batch that contains it. Batches, indexes,
   * epochs and producer state change together; appends are refused until it is done.
   */
  truncateTo(offset: number): Promise<void> {
    const removesRecords = offset >= this.localLogStartOffset && offset < this.logEndOffset
    if (removesRecords) this.#keys.index?.cut(offset)
    return this.#truncator.truncateTo(offset)
  }

  /**
   * Deletes all records and continues, empty, at `offset`, which may be below or above the old
   * records. Used by a follower whose leader no longer has the next record. Appends are refused
   * until it is done. A crash in between leaves a shorter or empty log. With `history`, the
   * records before `offset` are in the bucket.
   */
  restartAt(offset: number, history?: RemoteHistory): Promise<void> {
    this.#keys.index?.cut(0)
    return this.#truncator.restartAt(offset, history)
  }

  /** Number of truncations and restarts. After each, offsets that were read before may be gone. */
  get cutCount(): number {
    return this.#parts.changes.cutCount
  }

  /**
   * The offsets in the log that another copy has to replace. Damage that a read or the scrub has
   * found begins with its segment: the batch at fault may be any before the one that was wanted.
   */
  get damage(): readonly OffsetRange[] {
    return this.#parts.reader.damage.with(this.#parts.damaged)
  }

  /** True if the start has found that records are missing at the end of the log. */
  get hasLostEnd(): boolean {
    return this.#parts.damaged.overlaps(this.logEndOffset - 1, this.logEndOffset)
  }

  get firstDamagedOffset(): number | undefined {
    return this.damage[0]?.from
  }

  // Flushing and closing.

  /** Resolves when everything accepted is written, or cannot be at present. */
  written(): Promise<void> {
    return this.#writer.written()
  }

  /**
   * Resolves when the segments have everything accepted so far durably. Rejects while the disk is
   * full.
   */
  flush(): Promise<void> {
    return this.#writer.flush()
  }

  /**
   * Takes the log out of service and leaves its files as they are: they are about to be deleted or
   * set aside.
   */
  async abandon(): Promise<void> {
    this.isAbandoned = true
    this.#refuseForGood()
    this.#writer.stop()
    if (this.#keys.isUsed) await this.#keys.close(false)
    await this.#writer.settled()
    await this.#parts.changes.idle()
    await this.#parts.files.close()
    this.#closeFiles()
  }

  /**
   * Writes everything to disk and closes the log. If it has failed or the disk is full, its files
   * stay as after a crash. `checkpointed` is for `LogCheckpoints.finish`.
   */
  async close(checkpointed?: number): Promise<void> {
    if (this.#refusal === isClosed) return
    this.#refuseForGood()
    await this.#parts.changes.idle()
    if (this.#keys.isUsed) await this.#keys.close(true)
    await this.#writer.settled()
    const hasOpenGap = this.appends.firstOpenGap < Number.POSITIVE_INFINITY
    this.isClean = await this.checkpoints.finish(hasOpenGap ? undefined : checkpointed)
    this.#writer.stop()
    await this.#parts.files.close()
    this.#closeFiles()
  }

  #refuseForGood(): void {
    if (this.#refusal !== hasFailed) this.#refusal = isClosed
  }

  #closeFiles(): void {
    // Responses in progress must not reopen the files: another log may be there by then.
    this.#parts.reader.forgetHints()
    for (const segment of this.#parts.segments) this.#parts.context.openFiles.close(segment)
    this.#parts.context.producerIds.forget(this.#producers)
  }

  /** Takes the log offline because its device failed under another log. */
  fail(error: DiskError): void {
    this.#writer.fail(error)
  }

  #deviceFailed(error: DiskError): void {
    this.failed = error
    this.#refusal = hasFailed
    void this.#keys.index?.stop()
    // The last reader of a deleted log may find its folder gone, which is no failure of the device.
    if (this.isAbandoned && error.code === 'ENOENT') return
    this.#parts.home.fail(error)
  }
}
