import { ErrorCode } from '#protocol'
import {
  baseOffsetOf,
  baseSequenceOf,
  isControl,
  isTransactional,
  lastOffsetDeltaOf,
  lastOffsetOf,
  lastSequenceOf,
  maxTimestampOf,
  NO_PRODUCER_ID,
  producerEpochOf,
  producerIdOf,
} from '../../../records/batch.ts'
import { isProducerReset } from '../../../records/producer-reset.ts'
import { type EndTransactionMarker, readMarker } from '../../../records/transaction-marker.ts'

/**
 * Clients have at most five requests in flight, so a retry is among the last five batches (KIP-98).
 */
const REMEMBERED_BATCHES = 5
const NO_EPOCH = -1
const NO_SEQUENCE = -1
const NO_OFFSET = -1

export interface BatchTrace {
  lastSequence: number
  /** Offset of the last record relative to the first. */
  offsetDelta: number
  lastOffset: number
  timestampMs: number
}

export class ProducerEntry {
  readonly producerId: number
  epoch = NO_EPOCH
  coordinatorEpoch = -1
  /** First offset of the open transaction, or -1. */
  transactionStart = NO_OFFSET
  /** Largest timestamp of the last batch or marker. */
  lastTimestampMs = -1
  /**
   * When the broker last received a batch of this producer, as far as it knows. Unlike timestamps,
   * it is not up to the client.
   */
  seenMs = -1
  /** The last batches of `epoch`, oldest first. */
  batches: BatchTrace[] = []

  constructor(producerId: number) {
    this.producerId = producerId
  }

  get lastSequence(): number {
    return this.batches.at(-1)?.lastSequence ?? NO_SEQUENCE
  }

  get lastHeardMs(): number {
    return Math.max(this.lastTimestampMs, this.seenMs)
  }

  begin(epoch: number): void {
    this.epoch = epoch
    this.batches.length = 0
  }

  remember(
    lastSequence: number,
    offsetDelta: number,
    lastOffset: number,
    timestampMs: number,
  ): void {
    if (this.batches.length < REMEMBERED_BATCHES) {
      // `concat` saves memory: `push` would reserve room for 17 batches.
      this.batches = this.batches.concat({ lastSequence, offsetDelta, lastOffset, timestampMs })
      return
    }
    const trace = this.batches.shift()!
    trace.lastSequence = lastSequence
    trace.offsetDelta = offsetDelta
    trace.lastOffset = lastOffset
    trace.timestampMs = timestampMs
    this.batches.push(trace)
  }
}

/** A transaction whose marker is in this log. */
export interface EndedTransaction {
  readonly producerId: number
  readonly firstOffset: number
  /** Offset of the marker. */
  readonly lastOffset: number
  readonly committed: boolean
  /**
   * Start of the earliest transaction that was still open; the offset after the marker if there was
   * none.
   */
  readonly lastStableOffset: number
}

/** What compaction must preserve of a producer. */
export interface LastBatch {
  readonly epoch: number
  /** The last offset of the producer's last data batch, or undefined. */
  readonly lastOffset: number | undefined
}

/** One producer as reported by DescribeProducers. */
export interface ProducerSnapshot {
  readonly producerId: number
  readonly producerEpoch: number
  readonly lastSequence: number
  readonly lastTimestampMs: number
  readonly coordinatorEpoch: number
  /** The first offset of the open transaction, or -1 if none is open. */
  readonly transactionStartOffset: number
}

/**
 * The producer state of one partition (KIP-98, KIP-360). It is derived from the log alone, and is
 * therefore the same on all replicas: `check` validates new batches, `update` applies every batch
 * of the log.
 */
export class ProducerState {
  #entries = new Map<number, ProducerEntry>()
  /** Open transactions by first offset. Offsets only increase, so the first key is the earliest. */
  #openTransactions = new Map<number, ProducerEntry>()
  /**
   * Ended transactions whose markers may still be above the high watermark, in order of the
   * markers.
   */
  #ended: EndedTransaction[] = []
  /**
   * False while both of these have always been empty. A fetch asks each of its partitions for the
   * last stable offset, and with a thousand of them, every further object is a cache miss.
   */
  #hasSeenTransactions = false
  /** Number of producers that `ProducerIds` has counted; undefined once the log has closed. */
  countedSize: number | undefined = 0
  /** The batches below this offset arrived too long ago to be retried; see `noteIdle`. */
  idleBelow = 0

  get size(): number {
    return this.#entries.size
  }

  entries(): IterableIterator<ProducerEntry> {
    return this.#entries.values()
  }

  /** Replaces this state with that of `other`, to which no more batches may be applied. */
  takeOver(other: ProducerState): void {
    this.#entries = other.#entries
    this.#openTransactions = other.#openTransactions
    this.#ended = other.#ended
    this.#hasSeenTransactions = other.#hasSeenTransactions
    this.idleBelow = other.idleBelow
  }

