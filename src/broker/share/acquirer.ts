import { ErrorCode, KafkaError } from '#protocol'
import { bigBuffers } from '../../base/big-buffers.ts'
import type { GroupConfig } from '../../config/group-config.ts'
import type { Clock, Logger } from '../../env/env.ts'
import { endOfTurn } from '../../env/pause.ts'
import { AbortedRanges } from '../../records/aborted-ranges.ts'
import { baseOffsetOf, lastOffsetOf, sizeOf } from '../../records/batch.ts'
import { isRemote, readWhole } from '../tiered/reading/whole-log.ts'
import { bucketIsAway } from '../tiered/reading/whole-slice.ts'
import { AcquiredRecordsBuilder, type Taken } from './acquired-records-builder.ts'
import type { Acquisition, Picker } from './acquisition.ts'
import { inspectRecords, maxDelayMs } from './delays.ts'
import type { Inspected } from './delivery.ts'
import type { InFlight } from './in-flight.ts'
import type { SharedLog } from './shared-log.ts'
import type { ShareKey } from './state-records.ts'
import { type WaitingRecords, Window } from './window.ts'

export interface AcquirerOptions {
  readonly key: ShareKey
  readonly source: SharedLog
  readonly config: () => GroupConfig
  readonly waitingRecords: WaitingRecords
  readonly clock: Clock
  readonly logger: Logger
}

/**
 * Maximum size of one read: enough for a typical request, but little is wasted if other members
 * have the records already.
 */
const READ_BYTES = 128 * 1024
/** A request that already has records stops after this many reads in a row that add none. */
const MAX_READS_IN_VAIN = 16
/**
 * A request stops after this many reads in a row that add no records while keys are parked (see
 * `ParkedKeys`), so that its other partitions get their turn.
 */
const MAX_READS_PAST_PARKED = 256
const NO_ROOM = () => 0

/** Reads the log of a share partition, takes its records into flight, and acquires them. */
export class Acquirer {
  readonly #options: AcquirerOptions
  /** Throws `KafkaError` once the share partition is closed. */
  readonly #requireOpen: () => void
  readonly #window: Window
  #isLeased = false
  #isOrderedByKey = false
  /** The parts of records that are parsed: headers for delays, keys for order. It only grows. */
  #inspects: 'nothing' | 'headers' | 'keys too' = 'nothing'
  #hasWarned = false

  constructor(options: AcquirerOptions, requireOpen: () => void) {
    this.#options = options
    this.#requireOpen = requireOpen
    this.#window = new Window(options.waitingRecords, options.config)
  }

  get isOrderedByKey(): boolean {
    return this.#isOrderedByKey
  }

  /** Switches to reading only committed records. Once a request asks for key order, all get it. */
  lease(isOrderedByKey: boolean): void {
    this.#isLeased = true
    this.#isOrderedByKey ||= isOrderedByKey
  }

  /** Does what `lease` does, and applies the higher in-flight limits of a Pub/Sub subscription. */
  subscribe(isOrderedByKey: boolean): void {
    this.lease(isOrderedByKey)
    this.#window.subscribe()
  }

