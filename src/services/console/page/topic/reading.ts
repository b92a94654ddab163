import { useCallback, useLayoutEffect, useRef, useState } from 'preact/hooks'
import { type Cursor, PAGE_RECORDS, type RecordData, type RecordsData } from '../../record-data.ts'
import { get, type Loaded } from '../loading.ts'
import { changeQuery, pathOf } from '../place.ts'

export interface Reading {
  readonly records: readonly RecordData[]
  /** Descriptions of the unreadable batches on all pages so far. */
  readonly unreadable: readonly string[]
  /** What else these pages lack, such as partitions without a leader. */
  readonly gaps: readonly string[]
  /** What the latest look for new records lacks. The next look makes up for it. */
  readonly liveGaps?: readonly string[]
  readonly problem?: string
  /** The latest page, or undefined until the first has arrived. */
  readonly last?: RecordsData
}

/** A request for a page. `missing` is the number of records to find before reading rests. */
interface Step {
  readonly at: string
  readonly missing: number
}

const NOTHING: Reading = { records: [], unreadable: [], gaps: [] }
const FOLLOW_MS = 1_000
/** After so many new records, the list begins again with the newest ones. */
const MOST_FOLLOWED = 500
/**
 * This many of the newest records are read again while their transactions are open. It is less than
 * a page, to leave room for new records.
 */
const MOST_REPEATED = 25

/**
 * Reads a topic page by page; with `follows`, also adds new records at the top. If there are more
 * than a page of them, they replace the list, so that it has no gap. The server ends a step of a
 * search after some seconds, so steps follow each other until they have found a page of records.
 */
export function useRecords(
  topic: string,
  query: URLSearchParams,
  follows: boolean,
): Reading & {
  readonly isReading: boolean
  readonly readOn: () => void
  readonly stop: () => void
} {
  const [question, from] = [String(query), query.get('from') ?? 'newest']
  const direction = from === 'newest' ? 'before' : 'after'
  const [reading, setReading] = useState<Reading>(NOTHING)
  /** Where to read next; undefined while nothing is to be read. */
  const [wanted, setWanted] = useState<Step>()
  /** Up to where new records have been followed. */
  const seen = useRef('')
  const read = useCallback(
    (at: string, signal: AbortSignal) => {
      const asked = changeQuery(new URLSearchParams(question), { from: at })
      return get<RecordsData>(`${pathOf('topics', topic, 'records')}?${asked}`, signal)
    },
    [topic, question],
  )

  useLayoutEffect(() => {
    setReading(NOTHING)
    setWanted({ at: from, missing: PAGE_RECORDS })
  }, [from, read])

  useLayoutEffect(() => {
    if (wanted === undefined) return
    const left = new AbortController()
    read(wanted.at, left.signal).then(({ data, problem }) => {
      if (left.signal.aborted) return
      if (wanted.at === from) seen.current = data?.end ?? ''
      setWanted(data && stepAfter(data, direction, wanted.missing))
      setReading((before) =>
        data === undefined
          ? { ...before, ...(problem === undefined ? {} : { problem }) }
          : {
              records: [...before.records, ...data.records],
              unreadable: joined(before.unreadable, data.unreadable),
              gaps: joined(before.gaps, data.gaps),
              last: { ...data, scanned: data.scanned + (before.last?.scanned ?? 0) },
            },
      )
    })
    return () => left.abort()
    // A new question sets `wanted`, too.
  }, [wanted])

  const isReading = wanted !== undefined
  const isStoppedAtOnce = reading === NOTHING
  // Following waits while a page is read, since both change the list.
  const isOn = follows && !isReading && !isStoppedAtOnce
  useFollowing(isOn, reading, { read, seen, setReading, setWanted })

  const next = reading.last === undefined ? from : `${direction}:${reading.last.position}`
  const readOn = () => setWanted({ at: next, missing: PAGE_RECORDS })
  const gaps = joined(reading.gaps, reading.liveGaps ?? [])
  return { ...reading, gaps, isReading, readOn, stop: () => setWanted(undefined) }
}

interface Following {
  readonly read: (at: string, signal: AbortSignal) => Promise<Loaded<RecordsData>>
  readonly seen: { current: Cursor }
  readonly setReading: (change: (before: Reading) => Reading) => void
  readonly setWanted: (step: Step | undefined) => void
}

function useFollowing(isOn: boolean, reading: Reading, following: Following): void {
  const { read, seen, setReading, setWanted } = following
  const shown = useRef<readonly RecordData[]>([])
  shown.current = reading.records
  useLayoutEffect(() => {
    if (!isOn) return
    const left = new AbortController()
    let timer = 0
    let added = 0
    const look = async () => {
      const since = added < MOST_FOLLOWED ? beforeOpen(shown.current, seen.current) : ''
      const { data, problem } = document.hidden ? {} : await read(`since:${since}`, left.signal)
      if (left.signal.aborted) return
      if (data !== undefined) {
        const isNewList = since === '' || !data.isComplete
        seen.current = data.end
        const known = new Map(shown.current.map((record) => [keyOf(record), record]))
        const fresh = data.records.filter((record) => !known.has(keyOf(record)))
        for (const record of data.records) known.set(keyOf(record), record)
        added = isNewList ? 0 : added + fresh.length
        setReading(({ records, unreadable, gaps, last }) =>
          isNewList || last === undefined
            ? { records: data.records, unreadable: data.unreadable, gaps: data.gaps, last: data }
            : {
                records: [...fresh, ...records.map((record) => known.get(keyOf(record)) ?? record)],
                unreadable: joined(data.unreadable, unreadable),
                gaps,
                liveGaps: data.gaps,
                last,
              },
        )
        if (isNewList) setWanted(stepAfter(data, 'before', PAGE_RECORDS))
      }
      if (problem !== undefined) {
        const liveGaps = [`New records are not read: ${problem}`]
        setReading((before) => (before.problem === undefined ? { ...before, liveGaps } : before))
      }
      timer = setTimeout(look, FOLLOW_MS)
    }
    void look()
    return () => {
      left.abort()
      clearTimeout(timer)
    }
  }, [isOn, read])
}

function stepAfter(page: RecordsData, direction: string, missing: number): Step | undefined {
  if (page.isComplete || page.records.length >= missing) return undefined
  return { at: `${direction}:${page.position}`, missing: missing - page.records.length }
}

function joined(one: readonly string[], other: readonly string[]): readonly string[] {
  return [...new Set([...one, ...other])].slice(0, MOST_FOLLOWED)
}

export function keyOf({ partition, offset }: RecordData): string {
  return `${partition}:${offset}`
}

/**
 * Moves the cursor back to the first of the newest records whose transaction is open, to see
 * whether it has ended.
 */
function beforeOpen(records: readonly RecordData[], cursor: Cursor): Cursor {
  const open = records.slice(0, MOST_REPEATED).filter(({ transaction }) => transaction === 'open')
  const entries = cursor.split(',').map((entry) => {
    const [partition, offset] = entry.split(':').map(Number)
    const offsets = open
      .filter((record) => record.partition === partition)
      .map(({ offset }) => offset)
    return `${partition}:${Math.min(offset ?? 0, ...offsets)}`
  })
  return open.length === 0 ? cursor : entries.join(',')
}
