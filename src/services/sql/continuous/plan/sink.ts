import type { DuckDBType } from '@duckdb/node-api'
import type { ResultColumn } from '../../engine/database.ts'
import { loadDuckDb } from '../../engine/duckdb.ts'
import { foldName, quoteName } from '../../engine/quoting.ts'
import type { SqlText } from '../../engine/sql-text.ts'
import type { ColumnType, Field } from '../../script/column-type.ts'
import { type Statement, type TypedColumn, writtenColumns } from '../../script/script.ts'
import { csvSql } from './csv-format.ts'
import { fieldSql, utcSql } from './json-fields.ts'
import { isTopicName } from './options.ts'
import { type Encoding, hasChangeEvents, OWN_PREFIX, type TopicTable } from './topic-table.ts'

/** Where the rows of a statement go, and how they become records. */
export interface Sink {
  /** The topic is undefined for a bare SELECT. */
  readonly topic: string | undefined
  readonly table: TopicTable | undefined
  /** For a table that takes upserts: the indexes of its primary key among the results. */
  readonly keyColumns: readonly number[] | undefined
  /** Wraps a query in one for four texts: the value, the key, the timestamp and the headers. */
  select(query: string): string
}

const KIND = `${OWN_PREFIX}_kind`
const TEXT: ColumnType = { kind: 'string', sql: 'VARCHAR' }

/**
 * Columns go to a declared table by position, and are cast to its types. With `changes`, the query
 * has one more column after the results: `+I`, `-U`, `+U` or `-D`. Throws `SqlError`.
 */
export function sinkOf(
  sql: SqlText,
  { target, columns: listed, at }: Statement,
  table: TopicTable | undefined,
  results: readonly ResultColumn[],
  changes = false,
): Sink {
  const aliases = [...results.map((_, index) => `c${index}`), ...(changes ? [KIND] : [])].join(', ')
  const hasEvents = table !== undefined && hasChangeEvents(table)
  if (changes && target !== undefined && !hasEvents && !table?.primaryKey.length) {
    throw sql.errorAt(target.at, appendOnlyReason(target.name, table, results))
  }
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
    const unique = (wanted: string) => {
      let name = wanted
      for (let count = 0; taken.has(foldName(name)); count++) name = `${wanted}${count}`
      taken.add(foldName(name))
      return name
    }
    const kind = changes ? [{ name: unique('op'), type: TEXT, value: KIND }] : []
    const members = results.map(({ name: own, type }, index) => {
      const name = unique(listed[index]?.name ?? own)
      return { name, type: typeOfResult(type), value: `c${index}` }
    })
    const value = objectSql([...kind, ...members], false)
    const select = (query: string) =>
      `SELECT ${value}, NULL, NULL, NULL FROM (${query}) AS result(${aliases})`
    return { topic: target?.name, table, keyColumns: undefined, select }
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
  const casts = stored.map((column) => castSql(column, order.indexOf(column), results))
  casts.push(`${changes ? KIND : "'+I'"} AS ${KIND}`)
  const { primaryKey } = table
  const isUpsert = primaryKey.length > 0 && !hasEvents
  const keyColumns = primaryKey.map((key) => order.findIndex(({ name }) => name === key))
  const inKey = table.key.fields.map(({ column }) => column.name)
  const isOwnKey =
    inKey.length === primaryKey.length && inKey.every((name) => primaryKey.includes(name))
  if (changes && isUpsert && (keyColumns.includes(-1) || !isOwnKey)) {
    const reason = `the query updates rows, so it must fill the PRIMARY KEY of ${table.name}`
    throw sql.errorAt(target?.at ?? at, `${reason}, and 'key.fields' must not differ from that`)
  }
  const row = encodedSql(sql, table, table.value)
  const metadata = (key: string) =>
    stored.find((each) => each.kind === 'metadata' && each.key === key)
  const [timestamp, headers] = [metadata('timestamp'), metadata('headers')]
  const texts = [
    hasEvents ? eventSql(row) : `CASE WHEN ${KIND} <> '-D' THEN ${row} END`,
    encodedSql(sql, table, table.key),
    timestamp ? `epoch_ms(flink_cast_ltz(${quoteName(timestamp.name)}))` : 'NULL',
    headers
      ? `to_json(map_entries(${jsonSql(headers.type, quoteName(headers.name), false)}))`
      : 'NULL',
  ]
  const select = (query: string) =>
    `SELECT ${texts.join(', ')} FROM (SELECT ${casts.join(', ')} FROM (${query}) AS result(${aliases}))`
  return { topic: table.topic, table, keyColumns: isUpsert ? keyColumns : undefined, select }
}

