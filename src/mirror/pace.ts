import type { ProducerPace } from '#protocol'
import { fetchedBatches } from '../client/fetched-batches.ts'
import { Fetcher, type Take } from '../client/fetcher.ts'
import type { KafkaClient } from '../client/kafka-client.ts'
import { offsetsAt } from '../client/offsets.ts'
import { type Position, partitionKey, type TopicPartition } from '../client/topic-partition.ts'
import { isControl, lastOffsetOf, maxTimestampOf, producerIdOf } from '../records/batch.ts'

const LOOK_BACK_MS = 600_000
const MAX_READ_BYTES = 128 * 1024 * 1024
/** The most by which a producer's clock is assumed to differ from this broker's. */
const CLOCK_SKEW_MS = 60_000
const PARTITIONS_PER_FETCH = 64
const PARTITION_MAX_BYTES = 64 * 1024
const FIRST_STEP_OFFSETS = 4

interface Range extends Position {
  readonly endOffset: number
}

interface Write {
  readonly topic: string
  readonly producerId: number
  readonly atMs: number
}

/**
 * Returns the longest recent pause of a producer that may write again, by the timestamps in the
 * copies. All writes to a topic also count as one producer, since a job that runs at intervals has
 * a new producer id each time.
 */
export async function slowestPace(
  client: KafkaClient,
  ends: readonly Position[],
): Promise<ProducerPace | undefined> {
  const nowMs = client.world.clock.now()
  const writes = await latestWrites(client, await rangesSince(client, ends, nowMs - LOOK_BACK_MS))
  const recent = writes.filter(
    ({ atMs }) => atMs >= nowMs - LOOK_BACK_MS && atMs <= nowMs + CLOCK_SKEW_MS,
  )
  const paces = new Map<string, { topic: string; pauseMs: number; lastMs: number }>()
  for (const { topic, producerId, atMs } of recent.sort((one, other) => one.atMs - other.atMs)) {
    for (const writer of [topic, producerId < 0 ? `${topic} without id` : `id ${producerId}`]) {
      const pace = paces.getOrInsertComputed(writer, () => ({ topic, pauseMs: 0, lastMs: atMs }))
      Object.assign(pace, { pauseMs: Math.max(pace.pauseMs, atMs - pace.lastMs), lastMs: atMs })
    }
  }
  let slowest: ProducerPace | undefined
  for (const { topic, pauseMs, lastMs } of paces.values()) {
    const hasEnded = nowMs - lastMs > 2 * pauseMs + CLOCK_SKEW_MS
    if (!hasEnded && pauseMs > (slowest?.pauseMs ?? 0)) slowest = { topic, pauseMs }
  }
  return slowest
}

async function rangesSince(
  client: KafkaClient,
  ends: readonly Position[],
  time: number,
): Promise<Range[]> {
  const starts = await offsetsAt(client, ends, time)
  return ends.flatMap(({ topic, partition, offset: endOffset }) => {
    const offset = starts.get(partitionKey({ topic, partition })) ?? -1
    return offset >= 0 && offset < endOffset ? { topic, partition, offset, endOffset } : []
  })
}

/** Reads backwards in growing steps, so that the byte limit drops only the oldest writes. */
async function latestWrites(client: KafkaClient, ranges: readonly Range[]): Promise<Write[]> {
  const topics = ranges.map(({ topic }) => topic)
  const fetcher = new Fetcher(client, topics, 'read_uncommitted', PARTITION_MAX_BYTES)
  const writes: Write[] = []
  let readBytes = 0
  for (let left = ranges, step = FIRST_STEP_OFFSETS; left.length > 0; step *= 2) {
    const parts = left.map((one) => ({
      ...one,
      offset: Math.max(one.offset, one.endOffset - step),
    }))
    const unread = new Map(parts.map((part) => [partitionKey(part), part]))
    const endOf = (partition: TopicPartition) => unread.get(partitionKey(partition))?.endOffset ?? 0
    const wholeCount = writes.length
    const take: Take = (fetched, position) => {
      let { offset } = position
      for (const { records } of fetchedBatches(fetched)) {
        const batch = records?.[0]
        if (batch === undefined || offset >= endOf(position)) break
        const [producerId, atMs] = [producerIdOf(batch, 0), maxTimestampOf(batch, 0)]
        if (!isControl(batch, 0)) writes.push({ topic: position.topic, producerId, atMs })
        readBytes += batch.length
        offset = lastOffsetOf(batch, 0) + 1
      }
      return offset
    }
    while (unread.size > 0) {
      // An incomplete step is dropped, since its missing writes would look like a pause.
      if (readBytes > MAX_READ_BYTES && left !== ranges) return writes.slice(0, wholeCount)
      const some = [...unread.values()].slice(0, PARTITIONS_PER_FETCH)
      for (const moved of await fetcher.next(some, take)) {
        const endOffset = endOf(moved)
        if (moved.offset < endOffset) unread.set(partitionKey(moved), { ...moved, endOffset })
        else unread.delete(partitionKey(moved))
      }
    }
    left = left
      .map((one) => ({ ...one, endOffset: one.endOffset - step }))
      .filter(({ offset, endOffset }) => offset < endOffset)
  }
  return writes
}
