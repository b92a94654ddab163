import type { PrimitiveType, Schema, StructSchema, Value } from '../../../data/schema.ts'

/** How the values of one type of PostgreSQL appear in events. */
export interface ColumnType {
  /** The schema of a column with NOT NULL and no default. */
  readonly schema: Schema
  /** Converts the server's text. Throws `UnconvertibleValue`. */
  read(text: string): Value
  /** What Debezium puts into a required field of an old row that the log does not have. */
  readonly zero: Value
  /** What stands for an unchanged TOAST value, if the schema alone does not tell. */
  readonly unchanged?: Value | undefined
  /** What a mask puts in place of NULL. */
  readonly forNull?: Value
  /** Returns what `read` loses of this value, if anything, and what would keep it. */
  readonly lossOf?: ((text: string) => string | undefined) | undefined
}

/** A value does not fit the schema of its column. The message never quotes the value. */
export class UnconvertibleValue extends Error {}

export function plain(type: PrimitiveType): Schema {
  return { type, isOptional: false }
}

export function namedType(
  type: PrimitiveType,
  name: string,
  parameters?: Readonly<Record<string, string>>,
): Schema {
  return { type, isOptional: false, name, version: 1, parameters }
}

export function optional<Kind extends Schema>(schema: Kind): Kind {
  return { ...schema, isOptional: true }
}

export function struct(
  name: string,
  fields: Readonly<Record<string, Schema>>,
  more: Pick<StructSchema, 'version' | 'doc'> = {},
): StructSchema {
  const list = Object.entries(fields).map(([field, schema]) => ({ name: field, schema }))
  return { type: 'struct', isOptional: false, name, fields: list, ...more }
}

export function mapOf(keys: Schema, values: Schema): Schema {
  return { type: 'map', isOptional: false, keys, values }
}

export function textual(schema: Schema = plain('string')): ColumnType {
  return { schema, read: (text) => text, zero: '' }
}

/** Returns a type that has this loss in the values for which `isLost` is true. */
export function lossy(
  type: ColumnType,
  loss: string,
  isLost: (text: string) => boolean,
): ColumnType {
  return { ...type, lossOf: (text) => (isLost(text) ? loss : undefined) }
}

/** Returns a type whose `zero` is read from that text of the server. */
export function columnType(schema: Schema, read: ColumnType['read'], zero: string): ColumnType {
  return { schema, read, zero: read(zero) }
}

// The history stores the text of a loss, and is searched for these words, so they cannot change.
export const KEPT_BY_STRINGS = 'which decimal.handling.mode=string keeps'
export const KEPT_BY_ADAPTIVE = 'which time.precision.mode=adaptive keeps'
