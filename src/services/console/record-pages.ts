import { pushAll } from '../../base/push-all.ts'
import type { KafkaClient } from '../../client/kafka-client.ts'
import { Reader } from '../../client/reader.ts'
import type { ReceivedRecord, UnreadableBatch } from '../../client/received-records.ts'
import type { OffsetRange } from '../analysis/strata.ts'
import type { Selection } from './record-search.ts'

export interface PageRequest {
  readonly topic: string
  /** The offsets that may be read, for each partition. */
  readonly ranges: readonly OffsetRange[]
  readonly direction: 'newest first' | 'oldest first'
  readonly limit: number
  readonly select: Selection
}

export interface RecordPage {
  readonly records: readonly ReceivedRecord[]
  /** What remains of the ranges behind the page. */
  readonly rest: readonly OffsetRange[]
  /** The number of records that were read, without those in `rest`. */
  readonly scanned: number
  /** The unreadable batches between the records of the page, or at its ends. */
  readonly unreadable: readonly UnreadableBatch[]
}

/** After this time, a search returns what it has found. */
const SEARCH_MS = 3_000
/** The most offsets in one read of all partitions. `SEARCH_MS` is checked only between reads. */
const MAX_WINDOWS = 50_000
/** The window, the offsets read at once from a partition, stops growing at this many bytes. */
const WINDOW_BYTES = 256 * 1024
/**
 * The fetch size for each wanted record, which is enough for most. Small reads of a hundred
 * partitions must not fetch a megabyte from each.
 */
const FETCHED_BYTES_PER_RECORD = 1024
const MAX_FETCHED_BYTES = 1024 * 1024
const WAIT_MS = 20

/** The state of one partition while a page is read. */
interface PartitionScan {
  readonly partition: number
  /** The offsets that have not been read yet. */
  range: OffsetRange
  /** The matching records that are not on the page yet, in the order of reading. */
  readonly found: ReceivedRecord[]
  /** The offsets of all records in the latest window, from which `found` comes. */
  offsets: readonly number[]
}

/**
 * Returns the next records of a topic in the order of their timestamps; those of one partition stay
 * in the order of their offsets. Reads small windows of the partitions, since records may be large,
 * and larger ones while few match.
 */
export async function readPage(client: KafkaClient, request: PageRequest): Promise<RecordPage> {
  const { topic, ranges, direction, limit, select } = request
  const { clock } = client.world
  const isBackwards = direction === 'newest first'
  const endMs = clock.monotonicMs() + SEARCH_MS
  const scans = ranges.map(
    (range): PartitionScan => ({ partition: range.partition, range, found: [], offsets: [] }),
  )
  const byPartition = new Map(scans.map((scan) => [scan.partition, scan]))
  const records: ReceivedRecord[] = []
  // Keyed by partition and offset, since several reads may meet the same unreadable batch.
  const unreadable = new Map<string, UnreadableBatch>()
  const onUnreadable = (batch: UnreadableBatch) => {
    unreadable.set(`${batch.partition}:${batch.offset}`, batch)
  }
  let scanned = 0
  let size = Math.ceil(limit / scans.length)
  const maxSize = Math.ceil(MAX_WINDOWS / scans.length)
  while (records.length < limit) {
    // Any partition may have the next record, so each without a candidate is read first.
    const unknown = scans.filter(({ range, found }) => found.length === 0 && !isEmpty(range))
    if (unknown.length > 0 && clock.monotonicMs() < endMs) {
      const beganMs = clock.monotonicMs()
      const windows = unknown.map((scan) => takeWindow(scan, size, isBackwards))
      const read = await readRanges(client, topic, windows, select, onUnreadable)
      for (const scan of unknown) {
        scan.offsets = read.offsets.get(scan.partition) ?? []
        scanned += scan.offsets.length
      }
      for (const record of isBackwards ? read.matching.reverse() : read.matching) {
        byPartition.get(record.partition)?.found.push(record)
      }
      const isSparse = read.matching.length < windows.length
      const isSmall = read.bytes < WINDOW_BYTES * windows.length
      const isQuick = clock.monotonicMs() - beganMs < SEARCH_MS / 8
      if (isSparse && isSmall && isQuick) size = Math.min(size * 4, maxSize)
    } else {
      const next = nextOf(scans, isBackwards)?.found.shift()
      if (next === undefined) break
      records.push(next)
    }
  }
  const rest = scans.map((scan) => restOf(scan, isBackwards))
  // The next page reads these again, and would count them a second time.
  for (const { partition, start, end } of rest) {
    const { offsets = [] } = byPartition.get(partition) ?? {}
    scanned -= offsets.filter((offset) => offset >= start && offset < end).length
  }
  const isPassed = (batch: UnreadableBatch) =>
    ranges.some((range) => overlaps(batch, range)) && !rest.some((range) => isWithin(batch, range))
  return { records, scanned, rest, unreadable: [...unreadable.values()].filter(isPassed) }
}

