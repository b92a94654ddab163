import type { SqlText } from '../engine/sql-text.ts'
import type { ColumnType } from './column-type.ts'
import type { Name } from './token-reader.ts'

/**
 * A script in Flink's dialect, as it is written. Each `at` is an index of `sql.text`, for
 * `sql.errorAt`. Each `SqlText` is a slice of `sql`.
 */
export interface Script {
  /** With names in double quotes instead of backticks, so that `tokensOf` can split it. */
  readonly sql: SqlText
  readonly settings: readonly Option[]
  /** The setting `table.local-time-zone`. Undefined for UTC. */
  readonly timeZone: Option | undefined
  readonly tables: readonly Table[]
  /** Each also has an INSERT in `statements`. */
  readonly queryTables: readonly QueryTable[]
  readonly views: readonly View[]
  /** The INSERTs and the bare SELECTs, in order. */
  readonly statements: readonly Statement[]
}

export type { Name }

/** Of SET or WITH. */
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
  /** Empty without one. */
  readonly primaryKey: readonly string[]
  readonly options: readonly Option[]
}

/** What CREATE TABLE says. The columns of the watermark and the key may still be missing. */
export interface Declaration extends Omit<Table, 'topic' | 'primaryKey'> {
  readonly primaryKey: readonly Name[]
}

/** CREATE TABLE … AS SELECT. */
export interface QueryTable extends Declaration {
  readonly query: SqlText
}

export type Column = PhysicalColumn | MetadataColumn | ComputedColumn

export interface TypedColumn extends Name {
  readonly type: ColumnType
  /** As it is written, without NOT NULL. */
  readonly typeSql: SqlText
  readonly isNotNull: boolean
}

/** A field of the record's value or key. */
export interface PhysicalColumn extends TypedColumn {
  readonly kind: 'physical'
}

export interface MetadataColumn extends TypedColumn {
  readonly kind: 'metadata'
  /** Such as `timestamp` or `offset`. */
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
  /** What follows AS. */
  readonly expression: SqlText
  readonly at: number
}

export interface View extends Name {
  /** Empty if the query names them. */
  readonly columns: readonly Name[]
  readonly query: SqlText
}

export interface Statement {
  /** Undefined for a bare SELECT. The table need not be declared. */
  readonly target: Name | undefined
  /** Those in parentheses after the target. */
  readonly columns: readonly Name[]
  readonly query: SqlText
  readonly at: number
}

/** The columns that an INSERT fills. */
export function writtenColumns({ columns }: Table): (PhysicalColumn | MetadataColumn)[] {
  const isWritten = ({ key, isVirtual }: MetadataColumn) =>
    !isVirtual && (key === 'timestamp' || key === 'headers')
  return columns
    .filter((column) => column.kind !== 'computed')
    .filter((column) => column.kind === 'physical' || isWritten(column))
}
