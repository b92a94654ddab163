/** The SQL of a statement. Names are those of the catalog, and each column is one parameter. */
import { quoteName } from './names.ts'
import type { Statement } from './plan.ts'
import type { Column, Table } from './table.ts'

export interface Query {
  readonly statement: Statement
  readonly text: string
  readonly values: string[]
}

/** These types are read as others: timestamp ignores an offset, and money depends on the locale. */
const READ_AS: Readonly<Record<string, string>> = { timestamp: 'timestamptz', money: 'numeric' }

export function queryOf(statement: Statement): Query {
  const { rows, newKeys } = statement
  if (statement.kind === 'truncate') {
    return { statement, text: truncateText(statement.tables), values: [] }
  }
  const values = rows.arrays()
  if (statement.kind === 'move') values.push(...newKeys.arrays())
  return { statement, text: textOf(statement), values }
}

function textOf({ kind, table, key, columns }: Statement): string {
  const names = (list: readonly Column[]) => list.map(({ name }) => quoteName(name)).join(', ')
  const parameters = kind === 'move' ? [...columns, ...columns] : columns
  const select = `select ${parameters.map((column, at) => `${unnested(column, at)} as c${at}`)}`
  const others = columns.filter((column) => !key.includes(column))
  const assign = (list: readonly Column[], alias: string, from: (column: Column) => string) =>
    list.map((column) => `${alias}${quoteName(column.name)} = ${from(column)}`)
  const given = (column: Column) => `given.c${columns.indexOf(column)}`
  const matches = assign(key, 'target.', given).join(' and ')
  const update = (assignments: readonly string[]) =>
    `update ${table.sql} as target set ${assignments} from (${select}) as given where ${matches}`
  const insert = `insert into ${table.sql} (${names(columns)}) overriding system value ${select}`
  switch (kind) {
    case 'upsert': {
      const assignments = assign(others, '', ({ name }) => `excluded.${quoteName(name)}`)
      const action = others.length === 0 ? 'nothing' : `update set ${assignments}`
      return `${insert} on conflict (${names(key)}) do ${action}`
    }
    case 'update':
    case 'patch':
      if (others.length > 0) return update(assign(others, '', given))
      return `select from ${table.sql} as target, (${select}) as given where ${matches}`
    case 'delete':
      return `delete from ${table.sql} as target using (${select}) as given where ${matches}`
    case 'move': {
      const moved = (column: Column) => `given.c${columns.length + columns.indexOf(column)}`
      const taken = assign(key, 'other.', moved).join(' and ')
      const isFree = `not exists (select from ${table.sql} as other where ${taken})`
      return `${update(assign(key, '', moved))} and ${isFree}`
    }
    default:
      return insert
  }
}

/**
 * Returns SQL that empties the tables. With foreign keys it uses DELETE, because TRUNCATE refuses a
 * table that others refer to, and CASCADE would empty those too.
 */
function truncateText(tables: readonly Table[]): string {
  const names = tables.map(({ sql }) => sql)
  if (!tables.some(({ hasForeignKeys }) => hasForeignKeys)) return `truncate ${names}`
  return `with ${names.map((name, at) => `emptied${at} as (delete from ${name})`)} select`
}

/**
 * Returns the SQL that unnests a column's parameter. Most are arrays of the column's type, so that
 * the server's error says which parameter it could not read.
 */
function unnested({ type, isArray }: Column, index: number): string {
  const other = Object.hasOwn(READ_AS, type.name) ? READ_AS[type.name] : undefined
  const casts = other === undefined ? [type.sql] : [other, type.sql]
  if (isArray) return `unnest($${index + 1}::text[])::${casts.join('[]::')}[]`
  // Boxes are sent as text, because arrays of boxes have another delimiter.
  const [first, ...rest] = type.name === 'box' ? ['text', ...casts] : casts
  return [`unnest($${index + 1}::${first}[])`, ...rest].join('::')
}
