import type { KeyedRecord } from '../../broker/backup/batches.ts'
import { QueryError, resourcesOf } from '../../services/sql/continuous/contract.ts'
import type { PartitionCheckpoint } from '../../services/sql/continuous/input/stream-checkpoint.ts'
import {
  CHECKPOINT_KEY,
  type Checkpoint,
  decodeCheckpoint,
  encodeCheckpoint,
} from '../../services/sql/continuous/state/checkpoint.ts'
import type { RestoredEnds } from './clamped-groups.ts'

const STATE_PREFIX = resourcesOf('').stateTopic

export function isQueryState(topic: string): boolean {
  return topic.startsWith(STATE_PREFIX)
}

/**
 * Limits the offsets of continuous queries to the ends of the restored logs. A query that kept a
 * later offset would skip the new records before it.
 */
export class ClampedQueries {
  /** The names of the queries that had read beyond the restored logs. */
  readonly moved: string[] = []
  readonly #topics: readonly RestoredEnds[]

  constructor(topics: readonly RestoredEnds[]) {
    this.#topics = topics
  }

  /** Returns the records to restore for a query's state topic. */
  state(topic: string, records: readonly KeyedRecord[]): KeyedRecord[] {
    return records.map((record) => {
      if (record.value === null || String(record.key) !== CHECKPOINT_KEY) return record
      const before = checkpointIn(record.value, topic)
      if (before === undefined) return record
      const value = encodeCheckpoint(this.#clamped(before))
      if (value.equals(encodeCheckpoint(before))) return record
      this.moved.push(topic.slice(STATE_PREFIX.length))
      return { ...record, value }
    })
  }

  /** Limits a checkpoint's offsets. Missing or replaced topics are left for the query to notice. */
  #clamped(checkpoint: Checkpoint): Checkpoint {
    const streams = checkpoint.streams.map((stream) => {
      const ends = this.#topics.find(({ topicId }) => topicId === stream.topicId)?.endOffsets
      const partitions = stream.partitions.map((each, at) => endingAt(each, ends?.[at] ?? Infinity))
      return { ...stream, partitions }
    })
    const tables = checkpoint.tables.map((table) => {
      const ends = this.#topics.find(({ name }) => name === table.topic)?.endOffsets
      const offsets = table.offsets.map((offset, at) => Math.min(offset, ends?.[at] ?? Infinity))
      return { ...table, offsets }
    })
    return { ...checkpoint, streams, tables }
  }
}

/** Decodes a checkpoint. An unreadable one yields undefined, and its query will report it. */
function checkpointIn(bytes: Buffer, topic: string): Checkpoint | undefined {
  try {
    return decodeCheckpoint(bytes, topic)
  } catch (error) {
    if (error instanceof QueryError) return undefined
    throw error
  }
}

function endingAt(partition: PartitionCheckpoint, end: number): PartitionCheckpoint {
  const { offset, replayOffset, refused, endOffset } = partition
  return {
    ...partition,
    offset: Math.min(offset, end),
    replayOffset: Math.min(replayOffset, end),
    refused: refused.map(([until, latestMs]) => [Math.min(until, end - 1), latestMs] as const),
    endOffset: endOffset === undefined ? undefined : Math.min(endOffset, end),
  }
}
