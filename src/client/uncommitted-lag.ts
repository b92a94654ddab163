import { inChunks } from '../base/in-chunks.ts'
import { ifAvailable } from './broker-error.ts'
import type { KafkaClient } from './kafka-client.ts'
import { listOffsets, type OffsetQuestion, OffsetTime, PARTITIONS_PER_REQUEST } from './offsets.ts'
import { partitionKey, type TopicPartition } from './topic-partition.ts'

/** A partition that a group reads, and in which it has no committed offset. */
export interface Uncommitted extends TopicPartition {
  /** Since when the group reads the topic. Only Ottla's coordinators tell it. */
  readonly sinceMs: number | undefined
  /** Undefined if the partition has no leader. */
  readonly endOffset: number | undefined
}

/**
 * Adds the lag of each partition: the records since the group began to read it, or 0 if it is
 * empty. With only older records the lag is unknown, because the group may have skipped them or be
 * stuck on them.
 */
export async function withUncommittedLag<Partition extends Uncommitted>(
  client: KafkaClient,
  partitions: readonly Partition[],
): Promise<(Partition & { readonly lag: number | undefined })[]> {
  const questions = partitions.flatMap(({ topic, partition, sinceMs, endOffset }) => {
    if (!endOffset) return []
    const times = sinceMs === undefined ? [OffsetTime.earliest] : [OffsetTime.earliest, sinceMs]
    return times.map((time) => ({ topic, partition, time }))
  })
  const offsets = await offsetsOf(client, questions)
  return partitions.map((each) => {
    const { endOffset, sinceMs } = each
    const at = (time: number) => offsets.get(keyOf(each, time)) ?? -1
    const first = sinceMs === undefined ? -1 : at(sinceMs)
    const isEmpty = endOffset === 0 || at(OffsetTime.earliest) === endOffset
    const counted = first < 0 || endOffset === undefined ? undefined : endOffset - first
    return { lag: isEmpty ? 0 : counted && Math.max(0, counted), ...each }
  })
}

/** Asks in rounds, since a request may name a partition only once. Failed answers are left out. */
async function offsetsOf(client: KafkaClient, questions: readonly OffsetQuestion[]) {
  const distinct = new Map(questions.map((each) => [keyOf(each, each.time), each]))
  const rounds = new Map<number, OffsetQuestion[]>()
  for (const own of Map.groupBy([...distinct.values()], partitionKey).values()) {
    for (const [round, question] of own.entries())
      rounds.getOrInsertComputed(round, () => []).push(question)
  }
  const offsets = new Map<string, number>()
  for (const round of rounds.values()) {
    for (const some of inChunks(round, PARTITIONS_PER_REQUEST)) {
      const found = await ifAvailable(listOffsets(client, some))
      // A leader that is gone would cost every further round its timeout.
      if (found.length === 0) return offsets
      for (const [at, each] of found.entries())
        offsets.set(keyOf(each, some[at]!.time), each.offset)
    }
  }
  return offsets
}

function keyOf(partition: TopicPartition, time: number): string {
  return `${partitionKey(partition)} ${time}`
}

/**
 * Sums the lag of a group. The sum is unknown if an end offset is, or the lag behind a committed
 * offset, and if it would be 0 only for lack of knowledge.
 */
export function totalLag(
  partitions: readonly {
    readonly committed?: unknown
    readonly endOffset?: number | undefined
    readonly lag: number | undefined
  }[],
): number | undefined {
  const unknown = partitions.filter(({ lag }) => lag === undefined)
  if (unknown.some((each) => each.committed !== undefined || each.endOffset === undefined))
    return undefined
  const total = partitions.reduce((sum, { lag = 0 }) => sum + lag, 0)
  return total === 0 && (unknown.length > 0 || partitions.length === 0) ? undefined : total
}
