import { ErrorCode, KafkaError } from '#protocol'
import { bigBuffers } from '../../../base/big-buffers.ts'
import { keepNewest } from '../../../base/keep-newest.ts'
import { pushAll } from '../../../base/push-all.ts'
import type { Timer } from '../../../env/env.ts'
import { ObjectStoreError } from '../../../env/object-store.ts'
import type { RemoteSegments } from '../remote-segments.ts'
import { type AbortedRange, readSegmentIndex } from '../segment-index.ts'
import { withSecondTry } from './blocks.ts'
import { findOverlapping, planRange, Range, type RangePlan, type Wanted } from './range.ts'
import type { RemoteReads } from './remote-reads.ts'
import { TimeLookup } from './time-lookup.ts'
import { bucketIsAway, inOrderOnce, type WholeSlice } from './whole-slice.ts'

interface Failure {
  readonly error: KafkaError
  readonly retryMs: number
}

const RETRY_MS = 500
/** The pause before damage is read again. It is long, since each try reads the range twice. */
const RETRY_AFTER_DAMAGE_MS = 5_000
/** A failure that nobody has retried for this long says nothing about the bucket any more. */
const OUTDATED_MS = 5_000
const MAX_FAILURES = 256
/** How far a fast reader is read ahead: this many full ranges, or more if segments are small. */
const AHEAD_RANGES = 4
const MAX_AHEAD_COUNT = 16
/** A reader that arrives this soon at what was read ahead is fast. Others get one range. */
const FAST_MS = 5_000

/**
 * Reads the records of one partition that only the bucket has. `take` never waits: it starts to
 * load what is missing, and the partition wakes its readers when that has ended.
 */
export class RemoteReader {
  readonly times: TimeLookup
  /** A counter that rises whenever a repeated `take` may have another result. */
  changeCount = 0
  /** These three counters are for the metrics. */
  readBytes = 0
  readCount = 0
  failedCount = 0
  readonly #remoteLog: RemoteSegments
  readonly #reads: RemoteReads
  readonly #ranges = new Set<Range>()
  /** The loads in progress, by the offset that was asked for. */
  readonly #loads = new Map<number, Promise<void>>()
  readonly #failures = new Map<number, Failure>()
  #retry: Timer | undefined
  #cutCount: number

