/** Tells the server's refusal of rows from its other errors. */

import { ConnectError } from '../../errors.ts'
import { shortenText } from '../../plugins/values.ts'
import { serverErrorOf } from '../failures.ts'
import { shown } from './names.ts'
import type { Statement } from './plan.ts'
import { FULL_IDENTITY } from './warnings.ts'

/**
 * The SQLSTATEs that a row can cause: bad data, a violated constraint, a key twice in one
 * statement, the check of a view, a value too large or too deep, a trigger's exception, an identity
 * column.
 */
const OF_ROWS = /^(22|23|21000|44|5400[01]|P000[14]|428C9)/
/** The SQLSTATEs that a parameter's text can cause: bad syntax, or an unknown `regclass` name. */
const OF_TEXT = /^(4260[12]|42P01|42704|42883|3F000)/
const ADVICE: Readonly<Record<string, string>> = {
  '23502': 'Give the column a default or drop its NOT NULL, or correct the record',
  '23503':
    'Only the records of one partition are in order. Route related tables to one, or drop the foreign key',
  '23505': 'Use insert.mode=upsert with that key, or correct the record',
}

/** The server has refused a row. The message is written for a statement with a single record. */
export class Refusal extends ConnectError {
  override readonly name = 'Refusal'
}

export function rowIsMissing({ table, columns }: Statement): Refusal {
  const lacking = table.columns.filter((column) => !columns.includes(column))
  const names = shortenText(lacking.map(({ name }) => shown(name)).join(', '))
  return new Refusal(
    `the source did not send an unchanged value (among the columns ${names}), and the table has no row with this key to keep it from. ${FULL_IDENTITY}, and copy the row again`,
  )
}

/** Returns a `Refusal`, an error that says what to do, or the error as it is. */
export function classifyError(error: unknown, statement: Statement | undefined): unknown {
  const cause = serverErrorOf(error)
  const { code = '', message = '', detail, where = '' } = cause ?? {}
  if (code === '42P10' && statement !== undefined) {
    const key = statement.key.map(({ name }) => shown(name)).join(', ')
    return new ConnectError(
      `insert.mode=upsert needs a primary key or a unique index on (${key}) in the table ${statement.table.sql}. Add one, or choose other fields for the key.`,
      { cause },
    )
  }
  const parameter = /parameter \$(\d+)/.exec(where)?.[1]
  const count = statement?.columns.length ?? 1
  const unread = parameter ? statement?.columns[(Number(parameter) - 1) % count] : undefined
  if (!OF_ROWS.test(code) && !(unread !== undefined && OF_TEXT.test(code))) return error
  const column = unread ?? statement?.table.byName.get(cause?.column ?? '')
  const place = column
    ? `column ${shown(column.name)} (${column.declared}): `
    : arraysOf(statement, code)
  // Only details that name a key are shown, since those of other errors quote the whole row.
  const hasKey = detail !== undefined && /^23(503|505|P01)/.test(code)
  const more = hasKey ? ` (${shortenText(detail).replace(/\.$/, '')})` : ''
  const advice = ADVICE[code] ?? 'Change the table, or correct the record'
  return new Refusal(`${place}${shortenText(message)}${more}. ${advice}`)
}

/** Names the array columns, since the server does not say which of them has a bad item. */
function arraysOf(statement: Statement | undefined, code: string): string {
  const arrays = statement?.columns.filter(({ isArray }) => isArray) ?? []
  if (arrays.length === 0 || !code.startsWith('22')) return ''
  return `column ${shortenText(arrays.map(({ name }) => shown(name)).join(' or '))}: `
}
