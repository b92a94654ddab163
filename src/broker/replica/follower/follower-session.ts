import type { FetchResponse } from '#protocol'
import { keyOfPartition } from '../../../base/partition-key.ts'
import type { FollowedPartition } from './followed-partition.ts'

const NO_SESSION = 0
const INITIAL_EPOCH = 0
const MAX_EPOCH = 2_147_483_647
/**
 * Limit on the partitions that one request adds to the session. Other requests wait while the
 * leader reads them, and it refuses longer lists.
 */
const MAX_ADDED_PARTITIONS = 1_000
/** A request with more partitions may be so long that the leader reads no report behind it. */
const MAX_PARTITIONS_BEFORE_REPORT = 500

/** A follower's side of its incremental fetch session with one leader (KIP-227). */
export class FollowerSession {
  readonly #followed: ReadonlyMap<string, FollowedPartition>
  readonly #active: Set<FollowedPartition>
  /** The partitions that are still in the leader's session, but are not fetched any more. */
  #forgotten: FollowedPartition[] = []
  #sessionId = NO_SESSION
  #sessionEpoch = INITIAL_EPOCH
  /** True if the leader keeps no session, so that every request names unchanged partitions, too. */
  isRefused = false
  /**
   * True if a fetch may begin above the durable offset. A leader allows that only within a
   * follower's session, and otherwise takes the fetch offset for an acknowledgement.
   */
  mayFetchAhead = false

  constructor(followed: ReadonlyMap<string, FollowedPartition>, active: Set<FollowedPartition>) {
    this.#followed = followed
    this.#active = active
  }

  /** True if the next request begins a session. */
  get isFull(): boolean {
    return this.#sessionEpoch === INITIAL_EPOCH
  }

  forget(followed: FollowedPartition): void {
    if (followed.told === undefined) return
    followed.told = undefined
    this.#forgotten.push(followed)
  }

  /**
   * Returns the session fields of the next request, and whether the leader may hold it. It must not
   * if changed partitions are left for the next one, or reports would have to wait.
   */
  next(due: readonly FollowedPartition[], maxBytes: number) {
    const { isFull } = this
    const news = due.filter((followed) => isFull || followed.isNews)
    let named = 0
    // A partition of the session is named whenever its offset has changed, or the leader would send
    // the same records again.
    const told = news.filter((followed) => {
      const isHeld = !isFull && followed.told !== undefined
      return isHeld || ++named <= MAX_ADDED_PARTITIONS
    })
    const isComplete = told.length === news.length
    if (!isComplete) this.#putLast(told)
    const forgotten = isFull ? [] : this.#forgotten.slice(0, MAX_ADDED_PARTITIONS)
    this.#forgotten = isFull ? [] : this.#forgotten.slice(MAX_ADDED_PARTITIONS)
    const fields = {
      sessionId: this.#sessionId,
      sessionEpoch: this.#sessionEpoch,
      topics: byTopic(told, (followed) => followed.tell(maxBytes)),
      forgottenTopicsData: byTopic(
        forgotten.filter((followed) => !this.#holds(followed)),
        ({ partition }) => partition.index,
      ),
    }
    const isLong = told.length + forgotten.length > MAX_PARTITIONS_BEFORE_REPORT
    return { mayWait: isComplete && !(isLong && this.mayFetchAhead), fields }
  }

  /**
   * Moves the partitions that were named to the end, so that the next request starts with the
   * others, even without a session.
   */
  #putLast(told: readonly FollowedPartition[]): void {
    for (const followed of told) {
      this.#active.delete(followed)
      this.#active.add(followed)
    }
  }

  /** Reports whether a forgotten partition has been added again before the leader was told. */
  #holds({ partition: { topicId, index } }: FollowedPartition): boolean {
    return this.#followed.get(keyOfPartition(topicId, index))?.told !== undefined
  }

  /** Returns the fields that report the new durable offsets, or undefined if there are none. */
  nextReport(synced: Iterable<FollowedPartition>) {
    const news = [...synced].flatMap((followed) => {
      const durableOffset = followed.tellDurable()
      return durableOffset === undefined ? [] : { partition: followed.partition, durableOffset }
    })
    if (news.length === 0) return undefined
    const topics = byTopic(news, ({ partition, durableOffset }) => ({
      partition: partition.index,
      durableOffset,
    }))
    return { sessionId: this.#sessionId, topics }
  }

  continue({ sessionId, takesDurableOffsets }: FetchResponse): void {
    this.mayFetchAhead = takesDurableOffsets && sessionId !== NO_SESSION
    this.#sessionId = sessionId
    this.isRefused = sessionId === NO_SESSION
    if (sessionId === NO_SESSION) this.#beginAgain()
    else this.#sessionEpoch = this.#sessionEpoch === MAX_EPOCH ? 1 : this.#sessionEpoch + 1
  }

  #beginAgain(): void {
    this.#sessionEpoch = INITIAL_EPOCH
    for (const followed of this.#followed.values()) followed.activate()
  }

  /**
   * Makes the next request a full one. It still carries the session id, so that the leader closes
   * the old session.
   */
  reset(): void {
    this.mayFetchAhead = false
    this.#beginAgain()
    this.#forgotten = []
    for (const followed of this.#followed.values()) followed.told = undefined
  }
}

function byTopic<Followed extends Pick<FollowedPartition, 'partition'>, T>(
  followed: readonly Followed[],
  partitionOf: (followed: Followed) => T,
): { readonly topicId: string; readonly partitions: T[] }[] {
  const topics = new Map<string, T[]>()
  for (const one of followed) {
    const { topicId } = one.partition
    const partitions = topics.get(topicId)
    if (partitions === undefined) topics.set(topicId, [partitionOf(one)])
    else partitions.push(partitionOf(one))
  }
  return [...topics].map(([topicId, partitions]) => ({ topicId, partitions }))
}
