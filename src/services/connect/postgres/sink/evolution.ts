/** Creates tables and adds columns, each in a transaction of its own. */
import pg from 'pg'
import { ConnectError, DataError } from '../../errors.ts'
import type { Connection } from '../connection.ts'
import { serverErrorOf } from '../failures.ts'
import { readTable } from './catalog.ts'
import type { Field } from './fields.ts'
import type { NewColumn } from './initial-values.ts'
import {
  foldIdentifier,
  problemOfName,
  qualifyTable,
  quoteName,
  shown,
  type TableName,
} from './names.ts'
import type { Options } from './options.ts'
import { inTransaction } from './session.ts'
import type { Table } from './table.ts'
import { columnTypeOf } from './values/column-types.ts'
import { Encoder } from './values/encoder.ts'

/** The SQLSTATEs which say that another session has just created the table or column. */
const EXISTS = ['23505', '42P07']
/** The SQLSTATEs for too many columns, a reserved or taken name, and a key without an order. */
const FAULT_OF_RECORD = ['54011', '42701', '42710', '42704']

/**
 * Creates a table in which all columns but the key may be null. The source can drop a column or its
 * NOT NULL, and no record says so.
 */
export async function createTable(
  connection: Connection,
  name: TableName,
  key: readonly Field[],
  fields: readonly Field[],
  options: Options,
): Promise<void> {
  const others = fields.filter((field) => !key.some((each) => each.name === field.name))
  const names = columnNamesOf([...key, ...others], options)
  // The columns get the order of the record's fields, which is that of the source's table.
  const ordered = [
    ...key.filter((each) => !fields.some((field) => field.name === each.name)),
    ...fields.map((field) => key.find((each) => each.name === field.name) ?? field),
  ]
  if (ordered.length === 0) throw new DataError('it has no field to write. Correct the record')
  const parts = ordered.map((field) => {
    const typed = fields.find((each) => each.name === field.name) ?? field
    return `${names.get(field.name)} ${columnTypeOf(typed, key.includes(field))}`
  })
  if (key.length > 0) parts.push(`primary key (${key.map((field) => names.get(field.name))})`)
  await runDdl(connection.query(`create table if not exists ${qualifyTable(name)} (${parts})`))
}

/** Adds columns. Their initial values stay their defaults, for older records still to come. */
export async function addColumns(
  connection: Connection,
  table: Table,
  columns: readonly NewColumn[],
  options: Options,
): Promise<void> {
  const names = columnNamesOf(
    columns.map(({ field }) => field),
    options,
  )
  const alter = (action: string) => connection.query(`alter table ${table.sql} ${action}`)
  const add = async (column: NewColumn) => {
    const type = columnTypeOf(column.field, false)
    const initial = await defaultOf(column, type)
    // The value is a literal, because DDL takes no parameters.
    const rule = initial === null ? '' : `default ${pg.escapeLiteral(initial)}`
    return alter(`add column if not exists ${names.get(column.field.name)} ${type} ${rule}`)
  }
  /** Returns the text of a default. That depends on the column, which is added and rolled back. */
  const defaultOf = async ({ field, initial }: NewColumn, type: string) => {
    if (initial.value === null) return null
    await connection.query('savepoint trial')
    await alter(`add column if not exists ${names.get(field.name)} ${type}`)
    const tried = await readTable(connection, table.name)
    await connection.query('rollback to savepoint trial')
    const column = tried?.columns.find((each) => quoteName(each.name) === names.get(field.name))
    return column === undefined ? null : new Encoder(column, options).encode(initial, false)
  }
  await runDdl(
    inTransaction(connection, async () => {
      for (const column of columns) await add(column)
    }),
  )
}

/** Maps the names of fields to those of their columns, quoted. */
function columnNamesOf(fields: readonly Field[], { keepsCase, keyNames }: Options) {
  const names = new Map<string, string>()
  const taken = new Set<string>()
  for (const { name } of fields) {
    const column = keepsCase ? name : foldIdentifier(name)
    const problem = taken.has(column)
      ? 'differs from another by capital letters'
      : problemOfName(column)
    if (problem !== undefined) {
      throw new DataError(
        `the name of its field ${shown(name)} ${problem}. Rename the field, or leave it out with ${keyNames.leaveOut}`,
      )
    }
    taken.add(column)
    names.set(name, quoteName(column))
  }
  return names
}

async function runDdl(change: Promise<unknown>): Promise<void> {
  try {
    await change
  } catch (error) {
    const { code = '', message } = serverErrorOf(error) ?? {}
    if (EXISTS.includes(code)) return
    if (FAULT_OF_RECORD.includes(code) || code.startsWith('22')) {
      throw new DataError(`${message}. Change the table yourself, or correct the record`)
    }
    if (code !== '3F000') throw error
    throw new ConnectError(`A table cannot be created: ${message}. Create the schema.`)
  }
}
