import { Cursor, idOf, setOffset } from './cursor.ts'
import { type Event, Events, notice } from './events.ts'
import type { Page } from './pages.ts'
import { keyText, type Selection } from './selection.ts'

/** The events to send, and the subscriber's cursor after them. */
export interface Advance {
  readonly events: Events
  readonly cursor: Cursor
}

const NO_EVENTS = new Events([])
/** A step caches at most this many encodings, and this multiple of its own size. */
const MAX_KEPT = 256
const MAX_KEPT_FACTOR = 4

/** The latest result of `sharedAdvanceOver`, by the first of its pages. */
const lastAdvances = new WeakMap<Page, { readonly request: string; readonly advance: Advance }>()

/**
 * Like `advanceOver`, but reuses the last result for an equal request. Subscribers that begin
 * together, or come from a failed node, read the same pages at the same time.
 */
export function sharedAdvanceOver(
  start: Cursor,
  pages: readonly Page[],
  selection: Selection,
  maxRecords: number,
): Advance {
  const [first] = pages
  const count = pages.reduce((sum, { records }) => sum + records.length, 0)
  if (first === undefined || count > maxRecords) {
    return advanceOver(start, pages, selection, maxRecords)
  }
  const ranges = pages.map(({ partition, to, records }) => [partition, to, records.length])
  const request = `${start.id} ${ranges.join()} ${selection.name}`
  const last = lastAdvances.get(first)
  if (last?.request === request) return last.advance
  const advance = advanceOver(start, pages, selection, maxRecords)
  lastAdvances.set(first, { request, advance })
  return advance
}

/** Encodes what the pages have beyond `start`, up to `maxRecords`. Each event has its own id. */
function advanceOver(
  start: Cursor,
  pages: readonly Page[],
  selection: Selection,
  maxRecords: number,
): Advance {
  const { tag } = start
  const offsets = [...start.offsets]
  const events: Event[] = []
  const result = () => ({ events: new Events(events), cursor: new Cursor(tag, offsets) })
  let left = maxRecords
  for (const { partition, to, records, json, loss } of pages) {
    const from = offsets[partition] ?? 0
    if (from >= to) continue
    for (const [at, record] of records.entries()) {
      if (record.offset < from || !selection.matches(record)) continue
      if (left-- === 0) return result()
      setOffset(offsets, partition, record.offset + 1)
      const text = (selection.isWhole && json[at]) || selection.jsonOf(record)
      if (selection.isWhole) json[at] = text
      events.push({ type: 'record', id: idOf(tag, offsets), json: text })
    }
    setOffset(offsets, partition, to)
    if (loss) events.push(notice('gap', idOf(tag, offsets), { ...loss, partition, from, to }))
  }
  return result()
}

/** A chunk of a topic's new records. Subscribers that are up to date share its encoding. */
export class Step {
  readonly before: Cursor
  readonly after: Cursor
  readonly pages: readonly Page[]
  readonly bytes: number
  readonly atMs: number
  readonly #kept = new Map<string, Events>()
  #keptLength = 0
  #keys: ReadonlySet<string> | undefined

  constructor(before: Cursor, after: Cursor, pages: readonly Page[], atMs: number) {
    this.before = before
    this.after = after
    this.pages = pages
    this.bytes = pages.reduce((sum, { bytes }) => sum + bytes, 1024 + after.offsets.length * 8)
    this.atMs = atMs
  }

  /** Returns the selected events between the cursors `before` and `after`. */
  eventsFor(selection: Selection): Events {
    if (selection.keys.length > 0 && !this.#concerns(selection.keys)) return NO_EVENTS
    const kept = this.#kept.get(selection.name)
    if (kept !== undefined) return kept
    const { events } = advanceOver(this.before, this.pages, selection, Infinity)
    if (this.#kept.size < MAX_KEPT && this.#keptLength < this.bytes * MAX_KEPT_FACTOR) {
      this.#kept.set(selection.name, events)
      this.#keptLength += events.list.reduce((sum, { id }) => sum + (id?.length ?? 0), 0)
      this.#keptLength += events.jsonLength
    }
    return events
  }

  /** Checks quickly whether the step has a wanted key. Thousands may each follow their own key. */
  #concerns(wanted: readonly string[]): boolean {
    this.#keys ??= new Set(
      this.pages.flatMap(({ records }) => records.flatMap(({ key }) => (key ? keyText(key) : []))),
    )
    const keys = this.#keys
    return wanted.some((key) => keys.has(key)) || this.pages.some(({ loss }) => loss)
  }
}
