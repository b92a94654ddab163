import type { EndedEpoch, IdentifiedEpoch } from '../../log/checkpoints/epoch-ids.ts'
import type { CompactionBounds } from '../../log/compaction-bounds.ts'
import type { IdlePartition } from '../change-notifier.ts'
import type { FollowerState } from '../leader/follower-state.ts'
import { MAX_RECENT_EPOCHS } from '../leader/log-relation.ts'
import type { Partition } from '../partition.ts'
import type { FollowerIdentity } from '../replication.ts'
import type { ParkedFetch, WaitingFetch } from './waiting-fetches.ts'

interface FetchWaiter extends ParkedFetch {
  hasNews(target: PartitionFetch, partition: Partition): boolean
}

/** One partition's part of a Fetch request. */
export interface FetchPosition {
  readonly partition: number
  readonly currentLeaderEpoch: number
  readonly fetchOffset: number
  /** The offset below which the follower has synced its log, or -1 if that is `fetchOffset`. */
  readonly durableOffset: number
  readonly lastFetchedEpoch: number
  /** The id of that epoch, if a follower knows it. */
  readonly lastFetchedEpochId?: number
  /** Start of the follower's log; -1 for consumers. */
  readonly logStartOffset: number
  /** The follower's high watermark (KIP-1166), or the largest value if the request has none. */
  readonly highWatermark: number
  /** The offset below which the follower has compacted its log; -1 for consumers. */
  readonly cleanedOffset: number
  /** The follower's last epochs; see `FetchedLog`. */
  readonly recentEpochs?: readonly IdentifiedEpoch[]
  readonly deletion?: EndedEpoch
  /** What compaction has done to the follower's log. Its required offset is -1 if it sends none. */
  readonly compaction?: CompactionBounds
  readonly partitionMaxBytes: number
}

const NO_EPOCHS: readonly IdentifiedEpoch[] = []

export function byPlace(one: PartitionFetch, other: PartitionFetch): number {
  return one.place - other.place
}

/**
 * One partition as requested by one client or follower. It lives as long as its request or, in a
 * fetch session, as long as the session. While the request is parked it is also the link in the
 * partition's list of waiting fetches.
 */
export class PartitionFetch implements WaitingFetch, IdlePartition {
  /** Name or id of the topic, depending on `byId`. */
  readonly topic: string
  readonly byId: boolean
  readonly index: number
  fetchOffset = 0
  /** The offset below which a follower's log is durable. It is at most `fetchOffset`. */
  durableOffset = 0
  /** True once the leader has found that the follower's log agrees with its own at this position. */
  isVerified = false
  maxBytes = 0
  currentLeaderEpoch = -1
  lastFetchedEpoch = -1
  lastFetchedEpochId = 0
  logStartOffset = -1
  cleanedOffset = -1
  highWatermark = -1
  recentEpochs = NO_EPOCHS
  deletion: EndedEpoch | undefined = undefined
  /** Undefined for consumers, and for followers without batches. */
  compaction: CompactionBounds | undefined = undefined

  /**
   * Values last sent to the client of the session. Incremental responses omit what has not changed
   * (KIP-227).
   */
  sentHighWatermark = -1
  sentLogStartOffset = -1
  sentCleanedOffset = -1

  /** The place in the order of its session, which it keeps while it is idle. */
  place = 0
  /** The partition, which is looked up for the first read, and again if it has been closed. */
  partition: Partition | undefined = undefined
  /** The upper bound of the last read. Records above it have not been looked at yet. */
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
  /**
   * The bucket reader's `changeCount` when the fetch began to wait for the bucket; otherwise -1.
   */
  bucketChangeCount = -1
  /** The partition's count of changes at the last look, if that found nothing to send; else -1. */
  quietAtCount = -1
  /** While the partition is idle: its session, and the state of the follower whose session it is. */
  idleIn: { activate(target: PartitionFetch): void } | undefined = undefined
  idleFollower: FollowerState | undefined = undefined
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

  activate(): void {
    this.idleIn?.activate(this)
  }

  hasNews(): boolean {
    return this.waiter!.hasNews(this, this.partition!)
  }

  /** Raises the durable offset. If the fetch has yet to verify the position, it counts then. */
  synced(follower: FollowerIdentity, durableOffset: number): void {
    if (durableOffset <= this.durableOffset || durableOffset > this.fetchOffset) return
    this.durableOffset = durableOffset
    const { partition } = this
    if (this.isVerified && partition?.leaderEpoch === this.currentLeaderEpoch) {
      partition.syncedBy(follower, durableOffset)
    }
  }

  update(position: FetchPosition): void {
    const { fetchOffset, durableOffset } = position
    this.fetchOffset = fetchOffset
    this.durableOffset = durableOffset >= 0 ? Math.min(durableOffset, fetchOffset) : fetchOffset
    this.isVerified = false
    this.quietAtCount = -1
    this.maxBytes = Math.max(position.partitionMaxBytes, 0)
    if (position.currentLeaderEpoch !== this.currentLeaderEpoch) this.sentCleanedOffset = -1
    this.currentLeaderEpoch = position.currentLeaderEpoch
    this.lastFetchedEpoch = position.lastFetchedEpoch
    this.lastFetchedEpochId = position.lastFetchedEpochId ?? 0
    this.logStartOffset = position.logStartOffset
    this.cleanedOffset = position.cleanedOffset
    this.highWatermark = position.highWatermark > fetchOffset ? 0 : position.highWatermark
    const { compaction } = position
    this.compaction = compaction && compaction.requiredOffset >= 0 ? compaction : undefined
    this.deletion = position.deletion?.id ? position.deletion : undefined
    // A session must not keep more than a follower sends.
    const { recentEpochs = NO_EPOCHS } = position
    const isKept = recentEpochs.length > 0 && recentEpochs.length <= MAX_RECENT_EPOCHS
    this.recentEpochs = isKept ? recentEpochs : NO_EPOCHS
    // The values are sent again if the follower could not use them, because its log had yet to be
    // truncated or it had another leader epoch.
    if (position.highWatermark < this.sentHighWatermark) this.sentHighWatermark = -1
    const isFollower = position.logStartOffset >= 0
    if (isFollower && position.logStartOffset < this.sentLogStartOffset) {
      this.sentLogStartOffset = -1
    }
  }
}
