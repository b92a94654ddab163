/** Reads one table in the transaction of a snapshot. */
import pg from 'pg'
import { RetriableError } from '../../errors.ts'
import type { Connection } from '../connection.ts'
import { sqlStateOf } from '../failures.ts'
import { type Catalog, jsonRows, nameOf, sqlNameOf } from './catalog.ts'
import type { SourceContext } from './context.ts'
import { CopyReader } from './copy-reader.ts'
import type { Order, PartOfTable } from './offset.ts'
import { columnsOf, isAfter, orderOf, sortKeysOf } from './row-order.ts'
import { overrideOf } from './select-override.ts'
import type { Row, Table } from './table.ts'
import type { ListedTable } from './tables.ts'

export interface TableRows {
  readonly table: Table
  /** The order of the rows. It is undefined for a small table, which is sent in one transaction. */
  readonly order: Order | undefined
  /** The query for the rows. */
  readonly query: string
  /** Returns the sort keys of a row. */
  placeOf(row: Row): string[]
}

/** Up to this size, rows come in the order of their storage, as Debezium's do. */
const SMALL_TABLE_BYTES = 4 << 20
/** The limit for a small table after an interruption, which its size may have caused. */
const REPEATED_TABLE_BYTES = 128 << 10

/** Finds the size, and whether the table was rewritten: an older snapshot would see it as empty. */
const STORAGE = `
  select coalesce(sum(pg_table_size(c.oid)), 0) as bytes,
    to_regclass($2)::oid is distinct from $1::oid
      or coalesce(bool_or(c.relfilenode is distinct from pg_relation_filenode(c.oid)), false)
      as "hasChanged"
  from pg_class c
  where c.relkind = 'r'
    and c.oid = any (array(select relid::oid from pg_partition_tree($1::oid)) || $1::oid)`

/** The SQLSTATEs which say that a table, a column or a schema does not exist. */
const ALTERED = new Set(['42P01', '42703', '3F000'])

function changedTable(table: ListedTable): RetriableError {
  return new RetriableError(`${nameOf(table)} was altered during the snapshot, which goes on anew`)
}

/** Returns the error of a query, or a better one if the table has been altered. */
export function orChanged(error: unknown, table: ListedTable): unknown {
  return ALTERED.has(sqlStateOf(error) ?? '') ? changedTable(table) : error
}

/** Returns the FROM and WHERE clauses that select a table's published rows. */
export function fromOf(table: ListedTable, condition = 'true', override?: string): string {
  // Tables that inherit have their own changes, and so their own topics.
  const name = override ?? `${table.isPartitioned ? '' : 'only '}${sqlNameOf(table)}`
  return `from ${name} where (${table.published?.rowfilter ?? 'true'}) and ${condition}`
}

/** Locks a table and plans its copy, without the part `sent` that earlier snapshots have read. */
export async function readTable(
  catalog: Catalog,
  context: SourceContext,
  listed: ListedTable,
  { sent, isRepeated }: { sent: PartOfTable | undefined; isRepeated: boolean },
): Promise<TableRows> {
  const { connection } = catalog
  // This query takes the lock that keeps the table from being altered.
  await connection.query(`select ${fromOf(listed)} limit 0`)
  const [storage] = await jsonRows<{ bytes: number; hasChanged: boolean }>(connection, STORAGE, [
    listed.oid,
    sqlNameOf(listed),
  ])
  if (storage === undefined || storage.hasChanged) throw changedTable(listed)
  const whole = await catalog.describe(listed)
  const names = listed.isNarrowed ? listed.published?.attnames : undefined
  const lacking = context.settings.snapshotMode === 'initial_only' ? [] : listed.unpublishedColumns
  const columns = whole.columns
    .filter(({ name }) => names?.includes(name) ?? true)
    .map((column) => ({ isSnapshotOnly: lacking.includes(column.name), ...column }))
  const table = await context.history.tableOfSnapshot({ ...whole, columns })
  if (sent === undefined) context.history.beginSnapshot(table.description)
  const isLarge = storage.bytes > (isRepeated ? REPEATED_TABLE_BYTES : SMALL_TABLE_BYTES)
  const order = sent ?? (isLarge ? orderOf(table) : undefined)
  if (sent !== undefined) columnsOf(sent, whole)
  const selected = columns.map(({ name }, index) =>
    table.usedIndexes.has(index) ? pg.escapeIdentifier(name) : 'null',
  )
  const sortKeys = order ? sortKeysOf(order, order.columns.map(pg.escapeIdentifier)) : []
  const indexes = sortKeys.map((key) =>
    selected.includes(key) ? selected.indexOf(key) : selected.push(key) - 1,
  )
  const override = await overrideOf(catalog, context, listed)
  const from = fromOf(listed, sent && isAfter(sortKeys, sent.through), override)
  const orderBy = order ? `order by ${indexes.map((index) => index + 1).join(', ')}` : ''
  return {
    table,
    order,
    query: `select ${selected.join(', ')} ${from} ${orderBy}`,
    placeOf: (row) => indexes.map((index) => `${row[index]}`),
  }
}

/** Starts to read the rows of a query as lines of COPY's text format, which `rowOf` parses. */
export function copyLines(connection: Connection, query: string): CopyReader<string> {
  const textOf = (line: Buffer) => line.toString('utf8', 0, line.length - 1)
  return new CopyReader(connection, `copy (${query}) to stdout`, textOf)
}

const ESCAPES: Readonly<Record<string, string>> = {
  b: '\b',
  f: '\f',
  n: '\n',
  r: '\r',
  t: '\t',
  v: '\v',
}

export function rowOf(line: string): Row {
  const row: Row = line.split('\t')
  if (!line.includes('\\')) return row
  for (let index = 0; index < row.length; index++) {
    const text = row[index]
    if (text === '\\N') row[index] = null
    else if (text?.includes('\\')) {
      row[index] = text.replace(/\\(.)/gs, (_, letter: string) => ESCAPES[letter] ?? letter)
    }
  }
  return row
}
