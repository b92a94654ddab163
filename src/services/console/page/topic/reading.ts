import { useCallback, useEffect, useRef, useState } from 'preact/hooks'
import type { Cursor, RecordData, RecordsData } from '../../data.ts'
import { get } from '../loading.ts'
import { changeQuery, pathOf } from '../place.ts'

export interface Reading {
  readonly records: readonly RecordData[]
  /** Descriptions of the unreadable batches on all pages so far. */
  readonly unreadable: readonly string[]
  readonly problem?: string
  /** The latest page, or undefined until the first has arrived. */
  readonly last?: RecordsData
}

const NOTHING: Reading = { records: [], unreadable: [] }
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
 * than a page of them, they replace the list, so that it has no gap.
 */
export function useRecords(
  topic: string,
  query: URLSearchParams,
  follows: boolean,
): Reading & { readonly isReading: boolean; readonly readOn: () => void } {
  const [question, from] = [String(query), query.get('from') ?? 'newest']
  const [reading, setReading] = useState<Reading>(NOTHING)
  /** Where to read next; undefined while nothing is to be read. */
  const [wanted, setWanted] = useState<string | undefined>(from)
  /** Up to where new records have been followed. */
  const seen = useRef('')
  const shown = useRef<readonly RecordData[]>([])
  shown.current = reading.records
  const read = useCallback(
    (at: string, signal: AbortSignal) => {
      const asked = changeQuery(new URLSearchParams(question), { from: at })
      return get<RecordsData>(`${pathOf('topics', topic, 'records')}?${asked}`, signal)
    },
    [topic, question],
  )

  useEffect(() => {
    setReading(NOTHING)
    setWanted(from)
  }, [from, read])

  useEffect(() => {
    if (wanted === undefined) return
    const left = new AbortController()
    read(wanted, left.signal).then(({ data, problem }) => {
      if (left.signal.aborted) return
      if (wanted === from) seen.current = data?.end ?? ''
      setWanted(undefined)
      setReading((before) =>
        data === undefined
          ? { ...before, ...(problem === undefined ? {} : { problem }) }
          : {
              records: [...before.records, ...data.records],
              unreadable: joined(before.unreadable, data.unreadable),
              last: { ...data, scanned: data.scanned + (before.last?.scanned ?? 0) },
            },
      )
    })
    return () => left.abort()
  }, [wanted, from, read])

  const isReading = wanted !== undefined
  useEffect(() => {
    // Following waits while a page is read, since both change the list.
    if (!follows || isReading) return
    const left = new AbortController()
    let timer = 0
    let added = 0
    const look = async () => {
      const since = added < MOST_FOLLOWED ? beforeOpen(shown.current, seen.current) : ''
      const { data } = document.hidden ? {} : await read(`since:${since}`, left.signal)
      if (left.signal.aborted) return
      if (data !== undefined) {
        const isNewList = since === '' || !data.isComplete
        seen.current = data.end
        const known = new Map(shown.current.map((record) => [keyOf(record), record]))
        const fresh = data.records.filter((record) => !known.has(keyOf(record)))
        for (const record of data.records) known.set(keyOf(record), record)
        added = isNewList ? 0 : added + fresh.length
        setReading(({ records, unreadable, last }) =>
          isNewList || last === undefined
            ? { records: data.records, unreadable: data.unreadable, last: data }
            : {
                records: [...fresh, ...records.map((record) => known.get(keyOf(record)) ?? record)],
                unreadable: joined(data.unreadable, unreadable),
                last,
              },
        )
      }
      timer = setTimeout(look, FOLLOW_MS)
    }
    void look()
    return () => {
      left.abort()
      clearTimeout(timer)
    }
  }, [follows, isReading, read])

  const direction = from === 'newest' ? 'before' : 'after'
  const readOn = () => setWanted(`${direction}:${reading.last?.position}`)
  return { ...reading, isReading, readOn }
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
