import { fetchedBatches } from '../../../../client/fetched-batches.ts'
import type { FetchedPartition } from '../../../../client/fetcher.ts'
import type { TopicPartition } from '../../../../client/topic-partition.ts'
import { isControl, isTransactional, lastOffsetOf } from '../../../../records/batch.ts'

/** The committed batches of one partition, between their fetch and their use. */
export class Feed implements TopicPartition {
  readonly topic: string
  readonly partition: number
  /** The offset of the next record to be processed. */
  offset: number
  fetchOffset: number
  /** No record at or after this offset is read. */
  readonly endOffset: number
  /** The last stable offset in the latest response. */
  stableOffset: number | undefined
  batches: Buffer[] = []
  queuedBytes = 0
  isPaused = false
  /** The record at this offset waits, so none from there on is taken. */
  limit = Infinity
  /** For how long the partition is known to have had no new record. */
  quietMs = 0
  /** Since when an open transaction at `stableOffset` has kept the later records from being read. */
  blockedSinceMs: number | undefined
  #quietSinceMs: number | undefined

  constructor({ topic, partition }: TopicPartition, offset: number, endOffset = Infinity) {
    this.topic = topic
    this.partition = partition
    this.offset = offset
    this.fetchOffset = offset
    this.endOffset = endOffset
  }

  get isAtEnd(): boolean {
    return this.offset >= this.endOffset
  }

  get isHeld(): boolean {
    return this.offset >= this.limit
  }

  /** The number of offsets left to process, or undefined before the first response. */
  get lag(): number | undefined {
    if (this.isAtEnd) return 0
    if (this.stableOffset === undefined) return undefined
    return Math.max(0, Math.min(this.stableOffset, this.endOffset) - this.offset)
  }

  /** Takes the response to a fetch. It proves that the partition was quiet only up to `sentMs`. */
  receive(fetched: FetchedPartition, sentMs: number, nowMs: number): void {
    const before = this.queuedBytes
    for (const { records, abortedTransactions } of fetchedBatches(fetched)) {
      const batch = records?.[0]
      if (batch === undefined) continue
      const lastOffset = lastOffsetOf(batch, 0)
      const abortedFrom = abortedTransactions?.[0]?.firstOffset ?? Infinity
      this.fetchOffset = Math.max(this.fetchOffset, lastOffset + 1)
      if (isControl(batch, 0) || (isTransactional(batch, 0) && abortedFrom <= lastOffset)) continue
      this.batches.push(batch)
      this.queuedBytes += batch.length
    }
    const { lastStableOffset, highWatermark } = fetched
    const isBlocked = this.fetchOffset >= lastStableOffset && lastStableOffset < highWatermark
    if (!isBlocked || lastStableOffset !== this.stableOffset) this.blockedSinceMs = undefined
    if (isBlocked) this.blockedSinceMs ??= nowMs
    this.stableOffset = lastStableOffset
    if (this.queuedBytes > before || this.fetchOffset < highWatermark) this.stir()
    else {
      this.#quietSinceMs ??= nowMs
      this.quietMs = Math.max(0, sentMs - this.#quietSinceMs)
    }
  }

  /** Notes that the partition has unread records, and so is not quiet. */
  stir(): void {
    this.#quietSinceMs = undefined
    this.quietMs = 0
  }

  /** Makes `offset` the next record again. `batches` are those that were dropped since it was. */
  putBack(offset: number, batches: readonly Buffer[]): void {
    const needed = batches.filter((batch) => lastOffsetOf(batch, 0) >= offset)
    this.offset = offset
    this.batches = [...needed, ...this.batches]
    for (const { length } of needed) this.queuedBytes += length
  }

  /** Removes the first `count` batches, which have been taken, and returns them. */
  drop(count: number): Buffer[] {
    const dropped = this.batches.splice(0, count)
    for (const { length } of dropped) this.queuedBytes -= length
    if (this.batches.length === 0)
      this.offset = Math.max(this.offset, Math.min(this.fetchOffset, this.endOffset))
    return dropped
  }
}
