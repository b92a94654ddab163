// The positions of streams and look-up tables in a checkpoint. See docs/formats/query-state-format.md.

import type { TableFacts } from '../../../tables/table-reading.ts'
import type { ColumnFacts } from './topic-schema.ts'

/** The event time of a partition, and what decides whether the next time is suspect. */
export interface StoredTime {
  /** The largest event time of the records so far that was not suspect. */
  readonly time: number
  /** Format 15: how far `time` was ahead of the timestamp of its record. */
  readonly leadMs?: number | undefined
  /** Format 16, as the next two: the number of suspect times since `time` has moved. */
  readonly suspects?: number | undefined
  /** What `time` was before it last moved by more than `ottla.max-ahead`. */
  readonly jumpedFrom?: number | undefined
  /** How many records in a row that jump has made late. It stays once it has reached 100. */
  readonly lateInRow?: number | undefined
}

export interface Tolerance {
  readonly delayMs: number
  /** The setting `ottla.max-ahead`. Without it, no time is suspect. */
  readonly maxAheadMs?: number | undefined
  /** The shortest window over the stream, or 0. A record that far behind the watermark is late. */
  readonly windowMs: number
}

/** All that decides which times are suspect, from the record at `offset` on. */
export interface TimeRule extends StoredTime, Tolerance {
  readonly offset: number
}

/** Up to `offset`, and after that of the pair before, no time after `latestMs` has moved `time`. */
export type TimeLimit = readonly [offset: number, latestMs: number]

export interface PartitionCheckpoint extends StoredTime {
  /** The offset of the next record to process. */
  readonly offset: number
  /**
   * The offset of the first record that may be in an open window, from which a restart reads again.
   * `replayTime` is what `time` was before that record.
   */
  readonly replayOffset: number
  readonly replayTime: number
  /** The times that were beyond `ottla.max-future`, so that a replay has the same watermarks. */
  readonly refused: readonly TimeLimit[]
  /** Format 16: how the records from `replayOffset` on were judged, so that a replay does the same. */
  readonly rules?: readonly TimeRule[] | undefined
  /** The offset at which a bounded stream ends, or undefined for an endless stream. */
  readonly endOffset: number | undefined
  /** Format 15: the records before this offset are counted as read, although some still wait. */
  readonly readTo?: number | undefined
}

export interface StreamCheckpoint extends TableFacts, ColumnFacts {
  readonly topicId: string
  readonly partitions: readonly PartitionCheckpoint[]
}

export interface LookupCheckpoint extends TableFacts {
  readonly topic: string
  /** For each partition, the offset before which unreadable records are counted already. */
  readonly offsets: readonly number[]
  /** A checkpoint of format 9 lacks this and the next field. */
  readonly topicId?: string | undefined
  /** For each partition, the first offset that a restart must read again to have all rows. */
  readonly neededFrom?: readonly number[]
}
