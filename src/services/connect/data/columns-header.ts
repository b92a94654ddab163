/** What Debezium's envelope cannot say of a row: docs/formats/postgres-source-header.md. */
import type { ExactJson } from '../../../base/json/exact-json.ts'

export const COLUMNS_HEADER = '__ottla.columns'

/** The JSON in that header. Its names are those of the row's fields. */
export interface ColumnsHeader {
  /** NULL in `after`, though a converter may write the schema's default. */
  readonly null?: readonly string[]
  /** TOAST values that an update has left out. */
  readonly unchanged?: readonly string[]
  /** Values that the schema cannot hold. */
  readonly unconverted?: readonly string[]
  /** Generated columns that changes will lack. */
  readonly snapshotOnly?: readonly string[]
  /** What rows older than a column have in it, as JsonConverter writes it. Null if unknown. */
  readonly initial?: Readonly<Record<string, ExactJson>>
  /** As `null` and `unconverted`, for `before`. */
  readonly beforeNull?: readonly string[]
  /** The only fields of `before` that have real values. */
  readonly beforeOnly?: readonly string[]
  /** All its others, which tells them from fields that a transform has added. */
  readonly beforeAbsent?: readonly string[]
}
