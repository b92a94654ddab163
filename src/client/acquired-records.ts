import type { ShareFetchResponse } from '#protocol'
import { type ReceivedRecord, recordsFrom, type UnreadableBatch } from './received-records.ts'

/** Acknowledgement types. A gap is an acquired offset that has no record. */
export const Acknowledge = { gap: 0, accept: 1, release: 2, reject: 3 } as const

export interface Acknowledgement {
  readonly firstOffset: number
  readonly lastOffset: number
  readonly type: number
}

export interface AcquiredRecord extends ReceivedRecord {
  /** How often the record has been delivered to its share group, counted from 1. */
  readonly deliveryCount: number
}

export interface MissingRecords extends Acknowledgement {
  readonly deliveryCount: number
}

type FetchedPartition = Pick<
  ShareFetchResponse['responses'][number]['partitions'][number],
  'partitionIndex' | 'records' | 'acquiredRecords'
>

/**
 * Returns the records of one partition in a ShareFetch response that the member has acquired; the
 * batches may contain others. `missing` acknowledges acquired offsets without a record: as gaps for
 * transaction markers and compacted records, and as rejected for unreadable records.
 */
export function acquiredRecordsFrom(
  topic: string,
  fetched: FetchedPartition,
  onUnreadable: (batch: UnreadableBatch) => void,
): { readonly records: AcquiredRecord[]; readonly missing: MissingRecords[] } {
  const ranges = [...fetched.acquiredRecords].sort((a, b) => a.firstOffset - b.firstOffset)
  const unreadable: UnreadableBatch[] = []
  const start = ranges[0]?.firstOffset ?? 0
  const noteUnreadable = (batch: UnreadableBatch) => {
    onUnreadable(batch)
    unreadable.push(batch)
  }
  let at = 0
  const isAcquired = (offset: number) => {
    while ((ranges[at]?.lastOffset ?? offset) < offset) at++
    return (ranges[at]?.firstOffset ?? Number.POSITIVE_INFINITY) <= offset
  }
  const whole = { abortedTransactions: null, ...fetched }
  const all = recordsFrom(topic, whole, start, noteUnreadable, isAcquired).records
  const records: AcquiredRecord[] = []
  const missing: MissingRecords[] = []
  const skip = (firstOffset: number, lastOffset: number, deliveryCount: number) => {
    if (firstOffset > lastOffset) return
    const isUnreadable = unreadable.some(
      (batch) => batch.offset <= lastOffset && batch.lastOffset >= firstOffset,
    )
    const type = isUnreadable ? Acknowledge.reject : Acknowledge.gap
    missing.push({ firstOffset, lastOffset, type, deliveryCount })
  }
  let index = 0
  for (const { firstOffset, lastOffset, deliveryCount } of ranges) {
    let nextOffset = firstOffset
    for (let record = all[index]; record && record.offset <= lastOffset; record = all[++index]) {
      if (record.offset < nextOffset) continue
      skip(nextOffset, record.offset - 1, deliveryCount)
      records.push(Object.assign(record, { deliveryCount }))
      nextOffset = record.offset + 1
    }
    skip(nextOffset, lastOffset, deliveryCount)
  }
  return { records, missing }
}
