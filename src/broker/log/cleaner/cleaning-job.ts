import type { TopicConfig } from '../../../config/topic-config.ts'
import { type Disk, DiskError, type DiskFile, type Random } from '../../../env/env.ts'
import {
  baseOffsetOf,
  isControl,
  lastOffsetOf,
  recordCountOf,
  sizeOf,
} from '../../../records/batch.ts'
import type { DecompressionLimits } from '../../../records/codecs/codec.ts'
import type { EndedTransaction, LastBatch } from '../producers/producer-state.ts'
import { CLEANED_SUFFIX } from '../segments/file-names.ts'
import { Segment } from '../segments/segment.ts'
import { BatchFilter } from './batch-filter.ts'
import { BatchWindows } from './batch-windows.ts'
import { groupsOf } from './cleanable.ts'
import { CleanedSegment } from './cleaned-segment.ts'
import { type Expiry, type KeptTombstones, noKeptTombstones } from './kept-tombstones.ts'
import { OffsetMap, SLOT_BYTES } from './offset-map.ts'
import { TransactionTraces } from './transaction-traces.ts'
import {
  isUnreadable,
  noUnreadableBatches,
  recordsToCompact,
  type UnreadableBatches,
} from './unreadable-batches.ts'

/** The memory and the bandwidth that a compaction may use. */
export interface CleaningResources {
  readonly mapBytes: number
  readonly loadFactor: number
  readonly windowBytes: number
  readonly bytesPerSecond: number
}

/**
 * The input of the long part of a compaction. It is plain data, so that it can be sent to another
 * thread.
 */
export interface CleaningJob extends CleaningResources, Expiry {
  readonly directory: string
  /** Sealed and durable segments, oldest first. */
  readonly segments: readonly SourceFile[]
  /** Offset after the last segment. */
  readonly endOffset: number
  readonly firstDirtyOffset: number
  /**
   * Aborted transactions with records in these segments, ordered by first offset. Their markers may
   * be in later ones.
   */
  readonly aborted: readonly EndedTransaction[]
  readonly lastBatches: ReadonlyMap<number, LastBatch>
  readonly config: TopicConfig
  readonly limits: DecompressionLimits
  readonly lastStableOffset: number
}

export interface SourceFile {
  readonly baseOffset: number
  readonly sizeBytes: number
  readonly createdMs: number
}

/** A cleaned segment on disk, under names that recovery ignores. */
export interface CleanedFile extends SourceFile {
  /** The base offsets of the segments that this file replaces. */
  readonly madeFrom: readonly number[]
  /** True if the file lacks a tombstone or marker that was not replaced. */
  readonly hasDropped: boolean
  readonly abortsChecksum: number
  readonly maxTimestampMs: number
  readonly maxTimestampOffset: number
  readonly firstTimestampMs: number | undefined
}

export interface Cleaned {
  /** Offset at which the next compaction starts. */
  readonly endOffset: number
  readonly bytesBefore: number
  readonly bytesAfter: number
  readonly unreadable: UnreadableBatches
  readonly tombstones: KeptTombstones
}

/**
 * Replaces the original segments with the file. Returns false if they are not part of the log any
 * more.
 */
export type PutInPlace = (file: CleanedFile) => Promise<boolean>

/**
 * Thrown when the log was closed, deleted or truncated, or the broker stops. Segments already
 * replaced stay so.
 */
export class CleaningEnded extends Error {
  override readonly name = 'CleaningEnded'
}

export interface JobHost {
  readonly disk: Disk
  readonly random: Random
  readonly putInPlace: PutInPlace
  /**
   * Called between steps with the bytes read and written since the last call. Throws if the job
   * must end. Resolves to `Scheduler.deviceBytes`.
   */
  readonly pause: (bytes: number) => Promise<number>
}

const MIN_SLOTS = 16
const WRITE_BUFFER_BYTES = 256 * 1024

/** Collects the last offset of each dirty key, then rewrites the segments group by group. */
export class JobRun {
  readonly #job: CleaningJob
  readonly #host: JobHost
  readonly #segments: readonly Segment[]
  readonly #map: OffsetMap
  readonly #windows: BatchWindows
  readonly #unreadable = noUnreadableBatches()
  readonly #tombstones = noKeptTombstones()
  #bytesBefore = 0
  #bytesAfter = 0
  #deviceBytes = Number.POSITIVE_INFINITY

