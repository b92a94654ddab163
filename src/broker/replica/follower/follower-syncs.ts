import type { Clock } from '../../../env/env.ts'
import { within } from '../../../env/pause.ts'
import { BULK_BYTES } from '../../../env/scheduler.ts'
import type { FollowedPartition } from './followed-partition.ts'

/** Waiting for a sync this short costs less than a report, and makes the next response larger. */
const QUICK_SYNC_MS = 2
/** A disk counts as quick for this long after one such sync. */
const QUICK_FOR_MS = 10_000
/**
 * A longer sync on a quick disk means a busy machine. Fetching ahead would then only add requests
 * (bench/batch-costs.ts), so the next fetch waits for up to this long.
 */
const BUSY_SYNC_MS = 25

export interface FollowerSyncsHost {
  readonly clock: Clock
  /** Returns how many bytes may wait for their sync while the follower goes on fetching. */
  readonly maxBytes: () => number
  /** Called at the end of a turn, with the partitions whose durable offsets have advanced in it. */
  readonly synced: (followed: ReadonlySet<FollowedPartition>) => void
}

/** Tracks the records that one fetcher has appended until they are durable. */
export class FollowerSyncs {
  readonly #host: FollowerSyncsHost
  readonly #synced = new Set<FollowedPartition>()
  #unsyncedBytes = 0
  /** The sync of the latest small append, until `whenQuickSyncEnds` has taken it. */
  #latest: Promise<void> | undefined
  #quickUntilMs = Number.NEGATIVE_INFINITY

  constructor(host: FollowerSyncsHost) {
    this.#host = host
  }

  /** Must follow an append. Returns a promise if the next fetch has to wait for its sync. */
  appended(
    followed: FollowedPartition,
    sizeBytes: number,
    mayFetchAhead: boolean,
  ): Promise<void> | undefined {
    const { clock, maxBytes } = this.#host
    const startMs = clock.monotonicMs()
    const syncing = sizeBytes === 0 ? undefined : followed.appended(startMs)
    if (syncing === undefined) return undefined
    this.#unsyncedBytes += sizeBytes
    const done = syncing.then(() => {
      const nowMs = clock.monotonicMs()
      if (nowMs - startMs < QUICK_SYNC_MS) this.#quickUntilMs = nowMs + QUICK_FOR_MS
      this.#unsyncedBytes -= sizeBytes
      if (this.#synced.size === 0) clock.endOfTick(this.#report)
      this.#synced.add(followed)
    })
    if (sizeBytes <= BULK_BYTES) this.#latest = done
    const goesOn = mayFetchAhead && !followed.hasOpenGap && this.#unsyncedBytes <= maxBytes()
    return goesOn ? undefined : done
  }

  /** On a quick disk, waits a moment for the latest small append. Otherwise returns undefined. */
  whenQuickSyncEnds(): Promise<void> | undefined {
    const { clock } = this.#host
    const latest = this.#latest
    this.#latest = undefined
    if (latest === undefined || clock.monotonicMs() >= this.#quickUntilMs) return undefined
    return within(clock, BUSY_SYNC_MS, latest, () => undefined)
  }

  readonly #report = (): void => {
    this.#host.synced(this.#synced)
    this.#synced.clear()
  }
}
