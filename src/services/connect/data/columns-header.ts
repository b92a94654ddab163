/** A header for facts that Debezium's envelope lacks: docs/formats/postgres-source-header.md. */
import type { ExactJson } from '../../../base/json/exact-json.ts'

export const COLUMNS_HEADER = '__ottla.columns'

/** The JSON in the header `__ottla.columns`. The names in it are fields of the row. */
export interface ColumnsHeader {
  /** The fields that are NULL in `after`, though a converter may write their defaults. */
  readonly null?: readonly string[]
  /** The fields with TOAST values that an update has left out. */
  readonly unchanged?: readonly string[]
  /** The fields whose values the schema cannot hold. */
  readonly unconverted?: readonly string[]
  /** The generated columns, which only a snapshot has and change events lack. */
  readonly snapshotOnly?: readonly string[]
  /** An added column's value in older rows, in JsonConverter's form, or null if unknown. */
  readonly initial?: Readonly<Record<string, ExactJson>>
  /** The fields whose initial value is too long for `initial`, or does not fit the schema. */
  readonly initialOmitted?: readonly string[]
  /** The fields of `before` that are NULL, or whose values the schema cannot hold. */
  readonly beforeNull?: readonly string[]
  /** The only fields of `before` that have real values. */
  readonly beforeOnly?: readonly string[]
  /** The row's other fields, listed to tell them from fields that a transform has added. */
  readonly beforeAbsent?: readonly string[]
}
