// The part of a checkpoint that has the positions of a stream.

export interface PartitionCheckpoint {
  /** Of the next record. */
  readonly offset: number
  /** The largest event time before it. */
  readonly time: number
  /** The same two for the first record that may be in an open window. */
  readonly replayOffset: number
  readonly replayTime: number
  /** Up to each of these offsets, times after the other number were too far in the future. */
  readonly refused: readonly (readonly [offset: number, latestMs: number])[]
  /** Of a bounded stream. */
  readonly endOffset: number | undefined
}

export interface StreamCheckpoint {
  readonly topicId: string
  readonly partitions: readonly PartitionCheckpoint[]
}
