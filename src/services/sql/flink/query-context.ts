import type { SqlText } from '../engine/sql-text.ts'
import type { Name } from '../script/script.ts'
import type { Relation, Scope } from './scope.ts'
import type { Query } from './tree.ts'

/** The tables and views that a query can name. Each `at` is an index of `sql`. */
export interface Catalog {
  readonly sql: SqlText
  warn(at: number, reason: string): void
  /** Finds a table or a view. Throws `SqlError` if there is none. */
  relation(name: Name): Relation
  /** The PRIMARY KEY, if the name is that of a table with one. */
  keyOf(name: string): readonly string[] | undefined
  /** Returns a keyed table with a time for each version, which is 1970 unless `isAtEventTime`. */
  versionsOf(name: Name, isAtEventTime: boolean, hasZone: boolean): Relation
  /** Declares all tables and views that a query may read, for one that could not be parsed. */
  declareAll(): void
}

export interface QueryContext extends Catalog {
  subquery(query: Query, outer: Scope | undefined): Relation
}
