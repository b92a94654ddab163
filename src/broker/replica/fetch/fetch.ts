import { ErrorCode } from '#protocol'
import { coalescedMs } from '../../../env/coalescing.ts'
import type { Timer } from '../../../env/env.ts'
import { pause } from '../../../env/pause.ts'
import type { Partition } from '../partition.ts'
import type { SessionFetch } from './fetch-options.ts'
import { FetchResponseBuilder, type PartitionFetched } from './fetch-response-builder.ts'
import { byPlace, type PartitionFetch } from './partition-fetch.ts'
import { readableUpTo, readPartition, refusalOfFetch } from './read-partition.ts'
import { hasBucketNews } from './read-remote.ts'

/** The connection that a fetch came from. */
export interface FetchCaller {
  /** Calls `run` when the connection closes. Returns a function that cancels this. */
  onClose(run: () => void): () => void
  /** The monotonic time before which the connection's next fetch does not read. */
  nextFetchAtMs?: number
}

/**
 * A new high watermark waits this long for records to go with. A response of its own would double
 * the requests of a follower.
 */
const HIGH_WATERMARK_DELAY_MS = 20
/**
 * A consumer that keeps up with a busy topic fetches again at once, and each fetch looks at all its
 * active partitions. With hundreds of them, that would take most of the event loop from the
 * producers. So its fetches begin at least this many times as far apart as a round of reading takes.
 */
const SPACING_FACTOR = 20
const MAX_SPACING_MS = 50
/** A round that took longer was interrupted, or has read records. */
const MAX_SPACING_MS_PER_PARTITION = 0.02
/** Timers cannot wait for less. */
const MIN_SPACING_MS = 1

/**
 * One Fetch request. It reads in rounds until it has `minBytes`, has something to report, or
 * `maxWaitMs` has passed. Between rounds it is parked on its partitions, with a single timer.
 * It is answered once. It is its own response builder, so that a request costs one object.
 */
export class Fetch extends FetchResponseBuilder implements SessionFetch {
  #expired = false
  /** True once `maxWaitMs` has passed. A fetch without records may still wait for the bucket. */
  #isDue = this.options.maxWaitMs <= 0
  #parked = false
  /** False once `add` has put a partition behind those that come later in the session. */
  #isInOrder = true
  /** Upper estimate of the bytes that another round would find, over all partitions. */
  #readyBytes = 0
  #timer: Timer | undefined
  #highWatermarkTimer: Timer | undefined
  #forgetCaller: (() => void) | undefined
  #resolve: ((fetched: PartitionFetched[] | undefined) => void) | undefined
  #reject: ((error: unknown) => void) | undefined

  /** Runs the fetch, and returns its partitions, or undefined if the connection has closed. */
  run(caller: FetchCaller): PartitionFetched[] | Promise<PartitionFetched[] | undefined> {
    const { session } = this.options
    if (session !== undefined) session.fetch = this
    const reading = this.#firstRound(caller)
    if (reading === undefined && this.#isComplete()) {
      this.#leaveSession()
      this.releaseMemory()
      const fetched = this.build()
      this.#sent(fetched)
      return fetched
    }
    return new Promise((resolve, reject) => {
      this.#resolve = resolve
      this.#reject = reject
      this.#forgetCaller = caller.onClose(() => this.#abandon())
      this.#goOnAfter(reading)
    })
  }

  add(target: PartitionFetch): void {
    this.targets.push(target)
    this.#isInOrder = false
    if (this.#parked) this.#waitOn(target)
  }

  #leaveSession(): void {
    const { session } = this.options
    if (session?.fetch === this) session.fetch = undefined
  }

