import { quoteName } from '../../engine/quoting.ts'
import { nodesIn } from '../../engine/syntax-tree.ts'
import type { Binder } from './binder.ts'
import { placeOf } from './refusals.ts'
import type { TopicTable } from './topic-table.ts'

/** A declared table that can be read. */
export interface Source {
  readonly table: TopicTable
  /** The name of the view that queries read, and the prefix of the tables behind it. */
  readonly name: string
  /** For DuckDB, in the order in which they can be computed. */
  readonly computed: readonly { readonly name: string; readonly sql: string }[]
  /** Whether its event time is a TIMESTAMPTZ. */
  readonly hasInstants: boolean
  /** Whether an operator keeps its rows, and so has the values that an update leaves out. */
  readonly isRemembered?: boolean
}

/** Creates an empty table with the declared name and columns, against which queries are bound. */
export async function declareTable(binder: Binder, table: TopicTable, name: string) {
  const { workspace, sql } = binder
  const own = quoteName(table.name)
  const stored = table.columns.flatMap((column) =>
    column.kind === 'computed' ? [] : `${quoteName(column.name)} ${column.type.sql}`,
  )
  if (stored.length === 0)
    throw sql.errorAt(table.at, 'a table needs a column that is not computed')
  await workspace.run(`CREATE TABLE ${own} (${stored.join(', ')})`)
  const computed: { name: string; sql: string }[] = []
  for (const column of table.columns) {
    if (column.kind !== 'computed') continue
    const { length } = column.expression.text
    // TRY also refuses aggregates, and functions whose result would differ after a restart.
    const [before, after] = ['SELECT try(', `) FROM ${own}`]
    const query = column.expression.edited([
      { start: 0, end: 0, text: before },
      { start: length, end: length, text: after },
    ])
    const bound = await binder.bind(query)
    const subquery = nodesIn(bound.node).find((node) => node['class'] === 'SUBQUERY')
    if (subquery !== undefined) {
      throw bound.sql.errorAt(placeOf(bound.sql, subquery), 'a computed column has no subquery')
    }
    if (nodesIn(bound.node).some((node) => node['function_name'] === 'flink_watermark_of')) {
      throw sql.errorAt(column.at, 'a computed column has no CURRENT_WATERMARK')
    }
    const type = String(bound.columns[0]?.type).replace(/^"NULL"$|^SQLNULL$/, 'INTEGER')
    await workspace.run(`ALTER TABLE ${own} ADD COLUMN ${quoteName(column.name)} ${type}`)
    computed.push({ name: column.name, sql: bound.sql.text.slice(before.length, -after.length) })
  }
  const names = table.columns.map((column) => quoteName(column.name))
  await workspace.run(`CREATE OR REPLACE TABLE ${own} AS SELECT ${names.join(', ')} FROM ${own}`)
  const { watermark } = table
  const [time] = watermark
    ? await workspace.columnsOf(`SELECT ${quoteName(watermark.column)} FROM ${own}`)
    : []
  if (watermark && !String(time?.type).startsWith('TIMESTAMP')) {
    const example = `event_time AS TO_TIMESTAMP_LTZ(${watermark.column}, 3)`
    const reason = `a WATERMARK needs a TIMESTAMP; for milliseconds, add a column ${example}`
    throw sql.errorAt(watermark.at, reason)
  }
  const source: Source = { table, name, computed, hasInstants: String(time?.type).endsWith('ZONE') }
  return source
}
