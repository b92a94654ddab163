import { didYouMean } from '../../../base/nearest.ts'
import { foldName, quoteName } from '../engine/quoting.ts'
import { SqlText } from '../engine/sql-text.ts'
import { tokensOf } from '../engine/tokens.ts'
import { type Name, TokenReader } from './token-reader.ts'

type PlainKind = 'string' | 'boolean' | 'bytes' | 'integer' | 'float' | 'decimal' | 'date' | 'time'

/** A type of Flink. `sql` is the type in DuckDB. */
export type ColumnType = { readonly sql: string } & (
  | { readonly kind: PlainKind }
  /** In UTC, `hasZone` (TIMESTAMP_LTZ) only changes how a time is written. See `INSTANT`. */
  | { readonly kind: 'timestamp'; readonly hasZone: boolean; readonly precision: number }
  | { readonly kind: 'array'; readonly element: ColumnType }
  | { readonly kind: 'map'; readonly key: ColumnType; readonly value: ColumnType }
  | { readonly kind: 'row'; readonly fields: readonly Field[] }
)

export interface Field {
  readonly name: string
  readonly type: ColumnType
}

/** DuckDB's type for TIMESTAMP_LTZ outside UTC. In UTC it is TIMESTAMP, which is faster. */
export const INSTANT = 'TIMESTAMPTZ'

const MAX_DEPTH = 16

const PLAIN: readonly (readonly [names: string, PlainKind, sql: string])[] = [
  ['string varchar char', 'string', 'VARCHAR'],
  ['boolean', 'boolean', 'BOOLEAN'],
  ['bytes binary varbinary', 'bytes', 'BLOB'],
  ['tinyint', 'integer', 'TINYINT'],
  ['smallint', 'integer', 'SMALLINT'],
  ['int integer', 'integer', 'INTEGER'],
  ['bigint', 'integer', 'BIGINT'],
  ['float real', 'float', 'FLOAT'],
  ['double', 'float', 'DOUBLE'],
  ['date', 'date', 'DATE'],
  ['time', 'time', 'TIME'],
]
const PLAIN_TYPES: ReadonlyMap<string, ColumnType> = new Map(
  PLAIN.flatMap(([names, kind, sql]) => names.split(' ').map((name) => [name, { kind, sql }])),
)
const DECIMALS = ['decimal', 'dec', 'numeric']
const NAMES = [
  ...PLAIN_TYPES.keys(),
  ...DECIMALS,
  'timestamp',
  'timestamp_ltz',
  'array',
  'map',
  'row',
]

/** Reads a type, without a NOT NULL at its end. */
export function readType(reader: TokenReader, isInUtc = true, depth = 0): ColumnType {
  if (depth > MAX_DEPTH) {
    throw reader.sql.errorAt(reader.at, `types can be nested ${MAX_DEPTH} deep at most`)
  }
  const type = readNamedType(reader, isInUtc, depth)
  return reader.takes('array') ? arrayOf(type) : type
}

export function typeNamed(text: string, isInUtc = true): ColumnType {
  return readType(new TokenReader(new SqlText(text), tokensOf(text)), isInUtc)
}

/** Throws `SqlError` for names that are equal or differ only in case, which DuckDB ignores. */
export function refuseDuplicates(reader: Pick<TokenReader, 'sql'>, names: readonly Name[]): void {
  const seen = new Map<string, string>()
  for (const { name, at } of names) {
    const other = seen.get(foldName(name))
    if (other === name) throw reader.sql.errorAt(at, `${name} is declared twice`)
    if (other) throw reader.sql.errorAt(at, `${name} and ${other} must differ in more than case`)
    seen.set(foldName(name), name)
  }
}

function readNamedType(reader: TokenReader, isInUtc: boolean, depth: number): ColumnType {
  const { name: written, at } = reader.name('a type')
  const name = written.toLowerCase()
  const inner = () => {
    const type = readType(reader, isInUtc, depth + 1)
    if (!reader.takes('not', 'null')) reader.takes('null')
    return type
  }
  if (name === 'row') return readRow(reader, inner)
  if (name === 'array' || name === 'map') {
    reader.expect('<')
    const first = inner()
    if (name === 'map') reader.expect(',')
    const value = name === 'map' ? inner() : undefined
    reader.expect('>')
    if (value === undefined) return arrayOf(first)
    return { kind: 'map', key: first, value, sql: `MAP(${first.sql}, ${value.sql})` }
  }
  const [precision, scale = 0] = reader.sees('(')
    ? reader.inParentheses(() => reader.integer('a number'))
    : []
  if (DECIMALS.includes(name)) {
    const digits = precision ?? 10
    if (digits < 1 || digits > 38 || scale > digits) {
      throw reader.sql.errorAt(at, 'a DECIMAL has 1 to 38 digits, and no more after the point')
    }
    return { kind: 'decimal', sql: `DECIMAL(${digits}, ${scale})` }
  }
  reader.takes('without', 'time', 'zone')
  if (name === 'timestamp' || name === 'timestamp_ltz') {
    const hasZone = name === 'timestamp_ltz' || reader.takes('with', 'local', 'time', 'zone')
    const sql = hasZone && !isInUtc ? INSTANT : 'TIMESTAMP'
    return { kind: 'timestamp', hasZone, precision: precision ?? 6, sql }
  }
  if (name === 'double') reader.takes('precision')
  const plain = PLAIN_TYPES.get(name)
  if (plain !== undefined) return plain
  const known = NAMES.map((each) => each.toUpperCase())
  const advice = didYouMean(written.toUpperCase(), known, `; there are ${known.join(', ')}`)
  throw reader.sql.errorAt(at, `${written} is not a type${advice}`)
}

function readRow(reader: TokenReader, inner: () => ColumnType): ColumnType {
  const closing = reader.takes('(') ? ')' : '>'
  if (closing === '>') reader.expect('<')
  const fields = reader.list(() => {
    const field = { ...reader.name('the name of a field'), type: inner() }
    if (reader.peek()?.kind === 'string') reader.string('a description')
    return field
  })
  reader.expect(closing)
  refuseDuplicates(reader, fields)
  const sql = fields.map(({ name, type }) => `${quoteName(name)} ${type.sql}`).join(', ')
  return { kind: 'row', fields, sql: `STRUCT(${sql})` }
}

function arrayOf(element: ColumnType): ColumnType {
  return { kind: 'array', element, sql: `${element.sql}[]` }
}
