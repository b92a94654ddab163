/** Maps Connect schemas to column types, and values to the JSON in which they are buffered. */
import { getOrMake } from '../../../../base/get-or-make.ts'
import { plainDecimal, unscaledOf } from '../../data/decimals.ts'
import { INFINITE_DAYS, INFINITE_UNITS } from '../../data/infinities.ts'
import type { JsonStyle, JsonWriter } from '../../data/json-text.ts'
import { type LogicalType, logicalTypeOf } from '../../data/logical-types.ts'
import type { Schema } from '../../data/schema.ts'
import { instantNanos } from '../../data/times.ts'
import { bytesOf, integerOf, itemsOf, numberOf, stringOf } from '../../data/values.ts'
import { DataError } from '../../errors.ts'
import {
  type ColumnType,
  listOf,
  MAX_DEPTH,
  MAX_PRECISION,
  MIXED,
  STRING,
  structOf,
} from './column-type.ts'

const BITS = { int8: 8, int16: 16, int32: 32, int64: 64 } as const
/** DuckDB reads these maxima and their negatives as infinities, but fails on Debezium's. */
const MAX_LONG = 2n ** 63n - 1n
const MAX_INT = 2n ** 31n - 1n
const INFINITIES = new Map([
  ['infinity', MAX_LONG],
  ['-infinity', -MAX_LONG],
])

const types = new WeakMap<Schema, ColumnType>()

export function declaredType(schema: Schema): ColumnType {
  return getOrMake(types, schema, () => typeOf(schema, 0))
}

function typeOf(schema: Schema, depth: number): ColumnType {
  const logical = logicalTypeOf(schema)
  switch (logical?.kind) {
    case 'decimal':
      return decimalType(logical)
    case 'variable-decimal':
      return STRING
    case 'date':
      return { kind: 'date' }
    case 'time':
    case 'timestamp':
      return logical
    case 'zoned-timestamp':
      return { kind: 'timestamp', digits: 6, isUtc: true }
    default:
      return plainType(schema, depth)
  }
}

function plainType(schema: Schema, depth: number): ColumnType {
  const inner = (each: Schema) => (depth >= MAX_DEPTH ? MIXED : typeOf(each, depth + 1))
  switch (schema.type) {
    case 'boolean':
    case 'string':
    case 'bytes':
      return { kind: schema.type }
    case 'float32':
    case 'float64':
      return { kind: 'float', bits: schema.type === 'float32' ? 32 : 64 }
    case 'array':
      return listOf(inner(schema.items))
    case 'map': {
      const { keys } = schema
      // A Parquet map cannot have null keys.
      const isPlain = keys.type === 'string' ? keys.name === undefined : !keys.isOptional
      if (!isPlain || 'fields' in keys || 'items' in keys || 'keys' in keys) return MIXED
      return { kind: 'map', keys: inner(keys), values: inner(schema.values) }
    }
    case 'struct':
      return structOf(new Map(schema.fields.map((field) => [field.name, inner(field.schema)])))
    default:
      return { kind: 'integer', bits: BITS[schema.type] }
  }
}

/** A decimal that readers would round becomes a column of text. */
function decimalType(logical: Extract<LogicalType, { kind: 'decimal' }>): ColumnType {
  const scale = Math.max(logical.scale, 0)
  const declared = logical.precision && logical.precision + scale - logical.scale
  const precision = Math.max(declared ?? MAX_PRECISION, scale)
  return precision > MAX_PRECISION ? STRING : { kind: 'decimal', precision, scale }
}

/**
 * Returns the JSON style for buffered rows. It refuses a bad value early, before it fails a file.
 * `cutsDigits` is called for a zoned timestamp that has more digits than its column.
 */
export function rowStyle(cutsDigits: () => void): JsonStyle {
  const special = (schema: Schema): JsonWriter | undefined => {
    const logical = logicalTypeOf(schema)
    if (logical?.kind === 'decimal') return decimalWriter(decimalType(logical), logical.scale)
    if (logical?.kind === 'zoned-timestamp') {
      return (value) => String(microsOf(stringOf(value), cutsDigits))
    }
    if (logical?.kind === 'timestamp') return timeWriter(INFINITE_UNITS, MAX_LONG)
    if (logical?.kind === 'date') return timeWriter(INFINITE_DAYS, MAX_INT)
    if (logical?.kind !== 'variable-decimal') return undefined
    return (value) => {
      const [scale, bytes] = itemsOf(value)
      return `"${plainDecimal(unscaledOf(bytesOf(bytes)), numberOf(scale))}"`
    }
  }
  return { hasNumericDecimals: true, replacesNullWithDefault: false, special }
}

function decimalWriter(type: ColumnType, scale: number): JsonWriter {
  if (type.kind !== 'decimal') {
    return (value) => `"${plainDecimal(unscaledOf(bytesOf(value)), scale)}"`
  }
  const limit = 10n ** BigInt(Math.max(type.precision - type.scale + scale, 0))
  return (value) => {
    const unscaled = unscaledOf(bytesOf(value))
    if (unscaled < limit && unscaled > -limit) return plainDecimal(unscaled, scale)
    throw new DataError(`the decimal has more than the ${type.precision} digits of its column`)
  }
}

function timeWriter(signs: typeof INFINITE_UNITS, infinity: bigint): JsonWriter {
  return (value) => {
    const number = integerOf(value)
    const sign = signs.get(number)
    return String(sign === undefined ? number : BigInt(sign) * infinity)
  }
}

function microsOf(text: string, cutsDigits: () => void): bigint {
  const nanos = instantNanos(text)
  if (nanos !== undefined && nanos % 1_000n !== 0n) cutsDigits()
  const micros =
    nanos === undefined ? INFINITIES.get(text) : nanos / 1_000n - (nanos % 1_000n < 0n ? 1n : 0n)
  if (micros !== undefined && BigInt.asIntN(64, micros) === micros) return micros
  throw new DataError('the value is no timestamp with an offset, such as 2024-12-31T23:59:59Z')
}
