/** Maps Connect schemas to column types, and values to the JSON in which they are buffered. */
import { plainDecimal, unscaledOf } from '../../data/decimals.ts'
import { INFINITE_DAYS, INFINITE_UNITS } from '../../data/infinities.ts'
import type { JsonStyle, JsonWriter } from '../../data/json-text.ts'
import { type LogicalType, logicalTypeOf } from '../../data/logical-types.ts'
import type { Schema } from '../../data/schema.ts'
import { type Digits, instantNanos, timestampText, timeText } from '../../data/times.ts'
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
const portableTypes = new WeakMap<Schema, ColumnType>()

/**
 * Portable types are those that Spark reads. It refuses times of day and nanoseconds, which become
 * text. It also fails on infinity in milliseconds, so other timestamps get microseconds.
 */
export function declaredType(schema: Schema, isPortable: boolean): ColumnType {
  return (isPortable ? portableTypes : types).getOrInsertComputed(schema, () =>
    typeOf(schema, 0, isPortable),
  )
}

function typeOf(schema: Schema, depth: number, isPortable: boolean): ColumnType {
  const logical = logicalTypeOf(schema)
  switch (logical?.kind) {
    case 'decimal':
      return decimalType(logical)
    case 'variable-decimal':
      return STRING
    case 'date':
      return { kind: 'date' }
    case 'time':
      return isPortable ? STRING : logical
    case 'timestamp':
      if (!isPortable) return logical
      return logical.digits === 9 ? STRING : { ...logical, digits: 6 }
    case 'zoned-timestamp':
      return { kind: 'timestamp', digits: 6, isUtc: true }
    default:
      return plainType(schema, depth, isPortable)
  }
}

function plainType(schema: Schema, depth: number, isPortable: boolean): ColumnType {
  const inner = (each: Schema) => (depth >= MAX_DEPTH ? MIXED : typeOf(each, depth + 1, isPortable))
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
export function rowStyle(isPortable: boolean, cutsDigits: () => void): JsonStyle {
  const special = (schema: Schema): JsonWriter | undefined => {
    const logical = logicalTypeOf(schema)
    if (logical?.kind === 'decimal') return decimalWriter(decimalType(logical), logical.scale)
    if (logical?.kind === 'zoned-timestamp') {
      return (value) => String(microsOf(stringOf(value), cutsDigits))
    }
    if (isPortable && logical?.kind === 'time') return timeTextWriter(logical.digits)
    if (isPortable && logical?.kind === 'timestamp' && logical.digits !== 6)
      return logical.digits === 3 ? microsOfMillis : nanosTextWriter(logical.isUtc)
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

/** MySQL's times are durations, which may be negative or longer than a day. */
function timeTextWriter(digits: Digits): JsonWriter {
  return (value) => {
    const units = Number(integerOf(value))
    if (!Number.isSafeInteger(units)) throw new DataError('the time of day is out of range')
    return `"${units < 0 ? '-' : ''}${timeText(Math.abs(units), digits)}"`
  }
}

function nanosTextWriter(isUtc: boolean): JsonWriter {
  return (value) => {
    const nanos = integerOf(value)
    const sign = INFINITE_UNITS.get(nanos)
    if (sign !== undefined) return sign < 0 ? '"-infinity"' : '"infinity"'
    return `"${timestampText(nanos, 9)}${isUtc ? 'Z' : ''}"`
  }
}

const microsOfMillis: JsonWriter = (value) => {
  const millis = integerOf(value)
  const sign = INFINITE_UNITS.get(millis)
  const micros = sign === undefined ? BigInt(millis) * 1_000n : BigInt(sign) * MAX_LONG
  if (BigInt.asIntN(64, micros) === micros) return String(micros)
  throw new DataError(
    'the timestamp is more than 292,000 years away, which microseconds cannot hold',
  )
}

function microsOf(text: string, cutsDigits: () => void): bigint {
  const nanos = instantNanos(text)
  if (nanos !== undefined && nanos % 1_000n !== 0n) cutsDigits()
  const micros =
    nanos === undefined ? INFINITIES.get(text) : nanos / 1_000n - (nanos % 1_000n < 0n ? 1n : 0n)
  if (micros !== undefined && BigInt.asIntN(64, micros) === micros) return micros
  throw new DataError('the value is no timestamp with an offset, such as 2024-12-31T23:59:59Z')
}
