/** Formats any value as text, as Connect's `StringConverter` and header converter do. */
import { type ExactJson, isList, JsonNumber } from '../../../base/json/exact-json.ts'
import { javaDecimal, unscaledOf } from '../data/decimals.ts'
import { javaDouble, javaFloat } from '../data/java-numbers.ts'
import { DATE, logicalTypeOf, TIME, TIMESTAMP } from '../data/logical-types.ts'
import type { Data, Schema, Value } from '../data/schema.ts'
import { dateText, timestampText, timeText } from '../data/times.ts'
import { bytesOf, integerOf, itemsOf, numberOf } from '../data/values.ts'

type Entry = readonly [key: string, value: string]

interface Notation {
  /** Writes a string that is inside a list, a map or a struct. */
  string(text: string): string
  list(items: readonly string[]): string
  map(entries: readonly Entry[]): string
  struct(fields: readonly (readonly [name: string, value: string | null])[]): string
}

/** The notation of Java's `toString`, which `StringConverter` calls. */
const TO_STRING: Notation = {
  string: (text) => text,
  list: (items) => `[${items.join(', ')}]`,
  map: (entries) => `{${entries.map((entry) => entry.join('=')).join(', ')}}`,
  struct: (fields) =>
    `Struct{${fields.flatMap(([name, value]) => (value === null ? [] : `${name}=${value}`))}}`,
}

/** The notation of `SimpleHeaderConverter`. */
const HEADER: Notation = {
  string: (text) => `"${text.replace(/["\\]/g, '\\$&')}"`,
  list: (items) => `[${items.join()}]`,
  map: (entries) => `{${entries.map((entry) => entry.join(':'))}}`,
  struct: (fields) => `{${fields.map(([name, value]) => `${HEADER.string(name)}:${value}`)}}`,
}

/** Returns text such as `Struct{id=1}`. Unlike Java, it uses base64 and ISO 8601. */
export function javaText(data: Data): string | null {
  return textOf(data, TO_STRING)
}

/** Encodes a header as Connect's default converter does: text as is, a struct like JSON. */
export function headerBytes(data: Data): Buffer | null {
  const text = textOf(data, HEADER)
  return text === null ? null : Buffer.from(text)
}

function textOf({ schema, value }: Data, notation: Notation): string | null {
  if (value === null || typeof value === 'string') return value
  if (schema === null) return schemaless(value, notation)
  return typed(schema, value, schema.type === 'bytes' ? TO_STRING : notation)
}

function schemaless(json: ExactJson, notation: Notation): string {
  if (typeof json === 'string') return notation.string(json)
  if (json === null || typeof json === 'boolean') return String(json)
  if (json instanceof JsonNumber) return json.text
  if (isList(json)) return notation.list(json.map((item) => schemaless(item, notation)))
  return notation.map(
    Object.entries(json).map(([key, value]) => [notation.string(key), schemaless(value, notation)]),
  )
}

function typed(schema: Schema, value: Value, notation: Notation): string {
  if (value === null) return 'null'
  if (typeof value === 'string') return notation.string(value)
  switch (schema.type) {
    case 'float32':
      return javaFloat(numberOf(value))
    case 'float64':
      return javaDouble(numberOf(value))
    case 'bytes': {
      const logical = logicalTypeOf(schema)
      return logical?.kind === 'decimal'
        ? javaDecimal(unscaledOf(bytesOf(value)), logical.scale)
        : notation.string(bytesOf(value).toString('base64'))
    }
    case 'array':
      return notation.list(itemsOf(value).map((item) => typed(schema.items, item, notation)))
    case 'map':
      return notation.map(
        itemsOf(value).map((entry) => {
          const [key = null, item = null] = itemsOf(entry)
          return [typed(schema.keys, key, notation), typed(schema.values, item, notation)]
        }),
      )
    case 'struct':
      return notation.struct(
        schema.fields.map((field, index) => {
          const item = itemsOf(value)[index] ?? null
          return [field.name, item === null ? null : typed(field.schema, item, notation)]
        }),
      )
    default:
      if (schema.name === DATE) return dateText(numberOf(value))
      if (schema.name === TIME) return `${timeText(numberOf(value), 3)}Z`
      return schema.name === TIMESTAMP ? `${timestampText(integerOf(value), 3)}Z` : String(value)
  }
}
