/** Creates tables and adds columns, each in a transaction of its own. */
import type { Data } from '../../data/schema.ts'
import { ConnectError, DataError } from '../../errors.ts'
import type { Connection } from '../connection.ts'
import { serverErrorOf } from '../failures.ts'
import { readTable } from './catalog.ts'
import type { Field } from './fields.ts'
import { folded, problemOfName, qualified, quoted, shown, type TableName } from './names.ts'
import type { Options } from './options.ts'
import { inTransaction } from './session.ts'
import type { Table } from './table.ts'
import { columnTypeOf } from './values/column-types.ts'
import { Encoder } from './values/encoder.ts'

/** The SQLSTATEs which say that another session has just created the table or column. */
const EXISTS = ['23505', '42P07']
/** Too many columns, the name of a system column or of a type, a key that cannot be sorted. */
const FAULT_OF_RECORD = ['54011', '42701', '42710', '42704']

/**
 * Columns other than the key may be null: the source can drop a column or its NOT NULL, and no
 * record says so.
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
  // The order of the row, which is that of the source's table.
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
  await runDdl(connection.query(`create table if not exists ${qualified(name)} (${parts})`))
}

/** Rows that are there get the field's default, as they did in the source. */
export async function addColumns(
  connection: Connection,
  table: Table,
  fields: readonly Field[],
  options: Options,
): Promise<void> {
  const names = columnNamesOf(fields, options)
  const alter = (action: string) => connection.query(`alter table ${table.sql} ${action}`)
  const add = async (field: Field) => {
    const [column, type] = [names.get(field.name), columnTypeOf(field, false)]
    const initial = await defaultOf(field, type)
    if (initial === null) return alter(`add column if not exists ${column} ${type}`)
    // DDL takes no parameters, so the value comes by way of a setting.
    await connection.query("select set_config('ottla.default', $1, true)", [initial])
    const setting = `current_setting('ottla.default')::${type}`
    await alter(`add column if not exists ${column} ${type} default ${setting}`)
    return alter(`alter column ${column} drop default`)
  }
  /** The text of a default depends on its column, so the column is added and rolled back first. */
  const defaultOf = async ({ name: field, schema }: Field, type: string) => {
    if (schema?.defaultValue === undefined) return null
    await connection.query('savepoint trial')
    await alter(`add column if not exists ${names.get(field)} ${type}`)
    const tried = await readTable(connection, table.name)
    await connection.query('rollback to savepoint trial')
    const column = tried?.columns.find((each) => quoted(each.name) === names.get(field))
    const data: Data = { schema, value: schema.defaultValue }
    return column === undefined ? null : new Encoder(column, false).encode(data, false)
  }
  await runDdl(
    inTransaction(connection, async () => {
      for (const field of fields) await add(field)
    }),
  )
}

/** Maps the names of fields to those of their columns, quoted. */
function columnNamesOf(fields: readonly Field[], { keepsCase, keyNames }: Options) {
  const names = new Map<string, string>()
  const taken = new Set<string>()
  for (const { name } of fields) {
    const column = keepsCase ? name : folded(name)
    const problem = taken.has(column)
      ? 'differs from another by capital letters'
      : problemOfName(column)
    if (problem !== undefined) {
      throw new DataError(
        `the name of its field ${shown(name)} ${problem}. Rename the field, or leave it out with ${keyNames.leaveOut}`,
      )
    }
    taken.add(column)
    names.set(name, quoted(column))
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
