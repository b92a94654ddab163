import { type ComponentChildren, createContext } from 'preact'
import { useContext, useState } from 'preact/hooks'
import type { Loaded } from './loading.ts'
import { count } from './words.ts'

interface Column<Row> {
  readonly head: string
  /** A small text below the column's heading. */
  readonly hint?: string
  readonly cell: (row: Row) => ComponentChildren
  readonly isNumber?: boolean
  /** If true, only screen readers get the column's heading. */
  readonly isPlain?: boolean
}

export interface TableProps<Row> {
  readonly rows: readonly Row[]
  readonly keyOf: (row: Row) => string | number
  readonly columns: readonly Column<Row>[]
  /** Shown instead of a table without rows. */
  readonly empty: ComponentChildren
}

/** Whether the view around a table has left out rows that the visitor may not see. */
const HasHidden = createContext(false)

/** The rows on one page of a table. Thousands would occupy the browser with every refresh. */
const ROWS = 100

/** Returns the rows of one page, and the pager. When `list` changes, it goes to the first page. */
export function usePaging<Row>(rows: readonly Row[], list = '') {
  const [wanted, setWanted] = useState({ list, start: 0 })
  const last = Math.max(0, Math.ceil(rows.length / ROWS) - 1) * ROWS
  const start = wanted.list === list ? Math.min(wanted.start, last) : 0
  const pager = (
    <Pager start={start} total={rows.length} turn={(to) => setWanted({ list, start: to })} />
  )
  return { shown: rows.slice(start, start + ROWS), pager }
}

interface PagerProps {
  readonly start: number
  readonly total: number
  readonly turn: (start: number) => void
}

export function Pager({ start, total, turn }: PagerProps) {
  if (total <= ROWS) return null
  const button = (label: string, to: number) => (
    <button
      type="button"
      aria-disabled={to < 0 || to >= total}
      onClick={() => to >= 0 && to < total && turn(to)}
    >
      {label}
    </button>
  )
  return (
    <div class="pager">
      {button('Previous', start - ROWS)}
      <span class="dim" aria-live="polite">
        {count(start + 1)} to {count(Math.min(total, start + ROWS))} of {count(total)}
      </span>
      {button('Next', start + ROWS)}
    </div>
  )
}

/** In a narrow window each row is a card, whose title is its first cell. */
export function Table<Row>({ rows, keyOf, columns, empty }: TableProps<Row>) {
  const { shown, pager } = usePaging(rows)
  const none = useContext(HasHidden) ? 'There is nothing here that you may see.' : empty
  if (rows.length === 0) return <p class="empty">{none}</p>
  return (
    <>
      <div class="table cards">
        <table>
          <thead>
            <tr>
              {columns.map(({ head, hint, isNumber, isPlain }) => (
                <th class={isNumber ? 'number' : undefined}>
                  {isPlain ? <span class="unseen">{head}</span> : head}
                  {hint !== undefined && <small title={hint}>{hint}</small>}
                </th>
              ))}
            </tr>
          </thead>
          <tbody>
            {shown.map((row) => (
              <tr key={keyOf(row)}>
                {columns.map(({ head, cell, isNumber, isPlain }) => (
                  <td
                    class={isNumber ? 'number' : undefined}
                    data-head={isPlain ? undefined : head}
                  >
                    {cell(row)}
                  </td>
                ))}
              </tr>
            ))}
          </tbody>
        </table>
      </div>
      {pager}
    </>
  )
}

/** Shows data once it has loaded, and the reason if the latest attempt to load it has failed. */
export function WhenLoaded<Data>({
  loaded: { data, gaps, hidden, problem },
  children,
}: {
  readonly loaded: Loaded<Data>
  readonly children: (data: Data) => ComponentChildren
}) {
  return (
    <>
      <Trouble problem={problem} />
      <Gaps gaps={gaps} />
      <HasHidden.Provider value={hidden !== undefined}>
        {data !== undefined && children(data)}
      </HasHidden.Provider>
      <Hidden hidden={hidden} />
      {data === undefined && problem === undefined && <p class="empty late">Loading …</p>}
    </>
  )
}

export function Trouble({ problem }: { readonly problem: string | undefined }) {
  if (problem === undefined) return null
  return (
    <p class="problem" role="alert">
      {problem}
    </p>
  )
}

/** Says what a view lacks, and why. */
export function Gaps({ gaps = [] }: { readonly gaps: readonly string[] | undefined }) {
  if (gaps.length === 0) return null
  return (
    <p class="warning" role="status">
      {gaps.join(' ')}
    </p>
  )
}

export function Hidden({ hidden }: Pick<Loaded<unknown>, 'hidden'>) {
  return hidden === undefined ? null : <p class="dim">{hidden}</p>
}

/** The title of a page, with its buttons. */
export function Heading({
  title,
  children,
}: {
  readonly title: ComponentChildren
  readonly children?: ComponentChildren
}) {
  return (
    <div class="heading">
      <h1>{title}</h1>
      <div class="buttons">{children}</div>
    </div>
  )
}

/** Names and values above a table. */
export function Facts({ of }: { readonly of: Readonly<Record<string, ComponentChildren>> }) {
  return (
    <dl class="facts">
      {Object.entries(of).map(([name, value]) => (
        <div key={name}>
          <dt>{name}</dt>
          <dd>{value}</dd>
        </div>
      ))}
    </dl>
  )
}
