import type { SinkRecord } from '../data/record.ts'

/** The values of records in one object of the store, in one of the formats. */
export interface Content {
  /** The memory that it takes. */
  readonly sizeBytes: number
  /** More records would make it too costly to encode. */
  readonly isFull: boolean
  /**
   * Returns what adds the record, or undefined if it needs another file. Throws `DataError`. Nothing
   * changes until then, so that a key is added only with its value. Without `mayRefuse`, a format
   * that can do so takes a record that changes the type of a column.
   */
  prepare(record: SinkRecord, mayRefuse: boolean): (() => void) | undefined
  /** Can be called once. */
  encode(): Promise<Buffer>
}
