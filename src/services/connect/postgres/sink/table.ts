/** What the sink knows of a table. */
import type { TableName } from './names.ts'

/** The type of a column, below its domains. Of an array it is that of the items. */
export interface BaseType {
  /** As in `pg_type`, such as `int4`. */
  readonly name: string
  /** With its schema, and quoted. A cast to it cuts nothing off, as it has no length. */
  readonly sql: string
  /** The length, precision or scale in PostgreSQL's encoding, or -1. Of money, its scale. */
  readonly modifier: number
}

export interface Column {
  readonly name: string
  /** In a `Row`. */
  readonly index: number
  readonly type: BaseType
  readonly isArray: boolean
  /** As it was declared, for messages. */
  readonly declared: string
  /** The server computes it, so it is not written. */
  readonly isGenerated: boolean
  /** Whether it is generated, an identity, or has a function as its default. */
  readonly isSetByServer: boolean
  readonly isAlwaysIdentity: boolean
  /** Whether two values are equal only if the sink writes them with the same text. */
  readonly hasCanonicalText: boolean
}

export interface Table {
  readonly oid: string
  readonly name: TableName
  /** With its schema, and quoted. */
  readonly sql: string
  readonly columns: readonly Column[]
  readonly byName: ReadonlyMap<string, Column>
  /** In the order of the table. */
  readonly primaryKey: readonly Column[]
  readonly hasTriggers: boolean
  /** From it or to it. */
  readonly hasForeignKeys: boolean
  /** Whether a change of one row can decide if that of another row succeeds, or what it does. */
  readonly hasDependentRows: boolean
  readonly hasSequence: boolean
}

/** The text of each column. It is undefined for those that the record does not have. */
export type Row = (string | null | undefined)[]