  /**
   * Takes the ended transactions from a replay. A snapshot lacks them, and other replicas may not
   * have their markers yet.
   */
  takeEndedOf(replayed: ProducerState): void {
    this.#ended = replayed.#ended
    this.#hasSeenTransactions ||= replayed.#hasSeenTransactions
  }

  get firstOpenTransactionOffset(): number | undefined {
    for (const offset of this.#openTransactions.keys()) return offset
    return undefined
  }

  /** When the earliest open transaction got its last batch, or undefined if none is open. */
  get openTransactionSeenMs(): number | undefined {
    for (const { seenMs } of this.#openTransactions.values()) return seenMs
    return undefined
  }

  /**
   * First offset of the earliest transaction that is open or whose marker is at or above the high
   * watermark. Records from there on are not stable.
   */
  firstUnstableOffset(highWatermark: number): number | undefined {
    if (!this.#hasSeenTransactions) return undefined
    let first = this.firstOpenTransactionOffset
    if (this.#ended.length === 0) return first
    this.forgetEndedBelow(highWatermark)
    for (const { firstOffset } of this.#ended) {
      if (first === undefined || firstOffset < first) first = firstOffset
    }
    return first
  }

  forgetEndedBelow(highWatermark: number): void {
    const kept = this.#ended.findIndex(({ lastOffset }) => lastOffset >= highWatermark)
    this.#ended.splice(0, kept === -1 ? this.#ended.length : kept)
  }

  hasOpenTransaction(producerId: number, epoch: number): boolean {
    const entry = this.#entries.get(producerId)
    return entry !== undefined && entry.transactionStart !== NO_OFFSET && entry.epoch === epoch
  }

  /** Returns the producer's latest epoch, or -1 for an unknown producer. */
  epochOf(producerId: number): number {
    return this.#entries.get(producerId)?.epoch ?? NO_EPOCH
  }

  /** Returns the earlier batch of which this one is a retry, or undefined. */
  duplicateOf(batch: Buffer): BatchTrace | undefined {
    const entry = this.#entries.get(producerIdOf(batch, 0))
    if (entry === undefined || entry.epoch !== producerEpochOf(batch, 0)) return undefined
    const lastSequence = lastSequenceOf(batch, 0)
    const offsetDelta = lastOffsetDeltaOf(batch, 0)
    for (const trace of entry.batches) {
      if (trace.lastSequence === lastSequence && trace.offsetDelta === offsetDelta) return trace
    }
    return undefined
  }

  /**
   * Checks epoch, transaction state and sequence of a new batch. `checkSequence` is false for
   * batches that coordinators write on behalf of producers.
   */
  check(batch: Buffer, checkSequence: boolean): ErrorCode {
    const entry = this.#entries.get(producerIdOf(batch, 0))
    if (entry === undefined) return ErrorCode.NONE
    const epoch = producerEpochOf(batch, 0)
    if (epoch < entry.epoch) return ErrorCode.INVALID_PRODUCER_EPOCH
    if (entry.transactionStart !== NO_OFFSET && !isTransactional(batch, 0)) {
      return ErrorCode.INVALID_TXN_STATE
    }
    if (!checkSequence) return ErrorCode.NONE
    const sequence = baseSequenceOf(batch, 0)
    const expected = epoch > entry.epoch ? 0 : nextSequence(entry.lastSequence)
    return sequence === expected ? ErrorCode.NONE : ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER
  }

  checkMarker(batch: Buffer, marker: EndTransactionMarker): ErrorCode {
    const entry = this.#entries.get(producerIdOf(batch, 0))
    if (entry === undefined) return ErrorCode.NONE
    if (producerEpochOf(batch, 0) < entry.epoch) return ErrorCode.INVALID_PRODUCER_EPOCH
    return marker.coordinatorEpoch < entry.coordinatorEpoch
      ? ErrorCode.TRANSACTION_COORDINATOR_FENCED
      : ErrorCode.NONE
  }

  /**
   * Applies a batch, which has its final offsets. If it is a marker, returns the transaction that
   * it ends.
   */
  update(bytes: Buffer, position: number, seenMs: number): EndedTransaction | undefined {
    const producerId = producerIdOf(bytes, position)
    if (producerId === NO_PRODUCER_ID) {
      if (!isProducerReset(bytes, position)) return undefined
      this.#entries.clear()
      this.#openTransactions.clear()
      return undefined
    }
    const epoch = producerEpochOf(bytes, position)
    const entry = this.#entryOf(producerId)
    if (epoch > entry.epoch) entry.begin(epoch)
    entry.lastTimestampMs = maxTimestampOf(bytes, position)
    entry.seenMs = seenMs
    if (isControl(bytes, position)) return this.#end(entry, bytes, position)
    this.#write(entry, bytes, position)
    return undefined
  }

  #write(entry: ProducerEntry, bytes: Buffer, position: number): void {
    // Batches that coordinators write for a producer have no sequence. Like Kafka, remember the
    // last of them: otherwise compaction would regard the markers as the last trace of the
    // producer, and keep all of them.
    const hasSequence = baseSequenceOf(bytes, position) !== NO_SEQUENCE
    if (!hasSequence) entry.batches.length = 0
    entry.remember(
      hasSequence ? lastSequenceOf(bytes, position) : NO_SEQUENCE,
      lastOffsetDeltaOf(bytes, position),
      lastOffsetOf(bytes, position),
      maxTimestampOf(bytes, position),
    )
    if (!isTransactional(bytes, position) || entry.transactionStart !== NO_OFFSET) return
    entry.transactionStart = baseOffsetOf(bytes, position)
    this.#addOpenTransaction(entry)
  }

  #addOpenTransaction(entry: ProducerEntry): void {
    this.#hasSeenTransactions = true
    this.#openTransactions.set(entry.transactionStart, entry)
  }

  #end(entry: ProducerEntry, bytes: Buffer, position: number): EndedTransaction | undefined {
    const marker = readMarker(bytes, position)
    if (marker === undefined) return undefined
    entry.coordinatorEpoch = marker.coordinatorEpoch
    const firstOffset = entry.transactionStart
    if (firstOffset === NO_OFFSET) return undefined
    this.#openTransactions.delete(firstOffset)
    entry.transactionStart = NO_OFFSET
    const lastOffset = lastOffsetOf(bytes, position)
    const ended: EndedTransaction = {
      producerId: entry.producerId,
      firstOffset,
      lastOffset,
      committed: marker.committed,
      lastStableOffset: this.firstOpenTransactionOffset ?? lastOffset + 1,
    }
    this.#ended.push(ended)
    return ended
  }

  /**
   * Returns the entry to fill from a snapshot, which lists the entries of one producer oldest
   * first.
   */
  load(producerId: number, epoch: number): ProducerEntry {
    const entry = this.#entryOf(producerId)
    if (entry.epoch !== epoch) entry.begin(epoch)
    return entry
  }

  #entryOf(producerId: number): ProducerEntry {
    const known = this.#entries.get(producerId)
    if (known !== undefined) return known
    const entry = new ProducerEntry(producerId)
    this.#entries.set(producerId, entry)
    return entry
  }

