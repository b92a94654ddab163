import type { RecordHeader } from '../../../records/record-cursor.ts'

/** Selects committed records of one key. The latest is `{ key, maxRecords: 1, maxBytes: 1 }`. */
export interface KeyQuery {
  readonly key: Buffer
  /** The most records to return, at least 1. */
  readonly maxRecords: number
  /** Limit on keys, values and headers together. The first record is returned whatever its size. */
  readonly maxBytes: number
  /** Selects only records at or above this offset. */
  readonly fromOffset?: number | undefined
  /** Selects only records below this offset. */
  readonly beforeOffset?: number | undefined
  /** Selects only records whose timestamp is at most this time. */
  readonly asOfMs?: number | undefined
  /** Whether to return the oldest record first. By default the newest comes first. */
  readonly oldestFirst?: boolean | undefined
}

export interface KeyRecord {
  readonly offset: number
  readonly timestampMs: number
  readonly isLogAppendTime: boolean
  /** The value, or null for a tombstone, which is part of the history like any record. */
  readonly value: Buffer | null
  readonly headers: readonly RecordHeader[]
}

export interface KeyPage {
  readonly records: readonly KeyRecord[]
  /** True if a limit has ended the page. The next one continues past the last of `records`. */
  readonly hasMore: boolean
  /**
   * The offset of the key's latest committed record, whatever the query selects; -1 if there is
   * none or it is a tombstone. No record of the page is newer than that record. A conditional
   * append that expects it succeeds unless somebody else has written to the key.
   */
  readonly expectedOffset: number
}
