import { formatCheckpoint, parsePairs } from './checkpoint-files.ts'
import type { EpochStart } from './leader-epochs.ts'

/**
 * In the folder of a tiered log that does not begin at offset 0 on the disk. The first entry has the
 * log start offset and `newestMs`; each further one a leader epoch and its start offset.
 */
export const REMOTE_PART = 'remote-part-checkpoint'

/** What a log knows of its records below the local log start, which only the bucket has. */
export interface RemotePart {
  readonly startOffset: number
  /** No record of it is newer, so that retention can do without the bucket. */
  readonly newestMs: number
  /** Those that begin at or above the local log start have no meaning. */
  readonly epochs: readonly EpochStart[]
}

/** Stands in for a damaged file: nothing counts as deleted or expired until the manifest says so. */
export const UNKNOWN_REMOTE_PART: RemotePart = {
  startOffset: 0,
  newestMs: Number.MAX_SAFE_INTEGER,
  epochs: [],
}

/** Stands in for a missing file. Unlike a damaged one, it does not show that the bucket was used. */
export const MISSING_REMOTE_PART: RemotePart = { ...UNKNOWN_REMOTE_PART }

export function formatRemotePart({ startOffset, newestMs, epochs }: RemotePart): Buffer {
  const timeMs = Math.min(Math.max(0, Math.ceil(newestMs)), Number.MAX_SAFE_INTEGER)
  const lines = epochs.map((start) => `${start.epoch} ${start.startOffset}`)
  return formatCheckpoint([`${startOffset} ${timeMs}`, ...lines])
}

/** Returns undefined if there is no file, and `UNKNOWN_REMOTE_PART` if it is damaged. */
export function parseRemotePart(content: Buffer | undefined): RemotePart | undefined {
  if (content === undefined) return undefined
  const [first, ...others] = parsePairs(content) ?? []
  if (first === undefined) return UNKNOWN_REMOTE_PART
  const epochs = others.map(([epoch, startOffset]) => ({ epoch, startOffset }))
  return { startOffset: first[0], newestMs: first[1], epochs }
}

/** All that a log needs to continue where a segment in the bucket ends. */
export interface RemoteHistory {
  readonly part: RemotePart
  /** Snapshot of the producers at that offset. */
  readonly producers: Buffer
}

/** Reports whether both say the same about the offsets below `offset`, apart from their age. */
export function agreeBelow(one: RemotePart, other: RemotePart, offset: number): boolean {
  const below = ({ startOffset, epochs }: RemotePart) => {
    const known = epochs.filter((start) => start.startOffset < offset)
    return formatRemotePart({ startOffset, newestMs: 0, epochs: known })
  }
  return below(one).equals(below(other))
}
