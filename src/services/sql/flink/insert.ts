import type { SqlText } from '../engine/sql-text.ts'
import type { ColumnType } from '../script/column-type.ts'
import { type Name, type Statement, type Table, writtenColumns } from '../script/script.ts'
import { castAsDuckDb } from './casts.ts'
import { declaration, keyDeclaration } from './columns.ts'
import { formatOf, type Options, type WarnAt, withClause, without } from './connector.ts'
import { block, clause, flinkName } from './printing.ts'
import { type Column, findByName, type Relation } from './scope.ts'
import { flinkType, type Type } from './types.ts'
import { cast, type Value } from './value.ts'

export interface InsertRequest {
  readonly statement: Statement
  readonly query: Relation
  /** The target. It has no columns if the script does not declare it. */
  readonly table: Table
  /** The name of the target in Flink. */
  readonly name: string
  /** Whether the target's format takes updates and deletes. */
  readonly isChangelog: boolean
  readonly isInUtc: boolean
  /** Returns the options for writing, after `changed` has adjusted those of the table. */
  optionsFor(changed: (options: Options) => Options): Options
  readonly script: SqlText
  readonly warn: WarnAt
}

/** Declares the table of an INSERT, and fills it. */
export function insertStatements(request: InsertRequest): string[] {
  const { statement, query, table, warn } = request
  const needsChangelog = query.isUpdating && table.primaryKey.length === 0 && !request.isChangelog
  if (needsChangelog) {
    const advice = `declare ${table.name} with a PRIMARY KEY to get the latest row of each key`
    const reason =
      'in Flink the rows of this query can change, so they are written as debezium-json'
    warn(statement.at, `${reason}; ${advice}`)
  }
  const options = withClause(
    request.optionsFor((given) => (needsChangelog ? asChangelog(given) : given)),
  )
  const name = flinkName(request.name)
  if (table.columns.length === 0) {
    return [`CREATE TABLE ${name} ${options} AS\n${converted(query, undeclared(request))}`]
  }
  const written = writtenColumns(table)
  const definitions = written.map((column) => declaration(column, column.type))
  const find = ({ name: wanted, at }: Name) => {
    const column = findByName(written, wanted)
    if (column === undefined)
      throw request.script.errorAt(at, `${table.name} has no column ${wanted}`)
    return column
  }
  const targets = statement.columns.length > 0 ? statement.columns.map(find) : written
  requireCount(request, targets.length)
  const list =
    statement.columns.length > 0
      ? ` (${targets.map((each) => flinkName(each.name)).join(', ')})`
      : ''
  const values = converted(query, (value, index) => {
    const { type } = targets[index]!
    if (isAssignable(value.type, type)) return value
    return castAsDuckDb(value, type, (reason) => warn(statement.at, reason))
  })
  return [
    `CREATE TABLE ${name} ${block([...definitions, ...keyDeclaration(table)])} ${options}`,
    `INSERT INTO ${name}${list}\n${values}`,
  ]
}

/** Converts the columns for an undeclared target. In UTC, its times are written without a zone. */
function undeclared(request: InsertRequest): (value: Value, index: number) => Value {
  const { columns } = request.statement
  if (columns.length > 0) requireCount(request, columns.length)
  return (value, index) => {
    const { type } = value
    const isZoned = type?.kind === 'timestamp' && type.hasZone && request.isInUtc
    const plain = isZoned ? cast(value, { ...type, hasZone: false }) : value
    const name = columns[index]?.name
    return name === undefined || name === value.name ? plain : { ...plain, name }
  }
}

function requireCount({ query, script, statement, table }: InsertRequest, count: number): void {
  const given = query.columns?.length ?? count
  if (given === count) return
  throw script.errorAt(
    statement.at,
    `${table.name} takes ${count} columns, and the query has ${given}`,
  )
}

/** Puts the query in another one, if any of its columns must be converted. */
function converted(query: Relation, convert: (value: Value, index: number) => Value): string {
  const columns: readonly Column[] = query.columns ?? []
  // Flink writes no row with two event times, or with one that is NULL.
  const times = columns.filter(({ role }) => role === 'event_time')
  let isChanged = false
  const items = columns.map((column, index) => {
    const { name, type } = column
    const own = { sql: flinkName(name), type, name }
    const needsCast = times.indexOf(column) > 0 || column.role === 'optional_time'
    const value = convert(type && needsCast ? cast(own, type) : own, index)
    isChanged ||= value !== own
    return value === own ? own.sql : `${value.sql} AS ${flinkName(value.name ?? name)}`
  })
  return isChanged ? `${clause('SELECT', items)}\nFROM ${block([query.sql])}` : query.sql
}

/** Whether Flink converts between these types implicitly, and with Ottla's result. */
function isAssignable(from: Type, to: ColumnType): boolean {
  if (from === undefined) return false
  if (from.kind === 'integer') return ['BIGINT', from.sql].includes(to.sql) || to.kind === 'float'
  if (from.kind === 'timestamp') return flinkType(from) === flinkType(to)
  return from.kind === to.kind && (from.kind !== 'float' || to.sql !== 'FLOAT')
}

function asChangelog(options: Options): Options {
  const { name } = formatOf(options)
  const others = [...without(options, /^(value\.)?format$/)].filter(
    ([key]) => !key.replace(/^value\./, '').startsWith(`${name}.`),
  )
  return new Map(others).set('value.format', 'debezium-json')
}