  constructor(remoteLog: RemoteSegments) {
    this.#remoteLog = remoteLog
    this.#reads = remoteLog.bucket.reads
    this.#cutCount = remoteLog.partition.log.cutCount
    this.times = new TimeLookup(remoteLog, (error, offset) => this.#reported(error, offset))
  }

  get maxWaitMs(): number {
    return this.#reads.maxWaitMs
  }

  /**
   * Returns a copy of the wanted batches, as far as they are in memory; undefined if the first is
   * not. A slice may be empty and still advance, where compaction has left a gap.
   */
  take(wanted: Wanted): WholeSlice | undefined {
    const { offset, upperOffset, maxBytes } = wanted
    if (offset < upperOffset && !this.prepare(offset)) return undefined
    const endOffset = Math.min(upperOffset, this.#remoteLog.partition.log.localLogStartOffset)
    const used: Range[] = []
    const views: Buffer[] = []
    const aborted: AbortedRange[] = []
    let sizeBytes = 0
    let nextOffset = offset
    while (nextOffset < endOffset) {
      const range = this.#rangeAt(nextOffset)
      if (!range?.isLoaded) break
      const left = maxBytes - sizeBytes
      const maxFirstBytes = sizeBytes === 0 ? wanted.maxFirstBytes : left
      const found = range.batches({
        offset: nextOffset,
        upperOffset,
        maxBytes: left,
        maxFirstBytes,
      })
      pushAll(aborted, findOverlapping(range.aborted, nextOffset, found.nextOffset))
      views.push(found.view)
      sizeBytes += found.view.length
      nextOffset = found.nextOffset
      used.push(range)
      if (nextOffset < range.endOffset) break
    }
    pushAll(aborted, findOverlapping(this.#remoteLog.aborts, offset, nextOffset))
    const chunks = sizeBytes === 0 ? [] : [copyOf(views, sizeBytes)]
    // The ranges are marked as used only after the copy, since that may evict them.
    for (const range of used) this.#used(range, nextOffset >= range.endOffset)
    return { chunks, sizeBytes, nextOffset, aborted: inOrderOnce(aborted) }
  }

  /** Like `take`, but waits for the bucket. Rejects with `KafkaError`. */
  async read(wanted: Wanted): Promise<WholeSlice> {
    const { offset } = wanted
    for (;;) {
      if (offset < this.#remoteLog.partition.log.logStartOffset) {
        throw new KafkaError(ErrorCode.OFFSET_OUT_OF_RANGE)
      }
      const slice = this.take(wanted)
      if (slice !== undefined) return slice
      const loading = this.#loads.get(offset)
      const failure = this.failureAt(offset)
      if (loading === undefined || failure !== undefined) throw failure ?? bucketIsAway()
      await loading
    }
  }

  /** Reports whether the batch with `offset` is in memory. If not, it starts to load it. */
  prepare(offset: number): boolean {
    this.#dropOtherHistory()
    if (this.#rangeAt(offset)?.isLoaded) return true
    if (this.#loads.has(offset)) return false
    const overdueMs = this.#nowMs - (this.#failures.get(offset)?.retryMs ?? -Infinity)
    if (overdueMs >= OUTDATED_MS) this.#failures.delete(offset)
    if (overdueMs >= 0) this.#loads.set(offset, this.#load(offset))
    else this.#wakeAfter(-overdueMs)
    return false
  }

  /** Returns why `offset` is not in memory; undefined if it is only on its way. */
  failureAt(offset: number): KafkaError | undefined {
    return this.#failures.get(offset)?.error ?? (this.#reads.isStalled ? bucketIsAway() : undefined)
  }

  get #nowMs(): number {
    return this.#reads.clock.monotonicMs()
  }

  /** Drops all ranges if the log was truncated, since their offsets may have other records. */
  #dropOtherHistory(): void {
    const { cutCount } = this.#remoteLog.partition.log
    if (cutCount === this.#cutCount) return
    this.#cutCount = cutCount
    for (const range of this.#ranges) if (range.isLoaded) this.#reads.cache.remove(range)
    this.#ranges.clear()
  }

  /** Returns a range with this offset, preferably one that is loaded. */
  #rangeAt(offset: number): Range | undefined {
    let found: Range | undefined
    for (const range of this.#ranges) {
      if (!range.has(offset)) continue
      if (range.isLoaded) return range
      found = range
    }
    return found
  }

  async #load(offset: number): Promise<void> {
    try {
      await this.#rangeAt(offset)?.settled
      if (!this.#rangeAt(offset)?.isLoaded) {
        await this.#reads.inTurn(() => withSecondTry(this.#remoteLog, () => this.#fetch(offset)))
      }
      this.#failures.delete(offset)
    } catch (thrown) {
      const error = this.#reported(thrown, offset)
      const pauseMs = error.code === ErrorCode.CORRUPT_MESSAGE ? RETRY_AFTER_DAMAGE_MS : RETRY_MS
      const retryMs = this.#nowMs + pauseMs
      keepNewest(this.#failures.set(offset, { error, retryMs }), MAX_FAILURES)
    }
    this.#loads.delete(offset)
    this.#changed()
  }

  /** Returns the error for clients. Records that are being deleted are no failure of the bucket. */
  #reported(error: unknown, offset: number): KafkaError {
    const { partition, stored } = this.#remoteLog
    const isDeleted =
      offset < Math.max(partition.log.logStartOffset, stored?.manifest.logStartOffset ?? 0)
    if (isDeleted || partition.closed || stored?.manifest.isDeleted) return bucketIsAway()
    this.failedCount++
    return this.#reads.failed({ topic: partition.topic, partition: partition.index }, error)
  }

  #changed(): void {
    this.changeCount++
    this.#remoteLog.partition.wakeReaders()
  }

  #wakeAfter(delayMs: number): void {
    this.#retry ??= this.#reads.clock.after(Math.min(Math.ceil(delayMs), RETRY_MS), () => {
      this.#retry = undefined
      this.#changed()
    })
  }

