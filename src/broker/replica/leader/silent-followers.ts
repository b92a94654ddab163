import type { Partition } from '../partition.ts'
import type { Replication } from '../replication.ts'
import type { FollowerState } from './follower-state.ts'

/**
 * How much longer than its session a follower must be silent before the leader hands over. A
 * follower that hangs is fenced by then, even if a new controller had to be elected.
 */
const BEYOND_SESSION_MS = 5_000

/** What the controller knows of the followers. */
export interface FollowerReports {
  /** Returns how long the controller waits for a silent broker before it fences it. */
  readonly sessionMsOf: (brokerId: number) => number
  /**
   * Returns the brokers that have told the controller that they get no byte from this one. Other
   * followers may be receiving a large response, or their own disks may have failed.
   */
  readonly unanswered: () => readonly number[]
}

/**
 * Notices that followers reach the controller but not this leader, and hands its partitions over.
 * Otherwise nothing could be committed in them.
 */
export class SilentFollowers {
  readonly #replication: Replication
  readonly #reports: FollowerReports
  /**
   * How long each follower has fetched nothing and said that no byte arrives, by broker id. The time
   * is summed over the checks, so that a pause of this process is not blamed on followers.
   */
  #silentMs = new Map<number, number>()
  /** For each follower, its state in a partition that it has fetched lately. */
  readonly #latest = new Map<number, FollowerState>()
  #checkedAtMs = Number.NEGATIVE_INFINITY

  constructor(replication: Replication, reports: FollowerReports) {
    this.#replication = replication
    this.#reports = reports
  }

  /**
   * Must be called every `intervalMs`. `changed` has at least the partitions whose followers have
   * changed since. The others are looked at only if a follower seems to be silent.
   */
  check(changed: readonly Partition[], all: () => readonly Partition[], intervalMs: number): void {
    const { clock, events } = this.#replication
    const isSuspect = this.#silentOf(changed, intervalMs).size > 0
    if (isSuspect) this.#latest.clear()
    const led = isSuspect ? all() : []
    const silent = this.#silentOf(led, intervalMs)
    this.#silentMs = silent
    this.#checkedAtMs = clock.monotonicMs()
    if (silent.size === 0) return
    const { sessionMsOf } = this.#reports
    const isAway = (id: number) => (silent.get(id) ?? 0) > sessionMsOf(id) + BEYOND_SESSION_MS
    for (const partition of led) {
      const { remote } = partition.leaderState
      const brokerIds = remote?.successors ?? []
      if (!brokerIds.every(isAway) || !remote?.leave()) continue
      events.add(
        'warn',
        partition,
        { brokerIds },
        'followers cannot reach this leader, so it hands over; records that only it has (acks=1) are set aside. Check its advertised address and the network',
      )
    }
  }

  /** Returns how long the followers have been silent that have fetched nothing since the last check. */
  #silentOf(led: readonly Partition[], intervalMs: number): Map<number, number> {
    const { isInTouch, eligibleEpoch } = this.#replication
    for (const { leaderState } of led) {
      for (const follower of leaderState.remote?.followers ?? []) {
        const known = this.#latest.get(follower.brokerId)
        if (known === undefined || follower.fetchedMs > known.fetchedMs) {
          this.#latest.set(follower.brokerId, follower)
        }
      }
    }
    const silent = new Map<number, number>()
    for (const [id, { fetchedMs }] of this.#latest) {
      // A broker that fetches any partition can reach this one. One that is fenced may be dead.
      const isHeard = fetchedMs >= this.#checkedAtMs && Number.isFinite(fetchedMs)
      if (isHeard || eligibleEpoch(id) === undefined || !isInTouch()) continue
      if (!this.#reports.unanswered().includes(id)) continue
      silent.set(id, (this.#silentMs.get(id) ?? 0) + intervalMs)
    }
    return silent
  }
}
