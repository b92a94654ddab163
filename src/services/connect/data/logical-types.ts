/** The logical types of Connect and Debezium, which are recognized by a schema's name. */
import { DataError } from '../errors.ts'
import type { PrimitiveSchema, Schema } from './schema.ts'
import type { Digits } from './times.ts'

export const DECIMAL = 'org.apache.kafka.connect.data.Decimal'
export const DATE = 'org.apache.kafka.connect.data.Date'
export const TIME = 'org.apache.kafka.connect.data.Time'
export const TIMESTAMP = 'org.apache.kafka.connect.data.Timestamp'
const PRECISION = 'connect.decimal.precision'
export const MICRO_INSTANT = 'avro.timestamp-micros'

export const JSON_TEXT: PrimitiveSchema = {
  type: 'string',
  isOptional: false,
  name: 'io.debezium.data.Json',
  version: 1,
}

export const VARIABLE_DECIMAL: Schema = {
  type: 'struct',
  isOptional: false,
  name: 'io.debezium.data.VariableScaleDecimal',
  version: 1,
  fields: [
    { name: 'scale', schema: { type: 'int32', isOptional: false } },
    { name: 'value', schema: { type: 'bytes', isOptional: false } },
  ],
}

export type LogicalType =
  /** The value is the unscaled integer as bytes. */
  | { readonly kind: 'decimal'; readonly scale: number; readonly precision: number | undefined }
  /** The value is a struct of the scale and the unscaled bytes. */
  | { readonly kind: 'variable-decimal' }
  /** The value counts days since 1970. */
  | { readonly kind: 'date' }
  /** The value counts units of `digits` decimals of a second since midnight. */
  | { readonly kind: 'time'; readonly digits: Digits }
  /** The value counts such units since 1970. Debezium's timestamps have no time zone. */
  | { readonly kind: 'timestamp'; readonly digits: Digits; readonly isUtc: boolean }
  /** The value counts microseconds. */
  | { readonly kind: 'duration' }
  /** The value is ISO 8601 text, with an offset in the zoned kinds. */
  | { readonly kind: 'zoned-timestamp' | 'zoned-time' | 'interval' }
  | { readonly kind: 'iso-date' | 'iso-time' | 'iso-timestamp' }
  | { readonly kind: 'json' | 'uuid' | 'xml' | 'enum' }
  /** The value is bytes, lowest bits first. The parameter `length` counts the bits. */
  | { readonly kind: 'bits' }

const debezium = (name: string) => `io.debezium.${name}`

/** The keys are the physical type and the name of a schema. */
const TYPES = new Map<string, LogicalType>([
  [`int32 ${DATE}`, { kind: 'date' }],
  [`int32 ${TIME}`, { kind: 'time', digits: 3 }],
  [`int64 ${TIMESTAMP}`, { kind: 'timestamp', digits: 3, isUtc: true }],
  [`int32 ${debezium('time.Date')}`, { kind: 'date' }],
  [`int32 ${debezium('time.Time')}`, { kind: 'time', digits: 3 }],
  [`int64 ${debezium('time.MicroTime')}`, { kind: 'time', digits: 6 }],
  [`int64 ${debezium('time.NanoTime')}`, { kind: 'time', digits: 9 }],
  [`int64 ${debezium('time.Timestamp')}`, { kind: 'timestamp', digits: 3, isUtc: false }],
  [`int64 ${debezium('time.MicroTimestamp')}`, { kind: 'timestamp', digits: 6, isUtc: false }],
  [`int64 ${debezium('time.NanoTimestamp')}`, { kind: 'timestamp', digits: 9, isUtc: false }],
  [`int64 ${debezium('time.MicroDuration')}`, { kind: 'duration' }],
  [`string ${debezium('time.ZonedTimestamp')}`, { kind: 'zoned-timestamp' }],
  [`string ${debezium('time.ZonedTime')}`, { kind: 'zoned-time' }],
  [`string ${debezium('time.Interval')}`, { kind: 'interval' }],
  [`string ${debezium('time.IsoDate')}`, { kind: 'iso-date' }],
  [`string ${debezium('time.IsoTime')}`, { kind: 'iso-time' }],
  [`string ${debezium('time.IsoTimestamp')}`, { kind: 'iso-timestamp' }],
  [`string ${JSON_TEXT.name}`, { kind: 'json' }],
  [`string ${debezium('data.Uuid')}`, { kind: 'uuid' }],
  [`string ${debezium('data.Xml')}`, { kind: 'xml' }],
  [`string ${debezium('data.Enum')}`, { kind: 'enum' }],
  [`bytes ${debezium('data.Bits')}`, { kind: 'bits' }],
  // Connect has no names for these types of Avro, and passes them on as plain numbers or text.
  ['int64 avro.time-micros', { kind: 'time', digits: 6 }],
  [`int64 ${MICRO_INSTANT}`, { kind: 'timestamp', digits: 6, isUtc: true }],
  ['int64 avro.timestamp-nanos', { kind: 'timestamp', digits: 9, isUtc: true }],
  ['int64 avro.local-timestamp-millis', { kind: 'timestamp', digits: 3, isUtc: false }],
  ['int64 avro.local-timestamp-micros', { kind: 'timestamp', digits: 6, isUtc: false }],
  ['int64 avro.local-timestamp-nanos', { kind: 'timestamp', digits: 9, isUtc: false }],
])

/** Returns undefined for a plain or unknown type. Throws for a decimal without a scale. */
export function logicalTypeOf(schema: Schema): LogicalType | undefined {
  if (schema.name === undefined) return undefined
  if (schema.type === 'bytes' && schema.name === DECIMAL) {
    const { scale = '', [PRECISION]: precision = '' } = schema.parameters ?? {}
    if (!/^-?\d{1,9}$/.test(scale)) throw new DataError('the schema of a decimal has no scale')
    const digits = /^[1-9]\d{0,8}$/.test(precision) ? Number(precision) : undefined
    return { kind: 'decimal', scale: Number(scale), precision: digits }
  }
  if (schema.type === 'struct' && schema.name === VARIABLE_DECIMAL.name) {
    const types = schema.fields.map((field) => field.schema.type).join()
    return types === 'int32,bytes' ? { kind: 'variable-decimal' } : undefined
  }
  return TYPES.get(`${schema.type} ${schema.name}`)
}

export function decimalSchema(scale: number, precision?: number): PrimitiveSchema {
  const parameters = { scale: String(scale), ...(precision && { [PRECISION]: String(precision) }) }
  return { type: 'bytes', isOptional: false, name: DECIMAL, version: 1, parameters }
}
