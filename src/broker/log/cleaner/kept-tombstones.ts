import type { TopicConfig } from '../../../config/topic-config.ts'
import { hasMaxLag } from './cleanable.ts'

/**
 * What the tombstones and markers that a compaction has kept are waiting for. Plain data, so that
 * it can be sent to another thread.
 */
export interface KeptTombstones {
  /** The earliest delete horizon of the kept tombstones and markers, or infinity. */
  firstHorizonMs: number
  /** The offset of the last tombstone or marker that waits for other replicas, or infinity. */
  lastWaitingOffset: number
}

export function noKeptTombstones(): KeptTombstones {
  return { firstHorizonMs: Number.POSITIVE_INFINITY, lastWaitingOffset: Number.POSITIVE_INFINITY }
}

/** What is assumed until the first compaction after a start: any horizon may have passed. */
export const UNKNOWN_TOMBSTONES: KeptTombstones = { ...noKeptTombstones(), firstHorizonMs: 0 }

/** The limits within which tombstones and markers expire. */
export interface Expiry {
  /**
   * The offset below which all replicas have compacted their logs. It is -1 while one is not in
   * sync, or a coordinator is loading the log.
   */
  readonly cleanedByAll: number
  /** True if commit markers need no delete horizon, since only coordinators depend on them. */
  readonly dropsCommits: boolean
  /** New delete horizons count from this time. */
  readonly nowMs: number
  /** Delete horizons up to this time have passed. */
  readonly expiredUpToMs: number
}

/**
 * Reports whether the clean segments need a compaction for these tombstones and markers. Any log
 * gets one to write their horizons, or it would grow if it has many deletions. Only a log with
 * `max.compaction.lag.ms` gets one to remove those that have expired.
 */
export function areDue(kept: KeptTombstones, expiry: Expiry, config: TopicConfig): boolean {
  if (kept.lastWaitingOffset < expiry.cleanedByAll) return true
  return hasMaxLag(config) && expiry.cleanedByAll > 0 && kept.firstHorizonMs <= expiry.expiredUpToMs
}
