import { ErrorCode, KafkaError } from '#protocol'
import { assert } from '../../base/assert.ts'
import type { TopicConfig } from '../../config/topic-config.ts'
import type { DiskError } from '../../env/env.ts'
import { endOfTurn, pause } from '../../env/pause.ts'
import {
  baseOffsetOf,
  isControl,
  isLogAppendTime,
  isTransactional,
  lastOffsetDeltaOf,
  lastOffsetOf,
  leaderEpochOf,
  NO_PRODUCER_ID,
  producerEpochOf,
  producerIdOf,
  stampOffset,
} from '../../records/batch.ts'
import { readMarker } from '../../records/transaction-marker.ts'
import { damageOf } from '../../records/validate.ts'
import { type Admission, type AppendRules, admit, admitAgain } from './append-check.ts'
import { type AppendResult, accepted, duplicate, refused, refusedFor } from './append-result.ts'
import type { LogSlice, ReadRequest, SendableSlice } from './batch-reader.ts'
import type { DamagedOffsets } from './damaged-offsets.ts'
import { RETRY_MS, storageError } from './disk-errors.ts'
import { reusesSequence } from './keys/client-batches.ts'
import { IndexSwitch } from './keys/index-switch.ts'
import type { KeySource } from './keys/indexed-log.ts'
import type { KeyIndex } from './keys/key-index.ts'
import type { KeyPage, KeyQuery } from './keys/key-query.ts'
import type { EpochEnd, EpochStart, LeaderEpochs } from './leader-epochs.ts'
import type { LogContext } from './log-context.ts'
import { LogFiles } from './log-files.ts'
import type { LogHome } from './log-home.ts'
import { LogReader, type OffsetRange } from './log-reader.ts'
import { epochsChecksum, type LogBounds, type LogSummary, segmentsChecksum } from './log-summary.ts'
import { type LogParts, LogTrimmer, type Replacement } from './log-trimmer.ts'
import { LogTruncator } from './log-truncator.ts'
import { LogWriter } from './log-writer.ts'
import { dropFindings, findingsOf } from './plain-records.ts'
import { encodeProducers } from './producer-snapshot.ts'
import type { LastBatch, ProducerSnapshot, ProducerState } from './producer-state.ts'
import type { RecoveredLog } from './recovered-log.ts'
import { type LogHints, recoverLog } from './recovery.ts'
import type { RemoteHistory, RemotePart } from './remote-part.ts'
import { producersAt, type SealedRange, sealedRange } from './sealed-range.ts'
import type { Segment } from './segment.ts'
import { SegmentChanges } from './segment-changes.ts'
import { SegmentList } from './segment-list.ts'
import type { BatchTime, TimestampOffset } from './timestamp-lookup.ts'
import type { AbortedTransaction } from './transaction-index.ts'

export type { AppendResult, RecordError } from './append-result.ts'
export { ADOPTED_FROM_BYTES } from './appender.ts'
export type { LogSlice, SendableSlice } from './batch-reader.ts'
export type { EpochEnd } from './leader-epochs.ts'
export type { ProducerSnapshot } from './producer-state.ts'
export type { TimestampOffset } from './timestamp-lookup.ts'
export type { AbortedTransaction } from './transaction-index.ts'

export type FlushPolicy = 'sync' | 'os'

/** What a log needs from the code that is responsible for the partition. */
export interface LogOwner {
  readonly config: () => TopicConfig
  readonly flushPolicy: () => FlushPolicy
  /**
   * Called after `writtenOffset` or `durableOffset` has advanced, and when the log has failed;
   * never from inside `append`. All batches of one turn of the event loop share one call.
   */
  readonly onProgress: () => void
  /**
   * Retention deletes nothing above it. Default: that of the last checkpoint; for a new log, the
   * written offset with flush policy `os`, else the durable offset.
   */
  readonly highWatermark?: () => number
  /**
   * False while a replica is not in sync. Compaction then keeps all tombstones and markers: without
   * them, records that they end would return when that replica becomes leader. Default: true.
   */
  readonly areAllInSync?: () => boolean
  /**
   * The log is about to move to another directory. Until `done` resolves, it refuses appends and
   * must not be truncated.
   */
  readonly onPause?: (done: Promise<void>) => void
  /** The move is complete: `log` has the same content and replaces this one. */
  readonly onMoved?: (log: Log) => void
  /** Without it, the log has no key index, whatever its config says. */
  readonly keySource?: KeySource | undefined
}

export interface LogOptions extends LogOwner {
  readonly context: LogContext
  readonly home: LogHome
  /** From the checkpoints of `home`. */
  readonly hints: LogHints
  readonly directory: string
  readonly topic: string
  readonly partition: number
  /** Undefined when the folder has no `partition.metadata`; see `LogManager`. */
  readonly topicId: string | undefined
}

