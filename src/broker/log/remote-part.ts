import { crc32c } from '../../records/crc32c.ts'
import { formatCheckpoint, parsePairs } from './checkpoints/checkpoint-files.ts'
import type { EpochStart } from './checkpoints/leader-epochs.ts'

/**
 * The file in the folder of a tiered log that does not begin at offset 0 on the disk. Its first
 * entry has the log start offset and `newestMs`; each further one a leader epoch and its start.
 */
export const REMOTE_PART = 'remote-part-checkpoint'

/** What a log knows of its records below the local log start, which only the bucket has. */
export interface RemotePart {
  readonly startOffset: number
  /** No record in the bucket is newer than this time, so retention need not ask the bucket. */
  readonly newestMs: number
  /** The leader epochs of the remote records. Any from the local log start on have no meaning. */
  readonly epochs: readonly EpochStart[]
}

/** Stands in for a damaged file: nothing is deleted or expired until the manifest says so. */
export const UNKNOWN_REMOTE_PART: RemotePart = {
  startOffset: 0,
  newestMs: Number.MAX_SAFE_INTEGER,
  epochs: [],
}

/** Stands in for a missing file which, unlike a damaged one, shows no use of the bucket. */
export const MISSING_REMOTE_PART: RemotePart = { ...UNKNOWN_REMOTE_PART }

/** The offset that marks the checksum entry. Read as an epoch, that entry starts beyond any log. */
const CHECKSUM_OFFSET = Number.MAX_SAFE_INTEGER

export function formatRemotePart({ startOffset, newestMs, epochs }: RemotePart): Buffer {
  const timeMs = Math.min(Math.max(0, Math.ceil(newestMs)), Number.MAX_SAFE_INTEGER)
  const lines = epochs.map((start) => `${start.epoch} ${start.startOffset}`)
  const entries = [`${startOffset} ${timeMs}`, ...lines]
  const text = Buffer.from(entries.join('\n'))
  return formatCheckpoint([...entries, `${crc32c(text, 0, text.length)} ${CHECKSUM_OFFSET}`])
}

/** Parses the file. Returns undefined if it is missing, `UNKNOWN_REMOTE_PART` if damaged. */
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
  /** The snapshot of the producers at the offset where the log continues. */
  readonly producers: Buffer
}

/** Reports whether two remote parts have the same start, and the same epochs below `offset`. */
export function agreeBelow(one: RemotePart, other: RemotePart, offset: number): boolean {
  const below = ({ startOffset, epochs }: RemotePart) => {
    const known = epochs.filter((start) => start.startOffset < offset)
    return formatRemotePart({ startOffset, newestMs: 0, epochs: known })
  }
  return below(one).equals(below(other))
}