  /** See `SharePartition.take`. */
  async take(
    records: InFlight,
    acquisition: Acquisition,
    maxBytes: number,
    hold: (bytes: number) => boolean,
  ): Promise<Taken> {
    const { source, clock } = this.#options
    // Only delivery in key order brings parked records back, so it is turned on for any reader.
    if (!records.parked.isEmpty) {
      this.lease(true)
      await this.#refill(records)
    }
    const builder = new AcquiredRecordsBuilder(acquisition)
    const picker = records.picker(acquisition)
    let position = 0
    let readsInVain = 0
    for (let reads = 0; !acquisition.isOver && builder.sizeBytes < maxBytes; reads++) {
      // Yield to the event loop, since thousands of records may be parsed before one is due.
      if (reads > 0 && this.#inspects !== 'nothing') await endOfTurn(clock)
      this.#requireOpen()
      this.#chooseInspection(records)
      records.beginAt(source.log.logStartOffset)
      const next = picker.nextToRead(position)
      // Other requests can move `next` backwards. The response ends then, because clients would
      // mistake the records of a batch that is out of order for gaps.
      if (!this.#mayRead(records, next) || (next < position && builder.sizeBytes > 0)) break
      if (acquisition.count > 0 && readsInVain > MAX_READS_IN_VAIN) break
      const passesParked = next >= records.endOffset && !records.parked.isEmpty
      if (passesParked && readsInVain > MAX_READS_PAST_PARKED) break
      position = next
      const readBytes = Math.min(READ_BYTES, maxBytes - builder.sizeBytes)
      const slice = await this.#read(position, readBytes).catch((error: unknown) => {
        // What the member has acquired so far is good. It gets the error with its next request.
        if (error instanceof KafkaError && builder.acquired.length > 0) return undefined
        throw error
      })
      this.#requireOpen()
      if (slice === undefined) break
      if (acquisition.count > 0 && slice.sizeBytes > maxBytes - builder.sizeBytes) {
        bigBuffers.releaseAll(slice.chunks)
        break
      }
      const bytesBefore = builder.sizeBytes
      for (const chunk of slice.chunks) {
        position = this.#takeFrom(chunk, slice.aborted, records, picker, builder, position)
      }
      readsInVain = builder.sizeBytes > bytesBefore ? 0 : readsInVain + 1
      const mayReadOn = hold(builder.sizeBytes - bytesBefore)
      if (slice.nextOffset === next || acquisition.isOver) break
      if (position < slice.nextOffset) records.skip(position, slice.nextOffset - 1)
      position = slice.nextOffset
      if (!mayReadOn && builder.sizeBytes > 0) break
    }
    if (picker.beginsLater && builder.acquired.length === 0) {
      return this.take(records, acquisition, maxBytes, hold)
    }
    source.consumedBytes += builder.sizeBytes
    this.#warnIfStalled(records)
    return builder
  }

  /**
   * Reports whether `take` has something to read. Both must use the same conditions, or a waiting
   * request would be woken, find nothing and wait again in an endless loop.
   */
  hasMore(records: InFlight): boolean {
    if (this.#mayRead(records, records.nextToRefill(NO_ROOM))) return true
    return this.#mayRead(records, records.nextToRead(records.startOffset))
  }

  /** Reports whether all records in flight wait, and leave no room for those that follow. */
  isStalled(records: InFlight): boolean {
    const { waitingCount, openCount, endOffset } = records
    const hasLater = endOffset < this.#options.source.readableUpTo(this.#readsCommitted)
    return hasLater && waitingCount === openCount && !this.#makeRoom(records)
  }

  close(): void {
    this.#window.close()
  }

  #mayRead(records: InFlight, offset: number): boolean {
    if (offset >= this.#options.source.readableUpTo(this.#readsCommitted)) return false
    return (offset < records.endOffset || this.#makeRoom(records)) && this.#isAtHand(offset)
  }

  #makeRoom(records: InFlight): boolean {
    while (this.#window.room(records) <= 0) if (!records.parkLine()) return false
    return true
  }

  /** Reads parked records from the log again, once one of their keys has no record in flight. */
  async #refill(records: InFlight): Promise<void> {
    const { source, clock } = this.#options
    const { locks } = this.#window
    const room = () => this.#window.room(records, locks)
    this.#chooseInspection(records)
    for (let reads = 0; reads < MAX_READS_IN_VAIN; reads++) {
      records.beginAt(source.log.logStartOffset)
      const firstOffset = records.nextToRefill(reads === 0 ? NO_ROOM : room)
      if (!this.#mayRead(records, firstOffset)) return
      const { chunks, aborted, nextOffset } = await this.#read(firstOffset, READ_BYTES)
      const found = this.#recordsIn(chunks, aborted, firstOffset)
      records.refill({ firstOffset, lastOffset: nextOffset - 1 }, found, room)
      bigBuffers.releaseAll(chunks)
      await endOfTurn(clock)
      this.#requireOpen()
    }
  }

  *#recordsIn(
    chunks: readonly Buffer[],
    aborted: AbortedRanges,
    from: number,
  ): Iterable<Inspected> {
    const { clock, source } = this.#options
    const times = { nowMs: clock.now(), maxDelayMs: maxDelayMs(source.config) }
    for (const chunk of chunks) {
      for (let start = 0; start < chunk.length; start += sizeOf(chunk, start)) {
        if (!aborted.leavesOut(chunk, start)) yield* inspectRecords(chunk, start, from, times)
      }
    }
  }

  /**
   * Reports whether a read at `offset` ends without waiting for the bucket, which would hold up the
   * other partitions of a request. If not, the records are loaded, and the log wakes its watchers.
   */
  #isAtHand(offset: number): boolean {
    const { log, remoteLog } = this.#options.source
    if (!isRemote(log, offset) || remoteLog?.reader.prepare(offset)) return true
    return remoteLog?.reader.failureAt(offset)?.code === ErrorCode.CORRUPT_MESSAGE
  }

