import type { ComponentChildren } from 'preact'
import { useState } from 'preact/hooks'
import type { Loaded } from './loading.ts'
import { count } from './words.ts'

interface Column<Row> {
  readonly head: string
  readonly cell: (row: Row) => ComponentChildren
  readonly isNumber?: boolean
}

interface TableProps<Row> {
  readonly rows: readonly Row[]
  readonly keyOf: (row: Row) => string | number
  readonly columns: readonly Column<Row>[]
  /** Shown instead of a table without rows. */
  readonly empty: ComponentChildren
}

/** Thousands of rows would occupy the browser with every refresh. */
const ROWS = 200

export function Table<Row>({ rows, keyOf, columns, empty }: TableProps<Row>) {
  const [limit, setLimit] = useState(ROWS)
  if (rows.length === 0) return <p class="empty">{empty}</p>
  return (
    <>
      <div class="table">
        <table>
          <thead>
            <tr>
              {columns.map(({ head, isNumber }) => (
                <th class={isNumber ? 'number' : undefined}>{head}</th>
              ))}
            </tr>
          </thead>
          <tbody>
            {rows.slice(0, limit).map((row) => (
              <tr key={keyOf(row)}>
                {columns.map(({ cell, isNumber }) => (
                  <td class={isNumber ? 'number' : undefined}>{cell(row)}</td>
                ))}
              </tr>
            ))}
          </tbody>
        </table>
      </div>
      {rows.length > limit && (
        <button type="button" onClick={() => setLimit(limit + ROWS)}>
          More ({count(rows.length - limit)} are not shown)
        </button>
      )}
    </>
  )
}

/** Shows data once there is some, and why there is none, or no newer one. */
export function WhenLoaded<Data>({
  loaded: { data, problem },
  children,
}: {
  readonly loaded: Loaded<Data>
  readonly children: (data: Data) => ComponentChildren
}) {
  return (
    <>
      {problem !== undefined && <p class="problem">{problem}</p>}
      {data !== undefined && children(data)}
    </>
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