  /** Begins to read, but not sooner than the caller's last fetch allows. */
  #firstRound(caller: FetchCaller): Promise<void> | undefined {
    const { follower, maxWaitMs } = this.options
    const byCountMs = this.targets.length * MAX_SPACING_MS_PER_PARTITION
    const mostMs = Math.min(byCountMs, MAX_SPACING_MS, maxWaitMs)
    if (follower !== undefined || mostMs < MIN_SPACING_MS) return this.#round()
    const read = () => {
      const startMs = this.clock.monotonicMs()
      const reading = this.#round()
      const spacingMs = Math.min(SPACING_FACTOR * (this.clock.monotonicMs() - startMs), mostMs)
      const isBehind = reading !== undefined || this.isCutShort
      caller.nextFetchAtMs = isBehind ? 0 : startMs + spacingMs
      return reading
    }
    const waitMs = Math.min((caller.nextFetchAtMs ?? 0) - this.clock.monotonicMs(), mostMs)
    return waitMs < MIN_SPACING_MS ? read() : pause(this.clock, waitMs).then(read)
  }

  /**
   * Called for a parked fetch when the partition of `target` may have more to read or has changed
   * its role. Reports whether another round is worthwhile.
   */
  hasNews(target: PartitionFetch, partition: Partition): boolean {
    if (refusalOfFetch(this.options, target, partition) !== ErrorCode.NONE) return true
    if (target.bucketChangeCount >= 0) return hasBucketNews(target, partition)
    if (this.options.follower !== undefined && this.hasNewBound(target, partition)) {
      if (this.hasUrgentBound(target, partition)) return true
      this.#tellHighWatermarkSoon()
    }
    // If the broker recompresses batches, their stored size differs from the accepted one.
    const isCountable = partition.config['compression.type'] === 'producer'
    if (this.options.minBytes <= 1 || !isCountable || target.isHeldUp || this.#isDue) {
      return readableUpTo(this.options, partition) > target.readUpTo
    }
    const ready = Math.min(
      target.maxBytes,
      target.readyBytes + partition.acceptedBytes - target.countedBytes,
    )
    target.countedBytes = partition.acceptedBytes
    if (ready > target.readyBytes) {
      this.#readyBytes += ready - target.readyBytes
      target.readyBytes = ready
    }
    return this.#readyBytes >= this.options.minBytes
  }

  #tellHighWatermarkSoon(): void {
    const delayMs = Math.min(HIGH_WATERMARK_DELAY_MS, this.options.maxWaitMs / 2)
    this.#highWatermarkTimer ??= this.clock.after(delayMs, () => this.expire())
  }

  /** Starts another round if the fetch is still parked. */
  wake(): void {
    if (!this.#parked) return
    this.#unpark()
    this.#continue()
  }

  /** Ends the wait: the fetch is answered after one more round. */
  expire(): void {
    this.#expired = true
    this.wake()
  }

  #abandon(): void {
    this.#unpark()
    this.#finish(undefined)
  }

  #continue(): void {
    try {
      this.#goOnAfter(this.#round())
    } catch (error) {
      this.#fail(error)
    }
  }

  /** Ends the fetch if the round has completed it. Otherwise waits for another one. */
  #goOnAfter(round: Promise<void> | undefined): void {
    if (round !== undefined) {
      round.then(() => this.#goOnAfter(undefined)).catch((error) => this.#fail(error))
    } else if (this.#isComplete()) this.#finish(this.build())
    else this.#park()
  }

  #isComplete(): boolean {
    return (
      this.#expired ||
      this.isWorthSending ||
      (this.#isDue &&
        (this.bytes > 0 || this.bucketWaitMs <= Math.max(this.options.maxWaitMs, 0))) ||
      (this.targets.length === 0 && this.options.session === undefined)
    )
  }

  #finish(fetched: PartitionFetched[] | undefined): void {
    this.#leaveSession()
    this.#timer?.cancel()
    this.#highWatermarkTimer?.cancel()
    this.#timer = undefined
    this.#forgetCaller?.()
    this.#forgetCaller = undefined
    this.releaseMemory()
    const resolve = this.#resolve
    this.#resolve = undefined
    if (fetched === undefined || resolve === undefined) this.discard()
    else this.#sent(fetched)
    resolve?.(fetched)
  }

  #fail(error: unknown): void {
    this.#leaveSession()
    this.#timer?.cancel()
    this.#highWatermarkTimer?.cancel()
    this.#forgetCaller?.()
    this.releaseMemory()
    this.#resolve = undefined
    this.#reject?.(error)
  }

  #park(): void {
    this.isFirstRound = false
    // The next round reads the records again: thousands of parked fetches must not hold any.
    this.discard()
    // The connection closed while a round was reading.
    if (this.#resolve === undefined) return
    for (const target of this.targets) {
      if (this.#missedNews(target)) {
        this.#continue()
        return
      }
    }
    if (this.hasNewHighWatermark) this.#tellHighWatermarkSoon()
    this.#readyBytes = this.bytes
    for (const target of this.targets) this.#waitOn(target)
    this.#parked = true
    const { maxWaitMs, follower } = this.options
    const waitMs = follower === undefined ? maxWaitMs : coalescedMs(this.clock, maxWaitMs)
    this.#timer ??= this.#isDue
      ? this.clock.after(this.bucketWaitMs - Math.max(maxWaitMs, 0), () => this.expire())
      : this.clock.after(waitMs, () => this.#becomeDue())
  }

  #waitOn(target: PartitionFetch): void {
    target.waiter = this
    target.partition!.waiting.add(target)
  }

  #becomeDue(): void {
    this.#isDue = true
    this.#timer = undefined
    const { follower, onlyNews, minBytes } = this.options
    // Another round would find nothing urgent, and the follower's next fetch makes one at once.
    if (this.#parked && follower !== undefined && onlyNews && minBytes <= 1) {
      this.#unpark()
      this.#finish([])
    } else this.wake()
  }

  /** Reports whether the partition has changed while the round was waiting for the disk. */
  #missedNews(target: PartitionFetch): boolean {
    const partition = target.partition!
    const hasMore =
      target.bucketChangeCount >= 0
        ? hasBucketNews(target, partition)
        : readableUpTo(this.options, partition) > target.readUpTo
    return hasMore || refusalOfFetch(this.options, target, partition) !== ErrorCode.NONE
  }

  #unpark(): void {
    if (!this.#parked) return
    this.#parked = false
    for (const target of this.targets) {
      target.waiter = undefined
      target.partition!.waiting.remove(target)
    }
  }

  #round(): Promise<void> | undefined {
    this.beginRound()
    if (!this.#isInOrder) this.targets.sort(byPlace)
    this.#isInOrder = true
    return this.#readFrom(0)
  }

  #readFrom(first: number): Promise<void> | undefined {
    const targets = this.targets
    for (let index = first; index < targets.length; index++) {
      const reading = readPartition(this, targets[index]!)
      if (reading !== undefined) return reading.then(() => this.#readFrom(index + 1))
    }
    return undefined
  }

  /** Counts what a follower gets against the throttle, and what consumers get for the metrics. */
  #sent(fetched: readonly PartitionFetched[]): void {
    const { follower } = this.options
    for (const { target, records, errorCode } of fetched) {
      const { partition } = target
      if (partition === undefined) continue
      if (follower !== undefined) {
        this.directory.throttle.copied(partition, records)
        continue
      }
      partition.fetchRequests++
      if (errorCode !== ErrorCode.NONE) partition.failedFetchRequests++
      for (const { length } of records) partition.consumedBytes += length
    }
  }
}