  /** Lists the open transactions. Must be called when all entries of a snapshot are loaded. */
  loadOpenTransactions(): void {
    const open = [...this.#entries.values()].filter((entry) => entry.transactionStart !== NO_OFFSET)
    open.sort((a, b) => a.transactionStart - b.transactionStart)
    for (const entry of open) this.#addOpenTransaction(entry)
  }

  /** Removes producers without an open transaction that have been inactive for `expirationMs`. */
  expire(nowMs: number, expirationMs: number): void {
    for (const entry of this.#entries.values()) {
      if (entry.transactionStart !== NO_OFFSET) continue
      if (entry.lastHeardMs <= nowMs - expirationMs) this.#entries.delete(entry.producerId)
    }
  }

  /**
   * Removes the producers that have been inactive longest, some at a time, if there are more than
   * `maxCount`.
   */
  limit(maxCount: number): void {
    if (this.#entries.size <= maxCount) return
    const idle = [...this.#entries.values()]
      .filter((entry) => entry.transactionStart === NO_OFFSET)
      .sort((a, b) => a.lastHeardMs - b.lastHeardMs)
    const surplus = this.#entries.size - maxCount + Math.floor(maxCount / 16)
    for (const entry of idle.slice(0, surplus)) this.#entries.delete(entry.producerId)
  }

  /**
   * Raises `idleBelow` past the producers without an open transaction that the broker has not seen
   * since `ms`, and removes them if asked to.
   */
  noteIdle(ms: number, removes: boolean): void {
    for (const { producerId, transactionStart, seenMs, batches } of this.#entries.values()) {
      if (transactionStart !== NO_OFFSET || seenMs > ms) continue
      this.idleBelow = Math.max(this.idleBelow, (batches.at(-1)?.lastOffset ?? -1) + 1)
      if (removes) this.#entries.delete(producerId)
    }
  }

  lastBatches(): Map<number, LastBatch> {
    const last = new Map<number, LastBatch>()
    for (const { producerId, epoch, batches } of this.#entries.values()) {
      last.set(producerId, { epoch, lastOffset: batches.at(-1)?.lastOffset })
    }
    return last
  }

  snapshots(): ProducerSnapshot[] {
    const snapshots: ProducerSnapshot[] = []
    for (const entry of this.#entries.values()) {
      snapshots.push({
        producerId: entry.producerId,
        producerEpoch: entry.epoch,
        lastSequence: entry.lastSequence,
        lastTimestampMs: entry.lastTimestampMs,
        coordinatorEpoch: entry.coordinatorEpoch,
        transactionStartOffset: entry.transactionStart,
      })
    }
    return snapshots
  }
}

/**
 * Returns the next sequence: 0 after 2147483647, and after -1, which stands for no batch in this
 * epoch.
 */
function nextSequence(lastSequence: number): number {
  return lastSequence === 2147483647 ? 0 : lastSequence + 1
}
