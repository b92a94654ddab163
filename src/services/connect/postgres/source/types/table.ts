/** Debezium's schema and value for each type of PostgreSQL. */

import type { Value } from '../../../data/schema.ts'
import { nameUuid } from '../../name-uuid.ts'
import type { Settings } from '../settings.ts'
import { arrayOf, hstore, SPARSE_VECTOR, vector } from './collections.ts'
import { type ColumnType, columnType, namedType, plain, textual } from './column-type.ts'
import { SHAPES } from './geometry.ts'
import { bits, INT64, money, numeric } from './numbers.ts'
import { date, interval, time, timestamp, ZONED_TIME, zonedTimestamp } from './times.ts'

/** A row of pg_type. */
export interface SqlType {
  readonly name: string
  readonly isBuiltIn: boolean
  /** The type's `typtype`, which is `b` for a base type, also for one of an extension. */
  readonly kind: string
  readonly delimiter: string
  /** The type of the items, if this is an array. */
  readonly item?: SqlType | undefined
  /** The underlying type, if this is a domain. */
  readonly base?: { readonly type: SqlType; readonly modifier: number } | undefined
  /** The labels, if this is an enum. */
  readonly labels?: readonly string[] | undefined
}

export interface TypeSettings extends Settings {
  readonly serverMoneyScale: number
}

type Maker = (modifier: number, settings: TypeSettings) => ColumnType

const DATA = 'io.debezium.data.'
const TEXTS = ['text', 'varchar', 'bpchar', 'char', 'name', 'citext', 'isbn']
const NETWORKS = ['inet', 'cidr', 'macaddr', 'macaddr8']
const RANGES = ['int4range', 'int8range', 'numrange', 'daterange', 'tsrange', 'tstzrange']
const NAMED = { json: 'Json', jsonb: 'Json', xml: 'Xml', uuid: 'Uuid', ltree: 'Ltree' }

const FIXED = new Map<string, ColumnType>([
  ...[...TEXTS, ...NETWORKS, ...RANGES].map((name) => [name, textual()] as const),
  ...Object.entries({ ...NAMED, tsvector: 'Tsvector' }).map(
    ([name, logical]) => [name, textual(namedType('string', DATA + logical))] as const,
  ),
  ...Object.entries(SHAPES),
  ['bool', columnType(plain('boolean'), (text) => text === 't', 'f')],
  ['int2', columnType(plain('int16'), Number, '0')],
  ['int4', columnType(plain('int32'), Number, '0')],
  ['int8', INT64],
  ['oid', INT64],
  ['float4', columnType(plain('float32'), (text) => Math.fround(Number(text)), '0')],
  ['float8', columnType(plain('float64'), Number, '0')],
  ['timetz', ZONED_TIME],
  ['vector', vector(`${DATA}DoubleVector`, 'float64')],
  ['halfvec', vector(`${DATA}FloatVector`, 'float32')],
  ['sparsevec', SPARSE_VECTOR],
])

const MADE = new Map<string, Maker>([
  ['numeric', numeric],
  ['money', (_, settings) => money(settings.serverMoneyScale, settings)],
  ['bit', bits],
  ['varbit', bits],
  ['date', (_, settings) => date(settings)],
  ['time', time],
  ['timestamp', timestamp],
  ['timestamptz', zonedTimestamp],
  ['interval', (_, settings) => interval(settings)],
  ['hstore', (_, settings) => hstore(settings)],
  ['bytea', (_, settings) => binary(settings, (text) => Buffer.from(text.slice(2), 'hex'))],
])

/** Debezium leaves out arrays of these types. They are sent where unknown types are. */
const NO_ARRAYS = new Set(['money', 'name', 'interval', 'varbit', 'xml', 'point', 'refcursor'])

/** Returns the base type of a domain, through all levels, or else the type itself. */
export function rootOf(type: SqlType, modifier: number): { type: SqlType; modifier: number } {
  const { base } = type
  if (base === undefined) return { type, modifier }
  return rootOf(base.type, modifier < 0 ? base.modifier : modifier)
}

/** Returns how events have a type, or undefined if they have no schema for it. */
export function columnTypeOf(
  declared: SqlType,
  declaredModifier: number,
  settings: TypeSettings,
): ColumnType | undefined {
  const { type, modifier } = rootOf(declared, declaredModifier)
  const unknown = settings.hasUnknownTypes ? binary(settings, Buffer.from) : undefined
  if (type.item === undefined) return knownTypeOf(type, modifier, settings) ?? unknown
  const { type: item, modifier: itemModifier } = rootOf(type.item, modifier)
  if (unknown === undefined && item.isBuiltIn && NO_ARRAYS.has(item.name)) return undefined
  const known = knownTypeOf(item, itemModifier, settings)
  if (known !== undefined) return arrayOf(known, item.labels === undefined, item.delimiter)
  return unknown && arrayOf(unknown, false, item.delimiter)
}

function knownTypeOf(type: SqlType, modifier: number, settings: TypeSettings) {
  if (type.labels !== undefined) {
    return textual(namedType('string', `${DATA}Enum`, { allowed: type.labels.join() }))
  }
  // Only base types are known by name, since a table's row type may be called `date` too.
  if (!type.isBuiltIn && type.kind !== 'b') return undefined
  return FIXED.get(type.name) ?? MADE.get(type.name)?.(modifier, settings)
}

function binary({ binaryMode }: Settings, bytesOf: (text: string) => Buffer): ColumnType {
  if (binaryMode === 'bytes') return columnType(plain('bytes'), bytesOf, '')
  const read = (text: string) => {
    const encoded = bytesOf(text).toString(binaryMode === 'hex' ? 'hex' : 'base64')
    if (binaryMode !== 'base64-url-safe') return encoded
    return encoded.replaceAll('+', '-').replaceAll('/', '_')
  }
  return columnType(plain('string'), read, '')
}

/** Returns what stands for an unchanged TOAST value, or undefined if nothing can. */
export function placeholderOf(type: ColumnType, placeholder: Buffer): Value | undefined {
  if (type.unchanged !== undefined) return type.unchanged
  const isArray = type.schema.type === 'array'
  const schema = isArray ? type.schema.items : type.schema
  const wrapped = (value: Value) => (isArray ? [value] : value)
  if (schema.type === 'string') {
    return wrapped(schema.name === `${DATA}Uuid` ? nameUuid(placeholder) : placeholder.toString())
  }
  if (schema.type === 'bytes') return schema.name === undefined ? wrapped(placeholder) : undefined
  if (isArray && /^(int|float)/.test(schema.type)) return [...Int8Array.from(placeholder)]
  return undefined
}
