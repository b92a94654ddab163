import type { Partition } from './partition.ts'
import type { ParkedFetch, WaitingFetch } from './waiting-fetches.ts'

interface FetchWaiter extends ParkedFetch {
  hasNews(target: PartitionFetch, partition: Partition): boolean
}

/** One partition's part of a Fetch request. */
export interface FetchPosition {
  readonly partition: number
  readonly currentLeaderEpoch: number
  readonly fetchOffset: number
  readonly lastFetchedEpoch: number
  /** Start of the follower's log; -1 for consumers. */
  readonly logStartOffset: number
  /**
   * High watermark known to the follower (KIP-1166). The largest possible value if the request does
   * not contain it.
   */
  readonly highWatermark: number
  /** The follower has compacted its log below it; -1 for consumers. */
  readonly cleanedOffset: number
  readonly partitionMaxBytes: number
}

/**
 * One partition as requested by one client or follower. It lives as long as its request or, in a
 * fetch session, as long as the session. While the request is parked it is also the link in the
 * partition's list of waiting fetches.
 */
export class PartitionFetch implements WaitingFetch {
  /** Name or id of the topic, depending on `byId`. */
  readonly topic: string
  readonly byId: boolean
  readonly index: number
  fetchOffset = 0
  maxBytes = 0
  currentLeaderEpoch = -1
  lastFetchedEpoch = -1
  logStartOffset = -1
  cleanedOffset = -1

  /**
   * Values last sent to the client of the session. Incremental responses omit what has not changed
   * (KIP-227).
   */
  sentHighWatermark = -1
  sentLogStartOffset = -1
  sentCleanedOffset = -1

  /** Looked up with the first read, and again once it is closed. */
  partition: Partition | undefined = undefined
  /** Upper bound of the last read. Records above it are news. */
  readUpTo = -1
  /**
   * True if an open transaction limited the read. The committed records after it become readable
   * when it ends.
   */
  isHeldUp = false
  /** Upper estimate of the bytes that can be read; not updated while `isHeldUp` is true. */
  readyBytes = 0
  /** The partition's `acceptedBytes` at the last update of `readyBytes`. */
  countedBytes = 0
  /** While it waits for the bucket: the `changeCount` of its reader at that time. Otherwise -1. */
  bucketChangeCount = -1
  /** The parked fetch, and its neighbours in the partition's list. */
  waiter: FetchWaiter | undefined = undefined
  previous: WaitingFetch | undefined = undefined
  next: WaitingFetch | undefined = undefined

  constructor(topic: string, byId: boolean, position: FetchPosition) {
    this.topic = topic
    this.byId = byId
    this.index = position.partition
    this.update(position)
  }

  hasNews(): boolean {
    return this.waiter!.hasNews(this, this.partition!)
  }

  update(position: FetchPosition): void {
    this.fetchOffset = position.fetchOffset
    this.maxBytes = Math.max(position.partitionMaxBytes, 0)
    if (position.currentLeaderEpoch !== this.currentLeaderEpoch) this.sentCleanedOffset = -1
    this.currentLeaderEpoch = position.currentLeaderEpoch
    this.lastFetchedEpoch = position.lastFetchedEpoch
    this.logStartOffset = position.logStartOffset
    this.cleanedOffset = position.cleanedOffset
    // The follower could not use the values it was sent: its log was not in line yet, or it had
    // another leader epoch.
    if (position.highWatermark < this.sentHighWatermark) this.sentHighWatermark = -1
    const isFollower = position.logStartOffset >= 0
    if (isFollower && position.logStartOffset < this.sentLogStartOffset) {
      this.sentLogStartOffset = -1
    }
  }
}
