import { baseOffsetOf, lastOffsetDeltaOf } from '../../../records/batch.ts'
import {
  CodecError,
  DecompressionLimitError,
  type DecompressionLimits,
} from '../../../records/codecs/codec.ts'
import { recordsOf } from '../../../records/decompress.ts'
import { RecordCursor } from '../../../records/record-cursor.ts'

/**
 * A batch whose records cannot be read although its checksum is right. Compaction keeps it as it
 * is, and uses none of its keys.
 */
export interface UnreadableBatch {
  readonly offset: number
  readonly reason: string
  /** Whether a consumer may still be able to read some of the batch's records. */
  readonly mayHaveRecords: boolean
}

/** Returns the records of the batch at `at`, if all of them can be read. */
export function recordsToCompact(
  bytes: Buffer,
  at: number,
  limits: DecompressionLimits,
): RecordCursor | UnreadableBatch {
  const offset = baseOffsetOf(bytes, at)
  try {
    const cursor = recordsOf(bytes, at, limits)
    const reason = defectOf(cursor, lastOffsetDeltaOf(bytes, at))
    cursor.rewind()
    return reason === undefined ? cursor : { offset, reason, mayHaveRecords: true }
  } catch (error) {
    if (!(error instanceof CodecError)) throw error
    const mayHaveRecords = error instanceof DecompressionLimitError
    return { offset, reason: error.message, mayHaveRecords }
  }
}

export function isUnreadable(found: RecordCursor | UnreadableBatch): found is UnreadableBatch {
  return !(found instanceof RecordCursor)
}

function defectOf(cursor: RecordCursor, lastOffsetDelta: number): string | undefined {
  let previous = -1
  while (cursor.next()) {
    const { offsetDelta } = cursor
    if (offsetDelta <= previous || offsetDelta > lastOffsetDelta) {
      return 'the offset of a record is wrong'
    }
    previous = offsetDelta
  }
  return cursor.defect
}

/** The most unreadable batches that are logged, since each compaction reports them again. */
const MAX_LISTED_BATCHES = 10

/**
 * The unreadable batches that a compaction has passed so far. Plain data, so that it can be sent to
 * another thread.
 */
export interface UnreadableBatches {
  count: number
  readonly first: UnreadableBatch[]
  /**
   * Whether later tombstones must stay: without them, the keys that they delete in such a batch
   * would come back.
   */
  holdsTombstones: boolean
}

export function noUnreadableBatches(): UnreadableBatches {
  return { count: 0, first: [], holdsTombstones: false }
}

export function addUnreadable(batches: UnreadableBatches, batch: UnreadableBatch): void {
  if (batches.count++ < MAX_LISTED_BATCHES) batches.first.push(batch)
  batches.holdsTombstones ||= batch.mayHaveRecords
}
