import type { DuckDBType } from '@duckdb/node-api'
import { loadDuckDb } from '../../engine/duckdb.ts'
import { foldName, quoteName } from '../../engine/quoting.ts'
import type { SqlText } from '../../engine/sql-text.ts'
import type { ColumnType, Field } from '../../script/column-type.ts'
import { type Statement, type TypedColumn, writtenColumns } from '../../script/script.ts'
import type { ResultColumn } from '../workspace.ts'
import { fieldSql } from './json-fields.ts'
import { isTopicName } from './options.ts'
import type { Encoding, TopicTable } from './topic-table.ts'

/** Where the rows of a statement go, and how they become records. */
export interface Sink {
  /** Undefined for a bare SELECT. */
  readonly topic: string | undefined
  readonly table: TopicTable | undefined
  /** Wraps a query in one for four texts: the value, the key, the timestamp and the headers. */
  select(query: string): string
}

/** Columns go to a declared table by position, and are cast to its types. Throws `SqlError`. */
export function sinkOf(
  sql: SqlText,
  { target, columns: listed, at }: Statement,
  table: TopicTable | undefined,
  results: readonly ResultColumn[],
): Sink {
  const aliases = results.map((_, index) => `c${index}`).join(', ')
  const refuseCount = (count: number) => {
    if (count === results.length) return
    const reason = `the query has ${results.length} columns, but ${target?.name} takes ${count}`
    throw sql.errorAt(target?.at ?? at, reason)
  }
  if (table === undefined) {
    if (target !== undefined && !isTopicName(target.name)) {
      throw sql.errorAt(target.at, `${target.name} cannot be the name of a topic`)
    }
    if (listed.length > 0) refuseCount(listed.length)
    const taken = new Set<string>()
    const members = results.map(({ name: own, type }, index) => {
      const wanted = listed[index]?.name ?? own
      let name = wanted
      for (let count = 0; taken.has(foldName(name)); count++) name = `${wanted}${count}`
      taken.add(foldName(name))
      const value = isZoned(type) ? `CAST(c${index} AS TIMESTAMP)` : `c${index}`
      return { name, type: typeOfResult(type), value }
    })
    const value = objectSql(members, false)
    const select = (query: string) =>
      `SELECT ${value}, NULL, NULL, NULL FROM (${query}) AS result(${aliases})`
    return { topic: target?.name, table, select }
  }
  const stored = writtenColumns(table)
  const filled = listed.map(({ name, at: place }) => {
    const column = stored.find((each) => foldName(each.name) === foldName(name))
    if (column === undefined)
      throw sql.errorAt(place, `${table.name} has no column ${name} to write`)
    return column
  })
  const order: readonly TypedColumn[] = listed.length > 0 ? filled : stored
  refuseCount(order.length)
  const casts = stored.map((column) => {
    const index = order.indexOf(column)
    return `CAST(${index < 0 ? 'NULL' : `c${index}`} AS ${column.type.sql}) AS ${quoteName(column.name)}`
  })
  const metadata = (key: string) =>
    stored.find((each) => each.kind === 'metadata' && each.key === key)
  const [timestamp, headers] = [metadata('timestamp'), metadata('headers')]
  const texts = [
    ...[table.value, table.key].map((encoding) => encodedSql(sql, table, encoding)),
    timestamp ? `epoch_ms(${quoteName(timestamp.name)})` : 'NULL',
    headers
      ? `to_json(map_entries(${jsonSql(headers.type, quoteName(headers.name), false)}))`
      : 'NULL',
  ]
  const select = (query: string) =>
    `SELECT ${texts.join(', ')} FROM (SELECT ${casts.join(', ')} FROM (${query}) AS result(${aliases}))`
  return { topic: table.topic, table, select }
}

function encodedSql(sql: SqlText, table: TopicTable, { format, fields, isIso }: Encoding): string {
  if (format === 'avro-confluent' || format === 'protobuf') {
    throw sql.errorAt(table.at, `${table.name} cannot be written as ${format}, only as json or raw`)
  }
  const members = fields.map(({ name, column }) => ({
    name,
    type: column.type,
    value: quoteName(column.name),
  }))
  const [first] = members
  if (first === undefined) return 'NULL'
  return format === 'raw' ? jsonSql(first.type, first.value, false) : objectSql(members, isIso)
}

function objectSql(members: readonly (Field & { value: string })[], isIso: boolean): string {
  const fields = members.map(
    ({ name, type, value }) => `${quoteName(name)} := ${jsonSql(type, value, isIso)}`,
  )
  return `to_json(struct_pack(${fields.join(', ')}))`
}

/** Changes a value so that DuckDB's `to_json` writes it as Flink does. */
function jsonSql(type: ColumnType, value: string, isIso: boolean, depth = 0): string {
  const item = `item_${depth}`
  const inner = (of: ColumnType, text: string) => jsonSql(of, text, isIso, depth + 1)
  switch (type.kind) {
    case 'bytes':
      return `to_base64(${value})`
    case 'float': {
      const number = type.sql === 'FLOAT' ? `${value}::VARCHAR::DOUBLE` : value
      const word = `CASE WHEN isnan(${value}) THEN 'NaN' WHEN ${value} > 0 THEN 'Infinity' WHEN ${value} < 0 THEN '-Infinity' END`
      return `CASE WHEN isfinite(${value}) THEN to_json(${number}) ELSE to_json(${word}) END`
    }
    case 'timestamp': {
      const text = isIso ? `replace(${value}::VARCHAR, ' ', 'T')` : `${value}::VARCHAR`
      return type.hasZone ? `(${text} || 'Z')` : text
    }
    case 'array':
      return `list_transform(${value}, lambda ${item}: ${inner(type.element, item)})`
    case 'map': {
      const values = `list_transform(map_values(${value}), lambda ${item}: ${inner(type.value, item)})`
      return `map(map_keys(${value}), ${values})`
    }
    case 'row': {
      const fields = type.fields.map(
        ({ name, type }) => `${quoteName(name)} := ${inner(type, fieldSql(value, name))}`,
      )
      return `CASE WHEN ${value} IS NOT NULL THEN struct_pack(${fields.join(', ')}) END`
    }
    default:
      return value
  }
}

/** As far as `jsonSql` tells types apart. */
function typeOfResult(type: DuckDBType): ColumnType {
  const { DuckDBTypeId: id } = loadDuckDb()
  const sql = String(type)
  switch (type.typeId) {
    case id.BLOB:
      return { kind: 'bytes', sql }
    case id.FLOAT:
    case id.DOUBLE:
      return { kind: 'float', sql }
    case id.TIMESTAMP_TZ:
      return { kind: 'timestamp', hasZone: true, precision: 6, sql }
    case id.LIST:
      return { kind: 'array', element: nestedType(type.valueType), sql }
    case id.MAP:
      return { kind: 'map', key: nestedType(type.keyType), value: nestedType(type.valueType), sql }
    case id.STRUCT: {
      const fields = type.entryNames.map((name) => ({
        name,
        type: nestedType(type.typeForEntry(name)),
      }))
      return type.entryNames.includes('') ? { kind: 'string', sql } : { kind: 'row', fields, sql }
    }
    default:
      return { kind: 'string', sql }
  }
}

function nestedType(type: DuckDBType): ColumnType {
  return isZoned(type) ? { kind: 'string', sql: String(type) } : typeOfResult(type)
}

function isZoned({ typeId }: DuckDBType): boolean {
  return typeId === loadDuckDb().DuckDBTypeId.TIMESTAMP_TZ
}
