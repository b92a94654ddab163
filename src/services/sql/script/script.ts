import type { SqlText } from '../engine/sql-text.ts'
import type { ColumnType } from './column-type.ts'
import type { Name } from './token-reader.ts'

/**
 * A script in Flink's dialect, as it is written. Each `at` is an index of `sql.text`, for
 * `sql.errorAt`. Each `SqlText` is a slice of `sql`.
 */
export interface Script {
  /** The text, with double quotes in place of backticks, so that `tokensOf` can split it. */
  readonly sql: SqlText
  readonly settings: readonly Option[]
  /** The setting `table.local-time-zone`, or undefined for UTC. */
  readonly timeZone: Option | undefined
  readonly tables: readonly Table[]
  /** The tables of CREATE TABLE … AS SELECT. Each also has an INSERT in `statements`. */
  readonly queryTables: readonly QueryTable[]
  readonly views: readonly View[]
  /** The INSERTs and the bare SELECTs, in order. */
  readonly statements: readonly Statement[]
}

export type { Name }

/** An option in a SET statement or a WITH clause. */
export interface Option {
  readonly key: string
  readonly value: string
  readonly at: number
}

export interface Table extends Name {
  /** The option `topic`, or the name of the table. */
  readonly topic: string
  readonly columns: readonly Column[]
  readonly watermark: Watermark | undefined
  /** The names of the key's columns. The list is empty if the table has no primary key. */
  readonly primaryKey: readonly string[]
  readonly options: readonly Option[]
}

/** What CREATE TABLE says. The columns of the watermark and the key may still be missing. */
export interface Declaration extends Omit<Table, 'topic' | 'primaryKey'> {
  readonly primaryKey: readonly Name[]
}

/** A table that CREATE TABLE … AS SELECT declares. */
export interface QueryTable extends Declaration {
  readonly query: SqlText
}

export type Column = PhysicalColumn | MetadataColumn | ComputedColumn

export interface TypedColumn extends Name {
  readonly type: ColumnType
  /** The type as the script spells it, without NOT NULL. */
  readonly typeSql: SqlText
  readonly isNotNull: boolean
}

/** A field of the record's value or key. */
export interface PhysicalColumn extends TypedColumn {
  readonly kind: 'physical'
}

export interface MetadataColumn extends TypedColumn {
  readonly kind: 'metadata'
  /** The name of the metadata, such as `timestamp` or `offset`. */
  readonly key: string
  readonly isVirtual: boolean
}

export interface ComputedColumn extends Name {
  readonly kind: 'computed'
  readonly expression: SqlText
}

export interface Watermark {
  readonly column: string
  readonly delayMs: number
  /** The expression after AS. */
  readonly expression: SqlText
  readonly at: number
}

export interface View extends Name {
  /** The column names after the view's name. Without any, the query names the columns. */
  readonly columns: readonly Name[]
  readonly query: SqlText
}

export interface Statement {
  /** The table of an INSERT, which need not be declared. It is undefined for a bare SELECT. */
  readonly target: Name | undefined
  /** The column names in parentheses after the target. */
  readonly columns: readonly Name[]
  readonly query: SqlText
  readonly at: number
}

/** Returns the columns that an INSERT fills. */
export function writtenColumns({ columns }: Table): (PhysicalColumn | MetadataColumn)[] {
  const isWritten = ({ key, isVirtual }: MetadataColumn) =>
    !isVirtual && (key === 'timestamp' || key === 'headers')
  return columns
    .filter((column) => column.kind !== 'computed')
    .filter((column) => column.kind === 'physical' || isWritten(column))
}
