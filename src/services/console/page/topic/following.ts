import { useLayoutEffect, useRef, useState } from 'preact/hooks'
import type { Cursor, RecordData } from '../../record-data.ts'
import type { Loaded } from '../loading.ts'
import { useIsAiming } from './aiming.ts'
import { type List, type ListPage, withNewRecords } from './list.ts'

export interface Following {
  /** Whether the list takes new records at its top, and no page is being read. */
  readonly isPossible: boolean
  readonly isLive: boolean
  readonly list: List
  readonly setList: (change: (before: List) => List) => void
  readonly read: (at: string, signal: AbortSignal) => Promise<Loaded<ListPage>>
  /** Up to where new records have been followed. */
  readonly seen: { current: Cursor }
  /** Gets the newest page, if the new records cannot be added to the list. */
  readonly overrun: (page: ListPage, isAsked: boolean) => void
}

const FOLLOW_MS = 1_000
/** After so many new records, the list begins again with the newest ones. */
const MOST_FOLLOWED = 500
/** This many of the newest records are read again while their transactions are open. */
const MOST_REPEATED = 25

/**
 * Adds new records at the top of a live list, unless the visitor is aiming at it. Returns a function
 * that asks for one look in any case.
 */
export function useFollowing(following: Following): () => void {
  const { isPossible, isLive, read, seen, setList } = following
  const latest = useRef(following)
  latest.current = following
  const isAiming = useIsAiming()
  /** Each wish for a look is a new object, so that a look that began before it is repeated. */
  const [wish, setWish] = useState<object>()
  const isAsked = wish !== undefined
  useLayoutEffect(() => {
    if (!isPossible || !(isLive || isAsked)) return
    const left = new AbortController()
    let timer = 0
    const isHeld = () => !isAsked && (document.hidden || isAiming())
    const look = async () => {
      const news: News = isHeld() ? {} : await readNews(latest.current, left.signal)
      if (left.signal.aborted) return
      const { data, problem, again } = news
      if (data !== undefined && !isHeld()) {
        if (again === undefined) latest.current.overrun(data, isAsked)
        else {
          seen.current = data.end
          setList((list) => withNewRecords(list, data, again))
        }
      }
      if (problem !== undefined) {
        const liveGaps = [`New records are not read: ${problem}`]
        setList((list) => (list.problem === undefined ? { ...list, liveGaps } : list))
      }
      if (isAsked) setWish(undefined)
      else timer = setTimeout(look, FOLLOW_MS)
    }
    void look()
    return () => {
      left.abort()
      clearTimeout(timer)
    }
  }, [isPossible, isLive, wish, read])
  return () => setWish({})
}

/** New records, with those whose transactions were open `again`. Without that, the newest page. */
type News = Loaded<ListPage> & { readonly again?: readonly RecordData[] }

async function readNews({ list, read, seen }: Following, signal: AbortSignal): Promise<News> {
  const { records, last, followed } = list
  if (last === undefined || followed >= MOST_FOLLOWED) return read('newest', signal)
  const { data, ...rest } = await read(`since:${seen.current}`, signal)
  if (data === undefined) return rest
  // More new records than a page would leave a gap in the list.
  if (!data.isComplete || data.topicId !== last.topicId) return read('newest', signal)
  const open = records.slice(0, MOST_REPEATED).filter(({ transaction }) => transaction === 'open')
  if (open.length === 0) return { data, again: [] }
  const { data: repeated } = await read(`after:${movedBack(data.end, open)}`, signal)
  return { data, again: repeated?.topicId === last.topicId ? repeated.records : [] }
}

/** Moves a cursor back to the first of these records in each partition. */
function movedBack(cursor: Cursor, records: readonly RecordData[]): Cursor {
  const entries = cursor.split(',').map((entry) => {
    const [partition, offset] = entry.split(':').map(Number)
    const own = records.filter((record) => record.partition === partition)
    return `${partition}:${Math.min(offset ?? 0, ...own.map((record) => record.offset))}`
  })
  return entries.join(',')
}
