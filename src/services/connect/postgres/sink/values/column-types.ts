/** Chooses the SQL types of new columns. Only checked numbers from a record get into that SQL. */
import { JsonNumber } from '../../../../../base/json/exact-json.ts'
import { type LogicalType, logicalTypeOf } from '../../../data/logical-types.ts'
import type { Data, Schema } from '../../../data/schema.ts'
import { bitsOf } from './from-schema.ts'

const POINT = 'io.debezium.data.geometry.Point'
const MAX_PRECISION = 1_000

const OF_PHYSICAL: Readonly<Record<Exclude<Schema['type'], 'array'>, string>> = {
  int8: 'smallint',
  int16: 'smallint',
  int32: 'integer',
  int64: 'bigint',
  float32: 'real',
  float64: 'double precision',
  boolean: 'boolean',
  string: 'text',
  bytes: 'bytea',
  map: 'jsonb',
  struct: 'jsonb',
}

const OF_LOGICAL: Readonly<Record<LogicalType['kind'], string>> = {
  decimal: 'numeric',
  'variable-decimal': 'numeric',
  date: 'date',
  time: 'time',
  timestamp: 'timestamp',
  duration: 'interval',
  'zoned-timestamp': 'timestamptz',
  'zoned-time': 'timetz',
  interval: 'interval',
  'iso-date': 'date',
  'iso-time': 'time',
  'iso-timestamp': 'timestamp',
  // Debezium chooses json too, which keeps the text of both json and jsonb.
  json: 'json',
  uuid: 'uuid',
  xml: 'xml',
  enum: 'text',
  bits: 'varbit',
}

export function columnTypeOf({ schema, value }: Data, isKey: boolean): string {
  if (schema !== null) {
    const type = typeOfSchema(schema)
    return isKey && type === 'json' ? 'jsonb' : type
  }
  if (typeof value === 'string') return 'text'
  if (typeof value === 'boolean') return 'boolean'
  if (!(value instanceof JsonNumber)) return 'jsonb'
  // Outside a key, a whole number gets numeric too: a price of 10 may be followed by 10.5.
  return isKey && /^-?\d{1,18}$/.test(value.text) ? 'bigint' : 'numeric'
}

function typeOfSchema(schema: Schema): string {
  if (schema.type === 'array') {
    const items = typeOfSchema(schema.items)
    return items === 'jsonb' || items.endsWith('[]') ? 'jsonb' : `${items}[]`
  }
  const logical = logicalTypeOf(schema)
  if (logical === undefined) return schema.name === POINT ? 'point' : OF_PHYSICAL[schema.type]
  if (logical.kind === 'bits' && bitsOf(schema) !== undefined) return `bit(${bitsOf(schema)})`
  if (logical.kind === 'timestamp' && logical.isUtc && schema.name?.startsWith('avro.')) {
    return 'timestamptz'
  }
  if (logical.kind === 'decimal') {
    const { precision = 0, scale } = logical
    const isValid = scale >= 0 && precision >= Math.max(scale, 1) && precision <= MAX_PRECISION
    if (isValid) return `numeric(${precision},${scale})`
  }
  return OF_LOGICAL[logical.kind]
}
