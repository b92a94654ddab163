// What the waits decide about a consumer, from plain values. All times are of the machine's clock.

/** How long a consumer may take from one request to the next, unless a handler runs. */
export const NEXT_REQUEST_MS = 2_000
/** The same for a consumer that has nothing else to do. */
export const IDLE_GAP_MS = 50
/** The time for the handler of a consumer that has stopped fetching. */
export const HANDLER_MS = 5_000

/** The quiet time of `waitForIdle`. Producers hold a record back for up to a second by default. */
export const QUIET_MS = 2_000

/** A consumer is late if it is not ready, and is no longer waited for. */
export type Readiness = 'ready' | 'awaited' | 'late'

/** The members that have one client id, and their connections. A fetch names no group. */
interface Namesakes {
  /** When one of them has last left. An older fetch may be that one's last, even if it still waits. */
  readonly leftAtMs: number
  /** When each connection has last asked for the partition at a valid offset. */
  readonly fetchedAtMs: readonly number[]
}

/** Reports whether the first fetch of a further connection is a member's. */
export function isOfGroup(seen: Namesakes & { readonly memberCount: number }): boolean {
  return seen.memberCount > seen.fetchedAtMs.filter((atMs) => atMs > seen.leftAtMs).length
}

/**
 * Reports whether each member that owns the partition must have fetched it since it got it. A fetch
 * from before the latest assignment may be an outdated one of the member that got it.
 */
export function haveFetched(seen: Namesakes & { readonly assignedAtMs: readonly number[] }) {
  const sinceMs = Math.max(seen.leftAtMs, ...seen.assignedAtMs)
  return seen.fetchedAtMs.filter((atMs) => atMs > sinceMs).length >= seen.assignedAtMs.length
}

/**
 * Decides whether a member would get a new record of its partition. A fetch shows that. A member
 * that is paused sends none, and is ready once it has been told each offset that it lacked.
 */
export function readinessOf(seen: {
  readonly hasFetched: boolean
  readonly lookUps: number | undefined
  readonly silentMs: number
}): Readiness {
  if (seen.hasFetched || (seen.lookUps === 0 && seen.silentMs >= IDLE_GAP_MS)) return 'ready'
  return seen.silentMs < NEXT_REQUEST_MS ? 'awaited' : 'late'
}

/**
 * Decides whether a connection has finished a partition. Silence after a fetch at the end may be a
 * handler or the end of a batch, so it counts after the quiet time, even if records have come since.
 */
export function progressOf(seen: {
  readonly isAtEnd: boolean
  /** True if it was sent records, and has not asked for the next ones. */
  readonly holdsRecords: boolean
  readonly hasWorked: boolean
  /** How long ago its last fetch has ended. 0 while it fetches. */
  readonly silentMs: number
  readonly quietMs: number | undefined
}): 'behind' | 'silent' | 'finished' {
  const { silentMs, quietMs = HANDLER_MS } = seen
  if (seen.isAtEnd) {
    return !seen.hasWorked || silentMs === 0 || silentMs >= quietMs ? 'finished' : 'silent'
  }
  return seen.holdsRecords || silentMs < Math.max(quietMs, NEXT_REQUEST_MS) ? 'behind' : 'finished'
}
