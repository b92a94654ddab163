import {
  baseOffsetOf,
  isControl,
  isTransactional,
  LENGTH_PREFIX_BYTES,
  lastOffsetOf,
  producerIdOf,
  recordCountOf,
  sizeOf,
} from '../records/batch.ts'
import { DEFAULT_DECOMPRESSION_LIMITS } from '../records/codecs/codec.ts'
import { recordsOrDefect } from '../records/decompress.ts'
import {
  type ReceivedRecord,
  recordAt,
  type recordsFrom,
  type UnreadableBatch,
} from './received-records.ts'

export type FetchedPartition = Parameters<typeof recordsFrom>[1]

/**
 * Splits a partition of a Fetch response into one part for each complete batch, for `recordsFrom`.
 * A reader can then pause between batches: a megabyte may be a gigabyte when decompressed.
 */
export function* fetchedBatches(fetched: FetchedPartition): Generator<FetchedPartition> {
  const inOrder = [...(fetched.abortedTransactions ?? [])].sort(
    (left, right) => left.firstOffset - right.firstOffset,
  )
  const aborted = Map.groupBy(inOrder, ({ producerId }) => producerId)
  let rest = Buffer.concat(fetched.records ?? [])
  while (rest.length >= LENGTH_PREFIX_BYTES && rest.length >= sizeOf(rest, 0)) {
    const batch = rest.subarray(0, sizeOf(rest, 0))
    rest = rest.subarray(batch.length)
    const own = aborted.get(producerIdOf(batch, 0)) ?? []
    const { partitionIndex } = fetched
    yield { partitionIndex, records: [batch], abortedTransactions: own.slice(0, 1) }
    const hasBegun = (own[0]?.firstOffset ?? Infinity) <= baseOffsetOf(batch, 0)
    if (hasBegun && isControl(batch, 0)) own.shift()
  }
}

/** Reports whether compaction has removed records from what was fetched at `position`. */
export function hasGap(fetched: FetchedPartition, position: number): boolean {
  let next = position
  for (const { records } of fetchedBatches(fetched)) {
    const batch = records![0]!
    const first = Math.min(next, baseOffsetOf(batch, 0))
    next = lastOffsetOf(batch, 0) + 1
    if (recordCountOf(batch, 0) < next - first) return true
  }
  return false
}

/**
 * Yields the records of one part from `fetchedBatches` one at a time, since a batch may have a
 * million. Returns the offset after the batch.
 */
export function* recordsOfBatch(
  topic: string,
  { partitionIndex: partition, records, abortedTransactions }: FetchedPartition,
  position: number,
  onUnreadable: (batch: UnreadableBatch) => void,
): Generator<ReceivedRecord, number> {
  const batch = records?.[0]
  if (batch === undefined) return position
  const offset = baseOffsetOf(batch, 0)
  const lastOffset = lastOffsetOf(batch, 0)
  const isAborted =
    isTransactional(batch, 0) && (abortedTransactions?.[0]?.firstOffset ?? Infinity) <= lastOffset
  if (isControl(batch, 0) || isAborted) return lastOffset + 1
  const cursor = recordsOrDefect(batch, 0, DEFAULT_DECOMPRESSION_LIMITS)
  while (cursor.next()) {
    if (offset + cursor.offsetDelta >= position) yield recordAt(cursor, topic, partition, batch, 0)
  }
  const { defect: reason } = cursor
  if (reason !== undefined) onUnreadable({ topic, partition, offset, lastOffset, reason })
  return lastOffset + 1
}
