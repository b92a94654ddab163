import type { KafkaClient } from './kafka-client.ts'
import { listOffsets, OffsetTime } from './offsets.ts'
import type { Position, TopicPartition } from './topic-partition.ts'

/** Where to start reading. `last` is a number of records before the end. */
export type Start =
  | 'earliest'
  | 'latest'
  | { readonly offset: number }
  | { readonly timeMs: number }
  | { readonly last: number }

/**
 * Returns the offsets in the order of the partitions. A time after the last record stands for the
 * end.
 */
export async function startingPoints(
  client: KafkaClient,
  partitions: readonly TopicPartition[],
  start: Start,
): Promise<Position[]> {
  if (typeof start === 'object' && 'offset' in start) {
    return partitions.map((partition) => ({ ...partition, offset: start.offset }))
  }
  const at = async (time: number) => {
    const responses = await listOffsets(
      client,
      partitions.map((partition) => ({ ...partition, time })),
    )
    return responses.map(({ offset }) => offset)
  }
  if (typeof start === 'string') return located(partitions, await at(OffsetTime[start]))
  const ends = await at(OffsetTime.latest)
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
    ends.map((end, index) => Math.max(beginnings[index] ?? 0, end - start.last)),
  )
}

function located(partitions: readonly TopicPartition[], offsets: readonly number[]): Position[] {
  return partitions.map((partition, index) => ({ ...partition, offset: offsets[index] ?? 0 }))
}