/**
 * `client`: fully validated; `coordinator`: written by this broker; `replication`: fetched from the
 * leader.
 */
export type AppendOrigin = 'client' | 'coordinator' | 'replication'

const NO_DAMAGE: readonly OffsetRange[] = []

const isClosed = refused(ErrorCode.NOT_LEADER_OR_FOLLOWER, 'the log is closed')
const hasFailed = refused(ErrorCode.KAFKA_STORAGE_ERROR, 'the log directory has failed')
const isPaused = refused(ErrorCode.NOT_LEADER_OR_FOLLOWER, 'the log is being truncated or moved')
const noSpace = refused(ErrorCode.KAFKA_STORAGE_ERROR, 'there is no space left for the log')
const isReserved = refused(
  ErrorCode.KAFKA_STORAGE_ERROR,
  'the free space is reserved for the broker itself',
)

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
  /** Undefined while it is unknown which topic of this name the folder belongs to. */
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
  /** True if recovery has found that the log went further than its batches do. */
  readonly hasLostEnd: boolean
  readonly #context: LogContext
  readonly #home: LogHome
  readonly #segments: SegmentList
  readonly #epochs: LeaderEpochs
  readonly #producers: ProducerState
  readonly #damaged: DamagedOffsets
  /** Segments with a `damagedOffset`. The next process finds these by reading again. */
  readonly #unreadable: Segment[] = []
  readonly #files: LogFiles
  readonly #writer: LogWriter
  readonly #reader: LogReader
  readonly #trimmer: LogTrimmer
  readonly #truncator: LogTruncator
  readonly #parts: LogParts
  readonly #keys: IndexSwitch
  /** From the last checkpoint; used until an owner provides a newer one. */
  #hintedHighWatermark: number | undefined
  #owner: LogOwner
  /**
   * Offset after the first gap that a crash would turn into the end of the log, or infinity.
   * Recovery accepts the gaps that a compacted leader sends only below the checkpointed recovery
   * point.
   */
  firstOpenGap = Number.POSITIVE_INFINITY
  #gapCount = 0
  /** Reused for every append, so that the hot path allocates only its result. */
  readonly #rules: AppendRules
  /** While set, the response to every append. */
  #refusal: AppendResult | undefined

  private constructor(options: LogOptions, found: RecoveredLog) {
    const { context, home, directory, topic, partition, topicId } = options
    this.directory = directory
    this.topic = topic
    this.partition = partition
    this.topicId = topicId
    this.#owner = options
    this.hasLostEnd = found.tailIsDamaged
    const { decompressionLimits: limits, validatesCompressed } = context
    this.#rules = { config: options.config(), nowMs: 0, limits, validatesCompressed }
    this.#hintedHighWatermark = options.hints.highWatermark
    const { epochs, damaged, producers } = found
    const segments = new SegmentList(found.segments, found.gaps)
    const files = new LogFiles(context, directory, found)
    const reader = new LogReader(context, segments, files, {
      indexIntervalBytes: () => this.#owner.config()['index.interval.bytes'],
      diskFailed: (error) => writer.fail(error),
      cutCount: () => this.cutCount,
      damageFound: (segment, offset, reason) => this.#damageFound(segment, offset, reason),
    })
    const writer = new LogWriter(context, directory, segments, files, found.logEndOffset, {
      config: () => this.#owner.config(),
      flushPolicy: () => this.#owner.flushPolicy(),
      isOpen: () => this.isOpen,
      isAbandoned: () => this.isAbandoned,
      snapshot: () => encodeProducers(producers),
      synced: () => this.#home.synced?.(this),
      progress: () => this.progressed(),
      failed: (error) => this.#deviceFailed(error),
    })
    const changes = new SegmentChanges(context, this)
    const parts = {
      context,
      home,
      segments,
      epochs,
      damaged,
      producers,
      files,
      writer,
      reader,
      changes,
    }
    this.#trimmer = new LogTrimmer(this, found, parts)
    this.#truncator = new LogTruncator(this, this.#trimmer, parts)
    this.#parts = parts
    this.#keys = new IndexSwitch(context, this, found.hasKeyIndexFiles)
    this.#context = context
    this.#home = home
    this.#segments = segments
    this.#epochs = epochs
    this.#damaged = damaged
    this.#producers = producers
    this.#files = files
    this.#writer = writer
    this.#reader = reader
    this.#joinWal()
  }

  #joinWal(): void {
    const { wal } = this.#home
    if (wal === undefined || this.topicId === undefined) return
    this.#writer.joinWal(wal, this.topicId, this.partition)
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
    await log.#settleRecovered(found)
    context.producerIds.limit(found.producers)
    return log
  }

  /**
   * Makes the recovered content durable before it is used. After a crash of the process alone, what
   * recovery reads may be in the page cache only.
   */
  async #settleRecovered(found: RecoveredLog): Promise<void> {
    if (this.topicId !== undefined) await this.#files.assignTopicId(this.topicId)
    if (this.#segments.count === 0) return
    for (const segment of this.#segments) {
      if (segment.baseOffset < found.checkedFrom) continue
      await this.#files.storeIndexes(segment)
      await this.#context.openFiles.sync(segment)
    }
    await this.#writer.attempt(() => this.#files.persistSmallFiles())
    if (this.#files.areOutdated) await this.#files.syncDirectories()
    if (found.tailIsDamaged) this.#writer.roll(found.logEndOffset)
    await this.#home.settled?.()
  }

  /**
   * Sets the topic id of a folder without one: it is taken to belong to the current topic of its
   * name.
   */
  async assignTopicId(topicId: string): Promise<void> {
    assert(this.topicId === undefined, 'a topic id never changes')
    await this.#files.assignTopicId(topicId)
    this.topicId = topicId
    this.#joinWal()
  }

  /** Sets the owner of the partition. Until then, retention and compaction leave the log alone. */
  attach(owner: LogOwner): void {
    this.#owner = owner
    this.doubtStart()
    this.reviewKeyIndex()
  }

  /** Tells the index and the owner that an offset of the log has changed. */
  progressed(): void {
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

  /** On a follower, the high watermark may be above what a restart would find. */
  get durableHighWatermark(): number {
    const hasOpenGap = this.firstOpenGap < Number.POSITIVE_INFINITY
    const stored = hasOpenGap ? this.#trimmer.startOffset : this.#storedOffset
    return Math.min(this.highWatermark, stored, this.#truncator.cutOffset)
  }

  get #storedOffset(): number {
    return this.#owner.flushPolicy() === 'os' ? this.writtenOffset : this.durableOffset
  }

  get sizeBytes(): number {
    return this.#segments.sizeBytes
  }

  get segmentCount(): number {
    return this.#segments.count
  }

  /** -1 before the first batch. */
  get latestEpoch(): number {
    return this.#epochs.latest?.epoch ?? -1
  }

  /**
   * Offset of the first record of the earliest transaction that is open or whose marker is at or
   * above the high watermark; the high watermark if there is none.
   */
  lastStableOffset(highWatermark: number): number {
    const unstable = this.#producers.firstUnstableOffset(highWatermark)
    if (unstable === undefined) return highWatermark
    // Records of an open transaction may have been deleted.
    return Math.max(this.logStartOffset, Math.min(unstable, highWatermark))
  }

  /** Reports whether this producer has an open transaction in this epoch. */
  hasOpenTransaction(producerId: number, epoch: number): boolean {
    return this.#producers.hasOpenTransaction(producerId, epoch)
  }

  /** Latest known epoch of the producer, or -1. */
  producerEpochOf(producerId: number): number {
    return this.#producers.epochOf(producerId)
  }

  /** The current config of the topic. */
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
    if (origin === 'replication') return this.#appendReplicated(batch)
    if (origin === 'coordinator') return this.#appendOwn(batch, leaderEpoch)
    return this.#home.admits(batch.length)
      ? this.#appendClient(batch, leaderEpoch, checked)
      : isReserved
  }

  /** Returns the rules for a client's batch that arrives now. */
  currentRules(): AppendRules {
    return { ...this.#rules, config: this.#owner.config(), nowMs: this.#context.env.clock.now() }
  }

  #appendClient(batch: Buffer, leaderEpoch: number, checked: Admission | undefined): AppendResult {
    const rules = this.#rules
    const config = this.#owner.config()
    const nowMs = this.#context.env.clock.now()
    rules.config = config
    rules.nowMs = nowMs
    const admitted = checked === undefined ? admit(batch, rules) : admitAgain(checked, nowMs)
    if (!Buffer.isBuffer(admitted)) return refusedFor(admitted)
    this.#keys.follow(config, this.#owner.keySource)
    const result = this.#appendAdmitted(admitted, leaderEpoch, nowMs)
    if (!config['ottla.key.index'] && findingsOf(admitted)?.isConditional) {
      this.#keys.warnOfCondition(this.topicId)
    }
    dropFindings(admitted)
    return result
  }

  /** Reports whether the log already has this batch of an idempotent producer. */
  isRetry(batch: Buffer): boolean {
    if (producerIdOf(batch, 0) === NO_PRODUCER_ID) return false
    return this.#producers.duplicateOf(batch) !== undefined
  }

  #appendAdmitted(admitted: Buffer, leaderEpoch: number, nowMs: number): AppendResult {
    const appendTimeMs = isLogAppendTime(admitted, 0) ? nowMs : -1
    if (producerIdOf(admitted, 0) !== NO_PRODUCER_ID) {
      const known = this.#producers.duplicateOf(admitted)
      if (known !== undefined) {
        const { lastOffset, offsetDelta, timestampMs } = known
        if (this.#reusesSequence(admitted, lastOffset - offsetDelta)) return reusesSequence
        return duplicate(lastOffset - offsetDelta, lastOffset, appendTimeMs < 0 ? -1 : timestampMs)
      }
      const errorCode = this.#producers.check(admitted, true)
      if (errorCode !== ErrorCode.NONE) return refused(errorCode)
    }
    // After the check for duplicates, or the retry of a success would conflict with itself.
    const refusal = this.#keys.index?.batches.check(admitted)
    if (refusal !== undefined) return refusal
    stampOffset(admitted, this.#writer.endOffset, leaderEpoch)
    return this.#accept(admitted, nowMs, appendTimeMs, true)
  }

  /**
   * After a request of which a part was refused, kafkajs uses the sequences of the stored part
   * again. On a topic with a key index, where refusals are usual, that must not pass for a retry.
   */
  #reusesSequence(batch: Buffer, baseOffset: number): boolean {
    const { index } = this.#keys
    if (index === undefined) return false
    const isOpen = this.hasOpenTransaction(producerIdOf(batch, 0), producerEpochOf(batch, 0))
    return (isTransactional(batch, 0) && !isOpen) || index.batches.differsFrom(batch, baseOffset)
  }

  #appendOwn(batch: Buffer, leaderEpoch: number): AppendResult {
    const defect = damageOf(batch)
    if (defect !== undefined) return refusedFor(defect)
    if (producerIdOf(batch, 0) !== NO_PRODUCER_ID) {
      const marker = isControl(batch, 0) ? readMarker(batch, 0) : undefined
      const errorCode =
        marker === undefined
          ? this.#producers.check(batch, false)
          : this.#producers.checkMarker(batch, marker)
      if (errorCode !== ErrorCode.NONE) return refused(errorCode)
    }
    stampOffset(batch, this.#writer.endOffset, leaderEpoch)
    return this.#accept(batch, this.#context.env.clock.now(), -1)
  }

  /**
   * Keeps offsets and epoch of the leader. The caller has fenced the epoch; the order of the
   * batches is checked here.
   */
  #appendReplicated(batch: Buffer): AppendResult {
    const defect = damageOf(batch)
    if (defect !== undefined) return refusedFor(defect)
    if (baseOffsetOf(batch, 0) < this.#writer.endOffset || lastOffsetDeltaOf(batch, 0) < 0) {
      return refused(ErrorCode.CORRUPT_MESSAGE, 'the offsets do not continue at the end of the log')
    }
    if (leaderEpochOf(batch, 0) < this.latestEpoch) {
      return refused(ErrorCode.CORRUPT_MESSAGE, 'the leader epoch is lower than that of the log')
    }
    if (baseOffsetOf(batch, 0) > this.#writer.endOffset) this.#openGap(baseOffsetOf(batch, 0))
    return this.#accept(batch, this.#context.env.clock.now(), -1)
  }

  /**
   * Appends a batch from the write-ahead log. It has been acknowledged, so on a full disk it waits
   * in memory. Returns false if it does not continue the log.
   */
  replay(batch: Buffer): boolean {
    if (baseOffsetOf(batch, 0) > this.logEndOffset) this.#writer.leftOutByReplay()
    if (baseOffsetOf(batch, 0) !== this.logEndOffset) return false
    return this.isOpen && this.#appendReplicated(batch).errorCode === ErrorCode.NONE
  }

  #openGap(offset: number): void {
    this.#gapCount++
    if (this.firstOpenGap < Number.POSITIVE_INFINITY) return
    this.firstOpenGap = offset
    void this.#closeGaps()
  }

  /** Checkpoints the recovery point until it has passed all gaps, whatever the flush policy. */
  async #closeGaps(): Promise<void> {
    const { clock } = this.#context.env
    // All batches of one turn share a sync.
    await endOfTurn(clock)
    while (this.isOpen || this.isPaused) {
      const count = this.#gapCount
      try {
        await this.makeRecoveryPointDurable(this.logEndOffset)
        // After a truncation, the same gap may have come again.
        if (count !== this.#gapCount) continue
        this.firstOpenGap = Number.POSITIVE_INFINITY
        this.#owner.onProgress()
        return
      } catch (error) {
        if (!(error instanceof KafkaError)) this.#writer.tolerate(error)
        await pause(clock, RETRY_MS)
      }
    }
  }

  /** Appends a batch that has passed all checks and carries its final offsets. */
  #accept(batch: Buffer, nowMs: number, appendTimeMs: number, isOfClient = false): AppendResult {
    const baseOffset = baseOffsetOf(batch, 0)
    const isFirstPending = this.#writer.isIdle
    this.#files.areOutdated = true
    const segment = this.#writer.put(batch, nowMs)
    this.#epochs.assign(leaderEpochOf(batch, 0), baseOffset)
    if (producerIdOf(batch, 0) !== NO_PRODUCER_ID || isControl(batch, 0)) {
      const ended = this.#producers.update(batch, 0, nowMs)
      if (ended !== undefined) {
        if (!ended.committed) segment.transactionIndex?.append(ended)
        this.#producers.forgetEndedBelow(this.highWatermark)
      }
      this.#context.producerIds.limit(this.#producers)
    }
    if (isFirstPending) {
      // A reader waiting at the end of the log continues here.
      this.#reader.hint(segment, baseOffset, segment.sizeBytes - batch.length)
    }
    this.#keys.index?.accepted(batch, isOfClient)
    return accepted(baseOffset, lastOffsetOf(batch, 0), appendTimeMs)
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
    return this.#reader.read(this.#readRequest(offset, maxBytes, upperOffset, oversizeFirst))
  }

  /**
   * Like `read`, for a socket that can send parts of files. Returns undefined if the batches are
   * not in the page cache, were never verified, or are few: they must be read then. `isOneOfMany`
   * lowers that limit.
   */
  locate(
    offset: number,
    maxBytes: number,
    upperOffset: number,
    isOneOfMany = false,
  ): SendableSlice | undefined {
    const request = this.#readRequest(offset, maxBytes, upperOffset, false)
    return this.#reader.locate(request, isOneOfMany)
  }

  #readRequest(
    offset: number,
    maxBytes: number,
    upperOffset: number,
    oversizeFirst: boolean,
  ): ReadRequest {
    if (this.isAbandoned) throw new KafkaError(ErrorCode.NOT_LEADER_OR_FOLLOWER)
    if (this.failed !== undefined) throw storageError()
    if (offset < this.#trimmer.startOffset || offset > this.#writer.endOffset) {
      throw new KafkaError(ErrorCode.OFFSET_OUT_OF_RANGE)
    }
    const endOffset = this.#writer.writtenOffset
    let upper = Math.min(upperOffset, endOffset)
    if (!this.#damaged.isEmpty) {
      const damagedFrom = this.#damaged.nextFrom(offset)
      if (damagedFrom === offset) {
        throw new KafkaError(ErrorCode.CORRUPT_MESSAGE, `the batch at offset ${offset} is damaged`)
      }
      upper = Math.min(upper, damagedFrom)
    }
    const { cutCount } = this
    const epochs = this.#epochs
    return { offset, maxBytes, upperOffset: upper, endOffset, epochs, cutCount, oversizeFirst }
  }

  #damageFound(segment: Segment, offset: number, reason: string): void {
    if (!this.isOpen || segment.damagedOffset !== undefined) return
    segment.damagedOffset = offset
    this.#unreadable.push(segment)
    const fields = { directory: this.directory, offset, reason }
    this.#context.env.logger.error(fields, 'stored batches are damaged and cannot be served')
  }

  /**
   * Returns aborted transactions with records in [fromOffset, toOffset), ordered by first offset.
   */
  abortedTransactions(
    fromOffset: number,
    toOffset: number,
  ): readonly AbortedTransaction[] | Promise<readonly AbortedTransaction[]> {
    return this.#reader.abortedTransactions({ from: fromOffset, to: toOffset })
  }

  /** Finds the first record below `upperOffset` with a timestamp of at least `timestampMs`. */
  async offsetForTimestamp(
    timestampMs: number,
    upperOffset: number,
  ): Promise<TimestampOffset | undefined> {
    const visible = this.#visibleUpTo(upperOffset)
    const found = await this.#reader.offsetForTimestamp(timestampMs, visible)
    // The wanted record may be among lost ones, of which the consumer must learn.
    const lost = this.#damaged.ranges.find(({ to }) => to === (found?.offset ?? visible.to))
    if (lost === undefined) return found
    return { offset: lost.from, timestampMs, leaderEpoch: this.epochAt(lost.from) }
  }

  /** Finds the first record with the largest timestamp below `upperOffset` (KIP-734). */
  offsetOfMaxTimestamp(upperOffset: number): Promise<TimestampOffset | undefined> {
    return this.#reader.offsetOfMaxTimestamp(this.#visibleUpTo(upperOffset))
  }

  /** Finds the first batch with records of a producer in [fromOffset, upperOffset). */
  async timeOfNextBatch(fromOffset: number, upperOffset: number): Promise<BatchTime | undefined> {
    const { from, to } = this.#visibleUpTo(upperOffset)
    const visible = { from: Math.max(from, fromOffset), to }
    try {
      return await this.#reader.timeOfNextBatch(visible, () => this.isOpen)
    } catch (error) {
      throw this.#reader.translate(error)
    }
  }

  #visibleUpTo(upperOffset: number): OffsetRange {
    const to = Math.min(upperOffset, this.#writer.writtenOffset)
    return { from: this.#trimmer.startOffset, to }
  }

  /**
   * Returns the largest known epoch that is at most `epoch`, and its end offset; -1 for both if
   * there is none.
   */
  endOffsetForEpoch(epoch: number): EpochEnd {
    return this.#epochs.endOffsetFor(epoch, this.#writer.endOffset)
  }

  /** The leader epochs from the log start on. */
  get epochs(): readonly EpochStart[] {
    return this.#epochs.entries
  }

  epochAt(offset: number): number {
    return this.#epochs.epochAt(offset)
  }

  /** Called when this broker becomes leader: `epoch` starts at the log end offset. */
  startEpoch(epoch: number): void {
    this.#epochs.assign(epoch, this.#writer.endOffset)
  }

  /**
   * Called when this broker stops leading: drops an epoch without records, so that the latest epoch
   * is that of the last record, by which other replicas compare logs.
   */
  forgetEmptyEpoch(): void {
    this.#epochs.truncateFromEnd(this.#writer.endOffset)
  }

  producers(): ProducerSnapshot[] {
    return this.#producers.snapshots()
  }

  /** Returns the position of the first batch that ends above `offset`; undefined if it is gone. */
  positionOf(segment: Segment, offset: number): Promise<number | undefined> {
    return this.#translated(this.#reader.positionOf(segment, offset))
  }

  // The key index.

  /** Undefined unless the topic has `ottla.key.index=true`. */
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
   * Takes over from `source`, of whose batches this log is a complete copy, the state that cannot
   * be rebuilt from batches: epochs without records, and producers whose batches have been deleted.
   * `source` must not accept appends any more.
   */
  takeOver(source: Log): void {
    assert(source.logEndOffset === this.logEndOffset, 'the copy is complete')
    this.#epochs.takeOver(source.#epochs)
    this.#producers.takeOver(source.#producers)
    this.#files.areOutdated = true
  }

  // Removing records.

  /**
   * Deletes all records below `offset`. Once this resolves, they stay deleted even after a crash.
   */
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
    this.#context.producerIds.limit(this.#producers)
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
   * The offsets in the log that another copy has to replace. If a read has found the damage, they
   * begin with its segment: the batch at fault may be any before the one that was wanted.
   */
  get damage(): readonly OffsetRange[] {
    if (this.#damaged.isEmpty && this.#unreadable.length === 0) return NO_DAMAGE
    const found = this.#unreadable.flatMap(({ baseOffset, damagedOffset, removed }) =>
      removed || damagedOffset === undefined ? [] : { from: baseOffset, to: damagedOffset + 1 },
    )
    const { startOffset } = this.#trimmer
    return [...this.#damaged.ranges, ...found]
      .map(({ from, to }) => ({ from: Math.max(from, startOffset), to }))
      .filter(({ from, to }) => from < Math.min(to, this.#writer.endOffset))
      .sort((a, b) => a.from - b.from)
  }

  get firstDamagedOffset(): number | undefined {
    return this.damage[0]?.from
  }

  // Tiered storage.

  /** Undefined while the disk has the whole log. */
  get remotePart(): RemotePart | undefined {
    return this.logStartOffset < this.localLogStartOffset ? this.#trimmer.remotePart : undefined
  }

  /** If the log is tiered and has no record of its start, it starts at 0 until it learns better. */
  doubtStart(): void {
    this.#trimmer.doubtStart()
  }

  /** Undoes `doubtStart`, because the bucket has no records of this log. */
  trustStart(): void {
    this.#trimmer.trustStart()
  }

  adoptRemotePart(part: RemotePart | undefined): Promise<void> {
    return this.#translated(this.#trimmer.adoptRemotePart(part))
  }

  /** Returns a snapshot of the producers after all batches below `offset`. */
  async producersAt(offset: number): Promise<Buffer> {
    return encodeProducers(await this.#translated(producersAt(this.#parts, offset)))
  }

  /** Returns the segments with records at or above `offset`; the last one is active. */
  segmentsFrom(offset: number): Segment[] {
    return this.#segments.toArray().slice(this.#segments.floorIndex(offset))
  }

  /** Starts a new segment, unless the active one is empty. */
  seal(): Promise<void> {
    this.#files.areOutdated = true
    return this.#translated(this.#writer.seal())
  }

  /** Describes a sealed segment from `offset` on. Resolves to undefined if it is gone. */
  sealedRange(offset: number): Promise<SealedRange | undefined> {
    const endOffset = this.#segments.at(this.#segments.floorIndex(offset) + 1)?.baseOffset ?? offset
    // A copy would have a gap that looks like one of compaction.
    const lost = this.damage.find(({ from, to }) => from < endOffset && to > offset)
    if (lost !== undefined) {
      const reason = `the batch at offset ${lost.from} is damaged`
      return Promise.reject(new KafkaError(ErrorCode.CORRUPT_MESSAGE, reason))
    }
    return this.#translated(sealedRange(this.#parts, offset))
  }

  exceedsLocalRetention(nowMs: number): Promise<boolean> {
    return this.#trimmer.exceedsLocalRetention(nowMs)
  }

  /**
   * Deletes the segments below `tieredEnd` that exceed the topic's local retention. The log start
   * stays. Returns the number of bytes freed.
   */
  applyLocalRetention(nowMs: number, tieredEnd: number): Promise<number> {
    const end = this.#keys.index?.mayOffload(tieredEnd) ?? tieredEnd
    return this.#trimmer.applyLocalRetention(nowMs, end)
  }

  /**
   * Moves the local start behind the damage below `tieredEnd`, so that the bucket serves it. It
   * moves no further than `checkedEnd`, below which the objects are known to be whole.
   */
  async leaveDamageToBucket(tieredEnd: number, checkedEnd: number): Promise<void> {
    const offset = Math.min(this.endOfDamageBelow(tieredEnd), checkedEnd)
    if (offset <= this.localLogStartOffset) return
    await this.#translated(this.#trimmer.leaveToBucket(offset))
    const fields = { directory: this.directory, localLogStartOffset: offset }
    this.#context.env.logger.warn(fields, 'damaged batches are served from the bucket')
  }

  /** Returns where the local segments with damage below `tieredEnd` end, or 0 if there are none. */
  endOfDamageBelow(tieredEnd: number): number {
    const ends = this.damage.filter(({ from }) => from < tieredEnd).map(({ to }) => to)
    if (ends.length === 0) return 0
    const end = Math.max(...ends)
    const isBeforeAll = end <= (this.#segments.at(0)?.baseOffset ?? 0)
    const next = this.#segments.at(isBeforeAll ? 0 : this.#segments.floorIndex(end - 1) + 1)
    return Math.min(next?.baseOffset ?? tieredEnd, tieredEnd)
  }

  async #translated<Result>(work: Promise<Result>): Promise<Result> {
    try {
      return await work
    } catch (error) {
      // A closed log may find its folder gone, which is no failure of the device.
      if (this.isClosed) throw new KafkaError(ErrorCode.NOT_LEADER_OR_FOLLOWER)
      throw this.#reader.translate(error)
    }
  }

  // Compaction.

  /** Returns all segments, oldest first; the last one is active. */
  segmentsToClean(): Segment[] {
    return this.#segments.toArray()
  }

  /**
   * Returns the base offsets of the segments created up to `untilMs`, in order; of all segments if
   * it is negative.
   */
  segmentStarts(untilMs: number): number[] {
    const segments = this.#segments.toArray()
    const wanted = untilMs < 0 ? segments : segments.filter(({ createdMs }) => createdMs <= untilMs)
    return wanted.map(({ baseOffset }) => baseOffset)
  }

  /** Loads the largest timestamp of every segment. */
  learnTimes(): Promise<void> {
    return this.#reader.learnTimes()
  }

  /** The last stable offset. All records below it are committed, and their transactions decided. */
  get stableOffset(): number {
    return this.lastStableOffset(this.highWatermark)
  }

  /** The last batch of each producer, by producer id. */
  lastBatches(): Map<number, LastBatch> {
    return this.#producers.lastBatches()
  }

  hasDamageBelow(offset: number): boolean {
    return (this.firstDamagedOffset ?? offset) < offset
  }

  /** Resolves once the checkpoint on disk has a recovery point of at least `offset`. */
  async makeRecoveryPointDurable(offset: number): Promise<void> {
    if (this.recoveryPoint < offset) await this.flush()
    const prepared = await this.prepareCheckpoint()
    if (prepared === undefined || prepared < offset) throw storageError()
    await this.#home.persistRecoveryPoint(this, prepared)
  }

  /**
   * Replaces segments with the cleaned one that was made from them. They must be below the
   * checkpointed recovery point. Returns false, without any change, if they are not part of the log
   * any more, or if the log was truncated since: the cleaned segment lacks records whose successors
   * may be gone.
   */
  async replaceSegments(replacement: Replacement): Promise<boolean> {
    const { index } = this.#keys
    if (index !== undefined) {
      const last = replacement.old.at(-1)
      const end = (last && this.#segments.behind(last))?.baseOffset ?? this.logEndOffset
      if (!(await index.mayCompact(end))) return false
    }
    return this.#trimmer.replaceSegments(replacement)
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
   * Makes everything durable that a checkpointed recovery point relies on, and returns the offset
   * to checkpoint, or undefined if that was not possible.
   */
  async prepareCheckpoint(): Promise<number | undefined> {
    if (this.failed !== undefined || this.isAbandoned) return undefined
    const { recoveryPoint } = this
    try {
      const { active } = this.#segments
      if (active !== undefined) await this.#files.flushIndexes(active, true)
      // A log without records needs no leader epochs, and thousands of logs may have been created
      // at once.
      if (active !== undefined || !this.#damaged.isEmpty) await this.#files.storeRest()
      if (this.isAbandoned) return undefined
      return Math.min(recoveryPoint, this.recoveryPoint, this.#truncator.cutOffset)
    } catch (error) {
      this.#writer.tolerate(error)
      return undefined
    }
  }

  /** Describes the files between the offsets that are about to be checkpointed. */
  summary(bounds: LogBounds): LogSummary {
    const segments = this.#segments.toArray()
    const aborts: [number, number][] = []
    for (const segment of segments) {
      const checksum = segment.abortsChecksum(bounds.recoveryPoint)
      if (checksum !== 0) aborts.push([segment.baseOffset, checksum])
    }
    return {
      topicId: this.topicId,
      segments: this.#damaged.isEmpty ? segmentsChecksum(segments, bounds) : undefined,
      epochs: epochsChecksum(this.#epochs.entries, bounds),
      aborts,
      gaps: this.#segments.gaps.filter(({ to }) => to > bounds.logStartOffset),
    }
  }

  /** True if a full disk did not take all indexes, so that the next checkpoint must try again. */
  get hasUnstoredIndexes(): boolean {
    return this.#files.hasUnstored
  }

  /** Checkpoints the recovery point of this log alone. */
  async noteRecoveryPoint(): Promise<void> {
    const offset = await this.prepareCheckpoint()
    if (offset === undefined) return
    await this.#writer.attempt(() => this.#home.persistRecoveryPoint(this, offset))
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
    await this.#files.close()
    this.#closeFiles()
  }

  /**
   * Writes everything to disk and closes the log. If it has failed or the disk is full, its files
   * stay as after a crash.
   */
  async close(): Promise<void> {
    if (this.#refusal === isClosed) return
    this.#refuseForGood()
    await this.#parts.changes.idle()
    if (this.#keys.isUsed) await this.#keys.close(true)
    await this.#writer.settled()
    try {
      const isWhole = this.#truncator.cutOffset === Number.POSITIVE_INFINITY
      if (this.failed === undefined && !this.#writer.isStalled && isWhole) {
        await this.#completeFiles()
        this.isClean = true
      }
    } catch (error) {
      const fields = { err: error, directory: this.directory }
      this.#context.env.logger.warn(fields, 'the log could not be closed cleanly')
    }
    this.#writer.stop()
    await this.#files.close()
    this.#closeFiles()
  }

  #refuseForGood(): void {
    if (this.#refusal !== hasFailed) this.#refusal = isClosed
  }

  async #completeFiles(): Promise<void> {
    await this.flush()
    const { active } = this.#segments
    if (active === undefined || !this.#files.areOutdated) return
    active.completeTimeIndex()
    await this.#files.flushIndexes(active, true)
    this.#files.snapshots.add(this.logEndOffset, encodeProducers(this.#producers))
    await this.#files.writeSnapshots()
    const wanted = new Set(this.#segments.toArray().map(({ baseOffset }) => baseOffset))
    wanted.add(this.logEndOffset)
    await this.#files.removeSnapshots((offset) => !wanted.has(offset))
    await this.#files.storeRest()
    await this.#home.closed?.(this)
  }

  #closeFiles(): void {
    // Responses in progress must not open them again: another log may be there by then.
    this.#reader.forgetHints()
    for (const segment of this.#segments) this.#context.openFiles.close(segment)
    this.#context.producerIds.forget(this.#producers)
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
    this.#home.fail(error)
  }
}
