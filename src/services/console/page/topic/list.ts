import type { PartitionData } from '../../data.ts'
import type { OfTopic, RecordData, RecordsData } from '../../record-data.ts'

// The list of records on a topic's page, and how pages of records change it.

export type ListPage = OfTopic<RecordsData>

export interface List {
  readonly records: readonly RecordData[]
  /** Descriptions of the unreadable batches on all pages so far. */
  readonly unreadable: readonly string[]
  /** What else these pages lack, such as partitions without a leader. */
  readonly gaps: readonly string[]
  /** What the latest look for new records lacks. The next look makes up for it. */
  readonly liveGaps?: readonly string[]
  readonly problem?: string | undefined
  /** The latest page, with the `scanned` of all, or undefined until the first has arrived. */
  readonly last?: ListPage
  /** The number of records that were added at the top. */
  readonly followed: number
}

export const EMPTY_LIST: List = { records: [], unreadable: [], gaps: [], followed: 0 }
const MOST_REMARKS = 500

export function keyOf({ partition, offset }: RecordData): string {
  return `${partition}:${offset}`
}

export function withNextPage(list: List, page: ListPage): List {
  return {
    records: [...list.records, ...page.records],
    unreadable: joined(list.unreadable, page.unreadable),
    gaps: joined(list.gaps, page.gaps),
    last: { ...page, scanned: page.scanned + (list.last?.scanned ?? 0) },
    followed: list.followed,
  }
}

/** Adds new records at the top. `again` has records that the list may have in an older state. */
export function withNewRecords(list: List, page: ListPage, again: readonly RecordData[]): List {
  const { records, unreadable, gaps, last, followed } = list
  if (last === undefined) return withNextPage(EMPTY_LIST, page)
  const latest = new Map(again.map((record) => [keyOf(record), record]))
  return {
    records: [...page.records, ...records].map((record) => latest.get(keyOf(record)) ?? record),
    unreadable: joined(page.unreadable, unreadable),
    gaps,
    liveGaps: page.gaps,
    last: { ...last, scanned: last.scanned + page.scanned },
    followed: followed + page.records.length,
  }
}

/** Returns the records that a trim or the retention has not deleted. */
export function undeleted(records: readonly RecordData[], partitions: readonly PartitionData[]) {
  const starts = new Map(partitions.map(({ partition, startOffset }) => [partition, startOffset]))
  return records.filter(({ partition, offset }) => offset >= (starts.get(partition) ?? 0))
}

export function joined(one: readonly string[], other: readonly string[]): readonly string[] {
  return [...new Set([...one, ...other])].slice(0, MOST_REMARKS)
}