/** Returns SQL that fills a column with the result at this index, or for -1 with NULL. */
function castSql({ name, type }: TypedColumn, index: number, results: readonly ResultColumn[]) {
  const isDouble = String(results[index]?.type) === 'DOUBLE' && type.kind !== 'decimal'
  const value = index < 0 ? 'NULL' : isDouble ? `flink_double(c${index})` : `c${index}`
  return `CAST(${value} AS ${type.sql}) AS ${quoteName(name)}`
}

/** Returns SQL for a Debezium event of a row. As in Flink, an update is a delete and an insert. */
function eventSql(row: string): string {
  const byKind = (added: string, removed: string) =>
    `if(starts_with(${KIND}, '+'), '${added}', '${removed}')`
  const start = byKind('{"before":null,"after":', '{"before":')
  return `${start} || ${row} || ${byKind(',"op":"c"}', ',"after":null,"op":"d"}')}`
}

function appendOnlyReason(
  name: string,
  table: TopicTable | undefined,
  results: readonly ResultColumn[],
): string {
  const columns = table
    ? writtenColumns(table).map((column) => `${shownName(column.name)} ${column.typeSql.text}`)
    : results.map(
        (column) => `${shownName(column.name)} ${declaredType(typeOfResult(column.type))}`,
      )
  const create = `CREATE TABLE ${shownName(name)} (${columns.join(', ')}`
  return [
    `the query updates and deletes rows, but ${name} only takes new ones. Declare its key, or a format for changes:`,
    `${create}, PRIMARY KEY (…) NOT ENFORCED);`,
    `${create}) WITH ('format' = 'debezium-json');`,
  ].join('\n  ')
}

function shownName(name: string): string {
  return /^[a-z_]\w*$/i.test(name) ? name : quoteName(name)
}

/** Returns a type of Flink that can take the values of a result. */
function declaredType(type: ColumnType): string {
  switch (type.kind) {
    case 'bytes':
      return 'BYTES'
    case 'timestamp':
      return 'TIMESTAMP_LTZ'
    case 'array':
      return `ARRAY<${declaredType(type.element)}>`
    case 'map':
      return `MAP<${declaredType(type.key)}, ${declaredType(type.value)}>`
    case 'row':
      return `ROW<${type.fields.map((each) => `${shownName(each.name)} ${declaredType(each.type)}`).join(', ')}>`
    default:
      if (/^[A-Z]*INT(EGER)?$/.test(type.sql)) return 'BIGINT'
      return /^(DECIMAL\(|(BOOLEAN|FLOAT|DOUBLE|DATE|TIME|TIMESTAMP)$)/.test(type.sql)
        ? type.sql
        : 'STRING'
  }
}

function encodedSql(
  sql: SqlText,
  table: TopicTable,
  { format, fields, csv, isIso }: Encoding,
): string {
  if (format?.endsWith('avro-confluent') || format === 'protobuf') {
    throw sql.errorAt(
      table.at,
      `${table.name} cannot be written as ${format}, only as json, debezium-json, csv or raw`,
    )
  }
  const members = fields.map(({ name, column }) => ({
    name,
    type: column.type,
    value: quoteName(column.name),
  }))
  const [first] = members
  if (first === undefined) return 'NULL'
  if (csv !== undefined)
    return csvSql(
      csv,
      fields.map(({ column }) => column),
    )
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
      const number = type.sql === 'FLOAT' ? `${value}::VARCHAR::DOUBLE` : `flink_double(${value})`
      const word = `CASE WHEN isnan(${value}) THEN 'NaN' WHEN ${value} > 0 THEN 'Infinity' WHEN ${value} < 0 THEN '-Infinity' END`
      return `CASE WHEN isfinite(${value}) THEN to_json(${number}) ELSE to_json(${word}) END`
    }
    case 'timestamp': {
      const utc = `${utcSql(type, value)}::VARCHAR`
      const text = isIso ? `replace(${utc}, ' ', 'T')` : utc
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

/** Converts a type of DuckDB, with only the distinctions that `jsonSql` needs. */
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
      return { kind: 'timestamp', hasZone: true, precision: 6, sql: 'TIMESTAMPTZ' }
    case id.LIST:
      return { kind: 'array', element: typeOfResult(type.valueType), sql }
    case id.MAP:
      return {
        kind: 'map',
        key: typeOfResult(type.keyType),
        value: typeOfResult(type.valueType),
        sql,
      }
    case id.STRUCT: {
      const fields = type.entryNames.map((name) => ({
        name,
        type: typeOfResult(type.typeForEntry(name)),
      }))
      return type.entryNames.includes('') ? { kind: 'string', sql } : { kind: 'row', fields, sql }
    }
    default:
      return { kind: 'string', sql }
  }
}
