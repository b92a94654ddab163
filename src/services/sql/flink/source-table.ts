import { SqlError } from '../engine/sql-error.ts'
import type { SqlText } from '../engine/sql-text.ts'
import type { ColumnType } from '../script/column-type.ts'
import type { ComputedColumn, Name, Table } from '../script/script.ts'
import { declaration, keyDeclaration, timeFromText } from './columns.ts'
import { fill, formatOf, isChangelog, isTextFormat, type Options, withClause } from './connector.ts'
import { ExpressionWriter, fieldOf } from './expressions.ts'
import { parseExpression } from './parse-query.ts'
import { block, clause, flinkInterval, flinkName, freeName } from './printing.ts'
import { type Column, findByName, type Relation } from './scope.ts'
import {
  flinkType,
  hasTimestamp,
  hasZone,
  STRING,
  TIMESTAMP,
  TIMESTAMP_LTZ,
  type Type,
} from './types.ts'
import { cast, type Value } from './value.ts'

/** After this time without records, a look-up assumes that a compacted topic is read to its end. */
const TABLE_IDLE = '5 s'

export interface SourceRequest {
  readonly table: Table
  readonly options: Options
  /** The name under which queries read the table. */
  readonly name: string
  /** The name of the underlying table, if the table gets a view. */
  readonly recordsName: string
  /**
   * `declared`: the event time is that of the WATERMARK, if there is one. `needed`: without one, it
   * is the record's. `constant`: all rows are from 1970, so that a join finds the latest of a key.
   */
  readonly time: 'declared' | 'needed' | 'constant'
  /** Whether a `constant` time is a TIMESTAMP_LTZ, like the time on the other side of the join. */
  readonly hasZone: boolean
  readonly isInUtc: boolean
  /** The script, which the places of the table refer to. */
  readonly script: SqlText
  warn(sql: SqlText, at: number, reason: string): void
}

/**
 * Declares a table to read. A view above it gives converted columns their names back. If
 * unreadable records are skipped, it drops those without an event time, which would stop the job.
 */
export class SourceTable {
  readonly statements: readonly string[]
  readonly relation: Relation
  readonly #request: SourceRequest
  readonly #definitions: string[] = []
  /** The columns that queries see. `stored` is a column's name in the underlying table. */
  readonly #columns: (Column & { readonly stored: string })[] = []
  /** The expression of each column, which computed columns repeat: Flink cannot nest them. */
  readonly #values: (Value & { readonly name: string })[] = []

  constructor(request: SourceRequest) {
    this.#request = request
    const { table, name, recordsName } = request
    for (const column of table.columns) if (column.kind !== 'computed') this.#addStored(column)
    for (const column of table.columns) if (column.kind === 'computed') this.#addComputed(column)
    const options = new Map(request.options)
    this.#addWatermark(options)
    const columns = [
      ...table.columns.map((column) => findByName(this.#columns, column.name)!),
      ...this.#columns.filter(({ isHidden }) => isHidden),
    ]
    const isKeyed = table.primaryKey.length > 0
    const required = columns
      .filter(
        ({ role, isHidden, name: own }) =>
          (role === 'event_time' && !isHidden) || isNotNull(table, own),
      )
      .map(({ stored }) => `${flinkName(stored)} IS NOT NULL`)
    const skips = /^true$/i.test(
      options.get(`${formatOf(options).prefix}ignore-parse-errors`) ?? '',
    )
    const where =
      isKeyed || !skips || required.length === 0 ? '' : `\nWHERE ${required.join(' AND ')}`
    const needsView = where !== '' || columns.some((column) => column.stored !== column.name)
    const own = flinkName(needsView ? recordsName : name)
    const definitions = block([...this.#definitions, ...keyDeclaration(table)])
    const create = `CREATE TABLE ${own} ${definitions} ${withClause(options)}`
    const items = columns.map(({ stored, name: shown }) =>
      stored === shown ? flinkName(shown) : `${flinkName(stored)} AS ${flinkName(shown)}`,
    )
    const select = clause('SELECT', items)
    const view = `CREATE VIEW ${flinkName(name)} AS\n${select}\nFROM ${own}${where}`
    this.statements = needsView ? [create, view] : [create]
    this.relation = { sql: flinkName(name), columns, isUpdating: isKeyed || isChangelog(options) }
  }

  #isEventTime({ name }: Name): boolean {
    return this.#request.time !== 'constant' && name === this.#request.table.watermark?.column
  }

  /** Flink joins only event times of one type, and in UTC the two types mean the same. */
  #eventTimeType(declared: Type): ColumnType {
    return hasZone(declared) && !this.#request.isInUtc ? TIMESTAMP_LTZ : TIMESTAMP
  }

  #addStored(column: Exclude<Table['columns'][number], ComputedColumn>): void {
    const { table, options, script, warn, isInUtc } = this.#request
    const { name, type: declared } = column
    const format = formatOf(options)
    const isField = column.kind === 'physical' && !table.primaryKey.includes(name)
    const isLenient =
      isField && isTextFormat(options) && !options.has(`${format.prefix}timestamp-format.standard`)
    const type = this.#isEventTime(column) ? this.#eventTimeType(declared) : declared
    if (isLenient && declared.kind === 'timestamp') {
      this.#definitions.push(declaration(column, STRING))
      const plain = type.kind === 'timestamp' && isInUtc ? { ...type, hasZone: false } : type
      if (plain.kind === 'timestamp' && plain.hasZone && plain.precision > 3) {
        const advice = `declare '${format.prefix}timestamp-format.standard'`
        warn(script, column.at, `Flink gets only the milliseconds of ${name}; ${advice}`)
      }
      this.#addConverted(column, { sql: timeFromText(flinkName(name), plain), type: plain })
      return
    }
    if (isLenient && hasTimestamp(declared)) {
      warn(script, column.at, `Flink reads the times inside ${name} only as 2026-01-02 03:04:05`)
    }
    if (isField && hasZone(declared) && flinkType(type) !== flinkType(declared)) {
      this.#definitions.push(declaration(column, declared))
      this.#addConverted(column, cast({ sql: flinkName(name), type: declared }, type))
      return
    }
    this.#definitions.push(declaration(column, type))
    this.#addColumn(column, name, { sql: flinkName(name), type })
  }

  #addConverted(column: Name, value: Value): void {
    const stored = this.#freeName(`${column.name}_utc`)
    this.#definitions.push(`${flinkName(stored)} AS ${value.sql}`)
    this.#addColumn(column, stored, value)
  }

