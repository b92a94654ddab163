import { coalescedMs } from '../../../env/coalescing.ts'
import type { Timer } from '../../../env/env.ts'
import type { IdlePartition } from '../change-notifier.ts'
import type { Partition } from '../partition.ts'
import type { Replication } from '../replication.ts'
import { type FollowerReports, SilentFollowers } from './silent-followers.ts'

/** The interval of the check for lagging followers, at most half of `replica.lag.time.max.ms`. */
const LAG_CHECK_MS = 1_000
const MIN_LAG_CHECK_MS = 10

/**
 * Looks after the followers of the partitions that this broker leads, once a second. A partition
 * whose ISR has the whole log cannot lag, so it is left out until it changes.
 */
export class LagChecks {
  readonly #replication: Replication
  readonly #silentFollowers: SilentFollowers | undefined
  readonly #active = new Set<Partition>()
  /** Each partition that is led with followers has an entry, until a check finds it otherwise. */
  readonly #entries = new Map<Partition, IdlePartition>()
  #timer: Timer | undefined
  #isStopped = false

  constructor(replication: Replication, reports: FollowerReports | undefined) {
    this.#replication = replication
    this.#silentFollowers = reports && new SilentFollowers(replication, reports)
  }

  /** Called for a leader with followers. */
  add(partition: Partition): void {
    if (!this.#entries.has(partition)) {
      this.#entries.set(partition, { activate: () => void this.#active.add(partition) })
    }
    this.#active.add(partition)
    this.#schedule(true)
  }

  stop(): void {
    this.#isStopped = true
    this.#timer?.cancel()
  }

  #schedule(maySkip: boolean): void {
    if (this.#timer !== undefined || this.#isStopped) return
    const { clock, lagTimeMaxMs } = this.#replication
    const halfMs = lagTimeMaxMs() / 2
    const delayMs = coalescedMs(clock, Math.max(MIN_LAG_CHECK_MS, Math.min(halfMs, LAG_CHECK_MS)))
    const lateMs = clock.monotonicMs() + delayMs + halfMs
    this.#timer = clock.after(delayMs, () => {
      this.#timer = undefined
      // After a long pause of this process, one check is skipped: the followers' fetches are
      // unread.
      if (maySkip && clock.monotonicMs() > lateMs) return this.#schedule(false)
      this.#check(delayMs)
      if (this.#entries.size > 0) this.#schedule(true)
    })
  }

  #check(intervalMs: number): void {
    for (const partition of this.#active) {
      if (partition.hasFollowers) continue
      this.#active.delete(partition)
      this.#entries.delete(partition)
    }
    const all = () => [...this.#entries.keys()].filter(({ hasFollowers }) => hasFollowers)
    // Without the controller, any leader may have been replaced.
    const led = this.#replication.isInTouch() ? [...this.#active] : all()
    this.#silentFollowers?.check(led, all, intervalMs)
    for (const partition of led) {
      partition.lookAfterFollowers()
      const entry = this.#entries.get(partition)
      if (entry === undefined || !partition.leaderState.remote?.isSettled) continue
      this.#active.delete(partition)
      partition.changes.add(entry)
    }
  }
}