  /** Returns an error if the next records are in tiered storage and the bucket is unavailable. */
  outage(records: InFlight): KafkaError | undefined {
    const { log, remoteLog } = this.#options.source
    const offset = records.nextToRead(records.startOffset)
    if (!isRemote(log, offset) || this.#isAtHand(offset)) return undefined
    return remoteLog === undefined ? bucketIsAway() : remoteLog.reader.failureAt(offset)
  }

  get #readsCommitted(): boolean {
    return this.#isLeased || this.#options.config()['share.isolation.level'] === 'read_committed'
  }

  #chooseInspection(records: InFlight): void {
    const isOrdered = this.#isOrderedByKey
    const isDelayed = this.#inspects === 'nothing' && maxDelayMs(this.#options.source.config) > 0
    if (this.#inspects === 'keys too' || !(isOrdered || isDelayed)) return
    this.#inspects = isOrdered ? 'keys too' : 'headers'
    records.startInspecting(isOrdered)
  }

  async #read(position: number, maxBytes: number) {
    const { source } = this.#options
    const readsCommitted = this.#readsCommitted
    const wanted = { offset: position, maxBytes, upperOffset: source.readableUpTo(readsCommitted) }
    const { aborted, chunks, sizeBytes, nextOffset } = await readWhole(
      source,
      wanted,
      readsCommitted,
    )
    // An imported log may end with offsets that compaction has left without a batch.
    const isCleaned = sizeBytes === 0 && !isRemote(source.log, position)
    const reached = isCleaned ? wanted.upperOffset : nextOffset
    return { aborted: new AbortedRanges(aborted), chunks, sizeBytes, nextOffset: reached }
  }

  /**
   * Acquires records from one slice of the log, in which `position` is the next expected offset.
   * Returns the offset after it.
   */
  #takeFrom(
    chunk: Buffer,
    aborted: AbortedRanges,
    records: InFlight,
    picker: Picker,
    builder: AcquiredRecordsBuilder,
    position: number,
  ): number {
    const { clock, source } = this.#options
    const { acquisition } = builder
    const { locks } = this.#window
    const room = () => this.#window.room(records, locks)
    const times = { nowMs: clock.now(), maxDelayMs: maxDelayMs(source.config) }
    let nextOffset = position
    builder.begin(chunk)
    for (let start = 0; start < chunk.length && !acquisition.isOver;) {
      const end = start + sizeOf(chunk, start)
      const firstOffset = baseOffsetOf(chunk, start)
      const lastOffset = lastOffsetOf(chunk, start)
      const batch = { firstOffset, lastOffset }
      // Compaction has removed the offsets in between.
      if (firstOffset > nextOffset) records.skip(nextOffset, firstOffset - 1)
      // Markers are skipped for read_uncommitted as well.
      if (aborted.leavesOut(chunk, start)) records.skip(firstOffset, lastOffset)
      else if (this.#inspects === 'nothing') {
        builder.add(picker.acquire(batch, room()), start, end)
      } else if (
        records.inspect(batch, (from) => inspectRecords(chunk, start, from, times), room)
      ) {
        // The room is 0, because `inspect` has already taken the records into flight.
        builder.add(picker.acquire(batch, 0), start, end)
      }
      nextOffset = lastOffset + 1
      start = end
    }
    builder.end()
    return nextOffset
  }

  #warnIfStalled(records: InFlight): void {
    const { waitingCount } = records
    if (waitingCount === 0) this.#hasWarned = false
    if (this.#hasWarned || !this.isStalled(records)) return
    this.#hasWarned = true
    const { key, source, logger } = this.#options
    const fields = { topic: source.topic, waitingCount, ...key }
    logger.warn(fields, 'too many records wait for a share group; later ones wait behind them')
  }
}
