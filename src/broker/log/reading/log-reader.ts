import { ErrorCode, KafkaError } from '#protocol'
import { bigBuffers } from '../../../base/big-buffers.ts'
import { type Disk, DiskError, type DiskFile } from '../../../env/env.ts'
import { endOfTurn } from '../../../env/pause.ts'
import { lastOffsetOf, recordCountOf, sizeOf } from '../../../records/batch.ts'
import { isRetriable, storageError } from '../disk-errors.ts'
import type { LogContext } from '../log-context.ts'
import type { LogState } from '../log-state.ts'
import { rebuildLastIndex } from '../producers/producer-replay.ts'
import type { EndedTransaction } from '../producers/producer-state.ts'
import type { AbortedTransaction, TransactionIndex } from '../producers/transaction-index.ts'
import type { DamagedOffsets, OffsetRange } from '../scrub/damaged-offsets.ts'
import { FoundDamage } from '../scrub/found-damage.ts'
import type { LogFiles } from '../segments/log-files.ts'
import type { Segment } from '../segments/segment.ts'
import type { SegmentList } from '../segments/segment-list.ts'
import { BatchReader, emptySlice, type LocatedSlice, type LogSlice } from './batch-reader.ts'
import { scanBatches } from './batch-scan.ts'
import { BatchDamage, IndexDamage, type ReadRequest } from './batch-walk.ts'
import type { RecentAppends } from './recent-appends.ts'
import {
  type BatchTime,
  firstBatchTime,
  firstRecordAtOrAfter,
  type LookupRange,
  recordOfMaxTimestamp,
  type TimestampOffset,
} from './timestamp-lookup.ts'

/** Number of segment files examined per turn of the event loop. */
const REQUESTS_AT_ONCE = 128
const HEADERS_AT_ONCE_BYTES = 64 * 1024
/** Beyond this size, a read takes longer than handing it to a thread. */
const QUICK_READ_BYTES = 256 * 1024

export interface ReaderHost {
  readonly indexIntervalBytes: () => number
  /** Called when a read fails. The device is not used again. */
  readonly diskFailed: (error: DiskError) => void
  readonly state: LogState
  readonly damaged: DamagedOffsets
}

/** Finds batches and records across all segments of one log. */
export class LogReader {
  readonly damage: FoundDamage
  readonly recent: RecentAppends
  readonly #context: LogContext
  readonly #segments: SegmentList
  readonly #files: LogFiles
  readonly #host: ReaderHost
  readonly #batches: BatchReader

  constructor(context: LogContext, segments: SegmentList, files: LogFiles, host: ReaderHost) {
    this.#context = context
    this.#segments = segments
    this.#files = files
    this.#host = host
    this.#batches = new BatchReader(context)
    this.recent = this.#batches.recent
    this.damage = new FoundDamage(context.env.logger, host.state)
  }

  /** Notes the position of the batch at `offset`, which waiting consumers will read next. */
  hint(segment: Segment, offset: number, position: number): void {
    this.#batches.hint(segment, offset, position, 0)
  }

  forgetHints(): void {
    this.#batches.forgetHints()
  }

