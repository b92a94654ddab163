import type { TableName } from './names.ts'

/** A column's type with its domains resolved. For an array, it is the type of the items. */
export interface BaseType {
  /** The name in `pg_type`, such as `int4`. */
  readonly name: string
  /** The quoted name with its schema. A cast to it cuts nothing off, as it has no length. */
  readonly sql: string
  /** The length, precision or scale in PostgreSQL's encoding, or -1. For money, it is the scale. */
  readonly modifier: number
}

export interface Column {
  readonly name: string
  /** The index of the column's value in a `Row`. */
  readonly index: number
  readonly type: BaseType
  readonly isArray: boolean
  /** The type as it was declared, for messages. */
  readonly declared: string
  readonly isGenerated: boolean
  /** True if the column is generated, is an identity, or has a function as its default. */
  readonly isSetByServer: boolean
  readonly isAlwaysIdentity: boolean
  /** Whether two values are equal only if the sink writes them with the same text. */
  readonly hasCanonicalText: boolean
}

export interface Table {
  readonly oid: string
  readonly name: TableName
  /** The quoted name with its schema. */
  readonly sql: string
  readonly columns: readonly Column[]
  readonly byName: ReadonlyMap<string, Column>
  /** The columns of the primary key, in the order of the table. */
  readonly primaryKey: readonly Column[]
  readonly hasTriggers: boolean
  /** True if a foreign key leads from or to this table. */
  readonly hasForeignKeys: boolean
  /** Whether a change of one row can decide if that of another row succeeds, or what it does. */
  readonly hasDependentRows: boolean
  readonly hasSequence: boolean
}

/** The text of each column. It is undefined for those that the record does not have. */
export type Row = (string | null | undefined)[]
