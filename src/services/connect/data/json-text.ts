/** Writes JSON byte for byte as Java's `JsonConverter` does, so keys keep their partitions. */
import { type ExactJson, isList, JsonNumber } from '../../../base/json/exact-json.ts'
import { DataError } from '../errors.ts'
import { javaDecimal, unscaledOf } from './decimals.ts'
import { javaDouble, javaFloat } from './java-numbers.ts'
import { logicalTypeOf } from './logical-types.ts'
import type { MapSchema, Schema, StructSchema, Value } from './schema.ts'
import { bytesOf, inField, integerOf, itemsOf, numberOf, stringOf } from './values.ts'

export interface JsonStyle {
  /** Whether decimals are written as numbers instead of in base64. */
  readonly hasNumericDecimals: boolean
  readonly replacesNullWithDefault: boolean
  /** Returns a custom writer for the non-null values of a schema, if there is one. */
  special?(schema: Schema): JsonWriter | undefined
}

export type JsonWriter = (value: Value) => string

const MAX_KEPT_CHARACTERS = 2_000
const NEEDS_ESCAPE = /[^ !#-[\]-\ud7ff\ue000-\uffff]/
const TO_ESCAPE = new RegExp(NEEDS_ESCAPE, 'g')

export function quoteJson(text: string): string {
  return NEEDS_ESCAPE.test(text) ? `"${text.replace(TO_ESCAPE, escaped)}"` : `"${text}"`
}

function escaped(character: string): string {
  const short = JSON.stringify(character)
  if (short.length === 4) return short.slice(1, 3)
  return `\\u${character.charCodeAt(0).toString(16).toUpperCase().padStart(4, '0')}`
}

export function schemalessText(json: ExactJson): string {
  if (typeof json === 'string') return quoteJson(json)
  if (json === null || typeof json === 'boolean') return String(json)
  if (json instanceof JsonNumber) return json.text
  if (isList(json)) return `[${json.map(schemalessText).join()}]`
  let members = ''
  for (const key of Object.keys(json)) {
    members += `${members === '' ? '' : ','}${quoteJson(key)}:${schemalessText(json[key] ?? null)}`
  }
  return `{${members}}`
}

/** Building a writer is slow, so callers should cache it for each schema. */
export function jsonWriter(schema: Schema, style: JsonStyle): JsonWriter {
  const write = style.special?.(schema) ?? presentWriter(schema, style)
  const { defaultValue = null, isOptional } = schema
  if (style.replacesNullWithDefault && defaultValue !== null) {
    return (value) => write(value ?? defaultValue)
  }
  if (isOptional) return (value) => (value === null ? 'null' : write(value))
  return (value) => {
    if (value === null) throw new DataError('the value is null, but its schema is not optional')
    return write(value)
  }
}

function presentWriter(schema: Schema, style: JsonStyle): JsonWriter {
  switch (schema.type) {
    case 'boolean':
      return (value) => (value ? 'true' : 'false')
    case 'string':
      return (value) => quoteJson(stringOf(value))
    case 'float32':
      return (value) => floatText(numberOf(value), javaFloat)
    case 'float64':
      return (value) => floatText(numberOf(value), javaDouble)
    case 'bytes': {
      const logical = style.hasNumericDecimals ? logicalTypeOf(schema) : undefined
      return logical?.kind === 'decimal'
        ? (value) => javaDecimal(unscaledOf(bytesOf(value)), logical.scale)
        : (value) => `"${bytesOf(value).toString('base64')}"`
    }
    case 'array': {
      const write = jsonWriter(schema.items, style)
      return (value) => `[${itemsOf(value).map(write).join()}]`
    }
    case 'map':
      return mapWriter(schema, style)
    case 'struct':
      return structWriter(schema, style)
    default:
      return (value) => `${integerOf(value)}`
  }
}

function floatText(number: number, text: (number: number) => string): string {
  return Number.isFinite(number) ? text(number) : `"${number}"`
}

function mapWriter(schema: MapSchema, style: JsonStyle): JsonWriter {
  const writeKey = jsonWriter(schema.keys, style)
  const writeValue = jsonWriter(schema.values, style)
  const isObject = schema.keys.type === 'string'
  const writeEntry: JsonWriter = (entry) => {
    const [key = null, value = null] = itemsOf(entry)
    if (!isObject) return `[${writeKey(key)},${writeValue(value)}]`
    return `${key === null ? '"null"' : writeKey(key)}:${writeValue(value)}`
  }
  return (value) => {
    const entries = itemsOf(value).map(writeEntry).join()
    return isObject ? `{${entries}}` : `[${entries}]`
  }
}

/** Fields with bytes are not cached, as a Buffer may keep a whole fetch response in memory. */
function hasBytes(schema: Schema): boolean {
  if (schema.type === 'struct') return schema.fields.some((field) => hasBytes(field.schema))
  if (schema.type === 'map') return hasBytes(schema.keys) || hasBytes(schema.values)
  return schema.type === 'array' ? hasBytes(schema.items) : schema.type === 'bytes'
}

/**
 * Most of a change event repeats the previous one, so each field caches its last text if that is
 * short. This relies on values being immutable.
 */
function structWriter(schema: StructSchema, style: JsonStyle): JsonWriter {
  const fields = schema.fields.map(({ name, schema }, index) => ({
    name,
    label: `${index === 0 ? '{' : ','}${quoteJson(name)}:`,
    write: jsonWriter(schema, style),
    maxKept: hasBytes(schema) ? 0 : MAX_KEPT_CHARACTERS,
  }))
  if (fields.length === 0) return () => '{}'
  const lastValues: (Value | undefined)[] = fields.map(() => undefined)
  const lastTexts = fields.map(() => '')
  return (value) => {
    const values = itemsOf(value)
    let text = ''
    let index = 0
    try {
      for (const { label, write, maxKept } of fields) {
        const each = values[index] ?? null
        if (Object.is(each, lastValues[index])) {
          // Reading a character makes V8 flatten the string, once for all later records.
          lastTexts[index]?.charCodeAt(0)
          text += lastTexts[index]
        } else {
          const member = label + write(each)
          if (member.length <= maxKept) {
            lastTexts[index] = member
            lastValues[index] = each
          }
          text += member
        }
        index++
      }
    } catch (error) {
      throw inField(fields[index]?.name ?? '', error)
    }
    return `${text}}`
  }
}
