import { ErrorCode } from '#protocol'
import { BrokerError } from '../../../client/broker-error.ts'
import type { KafkaClient } from '../../../client/kafka-client.ts'
import { Leaders } from '../../../client/leaders.ts'
import { listOffsets, OffsetTime } from '../../../client/offsets.ts'
import { type Assignment, Reader } from '../../../client/reader.ts'
import { describeUnreadable, type ReceivedRecord } from '../../../client/received-records.ts'
import { partitionKey } from '../../../client/topic-partition.ts'
import { SqlError } from '../engine/sql-error.ts'

export interface Range extends Required<Assignment> {
  /** Whether it ends at an open transaction, and the partition goes on after that. */
  readonly isCutShort?: boolean
}

export interface ScanOptions {
  readonly signal: AbortSignal | undefined
  /** Both numbers count offsets, and some offsets have no record. */
  readonly onProgress?: (read: number, total: number) => void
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
  const offsetsAt = (time: number, isolation: Parameters<typeof listOffsets>[2]) =>
    listOffsets(
      client,
      partitions.map((each) => ({ time, ...each })),
      isolation,
    )
  const [starts, highs] = await Promise.all([
    offsetsAt(OffsetTime.earliest, 'read_committed'),
    offsetsAt(OffsetTime.latest, 'read_uncommitted'),
  ])
  const ends = await offsetsAt(OffsetTime.latest, 'read_committed')
  return partitions.map((each, at) => ({
    offset: starts[at]?.offset ?? 0,
    endOffset: ends[at]?.offset ?? 0,
    isCutShort: (ends[at]?.offset ?? 0) < (highs[at]?.offset ?? 0),
    ...each,
  }))
}

/**
 * Yields the committed records of the ranges, those of each partition in order. Throws `SqlError`
 * rather than leave some out.
 */
export async function* scan(
  client: KafkaClient,
  ranges: readonly Range[],
  { signal, onProgress }: ScanOptions,
): AsyncGenerator<readonly ReceivedRecord[]> {
  if (ranges.length === 0) return
  const { clock } = client.world
  let failure: SqlError | undefined
  const reader = new Reader(client, {
    isolation: 'read_committed',
    reset: 'earliest',
    maxBytes: MAX_BYTES,
    partBytes: PART_BYTES,
    onUnreadable: (batch) => {
      const advice = 'A condition on partition and offset reads the records before or after it'
      failure ??= new SqlError(`${describeUnreadable(batch)}. ${advice}`)
    },
    // Before a partition's first record is read, a deletion only moves its start.
    onReset: (position, offset) => {
      const start = ranges.find(({ partition }) => partition === position.partition)?.offset
      if (position.offset === start && offset > start) return
      const what = `records of ${partitionKey(position)} were deleted while the statement read it`
      failure ??= new SqlError(`${what}. Run it again, or leave the oldest out by their timestamp`)
    },
  })
  const total = sizeOf(ranges)
  const reached = new Map(ranges.map(({ partition, offset }) => [partition, offset]))
  let [read, place, movedMs] = [0, '', clock.monotonicMs()]
  try {
    reader.assign(ranges)
    while (!reader.isAtEnd) {
      const records = await reader.next(TURN_MS)
      signal?.throwIfAborted()
      if (failure !== undefined) throw failure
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
  }
}
