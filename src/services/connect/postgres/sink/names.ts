/** Names of tables and columns. They come from records, so they reach SQL only through `quoteName`. */
import { ConnectError, DataError } from '../../errors.ts'
import { shortenText } from '../../plugins/values.ts'

export const OFFSETS_TABLE = 'ottla_connect_offsets'
/** PostgreSQL cuts longer names off without an error, so that two could become one. */
const MAX_NAME_BYTES = 63
/** Matches NUL and half of a surrogate pair, which text in PostgreSQL cannot have. */
export const UNSTORABLE = /[\0\p{Surrogate}]/u

export interface TableName {
  readonly database?: string | undefined
  readonly schema?: string | undefined
  readonly table: string
}

/** One of the parts between the dots of `collection.name.format`. */
export interface NamePart {
  readonly text: string
  readonly isQuoted: boolean
}

export const NAME_PLACEHOLDER = /\$\{(topic|source\.\w+)\}/g
const PART = /^(?:"((?:[^"]|"")+)"|((?:\$\{[^}]*\}|[^."$]|\$(?!\{))+))(?:\.(?!$)|$)/

export function quoteName(name: string): string {
  return `"${name.replaceAll('"', '""')}"`
}

export function qualifyTable({ schema, table }: TableName): string {
  return schema === undefined ? quoteName(table) : `${quoteName(schema)}.${quoteName(table)}`
}

/** Returns the name in lower case, as PostgreSQL reads a name without quotes. */
export function foldIdentifier(name: string): string {
  return name.replace(/[A-Z]+/g, (letters) => letters.toLowerCase())
}

/** Returns the text shortened and in quotes, for a message. */
export function shown(text: string): string {
  return JSON.stringify(shortenText(text))
}

/** Returns why the text cannot name a table or column, or undefined if it can. */
export function problemOfName(name: string): string | undefined {
  if (name === '') return 'is empty'
  if (UNSTORABLE.test(name)) return 'has a NUL character or half of a surrogate pair'
  const isLong = Buffer.byteLength(name) > MAX_NAME_BYTES
  return isLong ? `is longer than the ${MAX_NAME_BYTES} bytes that PostgreSQL keeps` : undefined
}

/** Splits a format for table names at its dots. Throws a `ConnectError` that names `key`. */
export function partsOf(format: string, key: string): NamePart[] {
  const parts: NamePart[] = []
  for (let rest = format; rest !== '' || parts.length === 0;) {
    const [all, inQuotes, plain = ''] = PART.exec(rest) ?? []
    if (all === undefined || parts.length === 3) {
      throw new ConnectError(`${key} must be a table, or schema.table`)
    }
    parts.push({ text: inQuotes?.replaceAll('""', '"') ?? plain, isQuoted: inQuotes !== undefined })
    rest = rest.slice(all.length)
  }
  if (format.replace(NAME_PLACEHOLDER, '').includes('${')) {
    throw new ConnectError(`${key} knows only \${topic} and \${source.FIELD}`)
  }
  return parts
}

export function tableNameOf(names: readonly string[], key: string): TableName {
  for (const name of names) {
    const problem = names.length > 3 ? 'has too many dots' : problemOfName(name)
    if (problem === undefined) continue
    throw new DataError(
      `the name of its table, ${shown(names.join('.'))}, ${problem}. Change ${key}, or rename the topic with RegexRouter`,
    )
  }
  return { database: names.at(-3), schema: names.at(-2), table: names.at(-1) ?? '' }
}

/** Throws for system tables and the table of offsets, whatever rights the sink's user has. */
export function refuseReserved({ schema = '', table }: TableName): void {
  const isSystem = schema.startsWith('pg_') || schema === 'information_schema'
  if (!isSystem && table !== OFFSETS_TABLE) return
  const whose = isSystem ? `in the system schema ${shown(schema)}` : 'for the offsets of sinks'
  throw new DataError(`the table ${shown(table)} is ${whose}. Send the record to another table`)
}