  read(request: ReadRequest): LogSlice | Promise<LogSlice> {
    if (request.offset >= request.upperOffset) return emptySlice(request)
    const first = this.#segments.at(this.#segments.floorIndex(request.offset))
    const found = this.#readFrom(first, request)
    return found instanceof Promise
      ? found.then((slice) => this.#withRecords(slice, request))
      : this.#withRecords(found, request)
  }

  /**
   * Finds batches in one segment that a socket can send from the file. Returns undefined if they
   * have to be read instead.
   */
  locate(request: ReadRequest, isOneOfMany: boolean): LocatedSlice | undefined {
    const segment = this.#segments.at(this.#segments.floorIndex(request.offset))
    try {
      if (segment?.loadIndexes(this.#context.env.disk)) {
        return this.#batches.locate(segment, request, this.#endOf(segment, request), isOneOfMany)
      }
    } catch (error) {
      // Known errors are ignored: the caller falls back to a read, which meets and handles them.
      const isKnown = error instanceof IndexDamage || error instanceof KafkaError
      if (!isKnown && !(error instanceof DiskError)) throw error
    }
    return undefined
  }

  /**
   * Extends a slice that has only empty batches, as compaction may leave them, with the batches
   * that follow: kafkajs (2.2) takes a response without records for the end of the log and would
   * skip the rest.
   */
  #withRecords(headers: LogSlice, request: ReadRequest): LogSlice | Promise<LogSlice> {
    if (hasRecords(headers) || headers.nextOffset >= request.upperOffset) return headers
    const room = request.maxBytes - headers.sizeBytes
    // Many batches are read at once: there may be tens of thousands of empty ones, and reading them
    // one by one would nest as many calls.
    const maxBytes = Math.max(room, request.oversizeFirst ? HEADERS_AT_ONCE_BYTES : 1)
    const found = this.read({ ...request, offset: headers.nextOffset, maxBytes })
    const join = (read: LogSlice): LogSlice => {
      const rest = read.sizeBytes > room ? upToFirstRecords(read) : read
      // The next batch does not fit. The client gets both when it asks for this partition first.
      if (rest.sizeBytes === 0 && !request.oversizeFirst) return emptySlice(request)
      const chunks = [...headers.chunks, ...rest.chunks]
      const sizeBytes = headers.sizeBytes + rest.sizeBytes
      return { chunks, sizeBytes, nextOffset: rest.nextOffset }
    }
    return found instanceof Promise ? found.then(join) : join(found)
  }

  /** Reads from `first`, or from a later segment if compaction has left nothing there. */
  #readFrom(first: Segment | undefined, request: ReadRequest): LogSlice | Promise<LogSlice> {
    let segment = first
    while (segment !== undefined && segment.baseOffset < request.upperOffset) {
      try {
        if (!segment.loadIndexes(this.#context.env.disk)) return this.#readAnew(segment, request)
        const slice = this.#batches.read(segment, request, this.#endOf(segment, request))
        if (slice instanceof Promise) return this.#readOn(slice, segment, request)
        if (slice !== undefined) return slice
        this.#requireEnd(segment, request)
      } catch (error) {
        return this.#afterFailure(error, segment, request)
      }
      segment = this.#segments.behind(segment)
    }
    // Every log ends with a batch, so a written batch that is missing is lost.
    if (segment === undefined) {
      throw new KafkaError(ErrorCode.CORRUPT_MESSAGE, `nothing at offset ${request.offset}`)
    }
    return emptySlice(request)
  }

  async #readOn(
    pending: Promise<LogSlice | undefined>,
    segment: Segment,
    request: ReadRequest,
  ): Promise<LogSlice> {
    try {
      const slice = await pending
      if (slice !== undefined) return slice
      this.#requireEnd(segment, request)
    } catch (error) {
      return this.#afterFailure(error, segment, request)
    }
    // The segment was compacted in the meantime, and the cleaned one may also contain the following
    // batches.
    if (segment.removed) return this.read(request)
    return this.#readFrom(this.#segments.behind(segment), request)
  }

  /** Throws if a segment in which a read found no batch should have one. */
  #requireEnd(segment: Segment, request: ReadRequest): void {
    const offset = Math.max(request.offset, segment.baseOffset)
    if (request.cutCount !== this.#host.state.cutCount || offset >= request.endOffset) return
    if (this.#segments.mustReach(segment, offset)) throw new BatchDamage(segment, segment.sizeBytes)
  }

  /** Returns the offset up to which the segment is written. */
  #endOf(segment: Segment, { endOffset }: ReadRequest): number {
    const next = segment.sealed && !segment.removed ? this.#segments.behind(segment) : undefined
    return next === undefined ? endOffset : Math.min(next.baseOffset, endOffset)
  }

  #afterFailure(error: unknown, segment: Segment, request: ReadRequest): Promise<LogSlice> {
    if (error instanceof IndexDamage) return this.#readAnew(segment, request)
    throw this.#failureOf(error, segment, request)
  }

