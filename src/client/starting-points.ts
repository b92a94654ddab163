import type { KafkaClient } from './kafka-client.ts'
import { startsOfLast } from './last-records.ts'
import { type IsolationLevel, listOffsets, OffsetTime } from './offsets.ts'
import type { Position, TopicPartition } from './topic-partition.ts'

/** Where to start reading. `last` counts records before the end, `skipped` after the beginning. */
export type Start =
  | 'earliest'
  | 'latest'
  | { readonly offset: number }
  | { readonly timeMs: number }
  | { readonly last: number }
  | { readonly skipped: number }

/**
 * Returns the offsets in the order of the partitions. An offset or a time after the last record
 * stands for the end. With `read_committed`, `latest` and `last` end at the first open transaction.
 */
export async function startingPoints(
  client: KafkaClient,
  partitions: readonly TopicPartition[],
  start: Start,
  isolation: IsolationLevel = 'read_uncommitted',
): Promise<Position[]> {
  const at = async (time: number, level?: IsolationLevel) => {
    const responses = await listOffsets(
      client,
      partitions.map((partition) => ({ ...partition, time })),
      level,
    )
    return responses.map(({ offset }) => offset)
  }
  if (typeof start === 'string') return located(partitions, await at(OffsetTime[start], isolation))
  const ends = await at(OffsetTime.latest, 'last' in start ? isolation : undefined)
  if ('offset' in start) {
    return located(
      partitions,
      ends.map((end) => Math.min(end, start.offset)),
    )
  }
  if ('timeMs' in start) {
    const found = await at(start.timeMs)
    return located(
      partitions,
      found.map((offset, index) => (offset < 0 ? (ends[index] ?? 0) : offset)),
    )
  }
  const beginnings = await at(OffsetTime.earliest)
  const ranges = partitions.map((partition, index) => ({
    ...partition,
    startOffset: beginnings[index] ?? 0,
    endOffset: ends[index] ?? 0,
  }))
  return located(
    partitions,
    'last' in start
      ? await startsOfLast(client, ranges, start.last, isolation)
      : ranges.map(({ startOffset, endOffset }) =>
          Math.min(endOffset, startOffset + start.skipped),
        ),
  )
}

function located(partitions: readonly TopicPartition[], offsets: readonly number[]): Position[] {
  return partitions.map((partition, index) => ({ ...partition, offset: offsets[index] ?? 0 }))
}
