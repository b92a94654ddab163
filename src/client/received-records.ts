import { ErrorCode, type FetchResponse } from '#protocol'
import {
  baseOffsetOf,
  isControl,
  isLogAppendTime,
  isTransactional,
  LENGTH_PREFIX_BYTES,
  lastOffsetOf,
  leaderEpochOf,
  producerIdOf,
  recordTimestampOf,
  sizeOf,
} from '../records/batch.ts'
import { DEFAULT_DECOMPRESSION_LIMITS } from '../records/codecs/codec.ts'
import { recordsOrDefect } from '../records/decompress.ts'
import type { RecordCursor } from '../records/record-cursor.ts'
import { BrokerError } from './broker-error.ts'

export interface ReceivedRecord {
  readonly topic: string
  readonly partition: number
  readonly offset: number
  readonly timestampMs: number
  readonly isLogAppendTime: boolean
  readonly isTransactional: boolean
  readonly leaderEpoch: number
  readonly key: Buffer | null
  readonly value: Buffer | null
  readonly headers: readonly { readonly key: string; readonly value: Buffer | null }[]
}

/**
 * A stored batch with records that cannot be decompressed or are malformed. Those before the fault
 * are delivered.
 */
export interface UnreadableBatch {
  readonly topic: string
  readonly partition: number
  readonly offset: number
  readonly lastOffset: number
  readonly reason: string
}

export function describeUnreadable(batch: UnreadableBatch): string {
  const { topic, partition, offset, lastOffset, reason } = batch
  const place = offset === lastOffset ? `offset ${offset}` : `offsets ${offset} to ${lastOffset}`
  return `the batch at ${place} of ${topic}-${partition} cannot be read (${reason})`
}

/** Throws for an unreadable batch. Readers that must not miss a record use it as `onUnreadable`. */
export function refuseUnreadable(batch: UnreadableBatch): never {
  throw new BrokerError(ErrorCode.INVALID_RECORD, describeUnreadable(batch))
}

type FetchedPartition = Pick<
  FetchResponse['responses'][number]['partitions'][number],
  'partitionIndex' | 'records' | 'abortedTransactions'
>

/**
 * Returns the records of one partition in a Fetch response, starting at `position`. Omits control
 * records, and records of aborted transactions if the broker lists those. `nextOffset` is the
 * position of the next fetch. `isWanted` is called with ascending offsets.
 */
export function recordsFrom(
  topic: string,
  { partitionIndex: partition, records: chunks, abortedTransactions }: FetchedPartition,
  position: number,
  onUnreadable: (batch: UnreadableBatch) => void = refuseUnreadable,
  isWanted?: (offset: number) => boolean,
): { readonly records: ReceivedRecord[]; readonly nextOffset: number } {
  const records: ReceivedRecord[] = []
  let nextOffset = position
  const bytes = joined(chunks)
  const toAbort = [...(abortedTransactions ?? [])].sort((a, b) => a.firstOffset - b.firstOffset)
  const aborted = new Set<number>()
  for (let at = 0; at + LENGTH_PREFIX_BYTES <= bytes.length;) {
    const end = at + sizeOf(bytes, at)
    // The last batch may be incomplete.
    if (end > bytes.length) break
    const baseOffset = baseOffsetOf(bytes, at)
    const lastOffset = lastOffsetOf(bytes, at)
    const producerId = producerIdOf(bytes, at)
    while ((toAbort[0]?.firstOffset ?? Infinity) <= lastOffset) {
      aborted.add(toAbort.shift()?.producerId ?? -1)
    }
    const ofTransaction = isTransactional(bytes, at)
    const isHidden = ofTransaction && aborted.has(producerId)
    if (isControl(bytes, at)) {
      // Any marker ends the transaction, also one whose record compaction has removed.
      aborted.delete(producerId)
    } else if (!isHidden) {
      const cursor = recordsOrDefect(bytes, at, DEFAULT_DECOMPRESSION_LIMITS)
      while (cursor.next()) {
        const offset = baseOffset + cursor.offsetDelta
        if (offset < position || isWanted?.(offset) === false) continue
        records.push(recordAt(cursor, topic, partition, bytes, at))
      }
      const { defect: reason } = cursor
      if (reason !== undefined)
        onUnreadable({ topic, partition, offset: baseOffset, lastOffset, reason })
    }
    nextOffset = lastOffset + 1
    at = end
  }
  return { records, nextOffset }
}

/** Returns the current record of a cursor in the batch at `at`. */
export function recordAt(
  cursor: RecordCursor,
  topic: string,
  partition: number,
  bytes: Buffer,
  at: number,
): ReceivedRecord {
  return {
    topic,
    partition,
    offset: baseOffsetOf(bytes, at) + cursor.offsetDelta,
    timestampMs: recordTimestampOf(bytes, at, cursor.timestampDelta),
    isLogAppendTime: isLogAppendTime(bytes, at),
    isTransactional: isTransactional(bytes, at),
    leaderEpoch: leaderEpochOf(bytes, at),
    key: cursor.key(),
    value: cursor.value(),
    headers: cursor.headerCount === 0 ? NO_HEADERS : cursor.headers(),
  }
}

function joined(chunks: readonly Buffer[] | null): Buffer {
  const [only, ...more] = chunks ?? []
  if (only === undefined) return NOTHING
  return more.length === 0 ? only : Buffer.concat([only, ...more])
}

const NOTHING = Buffer.alloc(0)
const NO_HEADERS: ReceivedRecord['headers'] = []
