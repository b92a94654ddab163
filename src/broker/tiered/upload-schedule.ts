/** When segments are closed and uploaded, and how much waits for it. */
import { localRetention } from '../../config/tiering.ts'
import type { TopicConfig } from '../../config/topic-config.ts'
import type { Log } from '../log/log.ts'
import type { Segment } from '../log/segments/segment.ts'

/** What the bucket lacks of a partition. */
export interface UploadLag {
  /** The bytes of sealed segments that the bucket lacks, as in Kafka. */
  readonly bytes: number
  readonly segments: number
  /** The bytes that the bucket lacks, including those of the active segment. */
  readonly allBytes: number
  /** The age of the oldest record that the bucket lacks, even if it is in the active segment. */
  readonly ms: number
}

export function isCopying(config: TopicConfig): boolean {
  return config['remote.storage.enable'] && !config['remote.log.copy.disable']
}

/**
 * Reports whether the active segment must be closed, because its first record would otherwise be
 * too long on the disk alone, or because only that keeps local retention from deleting it.
 */
export function isDueToSeal(log: Log, nowMs: number, checkMs: number): boolean {
  const [active] = log.tiering.segmentsFrom(log.logEndOffset)
  if (active === undefined || active.sizeBytes === 0) return false
  const { ms, bytes } = localRetention(log.config)
  if (bytes === 0 || (ms >= 0 && nowMs - active.newestMs > ms)) return true
  const maxMs = log.config['ottla.remote.roll.ms']
  return maxMs >= 0 && nowMs + checkMs - active.oldestMs >= maxMs
}

/** Reports whether the segment with `offset` is sealed, stable, and old enough (KIP-1241). */
export function isDueToUpload(log: Log, offset: number, nowMs: number): boolean {
  const [segment, ...newer] = log.tiering.segmentsFrom(offset)
  const [next] = newer
  if (segment === undefined || next === undefined || next.baseOffset > log.stableOffset)
    return false
  const { config } = log
  const [ms, bytes] = [config['remote.copy.lag.ms'], config['remote.copy.lag.bytes']]
  if (ms === 0 || bytes === 0) return true
  const local = localRetention(config)
  const [lagMs, lagBytes] = [ms < 0 ? local.ms : ms, bytes < 0 ? local.bytes : bytes]
  if (lagMs >= 0 && nowMs - Math.min(segment.newestMs, segment.appendedMs) >= lagMs) return true
  return lagBytes >= 0 ? bytesOf(newer) >= lagBytes : lagMs < 0
}

export function lagOf(log: Log, tieredEnd: number, nowMs: number): UploadLag {
  const segments = tieredEnd < log.logEndOffset ? log.tiering.segmentsFrom(tieredEnd) : []
  const sealed = segments.slice(0, -1)
  const ms = Math.max(0, nowMs - (segments[0]?.oldestMs ?? nowMs))
  return { bytes: bytesOf(sealed), segments: sealed.length, allBytes: bytesOf(segments), ms }
}

export function bytesOf(parts: readonly Pick<Segment, 'sizeBytes'>[]): number {
  return parts.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0)
}
