// The positions of streams and look-up tables in a checkpoint. See docs/formats/query-state-format.md.

import type { TableFacts } from '../../../tables/table-reading.ts'
import type { ColumnFacts } from './topic-schema.ts'

export interface PartitionCheckpoint {
  /** The offset of the next record to process. */
  readonly offset: number
  /** The largest event time of the records before `offset`. */
  readonly time: number
  /**
   * The offset of the first record that may be in an open window, from which a restart reads again.
   * `replayTime` is the largest event time before that record.
   */
  readonly replayOffset: number
  readonly replayTime: number
  /**
   * The limits under which records were refused as too far ahead. Each pair has the offset
   * of the last record that a limit refused, so that a replay refuses the same records.
   */
  readonly refused: readonly (readonly [offset: number, latestMs: number])[]
  /** The offset at which a bounded stream ends, or undefined for an endless stream. */
  readonly endOffset: number | undefined
  /** Format 15: how far `time` was ahead of the timestamp of its record. */
  readonly leadMs?: number | undefined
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
