import type { SinkRecord } from '../data/record.ts'

/** The records of one file, in one of the formats. */
export interface Content {
  readonly count: number
  /** Of the memory that it takes. */
  readonly sizeBytes: number
  /** More records would make it too costly to encode. */
  readonly isFull: boolean
  /**
   * Returns false if it may refuse, and the record would change the type of a column. Throws
   * `DataError`. In both cases it stays as it was.
   */
  add(record: SinkRecord, mayRefuse: boolean): boolean
  /** Can be called once. */
  encode(): Promise<Buffer>
}

/** Begins the content of a file of this topic, in the format that the end of its key tells. */
export type StartContent = (key: string, topic: string) => Content
