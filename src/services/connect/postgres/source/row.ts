import type { Schema, Value } from '../../data/schema.ts'
import type { Column } from './catalog.ts'
import type { ColumnType } from './types/column-type.ts'

/** The text of each column: null for NULL, undefined for a TOAST value that has not changed. */
export type Row = (string | null | undefined)[]

/** A column that events have. */
export interface Field {
  readonly column: Column
  readonly name: string
  readonly schema: Schema
  /** In a `Row`. */
  readonly index: number
  readonly type: ColumnType
  readonly whenNull: Value
  /** Whether a converter may write a default for null, until a warning has said so. */
  warnsOfNull: boolean
  /** That of its type, until it has found a loss. */
  lossOf: ColumnType['lossOf']
}
