import type { SinkRecord } from '../data/record.ts'

/** The buffered content of one object in the store, in any of the file formats. */
export interface Content {
  readonly sizeBytes: number
  /** True if more records would make the content too costly to encode. */
  readonly isFull: boolean
  /**
   * Returns a function that adds the record, or undefined if the record needs another file. Nothing
   * changes before that call, so a key is added only with its value. Unless `mayRefuse` is set,
   * Parquet also takes a record that changes a column's type. Throws `DataError`.
   */
  prepare(record: SinkRecord, mayRefuse: boolean): (() => void) | undefined
  /** Encodes the file and releases its buffers, so it can be called only once. */
  encode(): Promise<Buffer>
}
