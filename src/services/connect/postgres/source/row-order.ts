/**
 * The order in which a large table is read. It follows from the values that a row's changes have
 * too, so one can tell later which part of an interrupted snapshot a change belongs to.
 */
import pg from 'pg'
import type { Column, Description } from './catalog.ts'
import type { Order } from './offset.ts'
import type { Table } from './table.ts'
import { rootOf } from './types/table.ts'

/** A function takes at most 100 arguments. */
const MAX_HASHED_COLUMNS = 99

const rootTypeOf = ({ type, modifier }: Column) => rootOf(type, modifier).type

/** By the key if an index has that order, else by a hash of the key or of the whole row. */
export function orderOf({ description, keyIndexes, usedIndexes }: Table): Order {
  const { columns, key, isKeyTotal } = description
  const keyColumns = keyIndexes.map((index) => columns[index]!)
  const isIndexed =
    isKeyTotal &&
    keyColumns.length === key.length &&
    keyColumns.every((column, at) => column.name === key[at] && isComparable(column))
  const hashed = keyColumns.length > 0 ? keyColumns : columns.filter((_, at) => usedIndexes.has(at))
  const chosen = isIndexed
    ? keyColumns
    : hashed.filter(({ isGenerated }) => !isGenerated).slice(0, MAX_HASHED_COLUMNS)
  return {
    by: isIndexed ? 'key' : 'hash',
    columns: chosen.map(({ name }) => name),
    types: chosen.map((column) => rootTypeOf(column).name),
  }
}

/** The operators of other types depend on the search path. */
function isComparable(column: Column): boolean {
  const type = rootTypeOf(column)
  return column.isRequired && type.isBuiltIn && type.item === undefined
}

/** Undefined if the table no longer has these columns with these types. */
export function columnsOf(order: Order, description: Description): Column[] | undefined {
  const found = order.columns.flatMap((name, at) =>
    description.columns.filter(
      (column) => column.name === name && rootTypeOf(column).name === order.types[at],
    ),
  )
  return found.length === order.columns.length ? found : undefined
}

/** Returns the expressions to sort by, for those of the columns. */
export function sortKeysOf({ by }: Order, values: readonly string[]): readonly string[] {
  if (by === 'key') return values
  // Unlike a cast, concat_ws gives the text that the log has too.
  const text = `pg_catalog.concat_ws('|', ${values.join(', ') || "''"})`
  return [`pg_catalog.hashtextextended(${text} collate "C", 0)`]
}

/** Returns an expression that is ordered as the column is, for one that has its text. */
export function fromText({ by }: Order, column: Column, text: string): string {
  if (by === 'hash') return text
  const cast = `${text}::pg_catalog.${pg.escapeIdentifier(rootTypeOf(column).name)}`
  return column.collation === undefined ? cast : `${cast} collate ${column.collation}`
}

export function isAfter(sortKeys: readonly string[], through: readonly string[]): string {
  return `(${sortKeys.join(', ')}) > (${through.map(pg.escapeLiteral).join(', ')})`
}
