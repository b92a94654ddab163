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
  /** The index of the column's value in a `Row`. */
  readonly index: number
  readonly type: ColumnType
  readonly whenNull: Value
  /** The type's `lossOf`. It is removed after the first loss, so that one warning is given. */
  lossOf: ColumnType['lossOf']
}
