import type { Cell, ResultData } from '../../../sql/data.ts'
import { Table } from '../parts.tsx'
import { count, duration, formatCount } from '../words.ts'
import { csvOf, isNumber, textOf } from './cells.ts'
import { ResultChart } from './result-chart.tsx'

/** These limits apply only to the table. The download has everything. */
const MAX_CELL_CHARACTERS = 500
const MAX_COLUMNS = 200
const DOWNLOAD_MS = 60_000

export function Result({
  result,
  sql,
  seconds,
}: {
  readonly result: ResultData
  /** The query that has given the result. */
  readonly sql: string
  readonly seconds: number
}) {
  const { columns, rows, isTruncated, notices } = result
  return (
    <section class="result" aria-label="Result">
      <div class="tools">
        <strong>{formatCount(rows.length, 'row')}</strong>
        <span class="dim">in {duration(seconds)}</span>
        <button type="button" class="aside" onClick={() => download(result)}>
          Download CSV
        </button>
      </div>
      {isTruncated && (
        <p class="warning">
          There are more rows than these {count(rows.length)}, which the chart and the download lack
          too. <code>ottla sql</code> writes all of them.
        </p>
      )}
      {columns.length > MAX_COLUMNS && (
        <p class="warning">The table has only the first {MAX_COLUMNS} columns.</p>
      )}
      {notices.map((notice) => (
        <p class="warning">{notice}</p>
      ))}
      <ResultChart result={result} sql={sql} />
      <Table
        rows={[...rows.entries()]}
        keyOf={([at]) => at}
        empty="No rows."
        columns={columns.slice(0, MAX_COLUMNS).map((column, at) => ({
          head: column.name,
          hint: column.type,
          isNumber: isNumber(column),
          cell: ([, row]) => <Value cell={row[at] ?? null} />,
        }))}
      />
    </section>
  )
}

function Value({ cell }: { readonly cell: Cell }) {
  if (cell === null) return <span class="dim">NULL</span>
  const text = textOf(cell)
  const isLong = text.length > MAX_CELL_CHARACTERS
  return <bdi>{isLong ? `${text.slice(0, MAX_CELL_CHARACTERS)} …` : text}</bdi>
}

function download(result: ResultData): void {
  const href = URL.createObjectURL(new Blob([csvOf(result)], { type: 'text/csv' }))
  Object.assign(document.createElement('a'), { href, download: 'result.csv' }).click()
  setTimeout(() => URL.revokeObjectURL(href), DOWNLOAD_MS)
}
