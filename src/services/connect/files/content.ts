import type { SinkRecord } from '../data/record.ts'

/** The records of one file, in one of the formats. */
export interface Content {
  readonly count: number
  /** The memory that it takes. */
  readonly sizeBytes: number
  /** More records would make it too costly to encode. */
  readonly isFull: boolean
  /**
   * Adds a record, or throws `DataError`. With `mayRefuse`, it returns false for a record that
   * would change the type of a column. A record that is not added changes nothing.
   */
  add(record: SinkRecord, mayRefuse: boolean): boolean
  /** Can be called once. */
  encode(): Promise<Buffer>
}

/** Begins the content of a file of this topic, in the format that the end of its key tells. */
export type StartContent = (key: string, topic: string) => Content
