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

export type Range = Required<Assignment>

export interface ScanOptions {
  readonly signal: AbortSignal | undefined
  /** Both numbers count offsets, and some offsets have no record. */
  readonly onProgress?: (read: number, total: number) => void
  readonly onNotice?: (text: string) => void
}

/** The size of one fetch, which may be many times as large when decompressed. */
const MAX_BYTES = 8 * 1024 * 1024
const PART_BYTES = 2 * 1024 * 1024
const TURN_MS = 200
/** A scan fails after this long without progress, as when a broker waits for its bucket. */
const STALLED_MS = 60_000

export function sizeOf(ranges: readonly Range[]): number {
  return ranges.reduce((sum, { offset, endOffset }) => sum + endOffset - offset, 0)
}

/** Resolves to the range of committed offsets that each partition has at this moment. */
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
    partBytes: PART_BYTES,
    onUnreadable: (batch) => {
      unreadable.count += batch.lastOffset - batch.offset + 1
      unreadable.first ??= batch
    },
    onReset: (position) =>
      onNotice?.(`records of ${partitionKey(position)} were deleted before they could be read`),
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
      onProgress?.(reader.isAtEnd ? total : read, total)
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
    if (first) onNotice?.(`up to ${count} records are left out: ${describeUnreadable(first)}`)
  }
}
