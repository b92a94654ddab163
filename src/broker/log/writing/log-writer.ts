import { ErrorCode, KafkaError } from '#protocol'
import { assert } from '../../../base/assert.ts'
import type { TopicConfig } from '../../../config/topic-config.ts'
import { DiskError, type DiskFile, type Timer } from '../../../env/env.ts'
import { lastOffsetOf } from '../../../records/batch.ts'
import { allDone } from '../all-done.ts'
import { isDueToRoll } from '../deletion/retention.ts'
import { isRetriable, lacksSpace, RETRY_MS, storageError } from '../disk-errors.ts'
import type { LogContext } from '../log-context.ts'
import type { OffsetRange } from '../scrub/damaged-offsets.ts'
import type { LogFiles } from '../segments/log-files.ts'
import { MAX_OFFSETS, Segment } from '../segments/segment.ts'
import type { SegmentList } from '../segments/segment-list.ts'
import { type LogIdentity, LogWalClient } from '../wal/client.ts'
import { batchesOf } from '../wal/format.ts'
import type { WriteAheadLog } from '../wal/write-ahead-log.ts'
import { Appender, type WrittenBatches } from './appender.ts'
import { Flusher } from './flusher.ts'

export interface WriterHost {
  readonly config: () => TopicConfig
  readonly flushPolicy: () => 'sync' | 'os'
  /** False while the log is paused or closed: its last writes avoid the write-ahead log. */
  readonly isOpen: () => boolean
  readonly isAbandoned: () => boolean
  /** False while a failed write should wait even if there is space. */
  readonly mayRetry: () => boolean
  /** Called each time that a write or sync has failed for lack of space or descriptors. */
  readonly postponed?: (error: unknown) => void
  /** Makes the ids of the leader epochs durable. Returns undefined if they are. */
  readonly storeEpochIds: () => Promise<void> | undefined
  /** Encodes the producer state as of the last accepted batch. */
  readonly snapshot: () => Buffer
  /** Called when the recovery point has advanced. */
  readonly synced: () => void
  /** Called after writes and syncs, and after a failure. */
  readonly progress: () => void
  readonly failed: (error: DiskError) => void
}

/** Index entries are written this many at a time: they can be rebuilt, and calls are costly. */
const INDEX_FLUSH_ENTRIES = 512

interface FlushWaiter {
  readonly offset: number
  /** True if everything below `offset` was written when the sync was requested. */
  readonly isRequested: boolean
  readonly resolve: () => void
  readonly reject: (error: KafkaError) => void
}

/**
 * The write side of a log: appends batches to the active segment, rolls segments, and writes and
 * syncs what was accepted.
 */
export class LogWriter {
  recoveryPoint: number
  writtenOffset: number
  endOffset: number
  /** True after a write found no space. No batch is accepted until a retry has succeeded. */
  isStalled = false
  wal: LogWalClient | undefined
  readonly #context: LogContext
  readonly #directory: string
  readonly #segments: SegmentList
  readonly #files: LogFiles
  readonly #host: WriterHost
  readonly #appender: Appender
  readonly #flusher: Flusher
  /** True if a write since the last `#writesDone` is not in the write-ahead log. */
  #needsSync = false
  #hasStaleEntries = false
  /** Lost offsets that count as written once the batches before them are. */
  #skipped: OffsetRange | undefined
  #failure: DiskError | undefined
  #isStopped = false
  #flushWaiters: FlushWaiter[] = []
  #retryTimer: Timer | undefined
  #flushTimer: Timer | undefined

