import { useEffect, useRef, useState } from 'preact/hooks'
import type { ReadingData } from '../../../sql/data.ts'
import { isContinuous } from '../../../sql/script/is-continuous.ts'
import type { SqlData, TopicData } from '../../data.ts'
import { useView } from '../loading.ts'
import { ask } from '../place.ts'
import { count } from '../words.ts'
import { previewQueryOf } from './preview-query.ts'
import { CreateQueryButton } from './queries.tsx'
import { Result } from './result.tsx'
import { type Outcome, type QueryError, runSql } from './running.ts'

interface Run {
  /** The time at which the run began, which also tells the runs apart. */
  readonly startMs: number
  readonly sql: string
  readonly reading?: ReadingData | null | undefined
  readonly outcome?: Outcome | 'cancelled'
  readonly seconds?: number
}

const RARELY_MS = 30_000
/** How much of a line is shown on each side of an error. */
const SHOWN_CHARACTERS = 60
/** Longer SQL is not put into the page's address, since not all browsers would keep it. */
const MAX_LINKED_CHARACTERS = 8_000

/** The text of the editor, which is kept while another page is shown. */
let draft = ''

/** The SQL editor. `linked` is the SQL in the page's address, which is never run unasked. */
export function Editor({ linked }: { readonly linked: string | null }) {
  const whyNot = useView<SqlData>('sql', RARELY_MS).data?.whyNot
  const topics = useView<readonly TopicData[]>('topics?records=false', RARELY_MS).data ?? []
  const example = previewQueryOf(topics.find(({ name }) => !name.startsWith('_'))?.name ?? 'orders')
  const [sql, setSql] = useState(linked ?? draft)
  const [run, setRun] = useState<Run>()
  const field = useRef<HTMLTextAreaElement>(null)
  const running = useRef<AbortController>(null)
  draft = sql
  useEffect(() => void (linked !== null && setSql(linked)), [linked])
  useEffect(() => {
    field.current?.focus()
    return () => running.current?.abort()
  }, [])
  const isRunning = run !== undefined && run.outcome === undefined
  const begin = async () => {
    running.current?.abort()
    running.current = new AbortController()
    const { signal } = running.current
    const typed = field.current?.value ?? ''
    const own = { startMs: performance.now(), sql: typed.trim() === '' ? example : typed }
    setSql(own.sql)
    setRun(own)
    const isShort = own.sql.length <= MAX_LINKED_CHARACTERS
    ask(new URLSearchParams(isShort ? { sql: own.sql } : {}), 'replaceState')
    const outcome = await runSql(own.sql, signal, (reading) => setRun({ ...own, reading }))
    if (signal.aborted) return
    setRun({ ...own, outcome, seconds: (performance.now() - own.startMs) / 1_000 })
    if ('error' in outcome && field.current?.value === own.sql)
      pointAt(field.current, outcome.error)
  }
  const cancel = () => {
    if (!isRunning) return
    running.current?.abort()
    setRun({ ...run, outcome: 'cancelled' })
  }
  const pressed = (event: KeyboardEvent) => {
    if (event.key === 'Escape') cancel()
    if (event.key !== 'Enter' || !(event.ctrlKey || event.metaKey)) return
    event.preventDefault()
    if (!event.repeat) void begin()
  }
  const outcome = typeof run?.outcome === 'object' ? run.outcome : undefined
  return (
    <>
      {whyNot !== undefined && <p class="warning lines">{whyNot}</p>}
      <textarea
        ref={field}
        class="editor"
        aria-label="SQL"
        rows={Math.min(20, Math.max(6, sql.split('\n').length + 1))}
        placeholder={example}
        spellcheck={false}
        autocapitalize="off"
        value={sql}
        onInput={({ currentTarget }) => setSql(currentTarget.value)}
        onKeyDown={pressed}
      />
      <Tools {...{ run, begin, cancel }} />
      {isContinuous(sql) && <ContinuousOffer sql={sql} />}
      {isRunning && <Progress reading={run.reading} />}
      {run && outcome && 'error' in outcome && <Failure sql={run.sql} error={outcome.error} />}
      {run && outcome && 'result' in outcome && (
        <Result key={run.startMs} {...outcome} sql={run.sql} seconds={run.seconds ?? 0} />
      )}
    </>
  )
}

interface ToolsProps {
  readonly run: Run | undefined
  readonly begin: () => void
  readonly cancel: () => void
}

function Tools({ run, begin, cancel }: ToolsProps) {
  const isRunning = run !== undefined && run.outcome === undefined
  return (
    <div class="tools">
      <button type="button" class="primary" onClick={begin}>
        Run
      </button>
      <button type="button" aria-disabled={!isRunning} onClick={cancel}>
        Cancel
      </button>
      <span class="dim" role="status">
        {run?.outcome === 'cancelled' && 'Cancelled.'}
        {isRunning && readingText(run.reading)}
      </span>
      <span class="aside">Ctrl-Enter runs. Each topic is a table.</span>
    </div>
  )
}

function ContinuousOffer({ sql }: { readonly sql: string }) {
  return (
    <div class="tools">
      <CreateQueryButton script={sql} />
      <span class="dim">This is a script for a continuous query, which Run does not start.</span>
    </div>
  )
}

function readingText(reading: Run['reading']): string {
  if (!reading || reading.read >= reading.total) return 'Running …'
  return `Reading ${reading.topic}: ${count(reading.read)} of ${count(reading.total)}`
}

function Progress({ reading }: Pick<Run, 'reading'>) {
  const isReading = reading && reading.read < reading.total
  // Without a value, the bar only says that something goes on.
  const amounts = isReading ? { value: reading.read, max: reading.total } : {}
  return <progress key={isReading} aria-label="Progress" {...amounts} />
}

function Failure({ sql, error }: { readonly sql: string; readonly error: QueryError }) {
  const parts = partsAt(sql, error)
  return (
    <div class="problem lines" role="alert">
      {error.message}
      {parts !== undefined && (
        <pre>
          {parts.before.slice(parts.before.lastIndexOf('\n') + 1).slice(-SHOWN_CHARACTERS)}
          <mark>{parts.word.slice(0, SHOWN_CHARACTERS) || ' '}</mark>
          {parts.after.slice(0, SHOWN_CHARACTERS)}
        </pre>
      )}
    </div>
  )
}

/** Puts the cursor at the error. It selects nothing, since the next key would delete that. */
function pointAt(field: HTMLTextAreaElement, error: QueryError): void {
  const at = partsAt(field.value, error)?.before.length
  if (at === undefined) return
  field.setSelectionRange(at, at)
  field.focus()
}

/** Splits SQL into the text before an error, its word, and the rest of its line, by code points. */
function partsAt(sql: string, { line, column }: QueryError) {
  if (line === undefined || column === undefined) return undefined
  const lines = sql.split('\n')
  const characters = [...(lines[line - 1] ?? '')]
  const rest = characters.slice(column - 1).join('')
  const [word = ''] = /^("[^"]*"|'[^']*'|[\p{L}\p{N}_]+|.)/u.exec(rest) ?? []
  const before = [...lines.slice(0, line - 1), characters.slice(0, column - 1).join('')].join('\n')
  return { before, word, after: rest.slice(word.length) }
}
