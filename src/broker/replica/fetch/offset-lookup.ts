import { ErrorCode, KafkaError } from '#protocol'
import { offsetForTimestamp, offsetOfMaxTimestamp } from '../../tiered/reading/whole-log.ts'
import type { Partition } from '../partition.ts'

/** Special timestamps of ListOffsets. */
export const LATEST = -1
export const EARLIEST = -2
export const MAX_TIMESTAMP = -3
export const EARLIEST_LOCAL = -4
export const LATEST_TIERED = -5
export const EARLIEST_PENDING_UPLOAD = -6

export interface FoundOffset {
  readonly offset: number
  /** The record's timestamp, or -1 for a special offset such as LATEST, which has no record. */
  readonly timestampMs: number
  readonly leaderEpoch: number
}

const NOTHING: FoundOffset = { offset: -1, timestampMs: -1, leaderEpoch: -1 }

/** Who asks for an offset: a consumer with its isolation level, or a replica, which sees all. */
export type Reader = 'read_uncommitted' | 'read_committed' | 'replica'

/** Reports whether the answer to a query may have to wait for the bucket. */
export function mayNeedBucket({ log }: Partition, timestamp: number): boolean {
  const isSearch = timestamp >= 0 || timestamp === MAX_TIMESTAMP
  return isSearch && log.logStartOffset < log.localLogStartOffset
}

/** Answers one ListOffsets query. Finding nothing is not an error. */
export function lookUpOffset(
  partition: Partition,
  timestamp: number,
  reader: Reader,
): FoundOffset | Promise<FoundOffset> {
  const { log } = partition
  switch (timestamp) {
    case LATEST:
      if (isBehindItsEpoch(partition, reader)) throw new KafkaError(ErrorCode.OFFSET_NOT_AVAILABLE)
      return {
        offset: endFor(partition, reader),
        timestampMs: -1,
        leaderEpoch: partition.leaderEpoch,
      }
    case EARLIEST:
      return at(partition, log.logStartOffset)
    case EARLIEST_LOCAL:
      return at(partition, log.localLogStartOffset)
    case LATEST_TIERED:
    case EARLIEST_PENDING_UPLOAD:
      return lookUpTieredEnd(partition, timestamp, reader)
    default:
      return lookUpTimestamp(partition, timestamp, reader)
  }
}

function at({ log }: Partition, offset: number): FoundOffset {
  return { offset, timestampMs: -1, leaderEpoch: log.epochAt(offset) }
}

/**
 * Returns the last offset in the bucket, or the next one to upload. As in Kafka, neither is known
 * before the leader has heard from the bucket, and an offset that cannot be read yet is left out.
 */
function lookUpTieredEnd(partition: Partition, timestamp: number, reader: Reader): FoundOffset {
  const { log, remoteLog, config } = partition
  if (!config['remote.storage.enable']) return NOTHING
  const isAllLocal = log.localLogStartOffset === log.logStartOffset
  const endOffset = remoteLog?.endOffset ?? (isAllLocal ? log.logStartOffset : undefined)
  if (endOffset === undefined) return NOTHING
  if (timestamp === EARLIEST_PENDING_UPLOAD) {
    return endOffset < endFor(partition, reader) ? at(partition, endOffset) : NOTHING
  }
  return endOffset > log.logStartOffset ? at(partition, endOffset - 1) : NOTHING
}

async function lookUpTimestamp(
  partition: Partition,
  timestampMs: number,
  reader: Reader,
): Promise<FoundOffset> {
  const behind = isBehindItsEpoch(partition, reader)
  const end = endFor(partition, reader)
  // As in Kafka, the largest timestamp is that of the whole log, and gets no answer while its record
  // cannot be read.
  const found = await (timestampMs === MAX_TIMESTAMP
    ? offsetOfMaxTimestamp(partition, partition.log.logEndOffset)
    : offsetForTimestamp(partition, timestampMs, end))
  if (found !== undefined && found.offset < end) return found
  // The record may lie between the high watermark and the end of what the previous leader had
  // committed.
  if (behind) throw new KafkaError(ErrorCode.OFFSET_NOT_AVAILABLE)
  return NOTHING
}

/**
 * Answers a query of ListOffsets v0: start offsets of the segments older than `timestamp`, latest
 * first, at most `count`. LATEST adds the end of the log, and EARLIEST stands for its start alone.
 * These clients cannot search within segments.
 */
export function startsBefore(
  partition: Partition,
  timestamp: number,
  count: number,
  reader: Reader,
): number[] {
  const { log } = partition
  const starts = timestamp === EARLIEST ? [] : log.lookups.segmentStarts(timestamp)
  const end = endFor(partition, reader)
  const offsets = starts.map((start) => Math.max(start, log.localLogStartOffset))
  // All that is in the bucket counts as one segment.
  if (timestamp === EARLIEST || log.logStartOffset < log.localLogStartOffset) {
    offsets.unshift(log.logStartOffset)
  }
  if (timestamp === LATEST) offsets.push(end)
  const possible = [...new Set(offsets.filter((offset) => offset <= end))]
  return possible.reverse().slice(0, Math.max(count, 0))
}

function endFor(partition: Partition, reader: Reader): number {
  if (reader === 'replica') return partition.log.logEndOffset
  return partition.readableUpTo(reader === 'read_committed')
}

/**
 * Reports whether the high watermark of a new leader has yet to reach the end that its log had at
 * the election. Until then the leader does not know what is committed (KIP-207).
 */
function isBehindItsEpoch(partition: Partition, reader: Reader): boolean {
  return reader !== 'replica' && partition.highWatermark < partition.leaderEpochStartOffset
}