function overlaps(batch: UnreadableBatch, { partition, start, end }: OffsetRange): boolean {
  return batch.partition === partition && batch.offset < end && batch.lastOffset >= start
}

function isWithin(batch: UnreadableBatch, { partition, start, end }: OffsetRange): boolean {
  return batch.partition === partition && batch.offset >= start && batch.lastOffset < end
}

export function isEmpty({ start, end }: OffsetRange): boolean {
  return start >= end
}

/** Takes the next `size` offsets off a partition's unread range, and returns them. */
function takeWindow(scan: PartitionScan, size: number, isBackwards: boolean): OffsetRange {
  const { partition, start, end } = scan.range
  const border = isBackwards ? Math.max(start, end - size) : Math.min(end, start + size)
  const [before, behind] = [
    { partition, start, end: border },
    { partition, start: border, end },
  ]
  scan.range = isBackwards ? before : behind
  return isBackwards ? behind : before
}

/** Returns the scan whose next record is the newest or the oldest. */
function nextOf(scans: readonly PartitionScan[], isBackwards: boolean): PartitionScan | undefined {
  let best: PartitionScan | undefined
  for (const scan of scans) {
    const [record] = scan.found
    const [bestRecord] = best?.found ?? []
    if (record === undefined) continue
    const isNext =
      bestRecord === undefined ||
      (isBackwards
        ? record.timestampMs > bestRecord.timestampMs
        : record.timestampMs < bestRecord.timestampMs)
    if (isNext) best = scan
  }
  return best
}

function restOf({ range, found }: PartitionScan, isBackwards: boolean): OffsetRange {
  const [unshown] = found
  if (unshown === undefined) return range
  return isBackwards ? { ...range, end: unshown.offset + 1 } : { ...range, start: unshown.offset }
}

/** Returns the matching records of these ranges in order, and the offsets of all by partition. */
async function readRanges(
  client: KafkaClient,
  topic: string,
  ranges: readonly OffsetRange[],
  select: Selection,
  onUnreadable: (batch: UnreadableBatch) => void,
): Promise<{ matching: ReceivedRecord[]; offsets: Map<number, number[]>; bytes: number }> {
  const longest = ranges.reduce((most, { start, end }) => Math.max(most, end - start), -Infinity)
  const partitionMaxBytes = Math.min(longest * FETCHED_BYTES_PER_RECORD, MAX_FETCHED_BYTES)
  const reader = new Reader(client, {
    reset: 'earliest',
    maxWaitMs: 0,
    partitionMaxBytes,
    onUnreadable,
  })
  // End offsets keep the reader from running ahead while a partition waits for tiered storage.
  reader.assign(
    ranges.map(({ partition, start, end }) => ({
      topic,
      partition,
      offset: start,
      endOffset: end,
    })),
  )
  const matching: ReceivedRecord[] = []
  const offsets = new Map(ranges.map(({ partition }): [number, number[]] => [partition, []]))
  let bytes = 0
  while (!reader.isAtEnd) {
    const records = await reader.next(WAIT_MS)
    for (const { partition, offset, value } of records) {
      offsets.get(partition)?.push(offset)
      bytes += value?.length ?? 0
    }
    pushAll(matching, await select(records))
  }
  return { matching, offsets, bytes }
}
