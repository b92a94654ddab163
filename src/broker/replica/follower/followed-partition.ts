import type { FetchRequestPartitionDraft } from '#protocol'
import type { EpochId, IdentifiedEpoch } from '../../log/checkpoints/epoch-ids.ts'
import { CopyReason } from '../../log/compaction-bounds.ts'
import type { IdlePartition } from '../change-notifier.ts'
import { MAX_RECENT_EPOCHS } from '../leader/log-relation.ts'
import type { Partition } from '../partition.ts'

const FIRST_RETRY_MS = 20
/**
 * Fetch offset of a follower whose log has failed, is damaged or must be copied again. The leader
 * treats it as one that has lost all its records.
 */
const LOST = -1
/** The longest that the next fetch waits for a log, or goes on without its sync. */
export const MAX_WAIT_MS = 500

/** What the leader was last told about a partition, which a fetch session need not repeat. */
interface Position {
  readonly fetchOffset: number
  readonly durableOffset: number
  readonly lastFetchedEpoch: number
  readonly logStartOffset: number
  readonly cleanedOffset: number
}

/** A partition that this broker follows, in one leader epoch. */
export class FollowedPartition implements IdlePartition {
  readonly partition: Partition
  readonly leaderEpoch: number
  /** The monotonic time before which the partition is not fetched. */
  resumeMs = Number.NEGATIVE_INFINITY
  /**
   * The position last sent to the leader, or undefined if the fetch session lacks the partition.
   */
  told: Position | undefined = undefined
  /** Why the log must be copied again. That waits until this replica cannot be elected. */
  copyReason: CopyReason = CopyReason.NONE
  /** True if the last fetch has failed, other than at a leader that does not know its epoch yet. */
  isRefused = false
  #retryMs = FIRST_RETRY_MS
  /** The high watermark in the leader's last response. */
  #leaderHighWatermark = Number.POSITIVE_INFINITY
  #caughtUpMs = Number.NEGATIVE_INFINITY
  /** The value of `lacksRoom` when the leader was last told. */
  #lackedRoom = false
  /** The monotonic times of the appends that are not durable yet, oldest first. */
  readonly #unsyncedMs: number[] = []
  #hasAdoptedIds = false
  /** The partitions of the fetcher that the next request looks at. */
  readonly #active: Set<FollowedPartition>

  constructor(partition: Partition, active: Set<FollowedPartition>) {
    this.partition = partition
    this.leaderEpoch = partition.leaderEpoch
    this.#active = active.add(this)
  }

  activate(): void {
    this.partition.changes.delete(this)
    this.#active.add(this)
  }