  async #fetch(offset: number): Promise<void> {
    const { cache, quota } = this.#reads
    const plan = await this.#reads.watch(this.#plan(offset))
    // Another reader may be loading a range with this offset already, which is then shared.
    const other = this.#rangeAt(offset)
    if (other !== undefined) await other.settled
    if (other?.isLoaded && other.has(offset)) return
    const range = this.#rangeOf(plan)
    await this.#fill(range, async () => {
      await quota.take(range.sizeBytes)
      await cache.reserve(range)
    })
  }

  async #plan(offset: number): Promise<RangePlan> {
    const remoteLog = this.#remoteLog
    // From the local log start on, the bucket may have records of another history, so ranges end
    // there.
    const { localLogStartOffset } = remoteLog.partition.log
    const segment = await remoteLog.segmentAt(offset)
    const { baseOffset, sizeBytes } = segment
    const { rangeBytes } = this.#reads
    const known = [...this.#ranges].find((range) => range.segment.id === segment.id)?.index
    const plan =
      known === undefined && offset <= baseOffset && sizeBytes <= rangeBytes
        ? {
            segment,
            index: undefined,
            position: 0,
            baseOffset,
            endOffset: segment.endOffset,
            sizeBytes,
          }
        : planRange(
            segment,
            known ?? (await readSegmentIndex(remoteLog.store, remoteLog.place, segment)),
            offset,
            rangeBytes,
          )
    const range = { ...plan, endOffset: Math.min(plan.endOffset, localLogStartOffset) }
    // A range without the offset is an error, or the load would be repeated at once, for ever.
    if (offset < range.baseOffset || offset >= range.endOffset) {
      throw new ObjectStoreError('unavailable', `the manifest has no segment with offset ${offset}`)
    }
    return range
  }

  #rangeOf(plan: RangePlan): Range {
    return new Range(plan, (range) => this.#ranges.delete(range))
  }

  /** Loads a range once `admitted` has reserved its memory. */
  #fill(range: Range, admitted?: () => Promise<void>): Promise<void> {
    const reads = this.#reads
    const fill = async () => {
      try {
        await admitted?.()
        this.readCount++
        await reads.watch(range.load(this.#remoteLog))
        this.readBytes += range.sizeBytes
        reads.succeeded()
        reads.cache.loaded(range)
      } catch (error) {
        this.#ranges.delete(range)
        reads.cache.remove(range)
        throw error
      }
    }
    this.#ranges.add(range)
    const filled = fill()
    range.settled = filled.catch(goOn)
    return filled
  }

  #used(range: Range, isToItsEnd: boolean): void {
    this.#reads.cache.used(range, isToItsEnd)
    if (range.wasRead) return
    range.wasRead = true
    const isFast = this.#nowMs - range.aheadSinceMs < FAST_MS
    this.#readAhead(range.endOffset, isFast ? MAX_AHEAD_COUNT : 1).catch(goOn)
  }

  /** Loads the next ranges if there is room. A failure is reported when a reader gets there. */
  async #readAhead(fromOffset: number, maxCount: number): Promise<void> {
    const reads = this.#reads
    let offset = fromOffset
    let leftBytes = AHEAD_RANGES * reads.rangeBytes
    for (let count = 0; count < maxCount && leftBytes > 0; count++) {
      if (offset >= this.#remoteLog.partition.log.localLogStartOffset) return
      const range = this.#rangeAt(offset) ?? (await this.#begin(offset))
      if (range === undefined) return
      offset = range.endOffset
      leftBytes -= range.sizeBytes
    }
  }

  async #begin(offset: number): Promise<Range | undefined> {
    const reads = this.#reads
    if (!reads.hasSpareTurn) return undefined
    const plan = await reads.inTurn(() => this.#plan(offset))
    const other = this.#rangeAt(offset)
    if (other !== undefined || !reads.hasSpareTurn) return other
    const range = this.#rangeOf(plan)
    if (!reads.cache.tryReserve(range)) return undefined
    if (!reads.quota.tryTake(range.sizeBytes)) {
      reads.cache.remove(range)
      return undefined
    }
    range.aheadSinceMs = this.#nowMs
    reads.inTurn(() => this.#fill(range)).catch(goOn)
    return range
  }
}

/** Joins the views in a copy. A view would keep its range in memory while a slow client reads. */
function copyOf(views: readonly Buffer[], sizeBytes: number): Buffer {
  const copy = bigBuffers.take(sizeBytes)
  let at = 0
  for (const view of views) at += view.copy(copy, at)
  return copy
}

function goOn(): void {}
