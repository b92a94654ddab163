import { memberOf } from '../data/members.ts'
import type { Data } from '../data/schema.ts'
import { psql } from './remedies.ts'
import { qualifyTable } from './sink/names.ts'

/** Returns the step of a sink's remedy for the table that an envelope's `source` names, if any. */
export function fullIdentityOf(source: Data | undefined): string {
  const [database = 'SOURCE_DATABASE', schema, table] = ['db', 'schema', 'table'].map((name) => {
    const value = source && memberOf(source, name)?.value
    // psql takes a database with `=` or `:` for a whole connection, which no record may choose.
    return typeof value === 'string' && /^[^=:]{1,63}$/.test(value) ? value : undefined
  })
  const name = schema && table ? qualifyTable({ schema, table }) : 'SOURCE_TABLE'
  return psql(database, `ALTER TABLE ${name} REPLICA IDENTITY FULL`)
}