  /**
   * Leaves the partition alone until its replica changes or a response names it, if there is nothing
   * to tell or to wait for. It must be due, and in a session. Returns true if it is idle now.
   */
  idleIfQuiet(): boolean {
    const { log, isDurable, changing, changes } = this.partition
    const isComplete = isDurable && log.logEndOffset >= this.#leaderHighWatermark
    if (!isComplete || changing !== undefined || this.#lackedRoom || this.isNews) return false
    if (this.isToldLost) return false
    this.#active.delete(this)
    changes.add(this)
    return true
  }

  /** Called when the fetcher no longer follows the partition in this epoch. */
  end(): void {
    this.partition.changes.delete(this)
    this.#active.delete(this)
  }

  /** True while the partition is followed in this epoch. */
  get isCurrent(): boolean {
    const { partition } = this
    return partition.isFollower && partition.leaderEpoch === this.leaderEpoch
  }

  /**
   * Delays the next fetch after an error. The first delays are short, since leader and follower get
   * new metadata at different times.
   */
  postpone(nowMs: number, longestMs: number): void {
    this.resumeMs = nowMs + Math.min(this.#retryMs, longestMs)
    this.#retryMs = Math.min(2 * this.#retryMs, longestMs)
  }

  succeeded(): void {
    this.isRefused = false
    this.#retryMs = FIRST_RETRY_MS
  }

  /**
   * Called after a response is appended. As in `FollowerState`, the log has caught up if it has
   * reached the point where the leader was one fetch before.
   */
  compareWith(highWatermark: number, nowMs: number): void {
    const goal = Math.min(highWatermark, this.#leaderHighWatermark)
    if (this.partition.log.logEndOffset >= goal) this.#caughtUpMs = nowMs
    this.#leaderHighWatermark = highWatermark
  }

  /**
   * Returns false if producers may be waiting for this replica: it is in the ISR, or has caught up
   * since `sinceMs` and is about to join it.
   */
  mayBeThrottled(sinceMs: number): boolean {
    const { isElectable, log } = this.partition
    const lags = log.logEndOffset < this.#leaderHighWatermark
    return lags && !isElectable && this.#caughtUpMs < sinceMs
  }

  /** The offsets that this log lacks, by the leader's last response. Undefined before the first. */
  get lag(): number | undefined {
    const lag = this.#leaderHighWatermark - this.partition.log.logEndOffset
    return Number.isFinite(lag) ? Math.max(0, lag) : undefined
  }

  get isLost(): boolean {
    return this.partition.log.failed !== undefined
  }

  /**
   * True while the disk has no room for records. The partition is still fetched, since the leader's
   * log start and high watermark say what may be deleted. Internal topics may use the reserve, as
   * on their leader.
   */
  get lacksRoom(): boolean {
    const { log, internal } = this.partition
    return log.appends.isStalled || !(internal || log.appends.admitsFetched)
  }

  /** Must follow an append. Returns undefined if it is durable, and otherwise waits for that. */
  appended(nowMs: number): Promise<unknown> | undefined {
    const syncing = this.partition.whenDurable()
    if (syncing !== undefined) this.#unsyncedMs.push(nowMs)
    return syncing?.then(() => this.#unsyncedMs.shift())
  }

  /**
   * Reports whether the log is being changed or stored, so that it is left out of the next fetch.
   * With `mayFetchAhead`, that holds for a sync only if it takes long.
   */
  isBusy(nowMs: number, mayFetchAhead: boolean): boolean {
    const { changing, isDurable, log } = this.partition
    if (changing !== undefined) return true
    if (isDurable || log.appends.isStalled) return false
    const [sinceMs = Number.NEGATIVE_INFINITY] = this.#unsyncedMs
    return !mayFetchAhead || this.hasOpenGap || nowMs - sinceMs >= MAX_WAIT_MS
  }

  /** True while a crash would end the log below its durable offset; see `firstOpenGap`. */
  get hasOpenGap(): boolean {
    return this.partition.log.appends.firstOpenGap < Number.POSITIVE_INFINITY
  }

  /** Returns the durable offset if the leader knows a lower one, and counts it as told. */
  tellDurable(): number | undefined {
    const { told } = this
    if (told === undefined || !this.isCurrent || this.hasOpenGap) return undefined
    const durableOffset = Math.min(this.#position().durableOffset, told.fetchOffset)
    if (durableOffset <= told.durableOffset) return undefined
    this.told = { ...told, durableOffset }
    return durableOffset
  }

  /** True once the leader has been told that the log is lost. */
  get isToldLost(): boolean {
    return this.told?.fetchOffset === LOST
  }

  /** True if the leader's session does not have the current position of this partition. */
  get isNews(): boolean {
    const { told } = this
    if (told === undefined || this.lacksRoom !== this.#lackedRoom) return true
    const now = this.#position()
    return (
      told.fetchOffset !== now.fetchOffset ||
      told.durableOffset !== now.durableOffset ||
      told.lastFetchedEpoch !== now.lastFetchedEpoch ||
      told.logStartOffset !== now.logStartOffset ||
      told.cleanedOffset !== now.cleanedOffset
    )
  }

  #position(): Position {
    const { log } = this.partition
    const { logStartOffset } = log
    if (this.isLost || log.damage.length > 0 || this.copyReason !== CopyReason.NONE) {
      return {
        fetchOffset: LOST,
        durableOffset: LOST,
        lastFetchedEpoch: -1,
        logStartOffset,
        cleanedOffset: -1,
      }
    }
    const { isDurable, durableOffset } = this.partition
    // Batches that wait for space are fetched again, and dropped.
    const isAtEnd = isDurable || !log.appends.isStalled
    const fetchOffset = isAtEnd ? log.logEndOffset : durableOffset
    const lastFetchedEpoch = isAtEnd ? log.latestEpoch : log.epochAt(fetchOffset - 1)
    const cleanedOffset = log.compaction.cleanerCheckpoint
    return { fetchOffset, durableOffset, lastFetchedEpoch, logStartOffset, cleanedOffset }
  }

  /**
   * Returns the request for this partition. The leader relies on everything before `durableOffset`
   * being durable here by the flush policy.
   */
  tell(maxBytes: number): FetchRequestPartitionDraft {
    const { index, highWatermark, log } = this.partition
    const told = this.#position()
    this.told = told
    this.#lackedRoom = this.lacksRoom
    return {
      partition: index,
      currentLeaderEpoch: this.leaderEpoch,
      // The first batch of a response is sent whatever its size.
      partitionMaxBytes: this.#lackedRoom ? 1 : maxBytes,
      highWatermark,
      lastFetchedEpochId: log.epochIds.before(told.fetchOffset, told.lastFetchedEpoch),
      recentEpochs: this.#recentEpochs(),
      deletion: this.lag === undefined ? log.epochIds.deletion : undefined,
      compaction: told.fetchOffset === LOST ? undefined : log.compaction.bounds.reported,
      ...told,
    }
  }

  /** Returns the epochs that a comparison needs, until the leader accepts this log. */
  #recentEpochs(): readonly IdentifiedEpoch[] {
    if (this.#leaderHighWatermark < Number.POSITIVE_INFINITY) return []
    const { log, highWatermark, isUncompared } = this.partition
    const first = isUncompared ? 0 : log.epochAt(highWatermark - 1)
    return log.epochIds.from(first).slice(-MAX_RECENT_EPOCHS)
  }

  /** Takes the ids that come with records. A leader that sends none must not inherit stale ones. */
  adoptIds(epochIds: readonly EpochId[]): void {
    const { log } = this.partition
    if (epochIds.length > 0 || !this.#hasAdoptedIds) log.epochIds.adopt(epochIds, log.logEndOffset)
    this.#hasAdoptedIds = true
  }
}
