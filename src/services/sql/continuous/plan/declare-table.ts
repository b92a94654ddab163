import { foldName, quoteName } from '../../engine/quoting.ts'
import type { SqlText } from '../../engine/sql-text.ts'
import {
  childrenOf,
  nodesIn,
  printExpression,
  type SyntaxNode,
  textsOf,
} from '../../engine/syntax-tree.ts'
import { tokensOf } from '../../engine/tokens.ts'
import type { Binder, BoundQuery } from './binder.ts'
import { decimalSql } from './decimal-macros.ts'
import { placeOf } from './refusals.ts'
import type { TopicTable } from './topic-table.ts'
import { hasVolatile, isRandomFunction } from './volatile.ts'

export interface Computed {
  readonly name: string
  readonly sql: string
  /** The tree of the expression. A call such as RAND() has none. */
  readonly node?: SyntaxNode
  /** Whether this is only a call such as RAND(), which a declared column uses by this name. */
  readonly isRandom?: boolean
  /** The type of a quotient. The declared table has a DOUBLE in its place. */
  readonly type?: string
}

/** A declared table that can be read. */
export interface Source {
  readonly table: TopicTable
  /** The name of the view that queries read, and the prefix of the tables behind it. */
  readonly name: string
  /** The computed columns with their SQL for DuckDB, each after those that it uses. */
  readonly computed: readonly Computed[]
  /** The columns that can differ between two records with the same fields, such as metadata. */
  readonly volatileColumns: readonly string[]
  /** Whether the table's event time is a TIMESTAMPTZ. */
  readonly hasInstants: boolean
  /** Whether an operator keeps the latest rows, and so has the values that an update leaves out. */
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
  const computed: Computed[] = []
  const volatileColumns = table.columns.flatMap((column) =>
    column.kind === 'metadata' && column.key !== 'topic' ? column.name : [],
  )
  const columns = table.columns.map(({ name }) => ({ name, role: undefined }))
  for (const column of table.columns) {
    if (column.kind !== 'computed') continue
    const { length } = column.expression.text
    const draws = randomCalls(column.expression, computed.length)
    for (const { name, sql } of draws) {
      await workspace.run(
        `CREATE OR REPLACE TABLE ${own} AS SELECT *, ${sql} AS ${quoteName(name)} FROM ${own}`,
      )
      computed.push({ name, sql, isRandom: true })
    }
    // TRY also refuses aggregates.
    const [before, after] = ['SELECT try(', `) FROM ${own}`]
    const query = column.expression.edited([
      { start: 0, end: 0, text: before },
      ...draws.map(({ start, end, name }) => ({ start, end, text: quoteName(name) })),
      { start: length, end: length, text: after },
    ])
    const bound = await binder.bind(query)
    const used = nodesIn(bound.node).flatMap((node) => textsOf(node, 'column_names').map(foldName))
    if (
      draws.length > 0 ||
      hasVolatile(bound.node, { kind: 'table', columns, items: [] }) ||
      volatileColumns.some((name) => used.includes(foldName(name)))
    )
      volatileColumns.push(column.name)
    const subquery = nodesIn(bound.node).find((node) => node['class'] === 'SUBQUERY')
    if (subquery !== undefined) {
      throw bound.sql.errorAt(placeOf(bound.sql, subquery), 'a computed column has no subquery')
    }
    if (nodesIn(bound.node).some((node) => node['function_name'] === 'flink_watermark_of')) {
      throw sql.errorAt(column.at, 'a computed column has no CURRENT_WATERMARK')
    }
    const type = String(bound.columns[0]?.type).replace(/^"NULL"$|^SQLNULL$/, 'INTEGER')
    await workspace.run(`ALTER TABLE ${own} ADD COLUMN ${quoteName(column.name)} ${type}`)
    binder.types.defineColumn(table.name, column.name, expressionIn(bound.written))
    const text = bound.sql.text.slice(before.length, -after.length)
    const node = expressionIn(bound.node)
    computed.push({ name: column.name, sql: text, node, ...(await withQuotients(binder, bound)) })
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
  const hasInstants = String(time?.type).endsWith('ZONE')
  const source: Source = { table, name, computed, volatileColumns, hasInstants }
  return source
}

function expressionIn(query: SyntaxNode): SyntaxNode {
  return childrenOf(query, 'select_list')[0] ?? {}
}

/** Resolves to what differs for a computed column if it has quotients of decimals. */
async function withQuotients({ quotients, workspace, options }: Binder, bound: BoundQuery) {
  if (options.dividesAsDouble || !(await quotients.firstIn(bound.written))) return {}
  const [tried = {}] = childrenOf(expressionIn(bound.node), 'children')
  const type = await quotients.decimals.ofQuotient(expressionIn(bound.written))
  const sql = await printExpression(workspace.database, tried)
  return type === undefined ? { sql } : { sql, type: decimalSql(type) }
}

/** Returns SQL for no rows, with the columns that the rows of a table have when they are read. */
export function emptyRowsSql({ table, computed }: Source): string {
  const quotients = computed.flatMap(({ name, type }) =>
    type ? `NULL::${type} AS ${quoteName(name)}` : [],
  )
  const own = quoteName(table.name)
  return quotients.length === 0 ? own : `(SELECT * REPLACE (${quotients.join(', ')}) FROM ${own})`
}

/** TRY refuses calls such as RAND(), so each of them is computed first, as a hidden column. */
function randomCalls({ text }: SqlText, firstNumber: number) {
  const tokens = tokensOf(text)
  return tokens.flatMap(({ kind, text: name, start }, at) => {
    const [opening, closing] = [tokens[at + 1], tokens[at + 2]]
    const isCall = kind === 'word' && opening?.text === '(' && closing?.text === ')'
    if (!isCall || !isRandomFunction(name)) return []
    const sql = name === 'rand' ? 'random()' : `${name}()`
    return { name: `${sql} ${firstNumber} ${at}`, sql, start, end: closing.end }
  })
}