  #addComputed(column: ComputedColumn): void {
    const written = this.#computed(column.expression)
    const type = this.#eventTimeType(written.type)
    const value = this.#isEventTime(column) && written.type !== type ? cast(written, type) : written
    this.#definitions.push(`${flinkName(column.name)} AS ${value.sql}`)
    this.#addColumn(column, column.name, value)
  }

  #computed(sql: SqlText): Value {
    const { table, warn } = this.#request
    const writer = new ExpressionWriter({
      sql,
      warn: (at, reason) => warn(sql, at, reason),
      column: ([first, ...fields]) => {
        const value: Value | undefined = findByName(this.#values, first?.name ?? '')
        if (value === undefined)
          throw sql.errorAt(first?.at ?? 0, `${table.name} has no column ${first?.name}`)
        return fields.reduce((row, field) => fieldOf(row, field.name), value)
      },
      subquery: () => {
        throw sql.errorAt(0, 'a computed column cannot have a query')
      },
    })
    try {
      return writer.write(parseExpression(sql))
    } catch (error) {
      if (!(error instanceof SqlError)) throw error
      warn(sql, 0, `this expression is copied as it is: ${error.reason}`)
      return { sql: sql.text, type: undefined }
    }
  }

  #addColumn(column: Name, stored: string, value: Value): void {
    const { name } = column
    const role = this.#isEventTime(column) ? 'event_time' : value.role
    this.#columns.push({ name, stored, type: value.type, role })
    this.#values.push({ ...value, name })
  }

  #addWatermark(options: Options): void {
    const { table, time } = this.#request
    const declared = this.#columns.find(({ role }) => role === 'event_time')
    if (declared === undefined && time === 'declared') return
    fill(options, { 'scan.watermark.emit.strategy': 'on-event' })
    if (time === 'constant') fill(options, { 'scan.watermark.idle-timeout': TABLE_IDLE })
    if (declared !== undefined) {
      const [column, delayMs = 0] = [flinkName(declared.stored), table.watermark?.delayMs]
      const delay = delayMs === 0 ? '' : ` - ${flinkInterval(delayMs)}`
      this.#definitions.push(`WATERMARK FOR ${column} AS ${column}${delay}`)
      return
    }
    const own = this.#freeName(time === 'constant' ? 'valid_from' : 'record_time')
    // Flink lets only one column read the record's timestamp.
    const given = table.columns.find((each) => each.kind === 'metadata' && each.key === 'timestamp')
    const recorded = given ? flinkName(given.name) : this.#freeName('record_timestamp')
    if (!given) this.#definitions.push(`${recorded} TIMESTAMP_LTZ(3) METADATA FROM 'timestamp'`)
    const [type, start, now] = this.#request.hasZone
      ? [TIMESTAMP_LTZ, 'TO_TIMESTAMP_LTZ(0, 3)', 'CURRENT_TIMESTAMP']
      : [TIMESTAMP, "TIMESTAMP '1970-01-01 00:00:00.000'", 'LOCALTIMESTAMP']
    const recordTime = `CAST(${recorded} AS ${flinkType(type)})`
    // A join waits until the topic is idle, or is read up to the present.
    const isRecent = `${recordTime} > ${now} - INTERVAL '10' SECOND`
    const present = `CASE WHEN ${isRecent}\n  THEN ${recordTime} ELSE ${own} END`
    this.#definitions.push(
      `${own} AS ${time === 'constant' ? start : recordTime}`,
      `WATERMARK FOR ${own} AS ${time === 'constant' ? present : own}`,
    )
    this.#columns.push({
      name: own,
      stored: own,
      type,
      role: 'event_time',
      isHidden: true,
    })
  }

  #freeName(wanted: string): string {
    return freeName(wanted, this.#request.table.columns)
  }
}

function isNotNull({ columns }: Table, name: string): boolean {
  return columns.some((each) => each.name === name && each.kind !== 'computed' && each.isNotNull)
}
