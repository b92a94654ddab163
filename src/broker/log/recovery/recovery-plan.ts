import type { FlushPolicy } from '../log-owner.ts'
import type { Markers } from './markers.ts'

/**
 * How the last process has left a log directory.
 *
 * - `synced`: a clean stop has synced all logs, and removed the write-ahead log.
 * - `kept-wal`: a clean stop has left records to the write-ahead log.
 * - `crashed`: nothing proves a clean stop. A new directory counts as crashed too.
 * - `cache-untrusted`: the page cache may show what the disk lacks; see `markCacheUntrusted`.
 */
export type Shutdown = 'synced' | 'kept-wal' | 'crashed' | 'cache-untrusted'

/** The members of `Checkpoints` that confirm the marker of a clean stop. */
interface StopRecords {
  readonly hasRecoveryPoints: boolean
  readonly hasUnsyncedStop: boolean
}

export function shutdownOf(markers: Markers, checkpoints: StopRecords): Shutdown {
  if (markers.cacheUntrusted) return 'cache-untrusted'
  if (!checkpoints.hasRecoveryPoints) return 'crashed'
  if (markers.cleanShutdown) return 'synced'
  // An earlier release leaves this marker alone, but its start replaces the summaries.
  return markers.stopped && checkpoints.hasUnsyncedStop ? 'kept-wal' : 'crashed'
}

export interface StartSettings {
  readonly flushPolicy: FlushPolicy
  /** False if this run writes no write-ahead log. */
  readonly hasWal: boolean
}

export interface RecoveryPlan {
  /** True if everything was durable when the last process ended. */
  readonly wasClean: boolean
  /**
   * What the start does with the write-ahead log.
   *
   * - `remove`: its files are outdated, and are not read.
   * - `resume`: it is replayed and continued, and the first checkpoint syncs the logs.
   * - `checkpoint`: it is replayed, and the start syncs the logs.
   */
  readonly wal: 'remove' | 'resume' | 'checkpoint'
  /** True if checkpoints and all above the recovery points must be written again. */
  readonly distrustsCache: boolean
  /** True if acknowledged records may be lost, even if the start finds no sign of that. */
  readonly mayHaveLost: boolean
  /** True if the marker `UNSYNCED` exists during this run. */
  readonly marksUnsynced: boolean
}

/** Plans the start of a log directory, for the broker and for `ottla logs`. */
export function recoveryPlan(
  markers: Markers,
  checkpoints: StopRecords,
  { flushPolicy, hasWal }: StartSettings,
): RecoveryPlan {
  const shutdown = shutdownOf(markers, checkpoints)
  const wasClean = shutdown === 'synced' || shutdown === 'kept-wal'
  const distrustsCache = shutdown === 'cache-untrusted'
  const afterReplay = hasWal && !distrustsCache ? 'resume' : 'checkpoint'
  const marksUnsynced = flushPolicy === 'os' || (markers.unsynced && !wasClean)
  return {
    wasClean,
    wal: shutdown === 'synced' ? 'remove' : afterReplay,
    distrustsCache,
    mayHaveLost: (marksUnsynced || markers.lost) && !wasClean,
    marksUnsynced,
  }
}
