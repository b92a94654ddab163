import { hasBatches } from '../../../client/cleaned-tails.ts'
import { fetchedBatches, recordsOfBatch } from '../../../client/fetched-batches.ts'
import { type FetchedPartition, fetchFrom } from '../../../client/fetcher.ts'
import type { KafkaClient } from '../../../client/kafka-client.ts'
import {
  describeUnreadable,
  type ReceivedRecord,
  type UnreadableBatch,
} from '../../../client/received-records.ts'
import type { Gap } from './events.ts'
import type { Layout } from './layout.ts'

/** The committed records of a partition from the offset `from` up to, but not including, `to`. */
export interface Page {
  readonly partition: number
  readonly from: number
  readonly to: number
  readonly records: readonly ReceivedRecord[]
  /** A cache of each record's JSON with all fields. It is filled as subscribers need it. */
  readonly json: (string | undefined)[]
  /** The approximate size of the records, in memory or as events. */
  readonly bytes: number
  /** Set if the records in this range were removed or cannot be read. */
  readonly loss?: Pick<Gap, 'reason' | 'message'>
}

/** The size of a page, which a subscriber is sent at once. A larger record is a page by itself. */
export const PAGE_BYTES = 32 * 1024

const RECORD_OVERHEAD_BYTES = 300
const HEADER_OVERHEAD_BYTES = 100
const ID_BYTES_PER_PARTITION = 3

export interface PageFetch {
  readonly layout: Layout
  readonly leader: number
  /** Offsets by partition. The first partitions are served first. */
  readonly offsets: ReadonlyMap<number, number>
  readonly maxWaitMs: number
  readonly maxBytes: number
}

export interface FetchedPages {
  /** Yields the pages, and decompresses each batch only when it is reached. */
  readonly pages: Generator<Page, void>
  readonly hasErrors: boolean
  /** True if a partition's log ends before the requested offset. */
  readonly isTruncated: boolean
}

/** Sends one Fetch request, and cuts the response into pages. */
export async function fetchPages(client: KafkaClient, fetch: PageFetch): Promise<FetchedPages> {
  const { layout, leader, offsets, maxWaitMs, maxBytes } = fetch
  const { topic, topicId } = layout
  const positions = [...offsets].map(([partition, offset]) => ({
    topic,
    topicId,
    partition,
    offset,
  }))
  const results = await fetchFrom(client, leader, positions, {
    isolation: 'read_committed',
    maxWaitMs,
    // With 0, the broker does not wait for tiered storage, which would hold up other subscribers.
    minBytes: maxWaitMs > 0 ? 1 : 0,
    maxBytes,
  })
  function* pages(): Generator<Page, void> {
    for (const fetched of results) {
      const { partition, offset } = fetched.position
      if (fetched.kind === 'belowStart') yield removedPage(partition, offset, fetched.startOffset)
      if (fetched.kind === 'records' && hasBatches(fetched.data)) {
        yield* pagesOf(layout, fetched.data, offset)
      }
    }
  }
  return {
    pages: pages(),
    hasErrors: results.some((fetched) => 'error' in fetched),
    isTruncated: results.some(({ kind }) => kind === 'beyondEnd'),
  }
}

function removedPage(partition: number, from: number, to: number): Page {
  const message = `the records of partition ${partition} before offset ${to} have been removed`
  return {
    partition,
    from,
    to,
    records: [],
    json: [],
    bytes: 0,
    loss: { reason: 'removed', message },
  }
}

function* pagesOf(
  { topic, leaders }: Layout,
  fetched: FetchedPartition,
  start: number,
): Generator<Page> {
  const partition = fetched.partitionIndex
  let page = { from: start, records: [] as ReceivedRecord[], bytes: 0 }
  const cut = (to: number): Page => {
    const whole = { partition, to, json: page.records.map(() => undefined), ...page }
    page = { from: to, records: [], bytes: 0 }
    return whole
  }
  let position = start
  for (const batch of fetchedBatches(fetched)) {
    const unreadable: UnreadableBatch[] = []
    const records = recordsOfBatch(topic, batch, position, (each) => unreadable.push(each))
    let next = records.next()
    for (; !next.done; next = records.next()) {
      const record = next.value
      const bytes = bytesOf(record) + leaders.length * ID_BYTES_PER_PARTITION
      if (page.bytes > 0 && page.bytes + bytes > PAGE_BYTES) yield cut(record.offset)
      page.records.push(record)
      page.bytes += bytes
      position = record.offset + 1
    }
    for (const message of unreadable.map(describeUnreadable)) {
      if (position > page.from) yield cut(position)
      yield { loss: { reason: 'unreadable', message }, ...cut(Math.max(position, next.value)) }
    }
    position = Math.max(position, next.value)
  }
  if (position > page.from) yield cut(position)
}

/** Returns the approximate size of a record, in memory or as an event. */
export function bytesOf({ key, value, headers }: ReceivedRecord): number {
  let bytes = RECORD_OVERHEAD_BYTES + (key?.length ?? 0) + (value?.length ?? 0)
  for (const header of headers) {
    bytes += HEADER_OVERHEAD_BYTES + header.key.length + (header.value?.length ?? 0)
  }
  return bytes
}
