import { ErrorCode } from '#protocol'
import { BrokerError } from '../../../client/broker-error.ts'
import type { KafkaClient } from '../../../client/kafka-client.ts'
import { Leaders } from '../../../client/leaders.ts'
import { listOffsets, OffsetTime } from '../../../client/offsets.ts'
import { type Assignment, Reader } from '../../../client/reader.ts'
import {
  describeUnreadable,
  type ReceivedRecord,
  type UnreadableBatch,
} from '../../../client/received-records.ts'
import { partitionKey } from '../../../client/topic-partition.ts'
import type { Narrowing } from './bounds.ts'

export type Range = Required<Assignment>

export interface ScanOptions {
  readonly signal: AbortSignal | undefined
  /** Both count offsets, of which not each has a record. */
  readonly onProgress: (read: number, total: number) => void
  readonly onNotice: (text: string) => void
}

/** Of one fetch. It may be many times as large when decompressed. */
const MAX_BYTES = 8 * 1024 * 1024
const TURN_MS = 200
/** A broker that has lost the end of a partition answers without an error and without records. */
const STALLED_MS = 60_000

export function sizeOf(ranges: readonly Range[]): number {
  return ranges.reduce((sum, { offset, endOffset }) => sum + endOffset - offset, 0)
}

/** Resolves to the committed records of each partition at this moment. */
export async function rangesOf(client: KafkaClient, topic: string): Promise<Range[]> {
  const { partitions } = await client.withRetries(() => Leaders.of(client, [topic]))
  const offsetsAt = (time: number) =>
    listOffsets(
      client,
      partitions.map((each) => ({ time, ...each })),
      'read_committed',
    )
  const [starts, ends] = await Promise.all([
    offsetsAt(OffsetTime.earliest),
    offsetsAt(OffsetTime.latest),
  ])
  return partitions.map((each, at) => ({
    offset: starts[at]?.offset ?? 0,
    endOffset: ends[at]?.offset ?? 0,
    ...each,
  }))
}

/**
 * Leaves out what has no wanted record. A record may be older than those before it, so only the
 * start of a time span narrows a range.
 */
export async function narrowed(
  client: KafkaClient,
  ranges: readonly Range[],
  narrowing: Narrowing,
): Promise<Range[]> {
  const wanted = ranges.flatMap((range) => {
    const bounds = narrowing(range.partition)
    return bounds === undefined ? [] : [{ range, bounds }]
  })
  const timed = wanted.filter(({ bounds }) => bounds.fromMs > 0)
  const firsts = await firstsSince(
    client,
    timed.map(({ range, bounds }) => ({ time: bounds.fromMs, ...range })),
  )
  return wanted
    .map(({ range, bounds }) => ({
      ...range,
      offset: Math.max(range.offset, bounds.fromOffset, firsts.get(range.partition) ?? 0),
      endOffset: Math.min(range.endOffset, bounds.toOffset + 1),
    }))
    .filter(({ offset, endOffset }) => offset < endOffset)
}

/** By partition, an offset before which all records are older than the time. */
async function firstsSince(client: KafkaClient, questions: readonly (Range & { time: number })[]) {
  const found = await listOffsets(client, questions)
  const firsts = new Map(
    found.map(({ partition, offset }) => [partition, offset < 0 ? Infinity : offset]),
  )
  // Kafka searches one segment only, whose records of that time may be the deleted ones.
  const doubted = questions.filter(({ offset }, at) => offset > 0 && (found[at]?.offset ?? -1) < 0)
  const newest = await listOffsets(
    client,
    doubted.map((each) => ({ ...each, time: OffsetTime.maxTimestamp })),
  )
  for (const [at, { partition, time }] of doubted.entries()) {
    const { timestampMs = -1 } = newest[at] ?? {}
    if (timestampMs < 0 || timestampMs >= time) firsts.delete(partition)
  }
  return firsts
}

/** Yields the committed records of the ranges, those of each partition in order. */
export async function* scan(
  client: KafkaClient,
  ranges: readonly Range[],
  { signal, onProgress, onNotice }: ScanOptions,
): AsyncGenerator<readonly ReceivedRecord[]> {
  if (ranges.length === 0) return
  const { clock } = client.world
  const unreadable: { count: number; first?: UnreadableBatch } = { count: 0 }
  const reader = new Reader(client, {
    isolation: 'read_committed',
    reset: 'earliest',
    maxBytes: MAX_BYTES,
    onUnreadable: (batch) => {
      unreadable.count += batch.lastOffset - batch.offset + 1
      unreadable.first ??= batch
    },
    onReset: (position) =>
      onNotice(`records of ${partitionKey(position)} were deleted before they could be read`),
  })
  const total = sizeOf(ranges)
  const reached = new Map(ranges.map(({ partition, offset }) => [partition, offset]))
  let [read, place, movedMs] = [0, '', clock.monotonicMs()]
  try {
    reader.assign(ranges)
    while (!reader.isAtEnd) {
      const records = await reader.next(TURN_MS)
      signal?.throwIfAborted()
      const last = records.at(-1)
      if (last !== undefined) {
        read += last.offset + 1 - (reached.get(last.partition) ?? 0)
        reached.set(last.partition, last.offset + 1)
      }
      onProgress(reader.isAtEnd ? total : read, total)
      if (last !== undefined) yield records
      const now = last === undefined ? JSON.stringify(reader.undelivered) : ''
      if (now === '' || now !== place) [place, movedMs] = [now, clock.monotonicMs()]
      if (clock.monotonicMs() - movedMs > STALLED_MS) {
        const names = reader.undelivered.slice(0, 3).map(partitionKey).join(', ')
        throw new BrokerError(
          ErrorCode.REQUEST_TIMED_OUT,
          `the last records of ${names} do not come`,
        )
      }
    }
  } finally {
    reader.close()
    const { count, first } = unreadable
    if (first) onNotice(`up to ${count} records are left out: ${describeUnreadable(first)}`)
  }
}
