/** Keeps what Protobuf cannot express in the `params` of the option `confluent.field_meta`. */
import type { Field, Option } from '../../../schemas/formats/proto-file.ts'
import { textOf } from '../../../schemas/formats/proto-literals.ts'
import { parseSchemaless } from '../../data/json-scanner.ts'
import { logicalTypeOf } from '../../data/logical-types.ts'
import type { Schema } from '../../data/schema.ts'
import { embeddedText, parseEmbedded } from '../json/embedded-schema.ts'

export type Params = Readonly<Record<string, string | number | undefined>>

/** This param has the Connect schema in `JsonConverter`'s form, without a struct's fields. */
const SCHEMA = 'ottla.schema'
/** This param of a boolean field names a repeated field that is null if the boolean is true. */
export const NULL_OF = 'ottla.null.of'

export function schemaText(schema: Schema): string {
  return embeddedText(schema, { hasNumericDecimals: false, replacesNullWithDefault: false })
}

/** Returns a field's params. All but `SCHEMA` are the same as in Confluent's converter. */
export function paramsOf(schema: Schema): Params {
  const { type, name, parameters, defaultValue = null } = schema
  const logical = logicalTypeOf(schema)
  const isNarrow = type === 'int8' || type === 'int16'
  if (!isNarrow && type !== 'map' && (name ?? parameters ?? defaultValue) === null) return {}
  const bare = type === 'struct' ? { ...schema, fields: [], defaultValue: null } : schema
  return {
    ...(isNarrow && { 'connect.type': type }),
    ...(logical?.kind === 'decimal' && { precision: logical.precision, scale: logical.scale }),
    [SCHEMA]: schemaText(bare),
  }
}

export function optionText(params: Params): string {
  const entries = Object.entries(params).flatMap(([key, value]) =>
    value === undefined ? [] : `{ key: "${key}", value: ${JSON.stringify(String(value))} }`,
  )
  return entries.length === 0 ? '' : ` [(confluent.field_meta) = { params: [${entries}] }]`
}

export function paramIn({ options }: Field, key: string): string | undefined {
  const entries = messagesIn(messagesIn(options, '[confluent.field_meta]').flat(), 'params')
  return textIn(entries.find((entry) => textIn(entry, 'key') === key) ?? [], 'value')
}

export function declaredSchemaOf(field: Field): Schema | undefined {
  const text = paramIn(field, SCHEMA)
  return text === undefined ? undefined : parseEmbedded(parseSchemaless(text))
}

function messagesIn(options: readonly Option[], wanted: string): (readonly Option[])[] {
  return options.flatMap(({ name, value }) =>
    name.replace('[.', '[') === wanted && value.kind === 'message' ? [value.fields] : [],
  )
}

function textIn(options: readonly Option[], wanted: string): string | undefined {
  const value = options.find(({ name }) => name === wanted)?.value
  return value?.kind === 'string' ? textOf(value.bytes) : undefined
}