  constructor(job: CleaningJob, host: JobHost) {
    this.#job = job
    this.#host = host
    this.#segments = job.segments.map(
      ({ baseOffset, createdMs, sizeBytes }) =>
        new Segment(job.directory, baseOffset, createdMs, sizeBytes),
    )
    this.#windows = new BatchWindows(job.windowBytes)
    const { endOffset, firstDirtyOffset, loadFactor, mapBytes } = job
    // There are at most as many keys as offsets.
    const wanted = Math.ceil((endOffset - firstDirtyOffset) / loadFactor) + 1
    const slots = Math.min(Math.floor(mapBytes / SLOT_BYTES), wanted)
    this.#map = new OffsetMap(Math.max(MIN_SLOTS, slots), loadFactor, host.random)
    this.#map.latestOffset = firstDirtyOffset - 1
  }

  async run(): Promise<Cleaned> {
    await this.#buildMap()
    const endOffset = this.#map.latestOffset + 1
    const segments = this.#segments.filter(({ baseOffset }) => baseOffset < endOffset)
    const behind = this.#segments[segments.length]?.baseOffset ?? this.#job.endOffset
    const transactions = new TransactionTraces(this.#job.aborted)
    for (const group of groupsOf(segments, behind, this.#job.config)) {
      await this.#cleanGroup(group, transactions)
    }
    return {
      endOffset,
      bytesBefore: this.#bytesBefore,
      bytesAfter: this.#bytesAfter,
      unreadable: this.#unreadable,
      tombstones: this.#tombstones,
    }
  }

  // Building the offset map.

  async #buildMap(): Promise<void> {
    const { firstDirtyOffset, endOffset, aborted } = this.#job
    const ended = aborted.filter(({ lastOffset }) => lastOffset >= firstDirtyOffset)
    const transactions = new TransactionTraces(ended)
    for (const [index, segment] of this.#segments.entries()) {
      const behind = this.#segments[index + 1]?.baseOffset ?? endOffset
      if (behind <= firstDirtyOffset) continue
      const isFull = await this.#mapSegment(segment, transactions)
      if (isFull) return
      // The map covers the whole segment, even if its last batches were compacted away.
      this.#map.latestOffset = behind - 1
    }
  }

  /** Adds the dirty keys of a segment to the offset map. Returns true if the map is full. */
  async #mapSegment(segment: Segment, transactions: TransactionTraces): Promise<boolean> {
    const { firstDirtyOffset } = this.#job
    let isFull = false
    await this.#forEachBatch(segment, (bytes, at) => {
      if (lastOffsetOf(bytes, at) < firstDirtyOffset) return
      if (isControl(bytes, at)) transactions.isSpent(bytes, at)
      else if (!transactions.isAborted(bytes, at)) isFull = !this.#mapBatch(bytes, at)
      if (isFull) this.#windows.stop()
      else this.#map.latestOffset = lastOffsetOf(bytes, at)
    })
    return isFull
  }

  /** Adds a batch's keys to the offset map. Returns false if it is full; keys added so far stay. */
  #mapBatch(bytes: Buffer, at: number): boolean {
    const map = this.#map
    const { firstDirtyOffset, limits } = this.#job
    const cursor = recordsToCompact(bytes, at, limits)
    if (isUnreadable(cursor)) return true
    const baseOffset = baseOffsetOf(bytes, at)
    while (cursor.next()) {
      const offset = baseOffset + cursor.offsetDelta
      if (offset < firstDirtyOffset || cursor.keyStart < 0) continue
      if (!map.put(cursor.bytes, cursor.keyStart, cursor.keyEnd, offset)) return false
      map.latestOffset = offset
    }
    return true
  }

  // Rewriting the segments.

  async #cleanGroup(group: readonly Segment[], transactions: TransactionTraces): Promise<void> {
    const cleaned = new CleanedSegment(
      this.#host.disk,
      group,
      this.#job.config['index.interval.bytes'],
      WRITE_BUFFER_BYTES,
    )
    // Once the swap has started, the files must stay, even if it fails.
    let isTaken = false
    try {
      const filter = this.#filterOf(transactions)
      const isSame = await this.#writeGroup(group, cleaned, filter)
      const segment = await cleaned.finish()
      // The new segment would be identical to the old one.
      if (isSame && group.length === 1) return
      isTaken = true
      const { baseOffset, sizeBytes, createdMs } = segment
      const abortsChecksum = segment.abortsChecksum()
      const { maxTimestampMs, maxTimestampOffset, firstTimestampMs } = segment
      const times = { createdMs, maxTimestampMs, maxTimestampOffset, firstTimestampMs }
      const madeFrom = group.map((source) => source.baseOffset)
      const { hasDropped } = filter
      const file = { baseOffset, sizeBytes, abortsChecksum, madeFrom, hasDropped, ...times }
      isTaken = await this.#host.putInPlace(file)
      if (!isTaken) throw new CleaningEnded()
    } finally {
      if (!isTaken) await cleaned.discard()
    }
  }

  #filterOf(transactions: TransactionTraces): BatchFilter {
    return new BatchFilter({
      ...this.#job,
      map: this.#map,
      unreadable: this.#unreadable,
      tombstones: this.#tombstones,
      transactions,
    })
  }

  /** Writes what remains of the segments to `cleaned`. Returns true if no batch has changed. */
  async #writeGroup(
    group: readonly Segment[],
    cleaned: CleanedSegment,
    filter: BatchFilter,
  ): Promise<boolean> {
    const windows = this.#windows
    const last = group.findLast(({ sizeBytes }) => sizeBytes > 0)
    const markers = new Set<number>()
    let isSame = true
    for (const segment of group) {
      this.#bytesBefore += segment.sizeBytes
      const visit = (bytes: Buffer, at: number) => {
        // The last batch keeps at least its header: recovery finds the replaced segments by it, and
        // the next segment continues after it.
        const isEnd = segment === last && windows.isLast
        const result = filter.filtered(bytes, at, isEnd)
        if (result !== 'all') isSame = false
        if (result === undefined) return
        const left = result === 'all' ? bytes : result
        const start = result === 'all' ? at : 0
        cleaned.append(left, start, start + sizeOf(left, start))
        if (isControl(left, start) && recordCountOf(left, start) > 0) {
          markers.add(lastOffsetOf(left, start))
        }
      }
      await this.#forEachBatch(segment, visit, () => cleaned.write(this.#deviceBytes))
    }
    // Only transactions that keep their marker are indexed: without it, a consumer would take the
    // producer's later transactions for aborted too.
    const isMarked = ({ lastOffset }: EndedTransaction) => markers.has(lastOffset)
    cleaned.addAborted(this.#job.aborted.filter(isMarked))
    this.#bytesAfter += cleaned.segment.sizeBytes
    return isSame
  }

  /** Visits all batches. `between` runs between steps, and returns the number of bytes it wrote. */
  async #forEachBatch(
    segment: Segment,
    visit: (bytes: Buffer, at: number) => void,
    between?: () => Promise<number>,
  ): Promise<void> {
    const windows = this.#windows
    const file = this.#open(segment)
    try {
      const next = this.#segments[this.#segments.indexOf(segment) + 1]
      windows.begin(file, segment, next?.baseOffset ?? this.#job.endOffset)
      while (await windows.fill()) {
        while (windows.next()) visit(windows.bytes, windows.at)
        const written = (await between?.()) ?? 0
        this.#deviceBytes = await this.#host.pause(windows.readBytes + written)
      }
    } finally {
      file.close()
    }
  }

  #open(segment: Segment): DiskFile {
    try {
      return this.#host.disk.open(segment.path('.log'), 'read')
    } catch (error) {
      // Retention has removed the segment, or the log was deleted.
      if (error instanceof DiskError && error.code === 'ENOENT') throw new CleaningEnded()
      throw error
    }
  }
}

/** Returns the file as a segment, ready to replace others in its log. */
export function segmentOf(file: CleanedFile, directory: string): Segment {
  const segment = new Segment(directory, file.baseOffset, file.createdMs, file.sizeBytes)
  segment.stage = CLEANED_SUFFIX
  segment.sealed = true
  segment.expectedAborts = file.abortsChecksum
  segment.maxTimestampMs = file.maxTimestampMs
  segment.maxTimestampOffset = file.maxTimestampOffset
  segment.firstTimestampMs = file.firstTimestampMs
  segment.knowsMaxTimestamp = true
  return segment
}
