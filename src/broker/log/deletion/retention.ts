import { localRetention } from '../../../config/tiering.ts'
import type { TopicConfig } from '../../../config/topic-config.ts'
import type { Clock } from '../../../env/env.ts'
import { lastOffsetOf, maxTimestampOf } from '../../../records/batch.ts'
import type { Deletions } from '../log-owner.ts'
import { OFFSET_ENTRY_BYTES, TIME_ENTRY_BYTES } from '../segments/index-tables.ts'
import { MAX_OFFSETS, type Segment } from '../segments/segment.ts'

/** Returns the time by which the records of a log expire; see `Deletions.leaderTimeMs`. */
export function expiryTimeOf(
  { owner }: { readonly owner: { readonly deletions?: Deletions | undefined } },
  clock: Clock,
): number {
  return owner.deletions?.leaderTimeMs ?? clock.now()
}

export interface RetentionInput {
  readonly segments: readonly Segment[]
  readonly config: TopicConfig
  readonly nowMs: number
  readonly logStartOffset: number
  /** Batches at or above this offset are not deleted for their age or for size. */
  readonly upperOffset: number
  readonly logEndOffset: number
}

/**
 * Returns how many of the oldest segments to delete: those below the log start and, with cleanup
 * policy `delete`, those that are too old or exceed the size limit. The active segment may be among
 * them, unless it is empty.
 */
export function segmentsToDelete(input: RetentionInput): number {
  const { segments, config, logStartOffset, upperOffset, logEndOffset } = input
  const deletes = config['cleanup.policy'].includes('delete')
  let sizeBytes = 0
  for (const segment of segments) sizeBytes += segment.sizeBytes
  let count = 0
  for (const segment of segments) {
    const next = segments[count + 1]
    const endOffset = next?.baseOffset ?? logEndOffset
    const isBelowStart = next !== undefined && endOffset <= logStartOffset
    const isUnused = next === undefined && segment.sizeBytes === 0
    const mayGo = deletes && endOffset <= upperOffset && !isUnused
    const isSurplus = mayGo && (isTooOld(segment, input) || isTooMuch(segment, sizeBytes, config))
    if (!isBelowStart && !isSurplus) break
    sizeBytes -= segment.sizeBytes
    count++
  }
  return count
}

/** Returns the config by which segments that the bucket has are deleted from the disk. */
export function localRetentionOf(config: TopicConfig): TopicConfig {
  const { ms, bytes } = localRetention(config)
  return { ...config, 'cleanup.policy': ['delete'], 'retention.ms': ms, 'retention.bytes': bytes }
}

export function isTooOld(
  segment: Segment,
  { config, nowMs }: Pick<RetentionInput, 'config' | 'nowMs'>,
): boolean {
  const retentionMs = config['retention.ms']
  return retentionMs >= 0 && nowMs - segment.newestMs > retentionMs
}

function isTooMuch(segment: Segment, sizeBytes: number, config: TopicConfig): boolean {
  const retentionBytes = config['retention.bytes']
  return retentionBytes >= 0 && sizeBytes - segment.sizeBytes >= retentionBytes
}

/**
 * Returns the age at which a segment rolls. The active segment is not compacted, so it must roll
 * before the maximum compaction lag has passed (KIP-354).
 */
function rollMsOf(config: TopicConfig): number {
  const isCompacted = config['cleanup.policy'].includes('compact')
  return isCompacted
    ? Math.min(config['segment.ms'], config['max.compaction.lag.ms'])
    : config['segment.ms']
}

export function isDueToRoll(
  segment: Segment,
  batch: Buffer,
  nowMs: number,
  config: TopicConfig,
): boolean {
  if (lastOffsetOf(batch, 0) - segment.baseOffset >= MAX_OFFSETS) return true
  if (segment.sizeBytes === 0) return false
  if (segment.sizeBytes + batch.length > config['segment.bytes']) return true
  const indexBytes = config['segment.index.bytes']
  if ((segment.offsetIndex?.sizeBytes ?? 0) + OFFSET_ENTRY_BYTES > indexBytes) return true
  if ((segment.timeIndex?.sizeBytes ?? 0) + TIME_ENTRY_BYTES > indexBytes) return true
  const { firstTimestampMs } = segment
  const hasTimes = firstTimestampMs !== undefined && firstTimestampMs >= 0
  const ageMs = hasTimes ? maxTimestampOf(batch, 0) - firstTimestampMs : nowMs - segment.createdMs
  return ageMs > rollMsOf(config) - segment.rollJitterMs
}
