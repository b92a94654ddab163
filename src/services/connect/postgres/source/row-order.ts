/**
 * The order in which a large table is read. It follows from the values that a row's changes have
 * too, so one can tell later whether an interrupted snapshot has sent the row of a change.
 */
import pg from 'pg'
import { ALL_TABLES_AGAIN } from '../../../notices/choices.ts'
import { ConnectError } from '../../errors.ts'
import { type Column, nameOf, type TableDescription } from './catalog.ts'
import type { Order } from './offset.ts'
import type { Table } from './table.ts'
import { rootOf } from './types/table.ts'

/** The limit for hashed columns, since a function of PostgreSQL takes at most 100 arguments. */
const MAX_HASHED_COLUMNS = 99

const rootTypeOf = ({ type, modifier }: Column) => rootOf(type, modifier).type

/** Returns the order to read a table in: its unique index, or else a hash of a key or the row. */
export function orderOf({ description, keyIndexes, usedIndexes, maskedIndexes }: Table): Order {
  const { columns, key, isKeyTotal } = description
  // The log has no generated columns.
  const logged = (indexes: readonly number[]) =>
    indexes.flatMap((index) => columns[index] ?? []).filter(({ isGenerated }) => !isGenerated)
  const unique = logged(key.map((name) => columns.findIndex((column) => column.name === name)))
  const isWhole = isKeyTotal && unique.length === key.length
  const by = isWhole && unique.every(isComparable) ? 'key' : 'hash'
  const clear = [...usedIndexes].filter((index) => !maskedIndexes.has(index))
  // The old values of the primary key are in the log, those of `message.key.columns` may not be.
  const choices = [isWhole ? unique : [], logged(keyIndexes), logged(clear)]
  const chosen = (choices.find(({ length }) => length > 0) ?? []).slice(0, MAX_HASHED_COLUMNS)
  return {
    by,
    columns: chosen.map(({ name }) => name),
    types: chosen.map((column) => typeTextOf(by, column)),
  }
}

/** Returns the type with all that the order of its values depends on, such as the collation. */
function typeTextOf(by: Order['by'], column: Column): string {
  const { type, modifier } = rootOf(column.type, column.modifier)
  if (by === 'key') return column.collation ? `${type.name} ${column.collation}` : type.name
  return modifier < 0 || type.name === 'varchar' ? type.name : `${type.name} ${modifier}`
}

/** True for a NOT NULL column of a built-in type. Other operators depend on the search path. */
function isComparable(column: Column): boolean {
  const type = rootTypeOf(column)
  return column.isRequired && type.isBuiltIn && type.item === undefined
}

/** Returns the columns of an order. Throws if the table lacks them, or their types have changed. */
export function columnsOf(order: Order, description: TableDescription): Column[] {
  const found = order.columns.flatMap((name, at) =>
    description.columns.filter(
      (column) => column.name === name && typeTextOf(order.by, column) === order.types[at],
    ),
  )
  if (found.length === order.columns.length) return found
  throw new ConnectError(
    `The snapshot of ${nameOf(description)} cannot go on, as one of the columns ` +
      `${order.columns.join(', ')} has changed. Take a new snapshot.`,
    { choices: [ALL_TABLES_AGAIN] },
  )
}

/** Returns the SQL expressions to sort by, given an expression for each column of the order. */
export function sortKeysOf({ by }: Order, values: readonly string[]): readonly string[] {
  if (by === 'key') return values
  // Unlike a cast, concat_ws gives the text that the log has too.
  const text = `pg_catalog.concat_ws('|', ${values.join(', ') || "''"})`
  return [`pg_catalog.hashtextextended(${text} collate "C", 0)`]
}

/** Returns SQL that turns the expression `text` into a value that sorts like the column. */
export function fromText({ by }: Order, column: Column, text: string): string {
  if (by === 'hash') return text
  const cast = `${text}::pg_catalog.${pg.escapeIdentifier(rootTypeOf(column).name)}`
  return column.collation === undefined ? cast : `${cast} collate ${column.collation}`
}

export function isAfter(sortKeys: readonly string[], through: readonly string[]): string {
  return `(${sortKeys.join(', ')}) > (${through.map(pg.escapeLiteral).join(', ')})`
}
