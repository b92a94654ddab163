/** Converts a value that has a schema to the text for a column. */
import { isUtf8 } from 'node:buffer'
import { plainDecimal, unscaledOf } from '../../../data/decimals.ts'
import { shortestFloat } from '../../../data/java-numbers.ts'
import { jsonWriter } from '../../../data/json-text.ts'
import { type LogicalType, logicalTypeOf } from '../../../data/logical-types.ts'
import type { Schema, Value } from '../../../data/schema.ts'
import { bytesOf, integerOf, itemsOf, numberOf, stringOf } from '../../../data/values.ts'
import { DataError } from '../../../errors.ts'
import type { BaseType, Column } from '../table.ts'
import { hstoreOfText, TIME_TYPES } from './from-json.ts'
import { arrayOf, bitsText, byteaOf, floatText, hstoreOf, item } from './literals.ts'
import { SHAPES } from './shapes.ts'
import { textOfDays, textOfDuration, textOfTime, textOfTimestamp } from './time-text.ts'
import { fitInZone, type TimeZone } from './time-zone.ts'

/** Converts a value that is not null to the text for its column. Throws `DataError`. */
export type Encode = (value: Value) => string

/** The largest n of `bit(n)`. Debezium gives a larger length to a `bit varying` without a limit. */
const MAX_BITS = 83_886_080
const JSON_STYLE = { hasNumericDecimals: true, replacesNullWithDefault: false }
const NUMBER_TYPES = new Set(['int2', 'int4', 'int8', 'numeric', 'float4', 'float8'])

export function schemaEncoder(schema: Schema, { type, isArray }: Column, zone?: TimeZone): Encode {
  if (!isArray) return scalarEncoder(schema, type, zone)
  return schema.type === 'array'
    ? arrayEncoder(schema.items, type, zone)
    : refusing('it is not an array')
}

function arrayEncoder(items: Schema, type: BaseType, zone?: TimeZone): Encode {
  const isNested = items.type === 'array' && !type.name.startsWith('json')
  const encode = isNested ? arrayEncoder(items.items, type, zone) : scalarEncoder(items, type, zone)
  const encodeItem = (each: Value) => {
    if (each === null) return 'NULL'
    return isNested ? encode(each) : item(encode(each))
  }
  return (value) => arrayOf(itemsOf(value).map(encodeItem), type.name)
}

function scalarEncoder(schema: Schema, type: BaseType, zone?: TimeZone): Encode {
  const isInteger = schema.type.startsWith('int')
  // A time also goes to a number column as its integer: bigint holds nanoseconds, timestamp not.
  const text = isInteger && NUMBER_TYPES.has(type.name) ? integerText : textWriter(schema, type)
  const checked = fitInZone(type, schema, zone)
  return (value) => checked(text(value))
}

function textWriter(schema: Schema, { name }: BaseType): Encode {
  const logical = logicalTypeOf(schema)
  if (name === 'bytea') {
    if (schema.type === 'bytes') return (value) => byteaOf(bytesOf(value))
    return refusing('it is not bytes (Debezium sends them with binary.handling.mode=bytes)')
  }
  const ofLogical = logical && logicalWriter(logical, schema)
  const isJson = name === 'json' || name === 'jsonb'
  if (ofLogical !== undefined) {
    const isNumber = logical?.kind.endsWith('decimal')
    return isJson && !isNumber ? (value) => JSON.stringify(ofLogical(value)) : ofLogical
  }
  if (TIME_TYPES.has(name) && schema.type !== 'string' && schema.type !== 'bytes') {
    return refusing('its schema does not say that it is a time')
  }
  const shapeText = schema.type === 'struct' && SHAPES.get(name)
  if (shapeText) return (value) => shapeText({ schema, value })
  switch (schema.type) {
    case 'string':
      return name === 'hstore' ? (value) => hstoreOfText(stringOf(value)) : stringOf
    case 'boolean':
      return name.endsWith('bit') ? (value) => (value ? '1' : '0') : String
    case 'float32':
      return (value) => floatText(shortestFloat(numberOf(value)))
    case 'float64':
      return (value) => floatText(numberOf(value))
    case 'bytes':
      return utf8Text
    case 'array':
    case 'map':
    case 'struct':
      return name === 'hstore' && schema.type === 'map' ? mapText : jsonWriter(schema, JSON_STYLE)
    default:
      return integerText
  }
}

function logicalWriter(logical: LogicalType, schema: Schema): Encode | undefined {
  switch (logical.kind) {
    case 'decimal':
      return (value) => plainDecimal(unscaledOf(bytesOf(value)), logical.scale)
    case 'variable-decimal':
      return (value) => {
        const [scale, bytes] = itemsOf(value)
        return plainDecimal(unscaledOf(bytesOf(bytes)), numberOf(scale))
      }
    case 'date':
      return (value) => textOfDays(integerOf(value))
    case 'time':
      return (value) => textOfTime(integerOf(value), logical.digits)
    case 'timestamp':
      return (value) => textOfTimestamp(integerOf(value), logical.digits)
    case 'duration':
      return (value) => textOfDuration(integerOf(value))
    case 'bits': {
      const length = bitsOf(schema) ?? 0
      return (value) => bitsText(bytesOf(value), length)
    }
    default:
      return undefined
  }
}

export function bitsOf({ parameters }: Schema): number | undefined {
  const length = Number(parameters?.['length'])
  return Number.isInteger(length) && length > 0 && length <= MAX_BITS ? length : undefined
}

function integerText(value: Value): string {
  return `${integerOf(value)}`
}

/** Returns bytes as text, because Debezium sends the text of an unknown type as bytes. */
function utf8Text(value: Value): string {
  const bytes = bytesOf(value)
  if (isUtf8(bytes)) return bytes.toString()
  throw new DataError('its bytes are not text in UTF-8')
}

function mapText(value: Value): string {
  return hstoreOf(
    itemsOf(value).map((entry) => {
      const [key, text = null] = itemsOf(entry)
      return [stringOf(key), text === null ? null : stringOf(text)]
    }),
  )
}

function refusing(reason: string): Encode {
  return () => {
    throw new DataError(reason)
  }
}
