import type { Disk } from '../../../env/env.ts'

const DEFAULT_SEALED = 1_000
const MAX_KEY_INDEX_FILES = 256
/** Segments leave this many descriptors to connections, or half of a lower limit. */
const SPARED = 1_024
const MIN_FILES = 2

/** How many files of each kind the logs of a node may have open. */
export interface FileLimits {
  readonly segments: number
  /** The part of `segments` that sealed ones may take, which are cheap to close. */
  readonly sealed: number
  /** Indexes and other small files, which are open only while they are stored. */
  readonly small: number
  readonly keyIndexes: number
}

/**
 * Shares out the descriptors of a node. `configured` is `ottla.log.open.files.max`. Active segments
 * may take most of them, since closing one costs a sync.
 */
export function fileLimits(disk: Disk, configured?: number): FileLimits {
  const all = disk.descriptorLimit?.() ?? Number.POSITIVE_INFINITY
  const share = (part: number) => Math.max(MIN_FILES, Math.floor(all * part))
  const most = Math.max(share(1 / 2), Math.min(share(3 / 4), all - SPARED))
  return {
    segments: Math.min(configured ?? most, most),
    sealed: Math.min(configured ?? DEFAULT_SEALED, share(1 / 4)),
    small: share(1 / 16),
    keyIndexes: Math.min(MAX_KEY_INDEX_FILES, share(1 / 16)),
  }
}
