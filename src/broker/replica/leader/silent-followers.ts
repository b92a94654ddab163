import type { Partition } from '../partition.ts'
import type { Replication } from '../replication.ts'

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
   * Returns the brokers that have told the controller that this broker does not answer. Other
   * followers may be silent because their own disks have failed.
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
   * How long each follower has been silent, by broker id. The time is summed over the checks, so
   * that a pause of this process is not blamed on followers.
   */
  #silentMs = new Map<number, number>()
  #checkedAtMs = Number.NEGATIVE_INFINITY

  constructor(replication: Replication, reports: FollowerReports) {
    this.#replication = replication
    this.#reports = reports
  }

  /** Must be called every `intervalMs`, with the partitions that have followers. */
  check(led: readonly Partition[], intervalMs: number): void {
    const { clock, isInTouch, eligibleEpoch, events } = this.#replication
    const [heard, silent] = [new Set<number>(), new Map<number, number>()]
    for (const { leaderState } of led) {
      for (const { brokerId, fetchedMs } of leaderState.remote?.followers ?? []) {
        if (fetchedMs >= this.#checkedAtMs && Number.isFinite(fetchedMs)) heard.add(brokerId)
        else silent.set(brokerId, (this.#silentMs.get(brokerId) ?? 0) + intervalMs)
      }
    }
    // A broker that fetches any partition can reach this one. One that is fenced may be dead.
    for (const id of silent.keys()) {
      if (heard.has(id) || eligibleEpoch(id) === undefined || !isInTouch()) silent.delete(id)
    }
    this.#silentMs = silent
    this.#checkedAtMs = clock.monotonicMs()
    if (silent.size === 0) return
    const { sessionMsOf, unanswered } = this.#reports
    const isAway = (id: number) =>
      (silent.get(id) ?? 0) > sessionMsOf(id) + BEYOND_SESSION_MS && unanswered().includes(id)
    for (const partition of led) {
      const { remote } = partition.leaderState
      const brokerIds = remote?.successors ?? []
      if (!brokerIds.every(isAway) || !remote?.leave()) continue
      events.add(
        'warn',
        partition,
        { brokerIds },
        'followers cannot reach this leader, so it hands over; records that only it has (acks=1) are lost. Check its advertised address and the network',
      )
    }
  }
}
