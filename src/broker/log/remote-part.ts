import { crc32c } from '../../records/crc32c.ts'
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

/** An entry with this offset has a checksum. Taken for an epoch, it has no meaning. */
const CHECKSUM_OFFSET = Number.MAX_SAFE_INTEGER

export function formatRemotePart({ startOffset, newestMs, epochs }: RemotePart): Buffer {
  const timeMs = Math.min(Math.max(0, Math.ceil(newestMs)), Number.MAX_SAFE_INTEGER)
  const lines = epochs.map((start) => `${start.epoch} ${start.startOffset}`)
  const entries = [`${startOffset} ${timeMs}`, ...lines]
  const text = Buffer.from(entries.join('\n'))
  return formatCheckpoint([...entries, `${crc32c(text, 0, text.length)} ${CHECKSUM_OFFSET}`])
}

/** Returns undefined if there is no file, and `UNKNOWN_REMOTE_PART` if it is damaged. */
export function parseRemotePart(content: Buffer | undefined): RemotePart | undefined {
  if (content === undefined) return undefined
  const [first, ...others] = parsePairs(content) ?? []
  if (first === undefined) return UNKNOWN_REMOTE_PART
  const hasChecksum = others.at(-1)?.[1] === CHECKSUM_OFFSET
  if (hasChecksum) others.pop()
  const epochs = others.map(([epoch, startOffset]) => ({ epoch, startOffset }))
  const part = { startOffset: first[0], newestMs: first[1], epochs }
  return !hasChecksum || formatRemotePart(part).equals(content) ? part : UNKNOWN_REMOTE_PART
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