  /** Notes damage that a read from `offset` on has met, and returns the error for the client. */
  #failureOf(
    error: unknown,
    segment: Segment,
    { offset, cutCount }: Pick<ReadRequest, 'offset' | 'cutCount'>,
  ): unknown {
    const failure = this.#isMissing(error, segment) ? new BatchDamage(segment, 0) : error
    // Damage is not noted after a truncation, since the read may have met other batches.
    if (failure instanceof BatchDamage && cutCount === this.#host.state.cutCount) {
      this.damage.add(segment, Math.max(offset, segment.baseOffset), failure.message)
    }
    return this.translate(failure)
  }

  /** Reports whether only the segment's file is gone. A missing folder is a failed disk. */
  #isMissing(error: unknown, segment: Segment): boolean {
    if (!(error instanceof DiskError) || error.code !== 'ENOENT') return false
    const { disk } = this.#context.env
    return error.path === segment.path('.log') && disk.list(segment.directory).length > 0
  }

  async #readAnew(segment: Segment, request: ReadRequest): Promise<LogSlice> {
    await this.#mendIndexes(segment)
    return segment.removed ? this.read(request) : this.#readFrom(segment, request)
  }

  rebuildIndexes(segment: Segment): Promise<void> {
    return this.#hold(segment, async (file) => {
      await segment.rebuildIndexes(file, this.#host.indexIntervalBytes())
      await this.#files.storeIndexes(segment)
    })
  }

  /**
   * Rebuilds a segment's indexes and warns of it. `forTimes` means that the time index had no valid
   * last entry, which is no damage if the records have no timestamps.
   */
  async #mendIndexes(segment: Segment, forTimes = false): Promise<void> {
    await this.rebuildIndexes(segment)
    if (forTimes && segment.maxTimestampMs < 0) return
    const { logger } = this.#context.env
    logger.warn({ segment: segment.path('.log') }, 'missing or damaged indexes were rebuilt')
  }

  /** Runs `work` with the file of the segment, and translates its errors. */
  async #hold<Result>(
    segment: Segment,
    work: (file: DiskFile) => Promise<Result>,
  ): Promise<Result> {
    const { cutCount, localLogStartOffset: offset } = this.#host.state
    try {
      return await segment.hold(() => work(this.#context.openFiles.use(segment)))
    } catch (error) {
      throw this.#failureOf(error, segment, { offset, cutCount })
    }
  }

  /** Returns the error for clients. A `DiskError` that is not retriable takes the log offline. */
  translate(error: unknown): unknown {
    if (!(error instanceof DiskError)) return error
    if (!isRetriable(error)) this.#host.diskFailed(error)
    return storageError()
  }

  /** Rejects with the `KafkaError` that a client should get if the work fails. */
  async translated<Result>(work: Promise<Result>): Promise<Result> {
    try {
      return await work
    } catch (error) {
      // A closed log may find its folder gone, which is no failure of the device.
      if (this.#host.state.isClosed) throw new KafkaError(ErrorCode.NOT_LEADER_OR_FOLLOWER)
      throw this.translate(error)
    }
  }

  /**
   * Returns aborted transactions with records in the range, ordered by first offset. Asynchronous
   * only if an index is rebuilt.
   */
  abortedTransactions(
    range: OffsetRange,
  ): readonly AbortedTransaction[] | Promise<readonly AbortedTransaction[]> {
    const found: AbortedTransaction[] = []
    const { disk } = this.#context.env
    for (let next = this.#segments.floorIndex(range.from); ; next++) {
      const segment = this.#segments.at(next)
      if (segment === undefined) break
      const index = this.#loadTransactions(segment, disk)
      if (index === undefined) return this.#rebuildTransactions(segment, range)
      if (index.collect(range.from, range.to, found)) break
    }
    // kafkajs (2.2) goes through the list once and relies on this order.
    return found.sort((a, b) => a.firstOffset - b.firstOffset)
  }

  /** Like `abortedTransactions`, with their markers, which are all below `markersBelow`. */
  async abortsOf(range: OffsetRange, markersBelow: number): Promise<EndedTransaction[]> {
    const found: EndedTransaction[] = []
    for (let next = this.#segments.floorIndex(range.from); ; next++) {
      const segment = this.#segments.at(next)
      if (segment === undefined || segment.baseOffset >= markersBelow) return found
      const index = this.#loadTransactions(segment, this.#context.env.disk)
      if (index === undefined) {
        await this.#rebuildTransactions(segment, range)
        return this.abortsOf(range, markersBelow)
      }
      for (const ended of index.entries()) {
        if (ended.lastOffset >= range.from && ended.firstOffset < range.to) found.push(ended)
        if (ended.lastStableOffset >= range.to) return found
      }
    }
  }

  /**
   * Returns the position of the first batch that ends above `offset`; undefined if the segment is
   * gone.
   */
  async positionOf(segment: Segment, offset: number): Promise<number | undefined> {
    if (offset <= segment.baseOffset) return 0
    return this.#lookUp(segment, { from: offset, to: offset }, ({ file }) => {
      const isBelow = (bytes: Buffer, at: number) => lastOffsetOf(bytes, at) < offset
      return scanBatches(file, segment.floorPosition(offset), segment.writtenBytes, false, isBelow)
    })
  }

  #loadTransactions(segment: Segment, disk: Disk): TransactionIndex | undefined {
    try {
      return segment.loadTransactionIndex(disk)
    } catch (error) {
      throw this.translate(error)
    }
  }

  async #rebuildTransactions(
    segment: Segment,
    range: OffsetRange,
  ): Promise<readonly AbortedTransaction[]> {
    const { logger } = this.#context.env
    logger.warn({ segment: segment.path('.log') }, 'a damaged transaction index was rebuilt')
    const segments = this.#segments.toArray()
    const replayed = segments.slice(0, segments.indexOf(segment) + 1)
    try {
      await rebuildLastIndex(replayed, this.#files.snapshots, this.#context)
      await this.#files.storeIndexes(segment)
    } catch (error) {
      // An error is ignored if retention has removed files of these segments in the meantime.
      if (!replayed.some(({ removed }) => removed)) throw this.translate(error)
    }
    return this.abortedTransactions(range)
  }

  async offsetForTimestamp(
    timestampMs: number,
    visible: OffsetRange,
  ): Promise<TimestampOffset | undefined> {
    for (const segment of await this.#segmentsWithTimes(visible)) {
      // The search restarts, since compaction may have moved the records to a new segment.
      if (segment.removed) return this.offsetForTimestamp(timestampMs, visible)
      if (segment.maxTimestampMs < timestampMs) continue
      const search = (range: LookupRange) => firstRecordAtOrAfter(range, timestampMs)
      const found = await this.#lookUp(segment, visible, search)
      if (found !== undefined) return found
      if (segment.removed) return this.offsetForTimestamp(timestampMs, visible)
    }
    return undefined
  }

  async offsetOfMaxTimestamp(visible: OffsetRange): Promise<TimestampOffset | undefined> {
    let best: TimestampOffset | undefined
    for (const segment of await this.#segmentsWithTimes(visible)) {
      if (segment.removed) return this.offsetOfMaxTimestamp(visible)
      if (segment.maxTimestampMs <= (best?.timestampMs ?? -1)) continue
      const found = await this.#lookUp(segment, visible, recordOfMaxTimestamp)
      if (found === undefined && segment.removed) return this.offsetOfMaxTimestamp(visible)
      if (found !== undefined && found.timestampMs > (best?.timestampMs ?? -1)) best = found
    }
    return best
  }

  async timeOfNextBatch(
    visible: OffsetRange,
    isOpen: () => boolean,
  ): Promise<BatchTime | undefined> {
    let segment = this.#segments.at(this.#segments.floorIndex(visible.from))
    while (segment !== undefined && segment.baseOffset < visible.to) {
      // The folder of a deleted log is gone, which must not look like a failed disk.
      if (!isOpen()) throw storageError()
      const found = await this.#lookUp(segment, visible, firstBatchTime)
      if (found !== undefined) return found
      if (segment.removed) return this.timeOfNextBatch(visible, isOpen)
      segment = this.#segments.behind(segment)
    }
    return undefined
  }

  /** Loads the largest timestamp of every segment. */
  async learnTimes(): Promise<void> {
    await this.#segmentsWithTimes({ from: 0, to: Number.POSITIVE_INFINITY })
  }

  /**
   * Reads the largest timestamp from the batches of each segment that knows it only from its time
   * index. Returns true if there were such segments.
   */
  async countTimes(segments: readonly Segment[]): Promise<boolean> {
    const believing = segments.filter(
      ({ believesTimeIndex, removed }) => believesTimeIndex && !removed,
    )
    for (const segment of believing) {
      await this.#context.env.disk.whenWritable?.(segment.directory)
      // This segment may have been deleted or compacted while earlier ones were read.
      if (segment.removed) continue
      await this.#hold(segment, (file) => segment.countMaxTimestamp(file))
    }
    return believing.length > 0
  }

  /** Returns the segments with visible records, after loading their largest timestamps. */
  async #segmentsWithTimes(visible: OffsetRange): Promise<Segment[]> {
    const first = this.#segments.floorIndex(visible.from)
    const segments = this.#segments.toArray().slice(first)
    const chosen = segments.filter(({ baseOffset }) => baseOffset < visible.to)
    const unknown = chosen.find(({ knowsMaxTimestamp }) => !knowsMaxTimestamp)
    if (unknown !== undefined) await this.#context.env.disk.whenWritable?.(unknown.directory)
    let requested = 0
    for (const segment of chosen) {
      if (segment.removed || segment.knowsMaxTimestamp) continue
      if (!this.#knowsTimes(segment)) await this.#mendIndexes(segment, true)
      // A log may have tens of thousands of segments and must not block the event loop.
      requested++
      if (requested % REQUESTS_AT_ONCE === 0) await endOfTurn(this.#context.env.clock)
    }
    return chosen
  }

  #knowsTimes(segment: Segment): boolean {
    try {
      return segment.loadMaxTimestamp(this.#context.env.disk)
    } catch (error) {
      throw this.translate(error)
    }
  }

  async #lookUp<Found>(
    segment: Segment,
    visible: OffsetRange,
    search: (range: LookupRange) => Promise<Found | undefined>,
  ): Promise<Found | undefined> {
    if (!segment.loadIndexes(this.#context.env.disk)) await this.#mendIndexes(segment)
    if (segment.removed) return undefined
    const { decompressionLimits: limits } = this.#context
    const endOffset = this.#segments.behind(segment)?.baseOffset ?? Number.POSITIVE_INFINITY
    const isKnown = this.#host.damaged.overlaps(segment.baseOffset, endOffset)
    const damageAt = isKnown ? undefined : (position: number) => new BatchDamage(segment, position)
    const range = { segment, fromOffset: visible.from, upperOffset: visible.to, limits, damageAt }
    return this.#hold(segment, (file) => search({ ...range, file: this.#withQuickStart(file) }))
  }

  /**
   * Returns a reader whose first read is synchronous while the page cache is fast (`disk-pace.ts`).
   * Most lookups need one read. Some need thousands, and must not block other requests.
   */
  #withQuickStart(file: DiskFile): Pick<DiskFile, 'read'> {
    const { env, pace } = this.#context
    let isFirst = true
    return {
      read: async (target, position) => {
        const isQuick = isFirst && target.length <= QUICK_READ_BYTES && pace.reads.allowsSync
        isFirst = false
        if (!isQuick) return file.read(target, position)
        const startMs = env.clock.monotonicMs()
        const filled = file.readSync(target, position)
        pace.reads.observe(startMs)
        return filled
      },
    }
  }
}

/** Reports whether the slice has records; true for an empty slice. */
export function hasRecords({ chunks }: LogSlice): boolean {
  for (const chunk of chunks) {
    for (let at = 0; at < chunk.length; at += sizeOf(chunk, at)) {
      if (recordCountOf(chunk, at) > 0) return true
    }
  }
  return chunks.length === 0
}

/** Shortens a slice that exceeds the limit: it ends with the first batch that has records. */
function upToFirstRecords(slice: LogSlice): LogSlice {
  const chunks: Buffer[] = []
  let sizeBytes = 0
  for (const [index, chunk] of slice.chunks.entries()) {
    for (let at = 0; at < chunk.length; at += sizeOf(chunk, at)) {
      if (recordCountOf(chunk, at) === 0) continue
      const end = at + sizeOf(chunk, at)
      bigBuffers.releaseAll(slice.chunks.slice(index + 1))
      chunks.push(chunk.subarray(0, end))
      return { chunks, sizeBytes: sizeBytes + end, nextOffset: lastOffsetOf(chunk, at) + 1 }
    }
    chunks.push(chunk)
    sizeBytes += chunk.length
  }
  return slice
}