  constructor(
    context: LogContext,
    directory: string,
    segments: SegmentList,
    files: LogFiles,
    endOffset: number,
    host: WriterHost,
  ) {
    this.#context = context
    this.#directory = directory
    this.#segments = segments
    this.#files = files
    this.#host = host
    this.recoveryPoint = endOffset
    this.writtenOffset = endOffset
    this.endOffset = endOffset
    this.#appender = new Appender(context, {
      prepareFolder: () => {
        const folder = files.folder.prepare(host.isOpen() ? this.wal : undefined)
        const ids = host.storeEpochIds()
        return ids === undefined ? folder : allDone([folder, ids])
      },
      fileOf: (segment) => this.#fileOf(segment),
      written: (batches) => this.#written(batches),
      writesDone: () => this.#writesDone(),
      writeFailed: (error) => this.#writeFailed(error),
      syncFailed: (error) => this.fail(error),
    })
    this.#flusher = new Flusher(context, files, {
      writtenUpTo: (what) => (what === 'all' ? this.writtenOffset : this.#sealedUpTo),
      persistSealed: (segment) => this.#persistSealed(segment),
      synced: (offset) => this.#synced(offset),
      syncFailed: (error) => this.fail(error),
      syncPostponed: (error) => {
        this.#host.postponed?.(error)
        this.#retryLater()
      },
    })
  }

  /** Lets the write-ahead log make small writes durable. */
  joinWal(wal: WriteAheadLog, identity: LogIdentity): void {
    this.wal = new LogWalClient(wal, identity, {
      recoveryPoint: () => this.recoveryPoint,
      requestSync: () => this.#flusher.request('all'),
      sync: async (withBatches) => {
        await this.#files.storeTopicId()
        if (withBatches) await this.syncWritten()
      },
      progress: () => this.#host.progress(),
    })
  }

  /** Called at a start that leaves the active segment unsynced from `offset` on. */
  foundUnsynced(active: Segment, offset: number): void {
    this.recoveryPoint = offset
    this.#assertOrder()
    this.#flusher.wrote(active)
    this.#flusher.directoriesChanged()
  }

  /** Keeps the write-ahead log from replaying this log's batches. The log must be paused. */
  async leaveWal(): Promise<void> {
    await this.wal?.forget()
  }

  /** Called when replay finds a batch beyond the end of the log. */
  leftOutByReplay(): void {
    this.#hasStaleEntries = true
  }

  /**
   * True while the write-ahead log has batches beyond the end of this log, as on a full disk. New
   * records must not fill the gap before them, or the next replay would append them.
   */
  get awaitsErase(): boolean {
    this.#hasStaleEntries &&= this.wal?.hasEntries === true
    return this.#hasStaleEntries
  }

  /** The offset below which all records are durable, in segments or the write-ahead log. */
  get durableOffset(): number {
    return Math.min(this.wal?.durableOffset ?? this.recoveryPoint, this.writtenOffset)
  }

  /** The durable offset lies between the first two by its definition. */
  #assertOrder(): void {
    assert(this.recoveryPoint <= this.writtenOffset, 'only written records are synced')
    assert(this.writtenOffset <= this.endOffset, 'only accepted records are written')
  }

  get #sealedUpTo(): number {
    return Math.min(this.#segments.active?.baseOffset ?? this.endOffset, this.writtenOffset)
  }

  get isIdle(): boolean {
    return this.#appender.isIdle
  }

  unwritten(): Buffer[] {
    return this.#appender.unwritten()
  }

  /** Appends a batch that carries its final offsets, and returns the segment it went to. */
  put(batch: Buffer, nowMs: number): Segment {
    const config = this.#host.config()
    const lastOffset = lastOffsetOf(batch, 0)
    assert(lastOffset >= this.endOffset, 'an append advances the end of the log')
    // A gap before the batch is kept inside the segment if it fits. One between segments is
    // recorded, or recovery would take it for lost records.
    const baseOffset = Math.max(this.endOffset, lastOffset + 1 - MAX_OFFSETS)
    if (baseOffset > this.endOffset) {
      this.#segments.gaps.push({ from: this.endOffset, to: baseOffset })
    }
    let segment = this.#segments.active
    if (segment === undefined) segment = this.#begin(baseOffset, config)
    else if (isDueToRoll(segment, batch, nowMs, config)) segment = this.roll(baseOffset)
    if (segment.sizeBytes === 0) segment.firstAppendedMs = nowMs
    this.#appender.add(segment, batch, lastOffset + 1)
    segment.enter(batch, 0, config['index.interval.bytes'])
    segment.appendedMs = nowMs
    this.endOffset = lastOffset + 1
    return segment
  }

  roll(baseOffset: number): Segment {
    const { active } = this.#segments
    assert(active !== undefined, 'there is a segment to seal')
    active.completeTimeIndex()
    active.sealed = true
    // Only a segment with a file is queued for a sync. Others are queued by their first write.
    if (active.exists) this.#flusher.wrote(active)
    this.#files.snapshots.add(baseOffset, this.#host.snapshot())
    return this.#begin(baseOffset, this.#host.config())
  }

  /** Continues the log at `offset`, in a new segment, since the records before it are lost. */
  skipTo(offset: number): void {
    assert(offset > this.endOffset, 'lost offsets advance the end of the log')
    const { active } = this.#segments
    // A segment without batches would never get a file.
    if (active?.sizeBytes === 0 && !active.exists) this.#segments.popFrom(active.baseOffset)
    if (this.#segments.count > 0) this.roll(offset)
    if (this.writtenOffset === this.endOffset) this.writtenOffset = offset
    else this.#skipped = { from: this.endOffset, to: offset }
    this.endOffset = offset
  }

  /**
   * Begins a segment at the written offset, so that `deleted`, whose written records are all below
   * the log start, can be removed. Batches that a full disk did not take move to the new segment.
   * Returns undefined while batches are being written.
   */
  rollAfter(deleted: Segment): Segment | undefined {
    if (this.writtenOffset === this.endOffset) return this.roll(this.endOffset)
    if (!this.#appender.isStalled) return undefined
    const next = new Segment(this.#directory, this.writtenOffset, deleted.appendedMs)
    const intervalBytes = this.#host.config()['index.interval.bytes']
    for (const chunk of this.#appender.redirect(deleted, next)) {
      for (const batch of batchesOf(chunk)) next.enter(batch, 0, intervalBytes)
    }
    for (const aborted of deleted.transactionIndex?.entries() ?? []) {
      if (aborted.lastOffset >= next.baseOffset) next.transactionIndex?.append(aborted)
    }
    next.sealed = deleted.sealed
    if (next.sealed) next.completeTimeIndex()
    deleted.sealed = true
    deleted.sizeBytes = deleted.writtenBytes
    this.#segments.insert(next)
    return next
  }

  /** Seals the active segment without waiting for a batch. Does nothing if it is empty. */
  async seal(): Promise<void> {
    const { active } = this.#segments
    // The log is synced first, so that a power failure cannot leave only the next segment.
    await this.flush()
    if (active !== this.#segments.active || !active?.sizeBytes || !this.#host.isOpen()) return
    const next = this.roll(this.endOffset)
    // The indexes are stored now: recovery skips segments before the one with the recovery point.
    await this.#files.flushIndexes(active, true)
    this.#flusher.request('sealed')
    if (this.#host.isOpen() && !next.removed) await this.makeDurable(next)
  }

  #begin(baseOffset: number, config: TopicConfig): Segment {
    const { clock, random } = this.#context.env
    const segment = new Segment(this.#directory, baseOffset, clock.now())
    const jitterMs = Math.min(config['segment.jitter.ms'], config['segment.ms'])
    segment.rollJitterMs = jitterMs > 0 ? random.below(jitterMs) : 0
    this.#segments.push(segment)
    return segment
  }

  /** Creates the file of an empty segment, so that the log end offset survives a restart. */
  async makeDurable(segment: Segment): Promise<void> {
    await this.#files.folder.prepare()
    this.#fileOf(segment)
    await this.#files.syncDirectories()
  }

  #fileOf(segment: Segment): DiskFile {
    if (!segment.exists) {
      this.#context.openFiles.use(segment, 'create')
      segment.exists = true
      this.#flusher.directoriesChanged()
    }
    return this.#context.openFiles.use(segment)
  }

  #written({ segment, chunks, sizeBytes, endOffset }: WrittenBatches): void {
    const fromOffset = this.writtenOffset
    assert(endOffset > fromOffset, 'a write advances the written offset')
    this.writtenOffset = endOffset
    if (this.#skipped?.from === endOffset) {
      this.writtenOffset = this.#skipped.to
      this.#needsSync = true
    }
    this.#assertOrder()
    this.isStalled = false
    this.#flusher.wrote(segment)
    if (this.#host.flushPolicy() !== 'sync') return
    const mayLog = this.#files.folder.isDurable && this.#host.isOpen()
    if (!mayLog || !this.wal?.add(fromOffset, endOffset, chunks, sizeBytes)) this.#needsSync = true
  }

  #writesDone(): void {
    if (this.#needsSync || this.#isAwaitingWrite) this.#flusher.request('all')
    else if (this.#host.flushPolicy() === 'os') this.#syncWhenDue()
    else if (this.#flusher.hasSealed) this.#flusher.request('sealed')
    this.#needsSync = false
    const { active } = this.#segments
    if (active?.hasUnflushedIndexes(INDEX_FLUSH_ENTRIES)) {
      void this.attempt(() => this.#files.flushIndexes(active, false))
    }
    this.#host.progress()
  }

  /** True if a flush waits for batches that no sync has been requested for. */
  get #isAwaitingWrite(): boolean {
    return this.#flushWaiters.some(({ isRequested }) => !isRequested)
  }

  /**
   * Requests the syncs of flush policy `os`: of sealed segments at once, and of the active one as
   * `flush.messages` and `flush.ms` demand.
   */
  #syncWhenDue(): void {
    const config = this.#host.config()
    if (this.writtenOffset - this.recoveryPoint >= config['flush.messages']) {
      this.#flusher.request('all')
      return
    }
    if (this.#flusher.hasSealed) this.#flusher.request('sealed')
    const flushMs = config['flush.ms']
    if (flushMs >= Number.MAX_SAFE_INTEGER || this.#flushTimer !== undefined) return
    this.#flushTimer = this.#context.env.clock.after(flushMs, () => {
      this.#flushTimer = undefined
      this.#flusher.request('all')
    })
  }

  async #persistSealed(segment: Segment): Promise<boolean> {
    try {
      await this.#files.flushIndexes(segment, true)
      await this.#files.writeSnapshots()
      return true
    } catch (error) {
      if (!isRetriable(error)) throw error
      this.#retryLater()
      return false
    }
  }

  #synced(offset: number): void {
    if (offset > this.recoveryPoint) {
      this.recoveryPoint = offset
      this.#assertOrder()
      this.#host.synced()
    }
    const waiters = this.#flushWaiters
    if (waiters.length > 0) {
      this.#flushWaiters = waiters.filter((waiter) => waiter.offset > offset)
      for (const waiter of waiters) if (waiter.offset <= offset) waiter.resolve()
      const isMoreWritten = this.writtenOffset > this.recoveryPoint
      if (this.#flushWaiters.length > 0 && isMoreWritten) this.#flusher.request('all')
    }
    this.#host.progress()
  }

  /** Counts records below `offset` as durable: they are deleted, so they need no sync. */
  deletedBelow(offset: number): void {
    if (offset > this.recoveryPoint) this.#synced(Math.min(offset, this.writtenOffset))
  }

  #writeFailed(error: DiskError): void {
    if (!isRetriable(error)) {
      this.fail(error)
      return
    }
    this.#host.postponed?.(error)
    if (!this.isStalled) {
      const fields = { err: error, directory: this.#directory }
      this.#context.env.logger.warn(
        fields,
        `a write failed for lack of ${lacksSpace(error) ? 'disk space' : 'file descriptors (ulimit -n)'}; will retry`,
      )
    }
    this.isStalled = true
    this.#retryLater()
    this.#host.progress()
  }

  /**
   * Schedules the next attempt, and fails all pending flushes, since the disk may stay full for
   * long and the caller may be the one that is about to free space.
   */
  #retryLater(): void {
    for (const { reject } of this.#flushWaiters.splice(0)) reject(noRoomError())
    this.#scheduleRetry()
  }

  #scheduleRetry(): void {
    this.#retryTimer ??= this.#context.env.clock.after(RETRY_MS, () => {
      this.#retryTimer = undefined
      if (this.isStalled && this.#host.mayRetry()) this.#appender.retry()
      else if (this.isStalled) this.#scheduleRetry()
      this.#flusher.request(this.#host.flushPolicy() === 'sync' ? 'all' : 'sealed')
    })
  }

  /** Does optional work, such as writing a file that can be rebuilt. */
  async attempt(work: () => Promise<void>): Promise<void> {
    try {
      await work()
    } catch (error) {
      this.tolerate(error)
    }
  }

  /**
   * Handles an error of optional work: logged if it is a lack of space or descriptors, otherwise a
   * failure of the device.
   */
  tolerate(error: unknown): void {
    if (!(error instanceof DiskError)) throw error
    if (!isRetriable(error)) {
      this.fail(error)
      return
    }
    const fields = { err: error, directory: this.#directory }
    this.#context.env.logger.warn(fields, 'a file that can be rebuilt was not written')
  }

  /**
   * Resolves when the segments have everything accepted so far durably. Rejects while the disk is
   * full.
   */
  flush(): Promise<void> {
    if (this.#failure !== undefined) return Promise.reject(storageError())
    if (this.recoveryPoint >= this.endOffset) return Promise.resolve()
    if (this.#isStopped) return Promise.reject(closedError())
    if (this.isStalled) return Promise.reject(noRoomError())
    return new Promise((resolve, reject) => {
      this.#flushWaiters.push({ offset: this.endOffset, isRequested: false, resolve, reject })
      this.#appender.drain()
      if (this.#appender.isIdle) this.#flusher.request('all')
    })
  }

  /** Like `flush`, but only for batches that are already written, so it works on a full disk. */
  async syncWritten(): Promise<void> {
    const offset = this.writtenOffset
    if (this.recoveryPoint >= offset) return
    try {
      if (this.#isStopped) throw closedError()
      await new Promise<void>((resolve, reject) => {
        this.#flushWaiters.push({ offset, isRequested: true, resolve, reject })
        this.#flusher.request('all')
      })
    } catch (error) {
      if (!this.#host.isAbandoned()) throw error
    }
  }

  /** Resolves when everything accepted is written, or cannot be at present. */
  written(): Promise<void> {
    return this.#appender.settled()
  }

  /**
   * Resolves when no write or sync is in flight or pending, except those that cannot succeed at
   * present.
   */
  async settled(): Promise<void> {
    await this.#appender.settled()
    await this.#flusher.settled()
  }

  /**
   * Like `settled`, but also drops the batches that a full disk did not take. Called before a
   * truncation.
   */
  async comeToRest(): Promise<void> {
    await this.#appender.settled()
    this.#appender.drop()
    this.isStalled = false
    await this.#flusher.settled()
  }

  /** Called when the log has been truncated to `offset`, with no write or sync in flight. */
  truncated(offset: number): void {
    assert(offset <= this.endOffset, 'a truncation adds no offsets')
    this.endOffset = offset
    this.writtenOffset = Math.min(this.writtenOffset, offset)
    this.recoveryPoint = Math.min(this.recoveryPoint, offset)
    this.#endsAt(offset)
  }

  /** Called when the log is empty and continues at `offset`, with no write or sync in flight. */
  restarted(offset: number): void {
    this.endOffset = offset
    this.writtenOffset = offset
    this.recoveryPoint = offset
    this.#endsAt(offset)
  }

  /**
   * Lowers the target of pending flushes: they would otherwise wait for new records in place of the
   * truncated ones.
   */
  #endsAt(offset: number): void {
    this.#skipped = undefined
    this.#flusher.truncated(offset)
    if (this.#flushWaiters.length === 0) return
    this.#flushWaiters = this.#flushWaiters.map((waiter) => ({
      ...waiter,
      offset: Math.min(waiter.offset, offset),
    }))
    this.#flusher.request('all')
  }

  /** Takes the log offline for good. */
  fail(error: DiskError): void {
    if (this.#failure !== undefined) return
    this.#failure = error
    for (const { reject } of this.#flushWaiters.splice(0)) reject(storageError())
    this.stop()
    this.#host.failed(error)
    this.#host.progress()
  }

  stop(): void {
    this.#isStopped = true
    this.#appender.stop()
    this.#flusher.stop()
    for (const { reject } of this.#flushWaiters.splice(0)) reject(closedError())
    this.#retryTimer?.cancel()
    this.#flushTimer?.cancel()
  }
}

function closedError(): KafkaError {
  return new KafkaError(ErrorCode.NOT_LEADER_OR_FOLLOWER, 'the log is closed')
}

function noRoomError(): KafkaError {
  return new KafkaError(ErrorCode.KAFKA_STORAGE_ERROR, 'there is no space left for the log')
}
