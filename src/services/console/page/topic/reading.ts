import { useCallback, useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks'
import type { TopicDetails } from '../../data.ts'
import { PAGE_RECORDS } from '../../record-data.ts'
import { isDialogOpen } from '../dialog.tsx'
import type { State } from '../inputs.tsx'
import { get } from '../loading.ts'
import { notify } from '../notices.tsx'
import { changeQuery, pathOf } from '../place.ts'
import { useFollowing } from './following.ts'
import { EMPTY_LIST, joined, type List, type ListPage, undeleted, withNextPage } from './list.ts'
import { useStored } from './sending.tsx'

export interface Reading extends List {
  readonly isReading: boolean
  /** Whether new records are followed. Only a list with the newest first has this choice. */
  readonly live: State<boolean> | undefined
  readonly readOn: () => void
  readonly stop: () => void
}

/** A request for a page. `missing` is the number of records to find before reading rests. */
interface Step {
  readonly at: string
  readonly missing: number
}

/**
 * Keeps the list of a topic's records up to date. New records replace it if they are too many to be
 * added, unless the visitor has asked for more pages: then following ends. `details` tell of deleted
 * records and of a later topic of the same name, also while nothing is followed.
 */
export function useRecords(
  topic: string,
  query: URLSearchParams,
  details: TopicDetails | undefined,
): Reading {
  const [isLive, setIsLive] = useState(true)
  const noteNewTopic = () => {
    notify(`The topic ${topic} was deleted and created again. The list shows the new one.`)
    setIsLive(true)
  }
  const pages = usePages(topic, query, noteNewTopic)
  const { list, setList, isNewest, isReading, hasMorePages, beginAgain, readOn, stop } = pages
  const { last } = list

  const lookOnce = useFollowing({
    ...pages,
    // Following waits while a page is read, since both change the list.
    isPossible: isNewest && !isReading && list !== EMPTY_LIST,
    isLive,
    overrun(page, isAsked) {
      const isNewTopic = page.topicId !== (last ?? page).topicId
      if (isNewTopic) noteNewTopic()
      if (hasMorePages.current && !isAsked && !isNewTopic) setIsLive(false)
      else pages.beginWith(page)
      hasMorePages.current = false
    },
  })
  useStored(topic, () => {
    if (isNewest) lookOnce()
    else if (last?.isComplete) readOn()
  })

  useEffect(() => {
    // A dialog would end with its row. It stays, and the server refuses its action.
    if (details === undefined || last === undefined || isDialogOpen()) return
    if (details.topicId !== last.topicId) {
      noteNewTopic()
      return beginAgain()
    }
    const { length } = undeleted(list.records, details.partitions)
    if (length === list.records.length) return
    if (length === 0) beginAgain()
    else setList((now) => ({ ...now, records: undeleted(now.records, details.partitions) }))
  }, [details])

  const live = isNewest ? ([isLive, setIsLive] as const) : undefined
  return { ...list, gaps: joined(list.gaps, list.liveGaps ?? []), isReading, live, readOn, stop }
}

/**
 * Reads a topic page by page. The server ends a step of a search after some seconds, so steps follow
 * each other until they have found a page of records.
 */
function usePages(topic: string, query: URLSearchParams, onNewTopic: () => void) {
  const [question, from] = [String(query), query.get('from') ?? 'newest']
  const direction = from === 'newest' ? 'before' : 'after'
  const [list, setList] = useState(EMPTY_LIST)
  /** Where to read next; undefined while nothing is to be read. */
  const [wanted, setWanted] = useState<Step>()
  const [seen, hasMorePages] = [useRef(''), useRef(false)]
  const read = useCallback(
    (at: string, signal: AbortSignal) => {
      const asked = changeQuery(new URLSearchParams(question), { from: at })
      return get<ListPage>(`${pathOf('topics', topic, 'records')}?${asked}`, signal)
    },
    [topic, question],
  )
  const beginAgain = () => {
    hasMorePages.current = false
    setList(EMPTY_LIST)
    setWanted({ at: from, missing: PAGE_RECORDS })
  }
  const beginWith = (page: ListPage) => {
    seen.current = page.end
    setList(withNextPage(EMPTY_LIST, page))
    setWanted(stepAfter(page, direction, PAGE_RECORDS))
  }
  useLayoutEffect(beginAgain, [from, read])

  useLayoutEffect(() => {
    if (wanted === undefined) return
    const left = new AbortController()
    read(wanted.at, left.signal).then(({ data, problem }) => {
      if (left.signal.aborted) return
      if (data === undefined) {
        setWanted(undefined)
        setList((before) => ({ ...before, problem }))
      } else if (wanted.at === from) beginWith(data)
      else if (data.topicId === list.last?.topicId) {
        setWanted(stepAfter(data, direction, wanted.missing))
        setList((before) => withNextPage(before, data))
      } else {
        onNewTopic()
        beginAgain()
      }
    })
    return () => left.abort()
    // A new question sets `wanted`, too.
  }, [wanted])

  const readOn = () => {
    const { last } = list
    hasMorePages.current = last !== undefined
    setWanted({ at: last ? `${direction}:${last.position}` : from, missing: PAGE_RECORDS })
  }
  const stop = () => setWanted(undefined)
  const state = { list, isNewest: from === 'newest', isReading: wanted !== undefined }
  return { ...state, seen, hasMorePages, read, setList, beginAgain, beginWith, readOn, stop }
}

function stepAfter(page: ListPage, direction: string, missing: number): Step | undefined {
  if (page.isComplete || page.records.length >= missing) return undefined
  return { at: `${direction}:${page.position}`, missing: missing - page.records.length }
}
