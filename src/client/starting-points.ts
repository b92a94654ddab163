import type { KafkaClient } from './kafka-client.ts'
import { listOffsets, OffsetTime } from './offsets.ts'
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
 * stands for the end.
 */
export async function startingPoints(
  client: KafkaClient,
  partitions: readonly TopicPartition[],
  start: Start,
): Promise<Position[]> {
  const at = async (time: number) => {
    const responses = await listOffsets(
      client,
      partitions.map((partition) => ({ ...partition, time })),
    )
    return responses.map(({ offset }) => offset)
  }
  if (typeof start === 'string') return located(partitions, await at(OffsetTime[start]))
  const ends = await at(OffsetTime.latest)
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
  return located(
    partitions,
    ends.map((end, index) => {
      const beginning = beginnings[index] ?? 0
      return 'last' in start
        ? Math.max(beginning, end - start.last)
        : Math.min(end, beginning + start.skipped)
    }),
  )
}

function located(partitions: readonly TopicPartition[], offsets: readonly number[]): Position[] {
  return partitions.map((partition, index) => ({ ...partition, offset: offsets[index] ?? 0 }))
}
